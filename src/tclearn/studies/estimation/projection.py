"""Estimates how many replications would decide a comparison that is still undecided.

The measured runs are repeated, which keeps their mean and their spread, until the comparison's own
rule decides. The estimate therefore suits every kind of interval. It is rough, because the measured
difference is itself uncertain.
"""

from bisect import bisect_left
from collections.abc import Callable
from itertools import cycle, islice
from math import ceil
from typing import Final

from .means import Rows

_SUGGESTIONS: Final = (5, 10, 15, 20, 30, 40, 50, 75, 100, 150, 200, 300, 400, 500, 750, 1000)
"""The numbers of replications that may be suggested."""

_PROJECTED_MAX: Final = _SUGGESTIONS[-1]
"""The most replications that are considered."""


def project_replications(count: int, decides: Callable[[int], bool]) -> int | None:
    """Return a round number of replications that would decide; None if no suggestion would.

    Args:
        count: The number of measured runs; at least 2, and below `_PROJECTED_MAX`.
        decides: Whether the comparison is decided once `repeat_rows` gives this many runs.
    """
    # Copies of n values have only (n - 1) / n of their sample variance, so fewer must suffice.
    share = (count - 1) / count
    return suggest_replications(count, lambda total: decides(max(count, ceil(total * share))))


def suggest_replications(count: int, suffices: Callable[[int], bool]) -> int | None:
    """Return the least suggestion above `count` that suffices; None if none does."""
    counts = [suggested for suggested in _SUGGESTIONS if suggested > count]
    if not counts or not suffices(counts[-1]):
        return None
    return counts[bisect_left(counts, True, key=suffices)]


def name_replications(needed: int | None) -> str:
    """Put a suggestion into words, such as "about 40 replications"."""
    amount = f"more than {_PROJECTED_MAX:,}" if needed is None else f"about {needed:,}"
    return f"{amount} replications"


def can_project(count: int) -> bool:
    """Whether so many runs show a spread, and leave room for a larger suggestion."""
    return 2 <= count < _PROJECTED_MAX


def repeat_rows(rows: Rows, count: int, total: int) -> Rows:
    """Return `total` runs that repeat the first `count`, so that paired seeds stay paired."""
    return list(islice(cycle(rows[:count]), total))
