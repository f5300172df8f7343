"""Comparisons between cells: paired differences, and the worst value over an axis.

Replication i has the same seed in every cell, so a difference by seed cancels the shared noise.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from statistics import fmean
from typing import TypeAlias

from ..definition.claims import Label
from ..definition.family import Cell
from ..measures import MEASURES
from ..results_schema import WorstCell
from ..statistics import Interval
from .estimates import Rows, difference, summarise_mean

_Place: TypeAlias = frozenset[tuple[str, str]]


class Comparisons:
    """The cells of a study, with a way to read their replications."""

    def __init__(self, cells: Sequence[Cell], rows_of: Callable[[Cell], Rows]) -> None:
        self._cells = {_place(cell.axes): cell for cell in cells}
        self._rows_of = rows_of

    def reference(self, cell: Cell) -> Rows:
        """Return the replications of a cell's reference cell; empty if the question names none."""
        against = cell.question.against
        other = self._cells.get(_place({**cell.axes, **against})) if against else None
        return () if other is None else self._rows_of(other)

    def paired(
        self,
        of: str,
        first: Mapping[str, Label],
        second: Mapping[str, Label],
        confidence: float | None = None,
    ) -> Interval | None:
        """The interval of a measure in one cell minus that in another, given by their axes.

        Its confidence is the question's, unless another is given.
        """
        one, other = self._cells[_place(first)], self._cells[_place(second)]
        if confidence is not None:
            one = replace(one, question=replace(one.question, confidence=confidence))
        return difference(of, one, self._rows_of(one), self._rows_of(other))[1]

    def is_never_better(
        self, of: str, first: Mapping[str, Label], second: Mapping[str, Label]
    ) -> bool:
        """Whether one cell does at most as well as another with each of the other's seeds."""
        values, others = (
            [row[of] for row in self._rows_of(self._cells[_place(axes)])]
            for axes in (first, second)
        )
        if len(values) != len(others) or None in (*values, *others):
            return values == others
        sign = MEASURES[of].sign
        return all(
            sign * value <= sign * other for value, other in zip(values, others, strict=True)
        )

    def worst(self, axis: str) -> list[WorstCell]:
        """The cell with the worst mean along an axis, for all values of the others; best first.

        The worst of several noisy means is biased. The cell is therefore chosen on the even
        replications, and its mean is that of the odd ones.
        """
        groups: dict[_Place, list[tuple[float, Cell]]] = defaultdict(list)
        for cell in self._cells.values():
            if choosing := [row[cell.question.of] for row in self._measured(cell)[::2]]:
                merit = MEASURES[cell.question.of].sign * fmean(choosing)
                groups[_place({**cell.axes, axis: ""})].append((merit, cell))
        worst: list[WorstCell] = []
        for group in groups.values():
            _, cell = min(group, key=lambda each: each[0])
            of = cell.question.of
            rows = self._measured(cell)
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
        return sorted(worst, key=lambda each: -MEASURES[each["of"]].sign * (each["value"] or 0))

    def _measured(self, cell: Cell) -> Rows:
        return [row for row in self._rows_of(cell) if row[cell.question.of] is not None]


def _place(axes: Mapping[str, Label]) -> _Place:
    return frozenset((name, repr(value)) for name, value in axes.items())
