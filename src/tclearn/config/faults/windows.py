"""The window of a fault: a range of rounds, or a period of simulated time."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple


@dataclass(frozen=True, slots=True)
class Span:
    """A part of a run: a round, and the simulated times at which the part begins and ends."""

    round_number: int
    start_us: int
    end_us: int


class Rounds(NamedTuple):
    """A range of rounds."""

    first: int
    last: int | None
    """The last round; None if the range extends to the end of the run."""

    def cover(self, round_number: int | None) -> bool:
        """Whether the range includes a round; only a whole-run range includes None."""
        if round_number is None:
            return self.first == 1 and self.last is None
        return self.first <= round_number and (self.last is None or round_number <= self.last)


class Period(NamedTuple):
    """A period of simulated time, which includes its start but not its end."""

    start_us: int
    end_us: int | None
    """The end of the period; None if it never ends."""

    def meets(self, first_us: int, last_us: int) -> bool:
        """Whether the period overlaps the interval from `first_us` to `last_us`, inclusive."""
        return self.start_us <= last_us and (self.end_us is None or first_us < self.end_us)

    def covers(self, time_us: int) -> bool:
        """Whether the period includes a point in time."""
        return self.meets(time_us, time_us)


def merge_periods(periods: Iterable[Period]) -> tuple[Period, ...]:
    """Merge periods that overlap or touch, and return the result in chronological order."""
    merged: list[Period] = []
    for start_us, end_us in sorted(periods, key=lambda period: period.start_us):
        if merged and (merged[-1].end_us is None or start_us <= merged[-1].end_us):
            start_us, until_us = merged.pop()
            end_us = None if until_us is None or end_us is None else max(until_us, end_us)
        merged.append(Period(start_us, end_us))
    return tuple(merged)
