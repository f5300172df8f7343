"""Ranks the replicas of a run, to choose the one that represents it.

Commands that read one replica, the audit, and the scoring of a run's final model all use this
order, so that they agree on the choice.
"""

from collections.abc import Mapping
from typing import NamedTuple


class Rank(NamedTuple):
    """The sort key of a replica. Higher is better, and earlier fields take precedence."""

    is_certified: bool
    """Whether all the replica's records form a chain, and a quorum has signed the last one."""
    is_on_scored_side: bool
    """Whether the replica has the block whose model the run scored. This matters only in a fork."""
    height: int
    """The height of the replica's last block."""
    is_intact: bool
    """Whether all seals and checkpoints verify. The last block's certificate covers neither."""
    signed_size: int = 0
    """The number of records in the newest checkpoint. Later records can lose verdicts unnoticed."""
    is_witnessed: bool = False
    """Whether the newest checkpoint has enough cosignatures that its owner cannot have replaced
    it."""


def choose_best[Replica](ranks: Mapping[Replica, Rank]) -> Replica:
    """Return the replica of the highest rank; of several, the first."""
    return max(ranks, key=ranks.__getitem__)
