"""A member's side of secure aggregation: masking, summing, unmasking and disputes.

    keys           what a member holds of an epoch
    kept_keys      the same on its disk
    key_exchange   how the members make them
    collecting     a masked update, and the collection that a leader makes of some
    messages       what members show each other
    summed         a collection whose sum is opened
    opening        from seeds to the sum
    dispute        from what members say of their masks to who spoiled it

These are pure functions and values; `simulation.coalition` sends the messages. Source:
docs/secure-aggregation.md.
"""
