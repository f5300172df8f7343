"""Simulated time: a faster loop over simpy's queue, with the same order of events.

A scheduled call, such as a message or a timer, is a queue entry without an event object. Failing
events, processes and end-of-run events are unused and left out. Time is an integer of microseconds,
and simultaneous calls run in the order in which they were scheduled.

A round of broadcasts puts n² messages in flight, which would make every operation on the heap slow.
They wait beside it, unsorted, in windows of time that are sorted one after the other.

Source of the windows: R. Brown, Calendar queues, CACM 31(10), 1988.
"""

from collections.abc import Callable, Iterable
from heapq import heappop, heappush
from itertools import chain
from operator import itemgetter
from typing import Any, Protocol

import simpy
from simpy.events import NORMAL

Target = Callable[[str, Any], None]
"""Called with the sender and the message when a message arrives."""

WINDOW_US = 1 << 13
"""The length of a window; no result depends on it."""

_Entry = tuple[Any, ...]
_TIME = itemgetter(0)
_CALL_ENTRY = 6
"""Length of a call's entry: time, priority, number, function, values, owner. simpy's have 4."""


class Scheduler(Protocol):
    """The part of the clock that a host uses."""

    @property
    def now_us(self) -> int:
        """The simulated time."""

    def call(
        self, delay_us: int, act: Callable[..., None], *values: Any, owner: Any = None
    ) -> None:
        """Call a function later."""

    def cancel(self, owner: object) -> None:
        """Cancel the pending calls of an owner."""


class _Windows(dict[int, list[_Entry]]):
    """The deliveries of later windows, by the window's number."""

    def __init__(self) -> None:
        self.numbers: list[int] = []
        """The keys, as a heap."""

    def __missing__(self, number: int) -> list[_Entry]:
        heappush(self.numbers, number)
        return self.setdefault(number, [])


class Clock(simpy.Environment):
    """Simulated time and its events. `play` runs them; simpy's ``run`` does not see the windows."""

    def __init__(self, now_us: int = 0) -> None:
        super().__init__(now_us)
        self.now_us = now_us
        """The simulated time."""
        self._over = False
        self._windows = _Windows()
        self._soon: list[_Entry] = []
        """The deliveries of the sorted window, the next one last. Empty only if all windows are."""
        self._sorted = now_us // WINDOW_US
        """The number of that window."""

    @property
    def quiet(self) -> bool:
        """Whether no event is scheduled."""
        return not self._queue and not self._soon

    @property
    def horizon_us(self) -> int:
        """The time of the last scheduled event."""
        entries = chain(self._queue, self._soon, *self._windows.values())
        return int(max((entry[0] for entry in entries), default=self.now_us))

    def stop(self) -> None:
        """End `play` after the current event."""
        self._over = True

    def play(self, interrupted: Callable[[int], bool] | None = None) -> None:
        """Run events in order until none is left, the clock is stopped, or it is `interrupted`.

        That is asked before each event, with the event's time; `horizon_us` then leaves it out.
        """
        queue: list[Any] = self._queue
        soon = self._soon
        while not self._over:
            if soon and (not queue or soon[-1] < queue[0]):
                entry = soon.pop()
                if not soon:
                    self._sort_next()
            elif queue:
                entry = heappop(queue)
            else:
                return
            if interrupted is not None and interrupted(entry[0]):
                heappush(queue, entry)
                return
            self._now = self.now_us = entry[0]
            if len(entry) == _CALL_ENTRY:
                entry[3](*entry[4])
            else:
                for callback in entry[3].callbacks:
                    callback(entry[3])

    def call(
        self, delay_us: int, act: Callable[..., None], *values: Any, owner: Any = None
    ) -> None:
        """Call a function later."""
        queue: list[Any] = self._queue
        heappush(queue, (self.now_us + delay_us, NORMAL, next(self._eid), act, values, owner))

    def cancel(self, owner: object) -> None:
        """Cancel the pending calls of an owner; their entries stay in the queue, and do nothing."""
        queue: list[Any] = self._queue
        for index, entry in enumerate(queue):
            if entry[-1] is owner:
                queue[index] = (*entry[:3], _nothing, (), None)

    def post(
        self, sender: str, message: Any, targets: Iterable[Target], delays_us: Iterable[int]
    ) -> None:
        """Deliver a message to each target after its delay."""
        queue: list[Any] = self._queue
        now_us, values, windows = self.now_us, (sender, message), self._windows
        if not self._soon:
            self._sorted = now_us // WINDOW_US
        last = self._sorted
        for target, delay_us, number in zip(targets, delays_us, self._eid, strict=False):
            time_us = now_us + delay_us
            if (window := time_us // WINDOW_US) > last:
                windows[window].append((time_us, NORMAL, number, target, values, None))
            else:
                heappush(queue, (time_us, NORMAL, number, target, values, None))
        if not self._soon:
            self._sort_next()

    def forget(self) -> None:
        """Drop all pending events, so that a run can be freed without the cyclic collector."""
        self._queue.clear()
        self._soon.clear()
        self._windows = _Windows()

    def _sort_next(self) -> None:
        """Sort the earliest window, if there is one."""
        if self._windows:
            self._sorted = heappop(self._windows.numbers)
            self._soon += sorted(self._windows.pop(self._sorted), key=_TIME)
            self._soon.reverse()  # simultaneous deliveries were in the order of their numbers


def _nothing() -> None:
    """Take the place of a cancelled call."""
