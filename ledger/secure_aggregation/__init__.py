"""A member's side of secure aggregation: masking, summing, unmasking and disputes.

    keys              the keys of one member in one epoch
    keystore          those keys on disk
    key_exchange      how the members agree on them
    masking           a masked update, and the leader's collection of them
    messages          the seeds, shares and answers that members send
    unmasking_state   the public data of a collection that is being unmasked
    unmasking         recovers the sum from revealed seeds
    dispute           identifies who corrupted a sum
    forwarding        passes on the values that others have revealed

An *author* is a hospital whose update is in the sum. It hides the update under a self mask (from
its *own seed*) and one mask shared with each other member, and commits to all of them in a
*pledge*. A *collection* is the block that fixes the round's masked updates. An *epoch* is the
lifetime of the members' pairwise keys. Start with `masking`, then read `unmasking` and `dispute`.

Nothing here uses the network; `simulation.coalition` sends the messages. Source:
docs/spec/secure-aggregation.md.
"""
