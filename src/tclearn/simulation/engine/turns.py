"""Detects that a full or consensus-only run has stalled: only retransmissions remain.

If messages can be lost, hospitals retransmit until a slot is decided, and SCP draws leaders for
ever. The rule counts *turns*: a turn ends when every message, timer and computation scheduled at
its start has happened. Nodes are deterministic and ignore repeated messages. In each turn SCP adds
a leader, and a lagging hospital asks one more peer. With n instances, no new message can therefore
follow n + 2 turns without one. With random loss, the rule adds enough turns for every
retransmission to arrive, except with probability 10^-12. Turns count only once every waiting
hospital has asked its peers, since the last progress and the scenario's last scheduled change.
"""

from .clock import Clock
from .overdue import OverdueWatch, count_attempts
from .plan import RunPlan

REST_US = 1_000_000
"""The time after a new message in which no stall is searched for, to save work."""


class TurnCounter:
    """Detects a stall by counting the turns since the last progress.

    A turn ends when all events that were scheduled at its start have happened.
    """

    def __init__(self, clock: Clock, plan: RunPlan, overdue: OverdueWatch) -> None:
        """Watch a run or a trial from its start."""
        self._clock = clock
        self._instance_count = len(plan.configs)
        self._links_retransmit = plan.links.section.retransmit_us is not None
        self._overdue = overdue
        self.turn_us = overdue.progress_us + overdue.interval_us
        """The end of the current turn; never before every waiting hospital has asked once."""
        self._quiet_count = 0
        """The number of turns that have begun since the last progress."""

    def restart(self) -> None:
        """Reset the count of turns, after the run has made progress."""
        self._quiet_count = 0
        asked_us = self._overdue.progress_us + self._overdue.interval_us
        self.turn_us = max(asked_us, self._clock.now_us + REST_US)

    def end_turn(self, next_us: int) -> bool:
        """Begin another turn at a time after `turn_us`, and return whether the stall is proven."""
        # What a link gives up after its own retransmissions is made good by overdue requests.
        if self._links_retransmit and not self._overdue.have_all_asked(next_us):
            return False
        self._quiet_count += 1
        self.turn_us = max(next_us, self._clock.horizon_us)
        loss = 0 if self._links_retransmit else self._overdue.worst_loss
        lost_turn_count = count_attempts(loss) if loss else 0
        return self._quiet_count > self._instance_count + 2 + lost_turn_count
