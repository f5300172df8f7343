"""The interface to simulated time.

Time is an integer of microseconds, and simultaneous events run in the order in which they were
scheduled. Full runs use `simpy_clock`; consensus-only trials use the faster `calendar_clock`.

Both must give the same trace, which tests check. A faster loop over simpy's private queue could
break with any of its releases.
"""

from collections.abc import Callable, Iterable
from typing import Any, Protocol

Target = Callable[[str, Any], None]
"""Called with the sender and the message when a message arrives."""


class Scheduler(Protocol):
    """The clock as a host uses it: read the simulated time, and schedule or cancel calls."""

    @property
    def now_us(self) -> int:
        """The simulated time."""

    def call(
        self, delay_us: int, act: Callable[..., None], *values: Any, owner: Any = None
    ) -> None:
        """Call a function later."""

    def cancel(self, owner: object) -> None:
        """Cancel the pending calls of an owner; they remain as events that do nothing."""


class Courier(Scheduler, Protocol):
    """The clock as a network uses it: a `Scheduler` that can also deliver messages."""

    def post(
        self, sender: str, message: Any, targets: Iterable[Target], delays_us: Iterable[int]
    ) -> None:
        """Deliver a message to each target after its delay."""


class Clock(Courier, Protocol):
    """Simulated time and its pending events."""

    @property
    def quiet(self) -> bool:
        """Whether no event is scheduled."""

    @property
    def horizon_us(self) -> int:
        """A time by which all scheduled events have happened, except those from `remind`."""

    def remind(self, delay_us: int, act: Callable[[], None], owner: object) -> None:
        """Schedule a reminder: a later call that, unlike others, leaves `horizon_us` alone."""

    def play(self) -> None:
        """Run events in order until none is left or the clock is stopped."""

    def stop(self) -> None:
        """End `play` after the current event."""

    def forget(self) -> None:
        """Drop all pending events, and keep the time."""
