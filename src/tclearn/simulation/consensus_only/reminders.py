"""Lets the hosts of a trial ask their peers in an overdue slot, until they have asked in vain.

A trial shows a halt by running out of events. After the last scheduled fault, a host that has asked
therefore rests until some host decides.
"""

from collections.abc import Callable

from ..engine.clock import Scheduler


class Reminders:
    """The calls that are due after both deadlines of a slot."""

    def __init__(self, clock: Scheduler, overdue_us: int, settled_us: int) -> None:
        self._clock = clock
        self._overdue_us = overdue_us
        self._changed_us = settled_us
        """The time of the last decision or scheduled fault, whichever is later."""
        self._resting: list[tuple[Callable[[], None], object]] = []

    def add(self, act: Callable[[], None], owner: object) -> None:
        """Call a function after both deadlines, which run from the next decision if all rests."""
        if self._clock.now_us > self._changed_us:
            self._resting.append((act, owner))
        else:
            self._clock.call(self._overdue_us, act, owner=owner)

    def note_decision(self) -> None:
        """Wake the resting hosts: a peer now has a new answer."""
        self._changed_us = max(self._changed_us, self._clock.now_us)
        for act, owner in self._resting:
            self._clock.call(self._overdue_us, act, owner=owner)
        self.forget()

    def forget(self) -> None:
        """Drop the resting calls, which refer to their hosts."""
        self._resting.clear()
