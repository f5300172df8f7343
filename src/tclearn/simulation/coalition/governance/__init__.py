"""Requests other than models: membership changes, rollbacks, opinions, peer review.

The code calls such a request a *notice*. A *recall* is a rollback with evidence of harm, and a
*motion* is a notice or evidence that a leader proposes instead of a model. Start with `notices.py`.
`ledger/membership.py` has the rules by which a chain admits a change of members.

A request's *topic* is its kind together with its author. It is signed for particular slots, and its
`turn` is the slot for which a signature holds. To *settle* a block is to update the state of
requests after that block. An `Incarnation` is a hospital's state since its last restart.
"""
