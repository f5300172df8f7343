"""Detects that a run has stalled: only retransmissions remain.

If messages can be lost, hospitals retransmit until a slot is decided, and SCP draws leaders for
ever. The rule counts *turns*: a turn ends when every message, timer and computation scheduled at
its start has happened. Nodes are deterministic and ignore repeated messages. In each turn SCP adds
a leader, and a lagging hospital asks one more peer. With n instances, no new message can therefore
follow n + 2 turns without one. With random loss, the rule adds enough turns for every
retransmission to arrive, except with probability 10^-12. Turns count only once every waiting
hospital has asked its peers, since the last progress and the scenario's last scheduled change.
"""

from collections.abc import Callable
from math import ceil, log

from ...engine.plan import RunPlan
from ...engine.simpy_clock import SimpyClock

REST_US = 1_000_000
"""The time after a new message in which no stall is searched for, to save work."""
UNHEARD = 1e-12
"""The probability that a retransmission never arrives, and a run wrongly counts as stalled."""


class StallDetector:
    """Detects that only retransmissions remain."""

    def __init__(
        self, clock: SimpyClock, plan: RunPlan, loss: Callable[[], float], overdue_us: int = 0
    ) -> None:
        """Watch a run from its start.

        Args:
            loss: The probability of losing a message for good on the worst link.
            overdue_us: The interval at which a waiting hospital asks its peers; 0 if it does not.
        """
        self._clock = clock
        self._loss = loss
        self._instance_count = len(plan.configs)
        self._settled_us = plan.settled_us
        self._overdue_us = overdue_us
        self._asked_us = max(plan.settled_us, clock.now_us) + overdue_us
        """The time by which every waiting hospital will have asked about the present state."""
        self._turn_us = self._asked_us
        """The end of the current turn; never before `_asked_us`."""
        self._quiet_count = 0
        """The number of turns that have begun since the last progress."""

    def interrupt(self) -> None:
        """Note progress: a new statement or a new block."""
        self._quiet_count = 0
        self._asked_us = max(self._settled_us, self._clock.now_us) + self._overdue_us
        self._turn_us = max(self._asked_us, self._clock.now_us + REST_US)

    def is_at_rest(self, next_us: int) -> bool:
        """Whether all that remains, from an event on, is to ask again what was asked in vain."""
        return next_us > self._clock.horizon_us and next_us > self._asked_us

    def is_stalled(self, next_us: int) -> bool:
        """Whether only retransmissions remain; to be asked before each event, with its time."""
        if next_us <= self._turn_us:
            return False
        self._quiet_count += 1
        self._turn_us = max(next_us, self._clock.horizon_us)
        return self._quiet_count > self._instance_count + 2 + _more_turns(self._loss())


def _more_turns(loss: float) -> int:
    """Turns until a question and its answer have got through, each repeated in every turn."""
    unanswered = 1 - (1 - loss) ** 2
    return ceil(log(UNHEARD) / log(unanswered)) if 0 < loss < 1 else 0
