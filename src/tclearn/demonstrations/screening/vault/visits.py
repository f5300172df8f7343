"""Reads a person's visits to a doctor from a table, one per row."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from tclearn.datasets.cells.codes import match_categories
from tclearn.datasets.cells.conversions import text_at
from tclearn.datasets.cells.measurements import read_measurements
from tclearn.datasets.cells.numbers import infer_decimal_separator
from tclearn.datasets.cells.table import Table, is_text
from tclearn.datasets.sources import read_table
from tclearn.datasets.tables.spec import TableSpec
from tclearn.fl.columns.missing_values import MissingValues
from tclearn.fl.columns.rules import ColumnRule, DecimalSeparator
from tclearn.fl.errors import DataError
from tclearn.text import format_names, normalise_text, quote_cell

from .errors import VaultError
from .files import VISITS_MAX
from .owner import Visit
from .scoring import VALUE_MAX, ModelColumn, Term


def read_visits(
    path: Path,
    *,
    categories: Mapping[str, Sequence[str]],
    ignore: Sequence[str] = (),
    missing: Sequence[str] = (),
    decimal: DecimalSeparator | None = None,
    model: Sequence[ModelColumn] = (),
) -> list[Visit]:
    """Read and check all rows.

    A column is numeric unless `categories` lists its possible values. These must be declared,
    because the cloud sees the names of a visit's terms. The columns of a `model` are read as its
    training data were.
    """
    table = read_table(path, TableSpec("", decimal=decimal))
    if not 1 <= len(table) <= VISITS_MAX:
        raise VaultError(f"{path}: expected 1 to {VISITS_MAX} visits, found {len(table)} rows")
    for name in (*categories, *ignore):
        table.check(name, "column")
    trained = {column.name: column for column in model}
    own_categories, columns = categories, {}
    of_model = {column.name: column.categories for column in model if column.is_categorical}
    categories = {**of_model, **own_categories}
    for name in table.names:
        if name in (*ignore, *table.index):
            continue
        known = trained.get(name, ModelColumn(name))
        rule = known.rule
        rule = replace(rule, gaps=MissingValues((*rule.gaps.texts, *map(normalise_text, missing))))
        if name in categories:
            strict = name in own_categories
            columns[name] = _names(
                table, name, categories[name], rule.gaps, strict=strict, pools=known.pools
            )
        else:
            columns[name] = _numbers(table, name, rule)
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
            terms |= {
                Term("equals", name, category): float(cell == category)
                for category in categories[name]
            }
        else:
            terms[Term("value", name)] = float(cell or 0)
    return Visit(cells, terms)


def _names(
    table: Table,
    name: str,
    allowed: Sequence[str],
    gaps: MissingValues,
    *,
    strict: bool,
    pools: bool,
) -> list[str]:
    """Return each row's category. Unless `strict`, it need not be among the `allowed` ones.

    A model may name only some of a column's categories.
    """
    column = table.cells(name)
    texts = [text_at(column, row) for row in range(len(table))]
    matches = {category: category for category in allowed}
    try:
        where, distinct = f"{table.path}, column {name!r}", dict.fromkeys(texts)
        matches |= match_categories(
            where, distinct, allowed, gaps, exact=is_text(column), pools=pools
        )
    except DataError as error:
        if not strict:
            raise VaultError(f"{error}; see --category and --ignore") from None
    for row, text in enumerate(texts):
        if strict and text not in matches and text not in gaps:
            raise VaultError(
                f"{table.at(row, name)}: {quote_cell(text)} is none of {format_names(allowed)}"
            )
    return [matches.get(text, "" if text in gaps else text) for text in texts]


def _numbers(table: Table, name: str, rule: ColumnRule) -> list[str]:
    try:
        values = read_measurements(
            table, name, rule, partial(infer_decimal_separator, table)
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
