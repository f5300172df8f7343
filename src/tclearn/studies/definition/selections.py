"""Finds the cells that a study file names by the values of their axes.

A *selection* is the `where` or `against` mapping of a study file, such as `{protocol: pbft}`.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from itertools import groupby, product
from typing import Any, TypeAlias

from tclearn.config.errors import sanitise_input
from tclearn.config.mistakes import Path as YamlPath
from tclearn.config.mistakes import Problem
from tclearn.config.names.hints import suggest_known

from .axes import FAULTY_AXIS, matches
from .claims import Label
from .family import Cell, Family
from .source import StudyFile

Axes: TypeAlias = Mapping[str, Sequence[Label]]
"""The values of each axis of a study, by the axis's name."""

Selection: TypeAlias = Mapping[str, Any]
"""One value, or a tuple of values, for each axis that a selection restricts."""


class Grid:
    """The planned cells of a study."""

    def __init__(self, families: Sequence[Family]) -> None:
        self.families = families

    @cached_property
    def cells(self) -> list[Cell]:
        """All cells, in order. A search may leave some of them out."""
        return [cell for family in self.families for cell in family.cells()]

    def select(self, where: Selection) -> list[Cell]:
        """Return the cells that have the selected values."""
        return [cell for cell in self.cells if matches(cell.axes, where)]

    def pair(self, cells: Sequence[Cell], where: Selection) -> Iterator[tuple[Cell, Cell]]:
        """Yield each cell with every reference: a cell that differs from it only as `where` says.

        A cell is paired with references that have as many faulty hospitals. It is paired with all
        numbers if either side is a control, or if the two families have no number in common.
        """
        references: dict[tuple[object, ...], list[list[Cell]]] = {}
        for others in _group_by_family(self.select(where)):
            references.setdefault(_locate(others[0], ignored=where), []).append(others)
        for family_cells in _group_by_family(cells):
            for others in references.get(_locate(family_cells[0], ignored=where), ()):
                pairs = list(product(family_cells, others))
                same_count = [pair for pair in pairs if pair[0].task.faulty == pair[1].task.faulty]
                has_control = family_cells[0].is_control or others[0].is_control
                yield from (
                    pairs if FAULTY_AXIS in where or has_control or not same_count else same_count
                )


def _group_by_family(cells: Sequence[Cell]) -> list[list[Cell]]:
    return [list(group) for _, group in groupby(cells, lambda cell: _locate(cell, ignored={}))]


def _locate(cell: Cell, ignored: Selection) -> tuple[object, ...]:
    """Return a cell's axis values as a key, without `faulty` and the `ignored` axes."""
    labels = cell.axes.items()
    return tuple(repr(label) for axis, label in labels if axis not in (FAULTY_AXIS, *ignored))


def find_unknown(
    path: YamlPath, where: Selection, axes: Axes, file: StudyFile
) -> Iterator[Problem]:
    """Yield the axes and values of a selection that do not exist, unless `--set` removed them."""
    for axis, selection in where.items():
        if axis not in axes:
            advice = suggest_known(axis, axes) if axes else "the study has none"
            yield (*path, axis), f"no axis; {advice}"
            continue
        place: YamlPath = ("faulty", "count") if axis == FAULTY_AXIS else ("sweep", axis)
        if file.document.set_on_command_line(place):
            continue
        for value in selection if isinstance(selection, tuple) else (selection,):
            if value not in axes[axis]:
                yield (*path, axis), describe_missing_value(value, axes[axis])


def describe_missing_value(value: object, labels: Sequence[Label]) -> str:
    """Return the error message for a value that is not among an axis's `labels`."""
    known = f"it has {', '.join(map(str, labels[:8]))}" if labels else "there is no such axis"
    return f"no value of the axis: {sanitise_input(str(value))}; {known}"
