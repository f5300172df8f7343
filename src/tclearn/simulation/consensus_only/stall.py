"""Detects that a trial has stalled, by the rule of `engine.turns`.

A trial must be fast, so the watch looks only at the end of each turn. It lets the trial go on to
its time limit.
"""

from ..engine.clock import Clock
from ..engine.overdue import OverdueWatch
from ..engine.plan import RunPlan
from ..engine.turns import TurnCounter


class StallWatch(TurnCounter):
    """Detects that a consensus-only run has stalled, without affecting the run."""

    def __init__(self, clock: Clock, plan: RunPlan, overdue: OverdueWatch, limit_us: int) -> None:
        """Watch until the time limit."""
        super().__init__(clock, plan, overdue)
        self._limit_us = limit_us
        self._progress_us = overdue.progress_us
        """The progress from which the turns are counted."""
        self._is_proven = False
        self._look_later()

    @property
    def has_stalled(self) -> bool:
        """Whether only retransmissions remain."""
        return self._is_proven and self._progress_us == self._overdue.progress_us

    def _look(self) -> None:
        if self._progress_us != self._overdue.progress_us:
            self._progress_us = self._overdue.progress_us
            self.restart()
        elif self.end_turn(self._clock.now_us):
            self._is_proven = True
            return
        self._look_later()

    def _look_later(self) -> None:
        now_us = self._clock.now_us
        delay_us = self.turn_us + 1 - now_us if self.turn_us > now_us else self._overdue.interval_us
        if now_us + delay_us < self._limit_us:  # a later look would seem to be a pending event
            self._clock.remind(delay_us, self._look, self)
