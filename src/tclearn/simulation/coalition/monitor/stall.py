"""Detects that a run has stalled: only retransmissions remain.

If messages can be lost, hospitals retransmit until a slot is decided, and SCP draws leaders for
ever. The rule counts *turns*: a turn ends when every message, timer and computation scheduled at
its start has happened. Nodes are deterministic and ignore repeated messages. In each turn SCP adds
a leader, and a lagging hospital asks one more peer. With n instances, no new message can therefore
follow n + 2 turns without one. With random loss, the rule adds enough turns for every
retransmission to arrive, except with probability 10^-12. Turns count only once every waiting
hospital has asked its peers, since the last progress and the scenario's last scheduled change.
"""

from ...engine.overdue import OverdueWatch, count_attempts
from ...engine.plan import RunPlan
from ...engine.simpy_clock import SimpyClock

REST_US = 1_000_000
"""The time after a new message in which no stall is searched for, to save work."""


class StallDetector:
    """Detects that only retransmissions remain."""

    def __init__(self, clock: SimpyClock, plan: RunPlan, overdue: OverdueWatch) -> None:
        """Watch a run from its start."""
        self._clock = clock
        self._instance_count = len(plan.configs)
        self._links_retransmit = plan.links.section.retransmit_us is not None
        self._overdue = overdue
        self._turn_us = overdue.progress_us + overdue.interval_us
        """The end of the current turn; never before every waiting hospital has asked once."""
        self._quiet_count = 0
        """The number of turns that have begun since the last progress."""

    def interrupt(self) -> None:
        """Note progress: a new statement or a new block."""
        self._overdue.note_progress()
        self._quiet_count = 0
        asked_us = self._overdue.progress_us + self._overdue.interval_us
        self._turn_us = max(asked_us, self._clock.now_us + REST_US)

    def is_at_rest(self, next_us: int) -> bool:
        """Whether, from `next_us` on, hospitals would only repeat fruitless catch-up requests."""
        return next_us > self._clock.horizon_us and self._overdue.have_all_asked(next_us)

    def is_stalled(self, next_us: int) -> bool:
        """Whether only retransmissions remain; to be asked before each event, with its time."""
        if next_us <= self._turn_us:
            return False
        if self._turn_us < self._overdue.progress_us:  # a download has begun in this turn
            self.interrupt()
            return False
        # What a link gives up after its own retransmissions is made good by overdue requests.
        if self._links_retransmit and not self._overdue.have_all_asked(next_us):
            return False
        self._quiet_count += 1
        self._turn_us = max(next_us, self._clock.horizon_us)
        loss = 0 if self._links_retransmit else self._overdue.worst_loss
        lost_turn_count = count_attempts(loss) if loss else 0
        return self._quiet_count > self._instance_count + 2 + lost_turn_count
