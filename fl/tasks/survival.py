"""Time to an event, with right censoring: Cox's partial likelihood and Harrell's c-index.

Source: Cox, "Regression models and life-tables", 1972, with Breslow's handling of ties.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import numpy as np
from numpy.typing import NDArray

from ..errors import DataError
from .base import (
    MILLION,
    Counts,
    Tallies,
    Targets,
    Task,
    as_array,
    check_columns,
    check_values,
    opposite_rows,
)
from .ranking import concordance, in_millionths, resampled_concordance

if TYPE_CHECKING:
    from torch import Tensor

PAIRS_MIN: Final = 30
"""The fewest comparable pairs of patients that a set needs to have a score."""
_CELLS_MAX: Final = 2**21
"""Rows times groups that are counted at once; each takes some tens of bytes."""


@dataclass(frozen=True)
class Survival(Task):
    """The targets are float32[n, 2]: the time, and 1 for an event or 0 for censoring."""

    name = "survival"
    scores = ("c-index",)
    reported = "c-index"
    stratum_names = ("censored", "event")
    meaning = "the logarithm of the relative hazard: a higher value predicts an earlier event"

    def output_shape(self, targets: Targets) -> tuple[int, ...]:
        check_columns(self.name, targets)
        if targets.shape[1] != 2:
            raise DataError(
                f"survival needs two targets, the time and then the event, found {targets.shape[1]}"
            )
        times, events = targets.T
        expected = "the time and then the event, which is 0 or 1"
        check_values(self.name, expected, events, np.isin(events, (0, 1)))
        check_values(self.name, "times of at least 0", times, times >= 0)
        return (1,)

    def strata(self, targets: Targets) -> NDArray[np.int64]:
        return targets[:, 1].astype(np.int64)

    def loss(self, outputs: "Tensor", targets: "Tensor") -> "Tensor":
        """Return the Cox loss, with risk sets formed within the batch."""
        from torch import searchsorted

        times, order = targets[:, 0].sort(descending=True, stable=True)
        risks, events = outputs[order, 0], targets[order, 1].to(outputs.dtype)
        # CUDA scans a single row in an order that varies, and several rows in a fixed one.
        sums = risks.logcumsumexp(0) if risks.is_cpu else risks.expand(2, -1).logcumsumexp(1)[0]
        at_risk = sums[searchsorted(-times, -times, right=True) - 1]
        return ((at_risk - risks) * events).mean()

    def tally(self, name: str, outputs: "Tensor", targets: "Tensor") -> Tallies:
        return np.hstack((as_array(outputs), as_array(targets)))

    def score(self, name: str, tallies: Tallies) -> int | None:
        risks, times, events = tallies.T
        score_ppm = _c_index(*concordance(risks, times, events > 0))
        if score_ppm is None:
            return None
        return score_ppm if np.isfinite(risks).all() else 0

    def score_without_each(
        self, name: str, tallies: Tallies, groups: NDArray[np.intp]
    ) -> list[int | None]:
        if not np.isfinite(tallies).all():
            return super().score_without_each(name, tallies, groups)
        risks, times, events = tallies.T
        scores: list[int | None] = []
        # Without one group, each row counts once or not at all. Such resamples share their sorting.
        for left_out in np.array_split(np.arange(groups.max() + 1), _count_parts(groups)):
            counts = np.asfortranarray(groups != left_out[:, None], np.intp)
            halves, pairs = resampled_concordance(risks, times, events > 0, counts)
            scores += map(_c_index, halves.tolist(), pairs.tolist(), strict=True)
        return scores

    def score_resamples(self, name: str, tallies: Tallies, counts: Counts) -> NDArray[np.float64]:
        if not np.isfinite(tallies).all():
            return super().score_resamples(name, tallies, counts)
        risks, times, events = tallies.T
        halves, pairs = resampled_concordance(risks, times, events > 0, counts)
        return in_millionths(halves, np.where(pairs < PAIRS_MIN, 0, 2 * pairs))

    def corrupt(
        self,
        targets: Targets,
        rows: NDArray[np.int64],
        output_shape: tuple[int, ...],
        rng: np.random.Generator,
    ) -> Targets:
        """Reverse the outcomes: the earliest event is exchanged with the longest survival."""
        times, events = targets.T
        return targets[opposite_rows(np.where(events > 0, times, times + times.max()))[rows]]


def _c_index(halves: int, pairs: int) -> int | None:
    return None if pairs < PAIRS_MIN else halves * MILLION // (2 * pairs)


def _count_parts(groups: NDArray[np.intp]) -> int:
    """The number of parts in which the groups are scored, so that each part fits `_CELLS_MAX`."""
    group_count = int(groups.max()) + 1
    return min(group_count, 1 + group_count * len(groups) // _CELLS_MAX)
