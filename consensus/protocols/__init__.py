"""The consensus protocols: SCP, PBFT, a single counted vote, and a central authority.

Each is a state machine with the events and effects of `consensus.messages`. Start with `majority`,
a single vote. `scp/` and `pbft/` add the phases that let a vote be repeated safely.
"""
