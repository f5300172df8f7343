"""Detects that Byzantine hospitals keep a ledger from ending.

A rejected model uses up a round, but a rejected end or notice is proposed again. A blocking set
that rejects everything would therefore make a run append blocks for ever.
"""

from collections.abc import Set
from typing import Final

from tclearn.config.faults import hospital_of
from tclearn.ledger.format.block import Block, RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.epoch import EpochCandidate

VETOES_PER_FOUNDER: Final = 3
"""The run stops after so many vetoes in a row per founder, so that every leader has tried."""
BLOCKED: Final = "stalled: Byzantine hospitals reject every proposal"
"""The reason that such a run gives for stopping."""


class VetoCounter:
    """Counts the latest ends and notices in a row that Byzantine hospitals alone have rejected."""

    def __init__(self, founder_count: int) -> None:
        self._limit = VETOES_PER_FOUNDER * founder_count
        self._height = 0
        self._count = 0

    @property
    def is_blocked(self) -> bool:
        """Whether so many proposals in a row were vetoed that the run should stop."""
        return self._count >= self._limit

    def appended(self, block: Block, honest: Set[str]) -> None:
        """Take in a block of any replica; `honest` are the instances that follow the protocol."""
        if block.core.height <= self._height:
            return
        self._height = block.core.height
        if _is_veto(block, honest):
            self._count += 1
        elif block.core.body is not None:  # the slot of a silent leader is no progress
            self._count = 0


def _is_veto(block: Block, honest: Set[str]) -> bool:
    ends_round = isinstance(
        block.core.body, ModelCandidate | CollectionCandidate | EpochCandidate | None
    )
    if ends_round or block.core.type is not RecordType.REJECTED:
        return False
    rejecting = {verdict.node for verdict in block.seal.verdicts if not verdict.accept}
    return rejecting.isdisjoint(map(hospital_of, honest))
