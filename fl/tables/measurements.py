"""Measurements from the cells of a column, by what a scenario says of it; or one sentence."""

import re
from collections.abc import Callable
from decimal import Decimal
from typing import Final, NoReturn

import numpy as np
import pyarrow as arrow
import pyarrow.compute as compute

from ..errors import DataError
from ..text import shown
from .dates import days_of, is_time, orders_of
from .gaps import MissingValues, is_usual
from .numbers import Floats, Numbers, numbers_of
from .rules import ColumnRule, Sign
from .table import Column, Table, Truths, is_text

_INFINITE: Final = frozenset({"inf", "infinity"})
_LIMIT: Final = r"^[<>≤≥]=?\s*"
_WITH_UNIT: Final = re.compile(r"([+-]?[\d.,]*\d)\s*([^\d\s.,;:/-][^\d]{0,19})")
_FLOAT32_MAX: Final = float(np.finfo(np.float32).max)


def measured(
    table: Table, name: str, rule: ColumnRule, elsewhere: Callable[[], Sign | None]
) -> Floats:
    """Return a column as numbers, float64[n]; NaN where a value is missing.

    Args:
        table: Where it stands.
        name: The column.
        rule: What is said of it.
        elsewhere: What the other columns show of decimals.

    Raises:
        DataError: A cell is neither a number nor declared to be missing.
    """
    column = table.cells(name)
    if not is_text(column):
        return _typed(table, name, rule)
    missing = _truths(compute.is_in(column, arrow.array(list(rule.gaps.texts), arrow.string())))
    cells = compute.if_else(arrow.array(missing), None, column) if missing.any() else column
    if rule.limits:
        cells = compute.replace_substring_regex(cells, _LIMIT, "")
    if rule.unit is not None:
        unit = rf"(?i)\s*{re.escape(rule.unit)}$"
        cells = compute.replace_substring_regex(cells, unit, "")
    if rule.dates is not None:
        values = days_of(cells, rule.dates)
        found = Numbers(values, ~np.isnan(values), np.zeros_like(missing))
    else:
        found = numbers_of(cells, table.decimal, elsewhere)
    odd = ~missing & ~found.read
    if odd.any():
        _refuse(table, name, column, odd, found, rule)
    if rule.dates is None:
        _check_held(table, name, cells, found.values)
    return _without(found.values, rule.gaps)


def _typed(table: Table, name: str, rule: ColumnRule) -> Floats:
    """The same of cells that the file gives as numbers, truths or times."""
    column = table.cells(name)
    if is_time(column):
        if rule.dates is None:
            row = int(np.flatnonzero(_truths(column.is_valid()))[0])
            text = str(column[row].as_py())
            raise DataError(f"{table.at(row, name)}: {_of_date(text, name, ['year-first'])}")
        values = days_of(column, rule.dates)
    else:
        try:
            values = compute.cast(column, arrow.float64()).to_numpy(zero_copy_only=False)
        except (arrow.ArrowInvalid, arrow.ArrowNotImplementedError) as error:
            raise DataError(f"{table.path}, column {name!r}: {error}; drop the column") from None
    missing = np.isnan(values)
    if missing.any() and not {"", "nan", "NaN"} & rule.gaps.texts:
        refuse_missing(table.at(int(np.flatnonzero(missing)[0]), name), "")
    if (large := np.abs(values) > _FLOAT32_MAX).any():
        row = int(np.flatnonzero(large)[0])
        raise DataError(f"{table.at(row, name)}: {values[row]} is too large for a 32-bit float")
    return _without(values, rule.gaps)


def _without(values: Floats, gaps: MissingValues) -> Floats:
    """Return the values without the numbers that stand for a missing one."""
    if not gaps.numbers:
        return values
    return np.where(np.isin(values, list(gaps.numbers)), np.nan, values)


def _refuse(
    table: Table, name: str, column: Column, odd: Truths, found: Numbers, rule: ColumnRule
) -> NoReturn:
    """Say of the first cell that is no number what it is, and what to do."""
    rows = np.flatnonzero(odd)
    row, text = int(rows[0]), str(column[int(rows[0])].as_py())
    where = table.at(row, name)
    if is_usual(text):
        refuse_missing(where, text)
    if rule.dates is not None:
        raise DataError(
            f"{where}: {shown(text)} is no {rule.dates} date with a year of four digits; correct "
            f"the cell, or the order under data.columns.dates"
        )
    if text.lower().lstrip("+-") in _INFINITE:
        raise DataError(f"{where}: {shown(text)} is infinite; give a finite number")
    if found.unclear[row]:
        raise DataError(
            f'{where}: {unclear(text)}; say what stands before decimals: data.decimal: "." or ","'
        )
    texts = [str(each) for each in column.filter(arrow.array(odd))[:100].to_pylist()]
    many = f" ({len(rows)} of {len(odd)} cells are none)" if len(rows) > 1 else ""
    if orders := orders_of(texts):
        raise DataError(f"{where}: {_of_date(text, name, list(orders))}")
    if re.match(_LIMIT + r"[\d.,]", text):
        number = re.sub(_LIMIT, "", text)
        raise DataError(
            f"{where}: {shown(text)} is a limit and no number{many}; to read it as {number}, list "
            f"the column under data.columns.limits"
        )
    if unit := unit_of(text):
        raise DataError(
            f"{where}: {shown(text)} is not a number{many}; if it has a unit, say "
            f"data.columns.units: {{{name}: {unit}}}, or correct the cell"
        )
    if found.read.sum() < len(rows):
        raise DataError(
            f"{where}: {shown(text)} is not a number{many}; list the column under "
            f"data.columns.categories"
        )
    raise DataError(
        f"{where}: {shown(text)} is not a number{many}; correct the cell, or add it to "
        f"data.missing.values if it stands for a missing value"
    )


def typed_numbers(column: Column) -> Floats:
    """Return cells that have types as numbers, float64[n]; NaN where one holds none."""
    try:
        values: Floats = compute.cast(column, arrow.float64()).to_numpy(zero_copy_only=False)
    except (arrow.ArrowInvalid, arrow.ArrowNotImplementedError):
        return np.full(len(column), np.nan)
    return np.where(np.isfinite(values), values, np.nan)


def unclear(text: str) -> str:
    """Say which two numbers a text may be."""
    one, other = text.replace(",", "."), text.replace(",", "").replace(".", "")
    return f"{shown(text)} may be {one} or {other}"


def unit_of(text: str) -> str:
    """Return what stands behind a number; empty if it is no number with a unit."""
    found = _WITH_UNIT.fullmatch(text)
    return found.group(2).strip() if found else ""


def _of_date(text: str, name: str, orders: list[str]) -> str:
    order = " or ".join(orders)
    return (
        f"{shown(text)} is a date; drop the column under data.columns.drop, or read it as a number "
        f"of days: data.columns.dates: {{{name}: {order}}}"
    )


def refuse_missing(where: str, text: str) -> NoReturn:
    """Say that a value is missing, and how it is declared."""
    found = f"the value is missing ({shown(text)})" if text else "the cell is empty"
    raise DataError(f'{where}: {found}; add "{text}" to data.missing.values to have it imputed')


def _check_held(table: Table, name: str, cells: Column, values: Floats) -> None:
    """Check that no digits of a number are lost.

    Raises:
        DataError: A number is too large, too small, or has too many digits.
    """

    def refuse(row: int, problem: str) -> NoReturn:
        raise DataError(f"{table.at(row, name)}: {shown(str(cells[row].as_py()))} {problem}")

    size = np.abs(values)
    for row in np.flatnonzero(size > _FLOAT32_MAX)[:1].tolist():
        refuse(row, "is too large for a 32-bit float; rescale it")
    zeros = np.flatnonzero(size == 0)
    digits = compute.match_substring_regex(cells.take(arrow.array(zeros)), "^[^eE]*[1-9]")
    for row in zeros[_truths(digits)][:1].tolist():
        refuse(row, "is too small for a 64-bit float; rescale it")
    for row in np.flatnonzero(size >= 2**53).tolist():
        text = str(cells[row].as_py())
        if re.fullmatch(r"[+-]?\d+", text, re.ASCII) and Decimal(text) != values[row]:
            refuse(row, "has more digits than a 64-bit float; round it or drop the column")


def _truths(column: Column) -> Truths:
    found: Truths = column.fill_null(False).to_numpy(zero_copy_only=False)
    return found
