"""Parses the cells of a column as measurements, by the scenario's declarations."""

import re
from collections.abc import Callable, Collection
from decimal import Decimal
from typing import Final, NoReturn

import numpy as np
import pyarrow as arrow
import pyarrow.compute as compute

from tclearn.fl.columns.missing_values import NUMBER_CHARACTERS_MAX, MissingValues
from tclearn.fl.columns.rules import (
    CATEGORY_SIZE_MIN,
    ColumnRule,
    DateOrder,
    DecimalSeparator,
    Separators,
)
from tclearn.fl.errors import DataError
from tclearn.text import quote_cell

from .buffers import mask_array, to_numpy
from .conversions import text_at
from .dates import (
    count_seconds,
    is_time,
    looks_like_date,
    parse_date,
    parse_dates,
    possible_date_orders,
)
from .numbers import Floats, Numbers, find_contradiction, parse_by_separators, parse_numbers
from .redcap import explain_row
from .table import BoolArray, Column, Table, contains, is_among, is_text, to_mask
from .usual_markers import is_missing_marker

_INFINITE: Final = frozenset({"inf", "infinity"})
_LIMIT: Final = r"^[<>≤≥]=?\s*"
_WITH_UNIT: Final = re.compile(r"([+-]?[\d.,]*\d)\s*([^\d\s.,;:/-][^\d]{0,19}[23]?)")
_QUANTITY: Final = re.compile(r"[<>≤≥=~≈(+\-\u2212$€£ ]*\d[\d.,' ]*(?![\d.,' ])(\D{1,20}[23]?)?")
"""A number, perhaps with a limit, a unit or a sign in an unusual place."""
_ACCOUNTING_MINUS: Final = re.compile(r"\([\d.,]+\)|[\d.,]+-")
CODES_MAX: Final = 10
"""The most distinct values for which texts like `1a` and `<50` may still be category names."""
_FLOAT32_MAX: Final = float(np.finfo(np.float32).max)


def read_measurements(
    table: Table, name: str, rule: ColumnRule, elsewhere: Callable[[], DecimalSeparator | None]
) -> Floats:
    """Return a column as numbers, float64[n]; NaN where a value is missing.

    `elsewhere` is the decimal separator that the other columns show.

    Raises:
        DataError: A cell is neither a number nor declared to be missing.
    """
    return read_column(table, name, rule, elsewhere)[0]


def read_column(
    table: Table, name: str, rule: ColumnRule, elsewhere: Callable[[], DecimalSeparator | None]
) -> tuple[Floats, Separators | None]:
    """Like `read_measurements`, but also return the separators inferred from the cells."""
    column = table.cells(name)
    if not is_text(column):
        return _read_typed(table, name, rule), None
    missing = is_among(column, rule.gaps.texts)
    cells = column
    if missing.any():
        cells = compute.if_else(mask_array(missing), arrow.nulls(len(column), column.type), column)
    if rule.limits:
        cells = compute.replace_substring_regex(cells, _LIMIT, "")
    if rule.unit is not None:
        unit = rf"(?i)\s*{re.escape(rule.unit)}$"
        cells = compute.replace_substring_regex(cells, unit, "")
    if rule.dates is not None:
        values = parse_dates(cells, rule.dates)
        numbers = Numbers(values, ~np.isnan(values), np.zeros_like(missing))
    elif rule.separators is not None:
        numbers = parse_by_separators(cells, rule.separators)
    else:
        numbers = parse_numbers(cells, table.decimal, elsewhere, is_strict=rule.is_strict)
    is_unreadable = ~missing & ~numbers.read
    if is_unreadable.any() and rule.separators is not None:
        _refuse_new_cell(table, name, int(is_unreadable.argmax()), numbers, rule)
    if is_unreadable.any():
        _refuse(table, name, column, is_unreadable, numbers, rule)
    if rule.dates is None:
        _check_precision(table, name, cells, numbers.values)
    values = _mask_missing(numbers.values, rule)
    if rule.limits and rule.is_strict:  # `>999` is a measurement, even if 999 marks a gap
        is_limit = to_mask(compute.match_substring_regex(column, _LIMIT))
        values = np.where(is_limit, numbers.values, values)
    return values, numbers.separators


def _read_typed(table: Table, name: str, rule: ColumnRule) -> Floats:
    """Read cells that the file stores as numbers, booleans or times."""
    column = table.cells(name)
    if column.null_count == len(column):
        values = np.full(len(column), np.nan)
    elif is_time(column):
        if rule.dates is None:
            row = int(np.flatnonzero(to_mask(column.is_valid()))[0])
            text = re.sub(r"\.0+$", "", text_at(column, row))  # Python's years end at 9999
            raise DataError(f"{table.at(row, name)}: {_advise_on_date(text, name, ['year-first'])}")
        values = parse_dates(column, rule.dates)
    elif rule.dates is not None:
        raise DataError(
            f"{table.path}, column {name!r}: contains numbers, not dates; format its cells as "
            "dates, or remove it from data.columns.dates"
        )
    elif arrow.types.is_time(column.type) or arrow.types.is_duration(column.type):
        values = count_seconds(column)
    else:
        try:
            values = to_numpy(column, np.float64)
        except (arrow.ArrowInvalid, arrow.ArrowNotImplementedError) as error:
            raise DataError(f"{table.path}, column {name!r}: {error}; drop the column") from None
    missing = np.isnan(values)
    if missing.any() and not {"", "nan", "NaN"} & rule.gaps.texts:
        refuse_missing(table.at(int(np.flatnonzero(missing)[0]), name), "")
    if (large := np.abs(values) > _FLOAT32_MAX).any():
        row = int(np.flatnonzero(large)[0])
        raise DataError(f"{table.at(row, name)}: {values[row]} is too large for a 32-bit float")
    if arrow.types.is_float32(column.type):  # which has no exact -9.9
        with np.errstate(over="ignore"):
            declared = np.array(list(rule.gaps.numbers)).astype(np.float32)
        return np.where(np.isin(values, declared), np.nan, values)
    return _mask_missing(values, rule)


def _mask_missing(values: Floats, rule: ColumnRule) -> Floats:
    """Return the values without the numbers or dates that mark a missing value.

    In a column of dates, a marker matches every spelling of its day.
    """
    markers = list(rule.gaps.numbers)
    if rule.dates is not None and rule.is_strict:
        markers = list_marked_days(rule.gaps, rule.dates)
    return np.where(np.isin(values, markers), np.nan, values) if markers else values


def list_marked_days(gaps: MissingValues, order: DateOrder) -> list[float]:
    """Return the days of those markers of missing values that are dates."""
    days = (parse_date(text, order) for text in gaps.texts)
    return [day for day in days if not np.isnan(day)]


def _refuse_new_cell(
    table: Table, name: str, row: int, numbers: Numbers, rule: ColumnRule
) -> NoReturn:
    """Raise an error for an unreadable cell of a new patient, saying what the model expects.

    It suggests no scenario key, since none can change a trained model.
    """
    where, text = table.at(row, name), str(table.cells(name)[row].as_py())
    if numbers.unclear[row]:
        raise DataError(
            f"{where}: {describe_ambiguity(text)}, and the training data do not settle which; "
            "convert the column to numbers"
        )
    expected = "a number" if rule.unit is None else f"a number in {rule.unit}"
    if rule.dates is not None:
        expected = f"a {rule.dates} date with a four-digit year"
    raise DataError(
        f"{where}: {quote_cell(text)} is not {expected}; correct the cell, or leave it empty to "
        "have it imputed"
    )


def _refuse(
    table: Table,
    name: str,
    column: Column,
    is_unreadable: BoolArray,
    numbers: Numbers,
    rule: ColumnRule,
) -> NoReturn:
    """Raise an error for the first cell that is not a number, with advice on how to fix it."""
    rows = np.flatnonzero(is_unreadable)
    row, text = int(rows[0]), str(column[int(rows[0])].as_py())
    where = table.at(row, name)
    if is_missing_marker(text):
        refuse_missing(where + explain_row(table, row), text)
    texts = [
        str(value) for value in column.filter(mask_array(is_unreadable)).unique()[:1000].to_pylist()
    ]
    orders = possible_date_orders([text for text in texts if not is_missing_marker(text)])
    if rule.dates is not None:
        remedy = f"try data.columns.dates: {{{name}: {' or '.join(orders)}}}"
        raise DataError(
            f"{where}: {quote_cell(text)} is not a {rule.dates} date with a four-digit year; "
            f"{remedy if orders else 'correct the cell'}"
        )
    if text.lower().lstrip("+-") in _INFINITE:
        raise DataError(f"{where}: {quote_cell(text)} is infinite; give a finite number")
    if numbers.unclear[row]:
        raise DataError(f"{where}: {describe_ambiguity(text)}{_advise_on_separator(table, column)}")
    many = f" ({len(rows)} of {len(is_unreadable)} cells are not numbers)" if len(rows) > 1 else ""
    if orders:
        raise DataError(f"{where}: {_advise_on_date(text, name, list(orders))}")
    if looks_like_date(text):
        raise DataError(
            f"{where}: {quote_cell(text)} looks like a date; drop the column under "
            "data.columns.drop, "
            f"or write all its dates as 2024-01-31 and list it under data.columns.dates"
        )
    if _ACCOUNTING_MINUS.fullmatch(text):
        raise DataError(
            f"{where}: {quote_cell(text)} is not a number{many}; write a negative one as "
            f"-{text.strip('()-')}"
        )
    if numbers.read.sum() < len(rows) and not are_measurements(column.unique()[:1000].to_pylist()):
        raise DataError(
            f"{where}: {quote_cell(text)} is not a number{many}; {_advise(column, is_unreadable)}"
        )
    if rule.unit is not None and parse_unit(text):
        raise DataError(f"{where}: {quote_cell(text)} is not in {rule.unit}{many}; convert it")
    if not rule.limits and re.match(_LIMIT + r"[\d.,]", text):
        number = re.sub(_LIMIT, "", text)
        raise DataError(
            f"{where}: {quote_cell(text)} is a detection limit{many}; to read it as {number}, list "
            f"the column under data.columns.limits"
        )
    if unit := parse_unit(re.sub(_LIMIT, "", text)):
        raise DataError(
            f"{where}: {quote_cell(text)} is not a number{many}; if it has a unit, set "
            f"data.columns.units: {{{name}: {unit if unit.isalpha() else repr(unit)}}}, or "
            "correct the cell"
        )
    raise DataError(
        f"{where}: {quote_cell(text)} is not a number{many}; correct the cell, or add it to "
        "data.missing.values if it marks a missing value"
    )


def _advise_on_separator(table: Table, column: Column) -> str:
    """Explain why a number's separator is ambiguous, and how to resolve it."""
    if table.decimal is None:
        return '; set the decimal separator: data.decimal: "." or ","'
    row = find_contradiction(column, table.decimal)  # None if such cells have a unit or a limit
    example = "" if row is None else f" ({quote_cell(column[row].as_py())} in {table.place(row)})"
    return (
        f', because other cells of the column contradict data.decimal: "{table.decimal}"{example}; '
        "correct those cells, or the setting"
    )


def _advise(column: Column, is_word: BoolArray) -> str:
    """Suggest how to treat a column of words: categories repeat, notes and names rarely do."""
    counts = to_numpy(column.filter(mask_array(is_word)).value_counts().field("counts"), np.int64)
    rare = counts[counts < CATEGORY_SIZE_MIN]
    if len(rare) > CODES_MAX and 4 * rare.sum() > counts.sum():
        return (
            f"its {len(counts)} different values look like free text or ids, so list the column "
            "under data.columns.drop"
        )
    return "list the column under data.columns.categories or data.columns.drop"


def are_measurements(texts: Collection[str]) -> bool:
    """Whether the distinct texts of a column are quantities rather than names of categories."""
    present = [text for text in texts if not is_missing_marker(text)]
    quantities = list(filter(_QUANTITY.fullmatch, present))
    has_decimals = any(re.match(r"[+-]?\d+[.,]\d", text) for text in quantities)
    return 2 * len(quantities) > len(present) and (has_decimals or len(quantities) > CODES_MAX)


def typed_numbers(column: Column) -> Floats:
    """Convert a non-text column to float64[n]; NaN where a cell holds no finite number."""
    try:
        values: Floats = to_numpy(column, np.float64)
    except arrow.ArrowInvalid, arrow.ArrowNotImplementedError:
        return np.full(len(column), np.nan)
    return np.where(np.isfinite(values), values, np.nan)


def describe_ambiguity(text: str) -> str:
    """Explain which two numbers a text may be."""
    one, other = text.replace(",", "."), text.replace(",", "").replace(".", "")
    return f"{quote_cell(text)} may be {one} or {other}"


def parse_unit(text: str) -> str:
    """Return the unit after a number; empty if it is not a number with a unit."""
    match = _WITH_UNIT.fullmatch(text)
    return match.group(2).strip() if match else ""


def _advise_on_date(text: str, name: str, orders: list[str]) -> str:
    order = " or ".join(orders)
    return (
        f"{quote_cell(text)} is a date; drop the column under data.columns.drop, or read "
        "it as a number "
        f"of days: data.columns.dates: {{{name}: {order}}}"
    )


def refuse_missing(where: str, text: str) -> NoReturn:
    """Raise an error for an undeclared missing value, and explain how to declare it."""
    problem = f"the value is missing ({quote_cell(text)})" if text else "the cell is empty"
    raise DataError(f'{where}: {problem}; add "{text}" to data.missing.values to have it imputed')


def _check_precision(table: Table, name: str, cells: Column, values: Floats) -> None:
    """Check that no digits of a number are lost.

    Raises:
        DataError: A number is too large, too small, or has too many digits.
    """

    def refuse(row: int, problem: str) -> NoReturn:
        raise DataError(f"{table.at(row, name)}: {quote_cell(str(cells[row].as_py()))} {problem}")

    is_short = (compute.max(compute.binary_length(cells)).as_py() or 0) <= NUMBER_CHARACTERS_MAX
    if is_short and not contains(cells, "eE"):
        return
    size = np.abs(values)
    for row in np.flatnonzero(size > _FLOAT32_MAX)[:1].tolist():
        refuse(row, "is too large for a 32-bit float; rescale it")
    zeros = np.flatnonzero(size == 0)
    digits = compute.match_substring_regex(cells.filter(mask_array(size == 0)), "^[^eE]*[1-9]")
    for row in zeros[to_mask(digits)][:1].tolist():
        refuse(row, "is too small for a 64-bit float; rescale it")
    for row in np.flatnonzero(size >= 2**53).tolist():
        text = str(cells[row].as_py())
        if re.fullmatch(r"[+-]?\d+", text, re.ASCII) and Decimal(text) != values[row]:
            refuse(row, "has more digits than a 64-bit float; round it or drop the column")
