"""The agreements on justified values: SCP, PBFT, a counted vote, one authority.

Each is a state machine with the events and effects of `consensus.messages`. Start with `majority`,
a single vote. `scp/` and `pbft/` add the phases that let a vote be repeated safely.
"""
