"""The simulated processor of one host, which runs one job at a time until a crash."""

from collections.abc import Callable
from typing import TypeVarTuple

from .clock import Scheduler
from .payload import Cost, Work

_Values = TypeVarTuple("_Values")


class Processor:
    """Simulated time as one hospital lives it, in microseconds.

    A crash ends what is under way; what is begun after it belongs to the next *incarnation*.
    """

    __slots__ = ("_clock", "_free_us", "_incarnation", "down", "spent")

    def __init__(self, clock: Scheduler) -> None:
        self.spent: dict[Work, int] = {}
        """Time spent computing so far, by what it went to."""
        self.down = False
        """Whether it stands still."""
        self._clock = clock
        self._incarnation = 0
        self._free_us = 0

    def crash(self) -> None:
        """Stop: nothing that was to be done is done."""
        self.down = True
        self._incarnation += 1
        self._free_us = 0

    def recover(self) -> None:
        """Run again."""
        self.down = False

    def at(self, delay_us: int, act: Callable[[*_Values], None], *values: *_Values) -> None:
        """Call a function later, unless the host crashes first."""
        self._clock.call(delay_us, self._act, (act, values), self._incarnation)

    def after(self, cost: Cost, act: Callable[[*_Values], None], *values: *_Values) -> None:
        """Call a function after the work under way and this cost; at once if it costs nothing."""
        needed_us = sum(cost.values())
        if not needed_us:
            act(*values)
            return
        for work, cost_us in cost.items():
            self.spent[work] = self.spent.get(work, 0) + cost_us
        now_us = self._clock.now_us
        self._free_us = max(now_us, self._free_us) + needed_us
        self._clock.call(self._free_us - now_us, self._act, (act, values), self._incarnation)

    def _act(self, call: tuple[Callable[..., None], tuple[object, ...]], incarnation: int) -> None:
        if incarnation == self._incarnation:
            act, values = call
            act(*values)
