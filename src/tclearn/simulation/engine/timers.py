"""The timers of one host: one replaces another of its name, and a crash forgets them all."""

from collections.abc import Callable, Iterable

from .clock import Scheduler

Due = tuple[int, str]
"""The expiry time and the name of a timer."""


class Timers:
    """The named timers of one host, which expire in simulated time."""

    __slots__ = ("_clock", "_expire", "_number", "_running")

    def __init__(self, clock: Scheduler, expire: Callable[[str, int], None]) -> None:
        """`expire` is called with the name and the slot of each timer that expires."""
        self._clock = clock
        self._expire = expire
        self._running: dict[str, tuple[int, int, int]] = {}
        """By name, the expiry time, the slot and the serial number."""
        self._number = 0
        """The last serial number. It tells a timer from a replaced one, which still wakes."""

    def set(self, name: str, slot: int, delay_us: int) -> None:
        """Start a timer, replacing one of the same name."""
        self._number += 1
        self._running[name] = self._clock.now_us + delay_us, slot, self._number
        self._clock.call(delay_us, self._wake, name, self._number)

    def runs(self, name: str) -> bool:
        """Whether a timer of this name runs."""
        return name in self._running

    def cancel(self, name: str) -> None:
        """Cancel a timer, if it runs."""
        self._running.pop(name, None)

    def forget(self) -> None:
        """Cancel all timers."""
        self._running.clear()

    def due(self) -> tuple[Due, ...]:
        """The running timers, in order of expiry."""
        return tuple(sorted((due_us, name) for name, (due_us, _, _) in self._running.items()))

    def restore(self, due: Iterable[Due], slot: int) -> None:
        """Replace all timers by these timers of a slot."""
        self._running.clear()
        for due_us, name in due:
            self.set(name, slot, due_us - self._clock.now_us)

    def ring(self, name: str) -> None:
        """Let a timer expire now."""
        _, slot, _ = self._running.pop(name)
        self._expire(name, slot)

    def _wake(self, name: str, number: int) -> None:
        timer = self._running.get(name)
        if timer is not None and timer[2] == number:
            self.ring(name)
