"""The simulated processor of one host, which runs one job at a time until a crash."""

from collections.abc import Callable
from typing import TypeVarTuple

from .clock import Scheduler
from .payload import Cost, Work

_Values = TypeVarTuple("_Values")


class Processor:
    """Charges a hospital's computations to simulated time; a crash cancels those in progress."""

    __slots__ = ("_clock", "_free_us", "down", "spent")

    def __init__(self, clock: Scheduler) -> None:
        self.spent: dict[Work, int] = {}
        """Microseconds of computing so far, by kind of work."""
        self.down = False
        """Whether the host has crashed."""
        self._clock = clock
        self._free_us = 0

    def crash(self) -> None:
        """Stop, and cancel all pending jobs."""
        self.down = True
        self._clock.cancel(self)
        self._free_us = 0

    def recover(self) -> None:
        """Run again."""
        self.down = False

    def at(self, delay_us: int, act: Callable[[*_Values], None], *values: *_Values) -> None:
        """Call a function later, unless the host crashes first."""
        self._clock.call(delay_us, act, *values, owner=self)

    def after(self, cost: Cost, act: Callable[[*_Values], None], *values: *_Values) -> None:
        """Call a function after the pending jobs and this cost; at once if it costs nothing."""
        needed_us = sum(cost.values())
        if not needed_us:
            act(*values)
            return
        for work, cost_us in cost.items():
            self.spent[work] = self.spent.get(work, 0) + cost_us
        now_us = self._clock.now_us
        self._free_us = max(now_us, self._free_us) + needed_us
        self._clock.call(self._free_us - now_us, act, *values, owner=self)
