"""Records the state of three defences in each round, for the result tables.

These are the guided step (`proof.guide`), the adaptive norm bound (`proof.adaptive`), and the
search for a poisoner among hidden updates (`protection.search`).
"""

from tclearn.ledger.format.candidate import ModelCandidate

from ..outcome import DefenceRow
from .chain_follower import FollowedBlock


def find_defences(followed: FollowedBlock) -> DefenceRow | None:
    """The row of the round that a block ends; None if it ends none."""
    before, after, body = followed.before, followed.after, followed.block.core.body
    if after.round_count == before.round_count:
        return None
    model = body if isinstance(body, ModelCandidate) else None
    is_rejected = model is not None and after.accepted_count == before.accepted_count
    is_stuck = is_rejected and before.search.needs_direction and not after.search.groups
    step = None if model is None else model.guide
    return DefenceRow(before.bound_step, before.search, is_stuck, step)
