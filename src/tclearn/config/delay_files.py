"""Reads measured delays: one per line, or one column of a table.

A bare number has the unit of the heading (`delay (s)`, `rtt_us`), or else milliseconds. Round
trips are halved.
"""

import csv
import re
from collections.abc import Iterator, Sequence
from itertools import takewhile
from pathlib import Path
from typing import Final, NamedTuple

from tclearn.fl.readers.missing_values import is_missing_marker
from tclearn.fl.readers.text import normalise_text

from . import units
from .document import read_file
from .errors import ScenarioError, sanitise_input
from .network import DELAYS_MAX

DELAYS_SIZE_MAX: Final = 4 * 2**20
"""The largest file of delays, in bytes."""

DELAY_NAME: Final = re.compile(r"delay|latenc|rtt|ping|round.?trip|one.?way", re.IGNORECASE)
"""Finds the heading of a column of delays."""

_ROUND_TRIP: Final = re.compile(r"(?<![a-z])(s|avg|min|max)?rtt|round.?trip", re.IGNORECASE)
_PING: Final = re.compile(r"(?<![a-z])ping", re.IGNORECASE)
_ONE_WAY: Final = re.compile(r"one.?way|\bhalf\b|rtt ?/ ?2", re.IGNORECASE)
_HAS_VALUE: Final = re.compile(r'(^|[,;\t])[" ]*[-+<>.]?\d')


class _Line(NamedTuple):
    number: int
    text: str
    comment: str


def read_delays(path: Path) -> tuple[int, ...]:
    """Return the one-way delays of a file in microseconds, without empty lines and comments.

    Raises:
        ScenarioError: The file cannot be read, or a line contains no delay.
    """
    lines = list(split_lines(read_file(path, str(path), DELAYS_SIZE_MAX)))
    head = list(takewhile(lambda line: not _is_data(line.text), lines))
    if len(head) == len(lines):  # no number at all: the first line is reported
        head = []
    rows = [line for line in lines[len(head) :] if line.text]
    if not 1 <= len(rows) <= DELAYS_MAX:
        count = "more" if rows else "0"
        raise ScenarioError(f"{path}: expected 1 to {DELAYS_MAX} delays, found {count}")
    layout, cells, delays = _Layout(), [], []
    try:
        for line in head:
            layout = _with_heading(layout, line)
        for line in rows:
            cells.append(layout.cell(line.text))
            delays.append(units.parse_delay(cells[-1], layout.unit))
    except (ScenarioError, csv.Error) as error:
        raise ScenarioError(f"{path}:{line.number}: {error}") from None
    refuse_ambiguous_points(path, list(zip((row.number for row in rows), cells, strict=True)))
    name = layout.names[layout.column or 0] if layout.names else ""
    titles = [line.text or line.comment for line in head]
    trip_count = 2 if is_round_trip([name, *titles]) else 1
    return tuple(delay // trip_count for delay in delays)


def is_round_trip(headings: Sequence[str]) -> bool:
    """Whether times are round trips, by the first of their headings that tells."""
    for index, heading in enumerate(filter(DELAY_NAME.search, headings)):
        words = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", heading)  # as in medianRtt
        if _ONE_WAY.search(words):
            return False
        # Above a column of delays, "pings" says only how they were measured.
        if _ROUND_TRIP.search(words) or (index == 0 and _PING.search(words)):
            return True
    return False


def refuse_ambiguous_points(path: Path, cells: Sequence[tuple[int, str]]) -> None:
    """Refuse a number such as 1.234 next to decimal commas; each cell has its line's number.

    Raises:
        ScenarioError: There is one.
    """
    if not any(re.search(r",\d+$", cell) for _, cell in cells):
        return
    for number, cell in cells:
        if re.fullmatch(r"[1-9]\d{0,2}\.\d{3}", cell):
            both = f"'{cell}' may be {cell} or {cell.replace('.', '')}"
            raise ScenarioError(f"{path}:{number}: {both}; write it without the point")


class _Layout(NamedTuple):
    """The layout of the data lines, as the heading defines it."""

    names: Sequence[str] = ()
    separator: str = ";"
    unit: str = "ms"

    @property
    def column(self) -> int | None:
        """The index of the delays; None if the names do not identify one."""
        named = [index for index, name in enumerate(self.names) if name] or [0]
        candidates = [
            index for index in named if len(named) == 1 or DELAY_NAME.search(self.names[index])
        ]
        return candidates[0] if len(candidates) == 1 else None

    def cell(self, text: str) -> str:
        """Return the cell of a line that contains the delay."""
        if self.column is None:
            raise ScenarioError(
                f"expected one column named delay, found {sanitise_input(', '.join(self.names))}"
            )
        if not self.names and "," in text:
            raise ScenarioError(f"'{sanitise_input(text)}' may be one number or two; add a heading")
        cells, width = split_cells(text, self.separator), max(1, len(self.names))
        if not self.column < len(cells) <= width:
            raise ScenarioError(f"found {len(cells)} cells, expected {width}; check the heading")
        if is_missing_marker(cells[self.column]):
            raise ScenarioError(f"the delay is missing ('{cells[self.column]}'); remove the line")
        return cells[self.column]


def _with_heading(layout: _Layout, line: _Line) -> _Layout:
    """Apply a line above the data: a title, the column names, or a row of units."""
    if not line.text:  # numpy.savetxt writes its header as a comment
        unit = units.time_unit(units.split_unit(line.comment)[1])
        return layout._replace(unit=unit) if unit and DELAY_NAME.match(line.comment) else layout
    separator = next((each for each in "\t;," if each in line.text), ";")
    names = split_cells(line.text, separator)
    below_name = dict(enumerate(names)).get(layout.column or 0, "")
    if unit := units.time_unit(below_name.strip("()[]")):
        return layout._replace(names=layout.names or names, unit=unit)
    if DELAY_NAME.search("".join(layout.names)) and not DELAY_NAME.search(line.text):
        raise ScenarioError(
            f"expected a delay such as '50 ms', found '{sanitise_input(line.text)}'"
        )
    if len(names) == 2 and DELAY_NAME.search(names[0]) and units.time_unit(names[1]):
        names, separator = [line.text], ";"  # "delay, s"
    layout = layout._replace(names=names, separator=separator)
    stated = "" if layout.column is None else units.split_unit(names[layout.column])[1]
    return layout._replace(unit=stated or layout.unit)


def _is_data(text: str) -> bool:
    return bool(text) and (is_missing_marker(text) or bool(_HAS_VALUE.search(text)))


def split_cells(text: str, separator: str) -> list[str]:
    """Return the cells of one line of CSV."""
    return [normalise_text(cell) for cell in next(csv.reader([text], delimiter=separator))]


def split_lines(content: str) -> Iterator[_Line]:
    """Yield the numbered lines of a file, each with its comment apart."""
    for number, line in enumerate(content.splitlines(), 1):
        text, mark, comment = line.partition("#")
        cell = re.split(r"[,;\t]", comment)[0].rstrip('"')
        is_ruler = not comment.strip("# ")
        if not is_ruler and is_missing_marker(mark + cell):
            text, comment = line, ""  # a spreadsheet's #N/A is a missing value
        if not text.startswith(("sep=", "```")):
            yield _Line(
                number,
                text.rstrip(",;\t ") if text.strip('",;\t ') else "",
                normalise_text(comment),
            )
