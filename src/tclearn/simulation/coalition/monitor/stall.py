"""Detects that a run has stalled, by the rule of `engine.turns`."""

from ...engine.turns import TurnCounter


class StallDetector(TurnCounter):
    """Detects between the events of a run that only retransmissions remain."""

    def interrupt(self) -> None:
        """Note progress: a new statement or a new block."""
        self._overdue.note_progress()
        self.restart()

    def is_at_rest(self, next_us: int) -> bool:
        """Whether, from `next_us` on, hospitals would only repeat fruitless catch-up requests."""
        return next_us > self._clock.horizon_us and self._overdue.have_all_asked(next_us)

    def is_stalled(self, next_us: int) -> bool:
        """Whether only retransmissions remain; to be asked before each event, with its time."""
        if next_us <= self.turn_us:
            return False
        if self.turn_us < self._overdue.progress_us:  # a download has begun in this turn
            self.interrupt()
            return False
        return self.end_turn(next_us)
