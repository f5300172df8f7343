"""Reads small auxiliary tables, such as network delays and lists of patients, as rows of text.

They may have the same file formats as data tables. But no row is skipped as a title or a note: a
title may state a unit, and a single cell may be a patient who withdraws. A duration is returned
with its unit.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final

from tclearn.fl.columns.missing_values import MissingValues
from tclearn.fl.errors import DataError
from tclearn.formatting.spreadsheet import unescape_cell
from tclearn.text import format_names, normalise_text

from ..files.encodings import as_utf8
from ..files.suffixes import STATISTICAL_FORMATS, WORKBOOK_SUFFIXES, suffix_of
from .text_rows import Row, TextRows

ROWS_MAX: Final = 10_000_000
"""The most rows of a table whose reader has no lower limit."""

_SEPARATORS: Final = "\t;,|"
"""The candidate separators. The first wins a tie, so a single column keeps its commas."""

RateHeader = Callable[[Iterator[Row]], int]
"""Rates how well some rows begin with the expected header; 0 if they have none."""


def read_rows(
    path: Path, content: bytes, rate_header: RateHeader, rows_max: int = ROWS_MAX
) -> list[Row]:
    """Return a file's non-empty rows; the header determines the separator or the sheet.

    Raises:
        DataError: The file is not a table, or has over `rows_max` rows. No message quotes a cell.
    """
    if suffix_of(path) in WORKBOOK_SUFFIXES:
        return _read_sheet(path, rate_header, rows_max)
    if suffix_of(path) in (".parquet", *STATISTICAL_FORMATS):
        return _read_typed(path, rows_max)
    try:
        data = as_utf8(path, content, None)
    except DataError:  # it advises a key that only data tables have
        advice = "save it as UTF-8 text (Excel: CSV UTF-8), or as .xlsx"
        raise DataError(f"{path}: expected UTF-8 or UTF-16, found other bytes; {advice}") from None
    readings = TextRows.candidates(path, data, _SEPARATORS, is_lenient=True)
    best = max(readings, key=lambda reading: _rate_reading(reading, rate_header))
    rows, count = [], 0
    for row in _normalise(best.rows()):
        rows.append(row)
        if not row.cells[0].startswith("#"):  # the size of the text limits its comments
            count += 1
            _check_count(path, count, rows_max)
    return rows


def _check_count(path: Path, count: int, rows_max: int) -> None:
    if count > rows_max:
        raise DataError(f"{path}: more rows than the limit of {rows_max}; use fewer")


def _rate_reading(reading: TextRows, rate_header: RateHeader) -> int:
    try:
        return rate_header(_normalise(reading.rows()))
    except DataError:
        # A stray quotation mark must not let another separator win: `1,4` would become 1.4.
        unquoted = replace(reading, data=reading.data.replace(b'"', b" "))
        return rate_header(_normalise(unquoted.readable_rows()))


def _read_sheet(path: Path, rate_header: RateHeader, rows_max: int) -> list[Row]:
    from .workbook import read_sheets_as_text  # loads openpyxl and Arrow

    beginnings = read_sheets_as_text(path, rows_max + 1)
    sheets = {title: [*_normalise(rows)] for title, rows in beginnings.items()}
    filled = [title for title, rows in sheets.items() if rows]
    titles = [title for title in filled if rate_header(iter(sheets[title]))] or filled
    if len(titles) > 1:
        raise DataError(
            f"{path}: the sheets {format_names(titles)} may contain the table; keep one"
        )
    if not titles:
        return []
    _check_count(path, len(beginnings[titles[0]]), rows_max)
    return sheets[titles[0]]


def _read_typed(path: Path, rows_max: int) -> list[Row]:
    from ..cells.conversions import as_text_with_unit  # loads Arrow
    from ..cells.value_labels import read_labels
    from .parquet import read_parquet
    from .statistical import read_statistical

    read = read_statistical if suffix_of(path) in STATISTICAL_FORMATS else read_parquet
    table = read(path, rows_max=rows_max)
    for name in table.skipped:  # it may restrict a consent, so it is refused
        table.check(name, "column")
    for name in table.labels:
        table = table.with_cells(name, read_labels(table, name, MissingValues(())))
    # pandas stores the index last, and it names the rows of a matrix.
    names = sorted(table.names, key=lambda name: name not in table.index)
    columns = ([name, *as_text_with_unit(table.cells(name)).to_pylist()] for name in names)
    rows = enumerate(zip(*columns, strict=True))
    return [*_normalise(Row(line, 0, [cell or "" for cell in cells]) for line, cells in rows)]


def _normalise(rows: Iterable[Row]) -> Iterator[Row]:
    for row in rows:
        cells = [normalise_text(unescape_cell(cell)) for cell in row.cells]
        if any(cells):
            yield row._replace(cells=cells)
