"""Assigns the axes of a study to the axes and selectors of a figure."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import product
from types import MappingProxyType
from typing import Final, TypeAlias

from tclearn.simulation.runs.errors import ReportError
from tclearn.studies.results_schema import CellResult, StudyFacts, ThresholdResult
from tclearn.studies.wording.captions import name_label, name_point

from ..charts.chart import Chart
from ..page.parts import Absent, Choice, Part

Value: TypeAlias = str | int | float | bool
"""One value of an axis."""
Axes: TypeAlias = Sequence[tuple[str, Sequence[Value]]]
"""The name and the values of each axis, in the order of the study."""
Where: TypeAlias = Mapping[str, Value]
"""One value for each of some axes."""
THIRD_MARK: Final = ("one third", 1 / 3)
"""The label and the position of the mark on an axis of shares."""

FAULTY: Final = "faulty"
"""The axis of the number of faulty hospitals."""
HOSPITALS: Final = "hospitals"
"""The axis of the number of hospitals."""
LINES_MAX: Final = 8
"""The most lines of one figure."""
CHARTS_MAX: Final = 60
"""The most figures in one selector."""


def axes_of(results: StudyFacts) -> list[tuple[str, list[Value]]]:
    """Every axis with its values."""
    return [(axis.name, list(axis.values)) for axis in results.axes]


def value_words(value: object) -> str:
    """Format the value of an axis."""
    if isinstance(value, float):
        return f"{value:g}"
    return "-" if value is None else str(value)


def is_number(value: object) -> bool:
    """Whether the value of an axis is a number."""
    return isinstance(value, int | float) and not isinstance(value, bool)


def position(entry: CellResult | ThresholdResult, axis: str) -> float:
    """The value of a numeric axis at a cell or threshold.

    Raises:
        ReportError: The value is not a number.
    """
    value = entry.axes[axis]
    if isinstance(value, str):
        raise ReportError(f"the results are damaged: the axis {axis} has a non-numeric value")
    return value


def count_hospitals(cell: CellResult) -> int:
    """The size of a cell's coalition; 0 if it is not stored, or if whole groups are faulty."""
    count = cell.hospitals or cell.axes.get(HOSPITALS)
    return max(count, 0) if isinstance(count, int) and not cell.by else 0


def counts_all_faults(cells: Sequence[CellResult]) -> bool:
    """Whether some cell has no faults but those swept, so that a mark at one third applies."""
    return not all(any(cell.own_faults.values()) for cell in cells)


def lines_axis(axes: Axes, taken: str) -> str | None:
    """Choose the axis whose values become a figure's lines, other than `taken`; None if none."""
    for wanted in (HOSPITALS, "protocol.name"):
        for name, values in axes:
            if name == wanted != taken and 2 <= len(values) <= LINES_MAX:
                return name
    for name, values in axes:
        if name not in (taken, FAULTY) and 2 <= len(values) <= LINES_MAX:
            return name
    return None


def along_axis(axes: Axes) -> str | None:
    """The horizontal axis of a figure: the longest numeric one, or else the first."""
    varying = [(name, values) for name, values in axes if name != FAULTY and len(values) > 1]
    numbers = [axis for axis in varying if all(map(is_number, axis[1]))]
    best = max(numbers, key=lambda axis: len(axis[1]), default=None)
    if best is None:
        best = varying[0] if varying else None
    return None if best is None else best[0]


def draw_selectable(
    key: str,
    axes: Axes,
    used: Sequence[str | None],
    make: Callable[[Mapping[str, Value]], Chart | None],
    headings: Mapping[tuple[str, Value], str] = MappingProxyType({}),
) -> Iterator[Part]:
    """One selectable figure for each combination of the axes that are not in `used`.

    Args:
        key: The prefix of the figures' ids.
        used: The axes that each figure shows itself.
        make: Draws the figure at a point; None if there is nothing to draw.
        headings: The selector's label for an axis and a value; ids keep the value.
    """
    others = [(name, values) for name, values in axes if name not in used]
    fixed = {name: values[0] for name, values in others if len(values) == 1}
    varying = [(name, values) for name, values in others if len(values) > 1]

    charts: list[tuple[tuple[str, ...], Chart]] = []
    left_out = 0
    for point in product(*(values for _, values in varying)):
        if len(charts) == CHARTS_MAX:
            left_out += 1
            continue
        where = {**fixed, **dict(zip((name for name, _ in varying), point, strict=True))}
        chart = make(where)
        if chart is not None:
            words = tuple(map(value_words, point))
            shown = tuple(
                headings.get((name, where[name]), value_words(where[name])) for name, _ in varying
            )
            charts.append((shown, replace(chart, key=_make_key(key, words, len(charts)))))

    if not charts:
        return
    if len(charts) == 1:
        yield charts[0][1]
    else:
        # The selector offers only the values that have a figure.
        values_seen = (dict.fromkeys(words[i] for words, _ in charts) for i in range(len(varying)))
        names = (name for name, _ in varying)
        selectors = tuple((n, tuple(v)) for n, v in zip(names, values_seen, strict=True))
        yield Choice(key, selectors, tuple(charts))
    if left_out:
        yield Absent(f"{left_out} more figures", "see the table of cells for their numbers")


def _make_key(key: str, words: Sequence[str], number: int) -> str:
    """Make a chart's file name from its selected values, with a number that keeps it unique."""
    plain = [re.sub(r"(?:[^\w.]|_)+", "-", word.lower()).strip("-.") for word in words]
    joined = "-".join(filter(None, plain)).encode()[:80].decode(errors="ignore")
    return f"{key}-{number + 1:02d}-{joined}".rstrip("-") if words else key


def select_at[Entry: (CellResult, ThresholdResult)](
    entries: Sequence[Entry], where: Where
) -> list[Entry]:
    """Return the cells or thresholds with the axis values in `where`; `True` does not match 1."""
    return [
        entry
        for entry in entries
        if all(
            entry.axes.get(name) == value
            and isinstance(entry.axes.get(name), bool) == isinstance(value, bool)
            for name, value in where.items()
        )
    ]


def values_of(results: StudyFacts, name: str | None) -> list[Value | None]:
    """The values of an axis; a single None if there is no such axis."""
    return next(
        (list(values) for axis_name, values in axes_of(results) if axis_name == name), [None]
    )


def line_name(results: StudyFacts, name: str | None, value: Value | None) -> str:
    """The legend entry of a value; empty if there are no lines."""
    if name is None:
        return ""
    return name_label(name, value_words(value), results.axis_names)


def make_title(title: str, where: Where, results: StudyFacts) -> str:
    """A title with the values that the reader has chosen."""
    varying = {name for name, values in axes_of(results) if len(values) > 1}
    selection = name_point(
        {name: value for name, value in where.items() if name in varying}, results.unit, varying
    )
    return f"{title}: {selection}" if selection else title
