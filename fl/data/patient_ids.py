"""The ids of patients, as a table has them and as a list of withdrawals names them."""

import csv
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

import numpy as np

from ..errors import DataError
from ..readers.encodings import as_utf8
from ..readers.files import read_bytes
from ..readers.missing_values import as_number
from ..text import fold_text, normalise_text
from .spec import TableSpec
from .timeline import PatientIds

if TYPE_CHECKING:
    from ..readers.table import Table

LIST_BYTES_MAX: Final = 2**24
_TITLE_LINES_MAX: Final = 10
"""A header is searched for in this many lines."""
_SEPARATORS: Final = "\t,;|"


def canonical_id(text: str) -> str:
    """One spelling for each id: `1001.0` and `01001` are `1001`, as in a table."""
    text = normalise_text(text)
    number = as_number(text)
    return text if number is None else str(number)


def ids_in_tables(tables: "Sequence[Table]", spec: TableSpec, column: str) -> PatientIds:
    """The patient's id of each row, str[n]; a row without one is named by its position."""
    from ..readers.cells import read_names  # Arrow loads here
    from .columns import drop_incomplete_rows

    ids: list[str] = []
    for table in tables:
        names = read_names(drop_incomplete_rows(table, spec).cells(column), spec.gaps(column))
        texts = list(map(canonical_id, names.texts))
        codes = enumerate(names.codes.tolist(), len(ids) + 1)
        ids += [texts[code] if code >= 0 else f"(row {row})" for row, code in codes]
    return np.array(ids)


def ids_in_list(file: Path, header: str | None) -> Iterator[tuple[int, str]]:
    """Yield the line number and id of each entry: of a plain list, or of a table's column `header`.

    Raises:
        DataError: The file cannot be read. No message quotes its content.
    """
    content = read_bytes(file, LIST_BYTES_MAX)
    try:
        lines = as_utf8(file, content, None).decode().splitlines()
    except DataError:
        raise DataError(f"{file}: expected one id per line; save it as UTF-8 text") from None
    try:
        layout = None if header is None else _find_header(lines, header)
        entries = (
            _plain_entries(lines) if layout is None else list(_read_column(file, lines, *layout))
        )
    except csv.Error:
        raise DataError(f"{file}: a quotation mark is misplaced, or a cell is too long") from None
    return ((number, canonical_id(entry)) for number, entry in entries if normalise_text(entry))


def _plain_entries(lines: Sequence[str]) -> list[tuple[int, str]]:
    return list(enumerate((line.strip().rstrip(",;").strip('"') for line in lines), 1))


def _find_header(lines: Sequence[str], header: str) -> tuple[int, str, int] | None:
    """The number of the line that names the column of ids, its separator, and the column."""
    for number, line in enumerate(lines[:_TITLE_LINES_MAX], 1):
        for separator in sorted(_SEPARATORS, key=line.count, reverse=True):
            names = [fold_text(each) for each in next(csv.reader([line], delimiter=separator), [])]
            if fold_text(header) in names:
                return number, separator, names.index(fold_text(header))
    return None


def _read_column(
    file: Path, lines: Sequence[str], start: int, separator: str, column: int
) -> Iterator[tuple[int, str]]:
    """A row that cannot be understood is an error: to skip it would ignore a withdrawal."""
    (names,) = csv.reader(lines[start - 1 : start], delimiter=separator)
    rows = csv.reader(lines[start:], delimiter=separator, strict=True, skipinitialspace=True)
    for row in rows:
        number, cells = start + rows.line_num, [normalise_text(each) for each in row]
        if any(cells[len(names) :]):
            raise DataError(f"{file}, line {number}: more cells than the header has")
        if any(cells[column : column + 1]):
            yield number, cells[column]
        elif any(cells):
            raise DataError(f"{file}, line {number}: the id is missing")
