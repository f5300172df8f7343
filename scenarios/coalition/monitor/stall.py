"""Detects that a run has stalled: only retransmissions remain.

Where messages can get lost, hospitals repeat themselves until a slot is decided, and SCP draws
leaders for ever. The rule counts *turns*: a turn is over when all that was scheduled at its
beginning has happened, every message, timer and computation. Nodes are deterministic, and what one
has heard before changes nothing in it. So after as many turns without a new word as there are
instances, and two, there will be none: SCP takes in one more leader in each, and a hospital that is
behind asks one more peer. Where chance loses messages for good, it takes as many more turns as let
every repetition through, but for one chance in a million million. No turn counts before the last
time at which the scenario changes something.
"""

from collections.abc import Callable
from math import ceil, log

from ...runtime.clock import Clock
from ...runtime.plan import RunPlan

REST_US = 1_000_000
"""After a new word nobody looks for a stall for so long: only to spare the search."""
UNHEARD = 1e-12
"""The chance that a repetition is never heard and a run wrongly said to have stalled."""


class StallDetector:
    """Notices when nothing but repetitions is left of a run."""

    def __init__(self, clock: Clock, plan: RunPlan, loss: Callable[[], float]) -> None:
        """Take `loss`, the probability of losing a message for good on the worst link."""
        self._clock = clock
        self._loss = loss
        self._instance_count = len(plan.configs)
        self._turn_us = self._settled_us = plan.settled_us
        self._quiet_count = 0

    def interrupt(self) -> None:
        """Somebody said something new, or recorded something."""
        self._quiet_count = 0
        self._turn_us = max(self._settled_us, self._clock.now_us + REST_US)

    def is_all(self) -> bool:
        """Whether only repetitions are left; to be asked before each event."""
        if self._clock.peek() <= self._turn_us:
            return False
        self._quiet_count += 1
        self._turn_us = self._clock.horizon_us
        return self._quiet_count > self._instance_count + 2 + _more_turns(self._loss())


def _more_turns(loss: float) -> int:
    """Turns until a question and its answer have got through, each repeated in every turn."""
    unanswered = 1 - (1 - loss) ** 2
    return ceil(log(UNHEARD) / log(unanswered)) if 0 < loss < 1 else 0
