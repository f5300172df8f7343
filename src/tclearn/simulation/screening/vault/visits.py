"""Read visits from a table, one per row."""

import math
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path

from tclearn.fl.data.sources import read_table
from tclearn.fl.data.spec import TableSpec
from tclearn.fl.errors import DataError, VaultError
from tclearn.fl.readers.cells import text_at
from tclearn.fl.readers.measurements import read_measurements
from tclearn.fl.readers.missing_values import MissingValues, as_number
from tclearn.fl.readers.numbers import infer_decimal_separator
from tclearn.fl.readers.rules import ColumnRule, DecimalSeparator
from tclearn.fl.readers.table import Table
from tclearn.fl.screening.vault import VALUE_MAX, Term
from tclearn.fl.text import format_names, normalise_text, quote_cell

from .files import VISITS_MAX
from .owner import Visit


def read_visits(
    path: Path,
    *,
    categories: Mapping[str, Sequence[str]],
    ignore: Sequence[str] = (),
    missing: Sequence[str] = (),
    decimal: DecimalSeparator | None = None,
) -> list[Visit]:
    """Read and check all rows.

    A column is numeric unless `categories` lists its possible values. These must be declared,
    because the cloud sees the names of a visit's terms.
    """
    table = read_table(path, TableSpec("", decimal=decimal))
    if not 1 <= len(table) <= VISITS_MAX:
        raise VaultError(f"{path}: expected 1 to {VISITS_MAX} visits, found {len(table)} rows")
    for name in (*categories, *ignore):
        table.check(name, "column")
    gaps = MissingValues(("", *map(normalise_text, missing)))
    columns = {
        name: _names(table, name, categories[name], gaps)
        if name in categories
        else _numbers(table, name, gaps)
        for name in table.names
        if name not in (*ignore, *table.index)
    }
    if not columns:
        raise VaultError(f"{path}: no column is left to store")
    rows = zip(*columns.values(), strict=True)
    return [make_visit(dict(zip(columns, row, strict=True)), categories) for row in rows]


def make_visit(cells: Mapping[str, str], categories: Mapping[str, Sequence[str]]) -> Visit:
    """Return the visit with these cells."""
    terms = {}
    for name, cell in cells.items():
        terms[Term("present", name)] = float(cell != "")
        if name in categories:
            terms |= {Term("equals", name, each): float(cell == each) for each in categories[name]}
        else:
            terms[Term("value", name)] = float(cell or 0)
    return Visit(cells, terms)


def _names(table: Table, name: str, allowed: Sequence[str], gaps: MissingValues) -> list[str]:
    cells = []
    for row in range(len(table)):
        cell = text_at(table.cells(name), row)
        if cell not in allowed and (number := as_number(cell)) is not None:
            cell = str(number)  # pandas writes the code 1 as 1.0
        if cell not in allowed and cell not in gaps:
            raise VaultError(
                f"{table.at(row, name)}: {quote_cell(cell)} is none of {format_names(allowed)}"
            )
        cells.append(cell if cell in allowed else "")
    return cells


def _numbers(table: Table, name: str, gaps: MissingValues) -> list[str]:
    try:
        values = read_measurements(
            table, name, ColumnRule(gaps), partial(infer_decimal_separator, table)
        ).tolist()
    except DataError as error:
        cause = str(error).partition("; ")[0]  # the advice that follows is about scenario keys
        raise VaultError(f"{cause}; see --category, --ignore, --missing and --decimal") from None
    for row, value in enumerate(values):
        if abs(value) > VALUE_MAX:
            raise VaultError(
                f"{table.at(row, name)}: exceeds {VALUE_MAX:,}; use another unit, or --ignore it"
            )
    return ["" if math.isnan(value) else repr(value).removesuffix(".0") for value in values]
