"""The ids of patients, as a table has them and as a list of withdrawals names them."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Final

import numpy as np

from tclearn.fl.data.timeline import PatientIds
from tclearn.fl.errors import DataError
from tclearn.text import fold_text, normalise_text

from ..cells.codes import code_as_number, plain_code
from ..files.contents import read_bytes
from ..formats.small_tables import read_rows
from ..formats.text_rows import Row
from .spec import TableSpec

if TYPE_CHECKING:
    from ..cells.table import Table

LIST_BYTES_MAX: Final = 2**24
_TITLE_LINES_MAX: Final = 10
"""A header is searched for in this many lines."""


@dataclass(frozen=True, slots=True, eq=False, repr=False)
class TableIds:
    """The ids of a table's patients."""

    of_rows: PatientIds
    """str[n], the patient id of each row; a row without one is named by its position."""
    dropped: tuple[tuple[str, int | None], ...] = ()
    """The ids of the dropped rows, each with the index of its site if that is known."""


def canonical_id(text: str, *, as_number: bool = False) -> str:
    """Normalise an id: `1001.0` becomes `1001`. With `as_number`, equal numbers are the same id."""
    return (code_as_number if as_number else plain_code)(normalise_text(text))


def ids_in_tables(
    tables: "Mapping[str, Table]", spec: TableSpec, column: str, site_names: Sequence[str]
) -> TableIds:
    """Read the ids of tables, given by site."""
    from ..cells.conversions import read_names, text_at  # Arrow loads here
    from .columns import drop_incomplete_rows

    ids: list[str] = []
    dropped = []
    merged = {old: new for new, names in spec.merge.items() for old in names}
    sites = {name: number for number, name in enumerate(site_names)}
    for file_site, table in tables.items():
        names = read_names(table.cells(column), spec.gaps(column))
        texts = [canonical_id(text, as_number=spec.codes_as_numbers) for text in names.texts]
        is_kept = np.isin(table.rows, drop_incomplete_rows(table, spec).rows)
        codes = enumerate(names.codes[is_kept].tolist(), len(ids) + 1)
        ids += [texts[code] if code >= 0 else f"(row {row})" for row, code in codes]
        for row in np.flatnonzero(~is_kept & (names.codes >= 0)).tolist():
            site = file_site if spec.site is None else text_at(table.cells(spec.site), row)
            site = merged.get(site, site)
            dropped.append(
                (texts[names.codes[row]], sites.get(site, sites.get(code_as_number(site))))
            )
    return TableIds(np.array(ids), tuple(dict.fromkeys(dropped)))


def ids_in_list(file: Path, header: str | None) -> Iterator[tuple[int, str]]:
    """Yield the line number and id of each entry: of a plain list, or of a table's column `header`.

    Of a consent register, only the patients who have withdrawn are entries.

    Raises:
        DataError: The file cannot be read. No message quotes its content.
    """

    def rate_header(rows: Iterator[Row]) -> int:
        names = _find_header(rows, header)
        return 0 if names is None else len(names.cells)

    rows = read_rows(file, read_bytes(file, LIST_BYTES_MAX), rate_header)
    names = _find_header(rows, header)
    if header is None or names is None:
        entries = [(row.line, "\t".join(row.cells).strip().rstrip(",;").strip('"')) for row in rows]
    else:
        entries = _read_column(file, names.cells, rows[rows.index(names) + 1 :], header)
    # A cell may hold several lines, and Word ends a line with other characters than CSV does.
    lines = ((number, line) for number, entry in entries for line in entry.splitlines())
    return ((number, canonical_id(line)) for number, line in lines if normalise_text(line))


def _find_header(rows: Iterable[Row], header: str | None) -> Row | None:
    """Return the row that names the column of ids, if there is one."""
    for row in islice(rows, _TITLE_LINES_MAX):
        if header is not None and fold_text(header) in map(fold_text, row.cells):
            return row
    return None


def _read_column(
    file: Path, names: Sequence[str], rows: Sequence[Row], header: str
) -> list[tuple[int, str]]:
    """Return the line and id of each withdrawn patient in a table.

    A row that cannot be understood is an error, because skipping it would ignore a withdrawal.
    """
    from .consent_register import find_withdrawn_lines  # loads Arrow, which most runs do not need

    column = [*map(fold_text, names)].index(fold_text(header))
    by_line = {}
    for number, _, cells in rows:
        if any(cells[len(names) :]):
            raise DataError(f"{file}, line {number}: more cells than the header has")
        if any(cells[column : column + 1]):
            by_line[number] = [*cells, *[""] * (len(names) - len(cells))]
        else:
            raise DataError(f"{file}, line {number}: the id is missing")
    others = {
        name: {number: cells[index] for number, cells in by_line.items()}
        for index, name in enumerate(names)
        if index != column
    }
    withdrawn = find_withdrawn_lines(file, others)
    return [
        (number, by_line[number][column])
        for number in (by_line if withdrawn is None else withdrawn)
    ]
