"""When a search stops: after a number of cases, or after some time."""

import time
from collections.abc import Callable
from dataclasses import dataclass

from tclearn.config.errors import ScenarioError
from tclearn.config.schema.units import parse_duration

from .system import ExplorationError

CASES_MAX = 10**12
"""The largest number of cases that ``--limit`` accepts."""


@dataclass(frozen=True, slots=True)
class Limit:
    """The limits of a search that finds no violation."""

    cases: int | None = None
    """The most cases to play; None for no limit."""
    seconds: float | None = None
    """The longest time to search; None for no limit."""

    def timer(self) -> Callable[[], bool]:
        """Start the clock, and return a function that says whether the time is up."""
        ends = None if self.seconds is None else time.monotonic() + self.seconds
        return lambda: ends is not None and time.monotonic() >= ends


def parse_limit(text: str) -> Limit:
    """Read a number of cases or a duration.

    Raises:
        ExplorationError: The text is neither.
    """
    digits = text.replace(",", "")
    if digits.isascii() and digits.isdigit():
        if int(digits) > CASES_MAX:
            raise ExplorationError(f"--limit: expected at most {CASES_MAX:,} cases, found {text}")
        return Limit(cases=int(digits))
    try:
        return Limit(seconds=parse_duration(text) / 1_000_000)
    except ScenarioError:
        raise ExplorationError(
            f"--limit: expected a number of cases or a duration such as '30 s', found '{text}'"
        ) from None
