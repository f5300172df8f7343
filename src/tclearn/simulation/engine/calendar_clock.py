"""The clock of consensus-only trials: a calendar queue, with the same order of events as simpy.

A round of broadcasts puts n² messages in flight, which would make every operation on a heap slow.
They wait outside it, unsorted, in windows of time that are sorted one after the other.

Source: R. Brown, Calendar queues, CACM 31(10), 1988.
"""

from collections.abc import Callable, Iterable
from heapq import heappop, heappush
from itertools import chain, count
from operator import itemgetter
from typing import Any

from .clock import Target

WINDOW_US = 1 << 13
"""The length of a window; no result depends on it."""

_Event = tuple[int, int, Callable[..., None], tuple[Any, ...], object]
"""Time, sequence number, function, its arguments, owner."""
_TIME = itemgetter(0)


class _Windows(dict[int, list[_Event]]):
    """The deliveries of later windows, by the window's number."""

    def __init__(self) -> None:
        self.numbers: list[int] = []
        """The keys, as a heap."""

    def __missing__(self, number: int) -> list[_Event]:
        heappush(self.numbers, number)
        return self.setdefault(number, [])


class CalendarClock:
    """A `Clock` whose events are plain tuples."""

    def __init__(self) -> None:
        self.now_us = 0
        """The simulated time."""
        self._stopped = False
        """Whether `stop` was called; the clock then never plays again."""
        self._sequence = count()
        self._heap: list[_Event] = []
        """All calls, and the deliveries that came too late for the sorting of their window."""
        self._windows = _Windows()
        self._soon: list[_Event] = []
        """The deliveries of the sorted window, the next one last. Empty only if all windows are."""
        self._sorted_window = 0
        """The number of the window in `_soon`. All of `_windows` are later."""

    @property
    def quiet(self) -> bool:
        """Whether no event is scheduled."""
        return not self._heap and not self._soon

    @property
    def horizon_us(self) -> int:
        """The time of the last scheduled event, except `remind` calls. It scans all events."""
        events = chain(self._heap, self._soon, *self._windows.values())
        return max((event[0] for event in events if event[2] is not _remind), default=self.now_us)

    def call(
        self, delay_us: int, act: Callable[..., None], *values: Any, owner: Any = None
    ) -> None:
        """Call a function later."""
        heappush(self._heap, (self.now_us + delay_us, next(self._sequence), act, values, owner))

    def remind(self, delay_us: int, act: Callable[[], None], owner: object) -> None:
        """Call a function later, without extending `horizon_us`."""
        self.call(delay_us, _remind, act, owner=owner)

    def cancel(self, owner: object) -> None:
        """Cancel the pending calls of an owner; they remain as events that do nothing."""
        for index, event in enumerate(self._heap):
            if event[-1] is owner:
                self._heap[index] = (*event[:2], _do_nothing, (), None)

    def post(
        self, sender: str, message: Any, targets: Iterable[Target], delays_us: Iterable[int]
    ) -> None:
        """Deliver a message to each target after its delay."""
        now_us, values, heap, windows = self.now_us, (sender, message), self._heap, self._windows
        if not self._soon:
            self._sorted_window = now_us // WINDOW_US
        sorted_window = self._sorted_window
        for target, delay_us, number in zip(targets, delays_us, self._sequence, strict=False):
            time_us = now_us + delay_us
            if (window := time_us // WINDOW_US) > sorted_window:
                windows[window].append((time_us, number, target, values, None))
            else:
                heappush(heap, (time_us, number, target, values, None))
        if not self._soon:
            self._sort_next_window()

    def play(self) -> None:
        """Run events in order until none is left or the clock is stopped."""
        heap, soon = self._heap, self._soon
        while not self._stopped:
            if soon and (not heap or soon[-1] < heap[0]):
                self.now_us, _, act, values, _ = soon.pop()
                if not soon:
                    self._sort_next_window()
            elif heap:
                self.now_us, _, act, values, _ = heappop(heap)
            else:
                return
            act(*values)

    def stop(self) -> None:
        """End `play` after the current event."""
        self._stopped = True

    def forget(self) -> None:
        """Drop all pending events, so that a trial can be freed without the cyclic collector."""
        self._heap.clear()
        self._soon.clear()
        self._windows = _Windows()

    def _sort_next_window(self) -> None:
        if self._windows:
            self._sorted_window = heappop(self._windows.numbers)
            self._soon += sorted(self._windows.pop(self._sorted_window), key=_TIME)
            self._soon.reverse()  # simultaneous deliveries were in the order of their numbers


def _remind(act: Callable[[], None]) -> None:
    """Call `act`. This wrapper lets `horizon_us` recognise and skip reminders."""
    act()


def _do_nothing() -> None:
    """Take the place of a cancelled call."""
