"""ROC and survival curves that are coarse enough not to reveal a single patient.

An exact ROC or Kaplan-Meier curve has a step for each row, from which its outcome and its rank or
time can be read. Here a step pools `ROWS_MIN` rows or more. This is no formal guarantee of privacy.
"""

from collections.abc import Iterator
from typing import Final

import numpy as np
from numpy.typing import NDArray

ROWS_MIN: Final = 5
"""The fewest rows that one point or step of a curve may represent."""
STEPS_MAX: Final = 20
"""The most steps of a curve."""

Numbers = NDArray[np.float64]


def group_by_rank(values: Numbers, most: int, least: int = ROWS_MIN) -> list[NDArray[np.intp]]:
    """Cut rows into about equal groups by rising value; equal values stay together."""
    order = np.argsort(values, kind="stable")
    ranked = values[order]
    count = min(most, len(values) // least)
    cuts = [0]
    for part in range(1, count):
        cut = int(ranked.searchsorted(ranked[len(values) * part // count - 1], "right"))
        if min(cut - cuts[-1], len(values) - cut) >= least:
            cuts.append(cut)
    return np.split(order, cuts[1:]) if count else []


def roc_points(scores: Numbers, positive: NDArray[np.bool_]) -> list[tuple[float, float]]:
    """Points of the ROC curve: false and true positive rates. Empty if an outcome is too rare."""
    if min(positive.sum(), (~positive).sum()) < ROWS_MIN:
        return []
    groups = [positive[rows] for rows in reversed(group_by_rank(scores, STEPS_MAX))]
    counts = np.cumsum([(0, 0), *(((~group).sum(), group.sum()) for group in groups)], axis=0)
    return [(round(x, 2), round(y, 2)) for x, y in (counts / counts[-1]).tolist()]


def choose_times(times: Numbers) -> Numbers:
    """Choose evenly spaced times at round numbers, which cover the whole follow-up."""
    rough = float(times.max(initial=0)) / STEPS_MAX
    if rough <= 0:
        return np.zeros(0)
    power = 10.0 ** np.floor(np.log10(rough))
    step = next(factor * power for factor in (1, 2, 5, 10) if factor * power >= rough)
    return np.asarray(step * np.arange(1, STEPS_MAX + 1), np.float64)


def kaplan_meier_points(
    times: Numbers, events: NDArray[np.bool_], grid: Numbers
) -> Iterator[tuple[float, float]]:
    """Yield the share without an event, at the times of a grid.

    A time is skipped unless enough rows have left since the last one, and enough remain.
    Source: Kaplan and Meier, "Nonparametric estimation from incomplete observations", 1958.
    """
    ordered = np.sort(times)
    event_times, counts = np.unique(times[events], return_counts=True)
    factors = 1 - counts / (len(times) - ordered.searchsorted(event_times))
    yield 0.0, 1.0
    shown_count = 0
    for time in grid.tolist():
        left_count = int(ordered.searchsorted(time, "right"))
        if min(left_count - shown_count, len(times) - left_count) >= ROWS_MIN:
            shown_count = left_count
            yield time, round(float(factors[event_times <= time].prod()), 2)
