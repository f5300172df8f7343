"""Finds the header row of a table, below any preamble."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import accumulate, dropwhile, zip_longest
from pathlib import Path
from typing import Final, NamedTuple

from tclearn.fl.columns.missing_values import as_number
from tclearn.fl.errors import DataError
from tclearn.formatting.spreadsheet import unescape_cell
from tclearn.text import fold_text, normalise_text

from ..cells.redcap import number_form_labels
from ..cells.table import COLUMN_COUNT_MAX
from .text_rows import Row

ROWS_ABOVE_MAX: Final = 50
"""How many rows at the top of a file are searched for the header."""

_DIGITS: Final = re.compile(r"[+\-\u2212]?[.,' ]*\d[\d.,' ]*([eE][+-]?\d+)?%?", re.ASCII)


def looks_like_number(cell: str) -> bool:
    """Whether a cell may be a number, however it is written."""
    return bool(_DIGITS.fullmatch(cell))


def has_label(cells: Sequence[str], label: str) -> bool:
    """Whether some cells have the name of the label column, in any letter case."""
    names = filter(None, map(clean_column_name, cells))
    return bool(label) and fold_text(label) in map(fold_text, names)


def find_header_row(rows: Sequence[Row], label: str) -> int:
    """Return which of the first rows holds the names of the columns.

    It is the first that has the label column. If none has, or if it is not known, it is the first
    that names nearly every column, alone or together with the next row.
    """
    beginning = rows[:ROWS_ABOVE_MAX]
    width = max(len(_filled(row)) for row in beginning)

    def rate(index: int) -> tuple[bool, bool]:
        """Rate a candidate header row: whether it is wide, and has the exact label and no number.

        A legend may name the label too, and a class may be its name in another letter case.
        """
        cells = _filled(beginning[index])
        return 2 * len(cells) > width, label in cells and not _has_number(beginning[index])

    if with_label := [index for index, row in enumerate(beginning) if has_label(row.cells, label)]:
        return max(with_label, key=rate)
    for index, row in enumerate(beginning):
        cells = _filled(row)
        are_distinct = max(Counter(cells).values(), default=0) == 1
        if are_distinct and len(cells) >= width - 1 and not any(map(looks_like_number, cells)):
            return index
    return next((index for index in range(len(beginning)) if _join_rows(beginning[index:])), 0)


class Header(NamedTuple):
    """The header of a table."""

    names: tuple[str, ...]
    """One per column; empty for a column without a name."""
    last: int
    """The index of the header's last row."""
    remarks: tuple[str, ...]
    """Warnings about skipped or joined lines."""


def read_header(path: Path, rows: Sequence[Row], label: str) -> Header:
    """Find the header among the first rows; two rows are joined where one does not name all.

    Raises:
        DataError: There is no header, it has too many rows or columns, or a name appears twice.
    """
    rows = list(_number_repeated_labels(rows))
    first = last = find_header_row(rows, label)
    names = tuple(map(clean_column_name, rows[first].cells))
    remarks = []
    if not _names_all(names, rows[first + 1 :]):
        for upper in (first, first - 1):
            if upper >= 0 and (joined := _join_rows(rows[upper:])):
                names, first, last = joined, upper, upper + 1
                remarks.append(f"lines {rows[first].line} and {rows[last].line} form the header")
                break
        else:
            _check_height(path, rows, first)
    if first:
        remarks.append(f"the lines above the header in line {rows[first].line} are skipped")
    _check_names(f"{path}, line {rows[last].line}", names, label)
    return Header(names, last, tuple(remarks))


def _number_repeated_labels(rows: Sequence[Row]) -> Iterator[Row]:
    """Number the labels that REDCap repeats for each form, unless the row above names the forms."""
    for index, row in enumerate(rows):
        cells = number_form_labels(row.cells)
        if cells == list(row.cells) or (index and _join_rows(rows[index - 1 :])):
            yield row
        else:
            yield row._replace(cells=cells)


def _names_all(names: Sequence[str], below: Sequence[Row]) -> bool:
    """Whether a row names every column that has data; the first may be an unnamed index."""
    used = {index for row in below for index, cell in enumerate(row.cells) if cell.strip()}
    needed = [name for index, name in enumerate(names) if index and index in used]
    return all(needed) and len(set(needed)) == len(needed)


def _join_rows(rows: Sequence[Row]) -> tuple[str, ...]:
    """Join the first two rows into column names; empty if they are not a two-row header."""
    has_numbers = [_has_number(row) for row in rows[:3]]
    if has_numbers != [False, False, True] or len(_filled(rows[0])) < 2:
        return ()
    pairs = list(
        zip_longest(*(map(clean_column_name, row.cells) for row in rows[:2]), fillvalue="")
    )
    uppers = [upper for upper, _ in pairs]
    groups: Iterator[str] = accumulate(
        uppers, lambda left, upper_name: upper_name or left
    )  # merged cells
    counts = Counter(lower for _, lower in pairs if lower)
    names = tuple(
        f"{group} {lower}".strip() if counts[lower] > 1 else lower or upper
        for (upper, lower), group in zip(pairs, groups, strict=True)
    )
    return names if _names_all(names, rows[2:]) else ()


def _check_height(path: Path, rows: Sequence[Row], index: int) -> None:
    """Refuse a header of three or more rows, if its row at `index` does not name each column."""
    end = next((at for at, row in enumerate(rows) if at >= index and _has_number(row)), None)
    if end is None:
        return
    start = index
    while start and len(_filled(rows[start - 1])) > 1 and not _has_number(rows[start - 1]):
        start -= 1

    pairs = zip_longest(map(clean_column_name, rows[index].cells), rows[end].cells, fillvalue="")
    # Leading columns may label the rows, and need no name.
    columns = dict(dropwhile(lambda column: not column[1][0], enumerate(pairs, 1)))
    names = [name for name, _ in columns.values() if name]
    unnamed = [at for at, (name, cell) in columns.items() if not name and looks_like_number(cell)]
    if end - start > 2 and (unnamed or len(set(names)) < len(names)):
        # The other rows may be titles or data, and then the missing name is the only mistake.
        line = rows[index].line
        lack = f"column {unnamed[0]} has no name in line {line}, and " if unnamed else ""
        raise DataError(
            f"{path}, lines {rows[start].line} to {rows[end - 1].line}: {lack}the header seems to "
            f"have {end - start} rows, of which only two can be joined; give each column its own "
            "name in a single row"
        )


def _check_names(where: str, names: Sequence[str], label: str) -> None:
    numbers = [name for name in names if looks_like_number(name)]
    values = [as_number(name) or 0 for name in numbers]
    is_sorted_sequence = values in (
        sorted(set(values)),
        sorted(set(values), reverse=True),
    )  # years, say
    if 2 * len(numbers) > len(names) and not is_sorted_sequence and not has_label(names, label):
        raise DataError(f"{where}: expected column names, found numbers; add a header row")
    if len(names) > COLUMN_COUNT_MAX:
        raise DataError(f"{where}: {len(names)} columns; give at most {COLUMN_COUNT_MAX}")
    for name, count in Counter(names).items():
        if name and count > 1:
            raise DataError(f"{where}: column {name!r} appears twice; rename one of the two")


def clean_column_name(cell: str) -> str:
    """Return a header cell as a column name, on one line."""
    return normalise_text(" ".join(filter(None, map(str.strip, unescape_cell(cell).splitlines()))))


def _has_number(row: Row) -> bool:
    return any(map(looks_like_number, _filled(row)))


def _filled(row: Row) -> list[str]:
    return [name for name in map(clean_column_name, row.cells) if name]
