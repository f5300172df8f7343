"""The one order in which replicas are preferred: by readers, by the audit and by a run's scores."""

from collections.abc import Mapping
from typing import NamedTuple, TypeVar

_Replica = TypeVar("_Replica")


class Rank(NamedTuple):
    """What is known of a replica. Each field decides before the next one."""

    is_certified: bool
    """Whether all its records form a chain, and a quorum has signed the last one."""
    is_on_scored_side: bool
    """Whether it holds the block whose model the run has scored. This decides only in a fork."""
    height: int
    """The height of its last block."""
    is_intact: bool
    """Whether all its seals and checkpoints verify. The last certificate covers neither."""
    signed_size: int = 0
    """The number of records in its newest checkpoint. Later ones can lose verdicts unnoticed."""
    is_witnessed: bool = False
    """Whether so many witnesses cosigned that checkpoint that its owner cannot have replaced it."""


def choose_best(ranks: Mapping[_Replica, Rank]) -> _Replica:
    """Return the replica of the highest rank; of several, the first."""
    return max(ranks, key=ranks.__getitem__)
