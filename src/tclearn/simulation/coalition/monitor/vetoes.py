"""Detects that verdicts or timeouts keep a ledger from ending.

A lost model uses up a round, but an end or a notice is proposed again. A blocking set that rejects
everything would therefore make a run append blocks for ever. So would a single rejecter without
which the running hospitals are no quorum, because the verdicts then stay split. So would a
timeout that is shorter than a message takes.

A *veto* is a slot in which Byzantine hospitals rejected such a proposal, or the verdicts were
split. After enough vetoes or timeouts in a row, the run stops as stalled.
"""

from collections.abc import Set

from tclearn.ledger.format.recall import POSTPONING_REASONS

from ...engine.findings import LATE_SLOTS_MAX, VETOES_PER_FOUNDER
from ..accounts import BLOCKED, LATE, SPLIT, Cause
from ..outcome import RoundRow


class VetoCounter:
    """Counts consecutive proposals of an end or a notice that were vetoed or split the vote."""

    def __init__(self, founder_count: int, settled_us: int = 0, request_slots: int = 0) -> None:
        """Start without vetoes.

        Args:
            settled_us: Split verdicts count from then on; before, a hospital may still return.
            request_slots: The further vetoes to allow, after which hospitals give requests up.
        """
        self._limit = VETOES_PER_FOUNDER * founder_count + request_slots
        self._settled_us = settled_us
        self._count = 0
        """The vetoes since the last progress; a slot that times out does not reset them."""
        self._late_count = 0
        """The slots that have timed out since the last progress; a veto does not reset them."""
        self.reason = BLOCKED
        """Why the run stops, once it `is_blocked`."""

    @property
    def is_blocked(self) -> bool:
        """Whether so many proposals in a row have failed that the run should stop."""
        return self._count >= self._limit or self._late_count >= self._limit + LATE_SLOTS_MAX

    def recorded(self, row: RoundRow, byzantine: Set[str]) -> None:
        """Count a new block as a veto or a timeout, or reset the counts if it is progress."""
        if reason := self._name_veto(row, byzantine):
            self._count += 1
            self.reason = reason
        elif self._is_late(row):
            self._late_count += 1
            self.reason = LATE
        elif row.ends_round or (row.loss is None and not row.is_empty):
            # No failed proposal is progress, even if honest hospitals rejected it: they may refuse
            # the end for ever, while they wait for evidence that attackers keep rejecting.
            self._count = 0
            self._late_count = 0

    def _is_late(self, row: RoundRow) -> bool:
        if row.loss is None or row.ends_round or row.decided_us < self._settled_us:
            return False
        timeouts = Cause.LATE_CANDIDATE, Cause.LATE_VERDICTS, Cause.LAGGING_LEADER, Cause.UNKNOWN
        return row.loss.cause in timeouts

    def _name_veto(self, row: RoundRow, byzantine: Set[str]) -> str | None:
        loss = row.loss
        if loss is None or row.ends_round:
            return None
        if loss.cause is Cause.REJECTED and byzantine >= set(loss.hospitals):
            return BLOCKED
        may_pass_later = row.decided_us < self._settled_us or loss.detail in POSTPONING_REASONS
        return SPLIT if loss.cause is Cause.SPLIT_VERDICTS and not may_pass_later else None
