"""Requests other than models: membership changes, rollbacks, opinions, peer review.

The code calls such a request a *notice*. A *recall* is a rollback with evidence of harm, and a
*motion* is a notice or evidence that a leader proposes instead of a model. Start with `notices.py`.
`ledger/membership.py` has the rules by which a chain admits a change of members.
"""
