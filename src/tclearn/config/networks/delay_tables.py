"""Parsing shared by delay files and latency tables: comments, and detection of round trips."""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from tclearn.datasets.cells.usual_markers import is_missing_marker
from tclearn.datasets.formats.small_tables import read_rows
from tclearn.datasets.formats.text_rows import Row
from tclearn.fl.errors import DataError

from ..errors import ScenarioError
from ..inputs.input_files import read_bytes
from ..inputs.pinning import file_input

DELAYS_SIZE_MAX: Final = 4 * 2**20
"""The largest file of delays, in bytes."""

DELAY_NAME: Final = re.compile(r"delay|latenc|rtt|ping|round.?trip|one.?way", re.IGNORECASE)
"""Finds the heading of a column of delays."""

_ROUND_TRIP: Final = re.compile(r"(?<![a-z])(s|avg|min|max)?rtt|round.?trip", re.IGNORECASE)
_PING: Final = re.compile(r"(?<![a-z])ping", re.IGNORECASE)
_ONE_WAY: Final = re.compile(r"one.?way|\bhalf\b|rtt ?/ ?2", re.IGNORECASE)


class Line(NamedTuple):
    """A row of a table, with its trailing comment split off."""

    number: int
    cells: Sequence[str]
    """The row's cells, up to the last one that is not empty."""
    comment: str = ""

    @property
    def text(self) -> str:
        """The cells as one text; a title may have been split at its commas."""
        return ", ".join(self.cells)


def read_lines(
    path: Path, rate_header: Callable[[Iterator[Line]], int], rows_max: int
) -> list[Line]:
    """Read a table with the separator or sheet whose header has the highest rating.

    Raises:
        ScenarioError: The file cannot be read, is not a table, or has more than `rows_max` rows.
    """
    with file_input(path).unchanged():
        content = read_bytes(path, str(path), DELAYS_SIZE_MAX)
    try:
        rows = read_rows(path, content, lambda rows: rate_header(_split_comments(rows)), rows_max)
    except DataError as error:
        raise ScenarioError(str(error)) from None
    return list(_split_comments(rows))


def _split_comments(rows: Iterable[Row]) -> Iterator[Line]:
    for row in rows:
        if row.cells[0].startswith(("sep=", "```")):
            continue
        cells, comment = list(row.cells), ""
        for index, cell in enumerate(row.cells):
            value, mark, rest = cell.partition("#")
            is_error_value = rest.strip("# ") and is_missing_marker(mark + rest)  # such as #N/A
            if mark and not is_error_value:
                comment = ", ".join(filter(None, [rest.strip(), *cells[index + 1 :]]))
                cells[index:] = [value]
                break
        # A single column is not split, and may still end with separators.
        cells = [cell.rstrip(",; ") for cell in cells]
        while cells and not cells[-1].strip('",; '):
            cells.pop()
        yield Line(row.line, cells, comment)


def count_trips(headings: Sequence[str]) -> int | None:
    """Return 2 for round trips and 1 for one-way times; None if no heading says which."""
    for index, heading in enumerate(filter(DELAY_NAME.search, headings)):
        words = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", heading)  # as in medianRtt
        if _ONE_WAY.search(words):
            return 1
        # Above a column of delays, "pings" says only how they were measured.
        if _ROUND_TRIP.search(words) or (index == 0 and _PING.search(words)):
            return 2
    return None


def refuse_ambiguous_points(path: Path, cells: Sequence[tuple[int, str]]) -> None:
    """Reject a number such as 1.234 among decimal commas; `cells` holds (line number, text) pairs.

    Raises:
        ScenarioError: A cell is ambiguous in this way.
    """
    if not any(re.search(r",\d+$", cell) for _, cell in cells):
        return
    for number, cell in cells:
        if re.fullmatch(r"[1-9]\d{0,2}\.\d{3}", cell):
            both = f"'{cell}' may be {cell} or {cell.replace('.', '')}"
            raise ScenarioError(f"{path}:{number}: {both}; write it without the point")
