"""Comparisons between cells: paired differences, and the worst value over an axis.

Replication i has the same seed in every cell, so a difference by seed cancels the shared noise.
"""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import replace
from math import inf
from statistics import fmean

from ..definition.family import Cell
from ..measures import MEASURES, METRIC, find_measure
from ..results_schema import CellEstimate, WorstCell
from ..statistics import Interval
from .estimates import Rows, difference, summarise_mean
from .means import Mean, estimate_mean
from .sides import IDENTICAL_SEEDS_MIN
from .unlike_scores import find_metric


class Comparisons:
    """Compares the cells of a study, reading their replications on demand."""

    def __init__(self, cells: Sequence[Cell], rows_of: Callable[[Cell], Rows]) -> None:
        self._cells = {cell.id: cell for cell in cells}
        self._rows_of = rows_of

    def read(self, cell_id: str) -> Rows:
        """Return the replications of a cell."""
        return self._rows_of(self._cells[cell_id])

    def read_reference(self, cell: Cell, rows: Rows, reference_id: str | None, of: str) -> Rows:
        """Return the reference cell's replications; empty if none exist or the metric differs."""
        if reference_id is None or not rows or not (others := self.read(reference_id)):
            return ()
        metric = find_metric(of, cell, rows[0].get(METRIC))
        other_metric = find_metric(of, self._cells[reference_id], others[0].get(METRIC))
        return others if metric == other_metric else ()

    def mean(self, of: str, cell_id: str) -> Mean:
        """The mean of a measure in one cell."""
        return estimate_mean(of, self.read(cell_id), self._cells[cell_id].question.confidence)

    def paired(self, of: str, first: str, second: str, confidence: float | None = None) -> Mean:
        """Estimate the mean of `first` minus `second`, by default at the first's confidence."""
        question = self._cells[first].question
        if confidence is not None:
            question = replace(question, confidence=confidence)
        return difference(of, question, self.read(first), self.read(second))

    def is_never_better(self, of: str, first: str, second: str) -> bool:
        """Whether one cell does at most as well as another with each of the other's seeds."""
        values = [row[of] for row in self.read(first)]
        others = [row[of] for row in self.read(second)]
        if len(values) != len(others) or None in (*values, *others):
            return values == others
        sign = find_measure(of).sign
        return all(
            sign * value <= sign * other for value, other in zip(values, others, strict=True)
        )

    def worst(self, axis: str) -> list[WorstCell]:
        """Find the cell with the worst mean along `axis` for each combination of the other axes.

        The list starts with the best of these cells.

        The worst of several noisy means is biased. The cell is therefore chosen on the even
        replications, and its mean is that of the odd ones.
        """
        groups: dict[str, list[tuple[float, Cell]]] = defaultdict(list)
        for cell in self._cells.values():
            of = cell.question.of
            if selection_values := [row[of] for row in self._read_rows_with_value(cell)[::2]]:
                merit = MEASURES[of].sign * fmean(selection_values)
                groups[repr([of, {**cell.axes, axis: ""}])].append((merit, cell))

        worst: list[WorstCell] = []
        for group in groups.values():
            _, cell = min(group, key=lambda entry: entry[0])
            of = cell.question.of
            rows = self._read_rows_with_value(cell)
            held_out = rows[1::2] or rows
            mean = summarise_mean(of, cell, held_out)
            worst.append(
                {
                    "axes": dict(cell.axes),
                    "of": of,
                    **mean,
                    "theory": None,
                    "replications": len(held_out),
                }
            )
        return sorted(worst, key=lambda entry: -MEASURES[entry["of"]].sign * (entry["value"] or 0))

    def _read_rows_with_value(self, cell: Cell) -> Rows:
        return [row for row in self._rows_of(cell) if row[cell.question.of] is not None]


def restore_mean(estimate: CellEstimate) -> Mean:
    """Convert a stored estimate to a `Mean`; a missing confidence limit becomes infinite."""
    interval = None
    if estimate.low is not None or estimate.high is not None:
        low = -inf if estimate.low is None else estimate.low
        high = inf if estimate.high is None else estimate.high
        interval = Interval(low, high)
    return Mean(estimate.value, None, interval, None)


def subtract_unpaired(mean: Mean, other: Mean) -> Mean:
    """Subtract two means without pairing; the interval excludes 0 only if theirs are disjoint."""
    if mean.value is None or other.value is None:
        return Mean(None, None, None, None)
    value = mean.value - other.value
    first = _find_limits(mean)
    second = _find_limits(other)
    if first is None or second is None or not (mean.interval or other.interval):
        return Mean(
            value=value,
            seed_interval=None,
            interval=None,
            origin=None,
            identical_seeds=min(mean.identical_seeds, other.identical_seeds),
        )
    return Mean(value, None, Interval(first.low - second.high, first.high - second.low), None)


def _find_limits(mean: Mean) -> Interval | None:
    """The interval of a mean, which is one point if the mean counts as exact."""
    is_exact = mean.interval is None and mean.identical_seeds >= IDENTICAL_SEEDS_MIN
    return (
        Interval(mean.value, mean.value) if is_exact and mean.value is not None else mean.interval
    )
