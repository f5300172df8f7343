"""Reads measured delays: one per line, or one column of a table.

`delay_units` gives the unit of a bare number. Round trips are halved.
"""

import re
from collections.abc import Iterable, Sequence
from itertools import islice, takewhile
from pathlib import Path
from typing import Final, NamedTuple

from tclearn.datasets.cells.usual_markers import is_missing_marker

from ..errors import ScenarioError, sanitise_input
from ..schema import units
from .delay_tables import DELAY_NAME, Line, count_trips, read_lines, refuse_ambiguous_points
from .delay_units import choose_unit, find_unit_column
from .network import DELAYS_MAX

_BEGINNING_LINES_MAX: Final = 1000
"""The number of leading lines used to detect the separator; also the most header lines."""
_HAS_VALUE: Final = re.compile(r'(^|[,;\t|])[" ]*[-+<>.]?\d')


def read_delays(path: Path) -> tuple[int, ...]:
    """Return the one-way delays of a file in microseconds, without empty lines and comments.

    Raises:
        ScenarioError: The file cannot be read, or a line contains no delay.
    """
    times_us, trip_count = read_times(path)
    return tuple(time_us // (trip_count or 1) for time_us in times_us)


def read_times(path: Path) -> tuple[list[int], int | None]:
    """Return a file's times in microseconds, not halved, and its trip count (see `count_trips`).

    Raises:
        ScenarioError: See `read_delays`.
    """
    lines = read_lines(path, _has_columns, DELAYS_MAX + _BEGINNING_LINES_MAX)
    head = _take_head(lines)
    if len(head) == len(lines):  # no number at all: the first line is reported
        head = []
    rows = [line for line in lines[len(head) :] if line.text]
    if not 1 <= len(rows) <= DELAYS_MAX:
        count = "more" if rows else "0"
        raise ScenarioError(f"{path}: expected 1 to {DELAYS_MAX} delays, found {count}")
    layout, cells, delays = _Layout(), [], []
    titles = [line.text or line.comment for line in head]
    try:
        for line in head:
            layout = _with_heading(layout, line)
        unit = choose_unit(layout.heading, [layout.unit_below, *titles])
        for line in rows:
            cells.append(layout.cell(line.cells))
            delays.append(units.parse_delay(cells[-1], layout.row_unit(line.cells) or unit))
    except ScenarioError as error:
        raise ScenarioError(f"{path}:{line.number}: {error}") from None
    refuse_ambiguous_points(path, list(zip((row.number for row in rows), cells, strict=True)))
    return delays, count_trips([layout.heading, *titles])


def _take_head(lines: Iterable[Line]) -> list[Line]:
    """Return the header lines: those before the first line of data."""
    return list(takewhile(lambda line: not _is_data(line.text), lines))


def _has_columns(lines: Iterable[Line]) -> bool:
    """Whether the last heading names several columns, rather than being the title of one."""
    beginning = [*islice((line for line in lines if line.cells), _BEGINNING_LINES_MAX)]
    head = _take_head(beginning)
    # A row of units may be shorter than the names above it.
    headings = [line for line in head if not units.time_unit(line.text.strip("()[]"))]
    if not headings or len(_list_names(headings[-1])) == 1:
        return False
    has_wide_rows = any(len(line.cells) > 1 for line in beginning[len(head) :])
    return has_wide_rows or _Layout(headings[-1].cells).column is not None


def _list_names(heading: Line) -> Sequence[str]:
    """Return the names of the columns; `delay, s` is one, with its unit."""
    name, *others = heading.cells
    unit = units.time_unit(others[0].strip("()[]")) if len(others) == 1 else None
    return [heading.text] if unit and DELAY_NAME.search(name) else heading.cells


class _Layout(NamedTuple):
    """The layout of the data lines, as the heading defines it."""

    names: Sequence[str] = ()
    unit_below: str = ""
    """The unit of the delays, if a row of units below the column names gives it."""

    @property
    def column(self) -> int | None:
        """The index of the delays; None if the names do not identify one."""
        unit_at = find_unit_column(self.names)
        named = [index for index, name in enumerate(self.names) if name and index != unit_at] or [0]
        candidates = [
            index for index in named if len(named) == 1 or DELAY_NAME.search(self.names[index])
        ]
        return candidates[0] if len(candidates) == 1 else None

    @property
    def heading(self) -> str:
        """The name of the column of delays; empty without one."""
        return "" if self.column is None or not self.names else self.names[self.column]

    def row_unit(self, cells: Sequence[str]) -> str | None:
        """Return the time unit in a row's `unit` cell; None for other text, such as a ward."""
        unit_at = find_unit_column(self.names)
        return None if unit_at is None or unit_at >= len(cells) else units.time_unit(cells[unit_at])

    def cell(self, cells: Sequence[str]) -> str:
        """Return the cell of a line that contains the delay."""
        if self.column is None:
            raise ScenarioError(
                f"expected one column named delay, found {sanitise_input(', '.join(self.names))}"
            )
        if not self.names and "," in cells[0]:
            text = sanitise_input(cells[0])
            raise ScenarioError(f"'{text}' may be one number or two; add a heading")
        width = max(1, len(self.names))
        if not self.column < len(cells) <= width:
            raise ScenarioError(f"found {len(cells)} cells, expected {width}; check the heading")
        if is_missing_marker(cells[self.column]):
            raise ScenarioError(f"the delay is missing ('{cells[self.column]}'); remove the line")
        return cells[self.column]


def _with_heading(layout: _Layout, line: Line) -> _Layout:
    """Return the layout updated by a header line: a title, column names, or a row of units."""
    if not line.text:
        return layout
    names = line.cells
    below_name = dict(enumerate(names)).get(layout.column or 0, "")
    if unit := units.time_unit(below_name.strip("()[]")):
        return layout._replace(names=layout.names or names, unit_below=unit)
    if DELAY_NAME.search("".join(layout.names)) and not DELAY_NAME.search(line.text):
        raise ScenarioError(
            f"expected a delay such as '50 ms', found '{sanitise_input(line.text)}'"
        )
    return layout._replace(names=_list_names(line))


def _is_data(text: str) -> bool:
    return bool(text) and (is_missing_marker(text) or bool(_HAS_VALUE.search(text)))
