"""Checks the values that a scenario declares for a table, such as markers of missing values.

A user may forget the brackets of a YAML list, and write `-9, -99` as one text. That text matches no
cell, so the codes would silently be read as measurements. This module finds and rejects such
entries.
"""

import re
from collections.abc import Iterator, Sequence
from typing import Final, TypeAlias

import numpy as np
import pyarrow.compute as compute

from tclearn.fl.columns.missing_ranges import is_in_ranges
from tclearn.fl.columns.missing_values import MissingValues, as_number
from tclearn.fl.columns.rules import DateOrder, Separators
from tclearn.fl.errors import DataError
from tclearn.text import format_names, quote_cell

from ..cells.conversions import as_text
from ..cells.dates import is_time, parse_date, parse_dates, possible_date_orders
from ..cells.numbers import parse_by_separators
from ..cells.table import Column, Table, equals, fill_nulls, is_text
from ..cells.usual_markers import is_missing_marker
from .spec import TableSpec

Declaration: TypeAlias = tuple[str, Sequence[str], set[str]]
"""The key of a list, its entries, and the columns to which it applies."""

_CONVENTIONS: Final = (Separators(".", ","), Separators(",", "."))
_SEPARATORS: Final = re.compile(r"[,;|]")
_LOOSE_SEPARATORS: Final = re.compile(r"\s+(?:and|or)\s+|\s+|(?<=\d)/")
"""Separators that may also occur inside one marker, as the space in `not done` does."""
_DATE_WITH_SLASHES: Final = re.compile(r"(\d\d?|\d{4})/\d\d?/(\d\d?|\d{4})", re.ASCII)
"""Stricter than `looks_like_date`, for which the codes 99/-9/-99 are a date."""
_MONTH_MAX: Final = 12


def check_markers(tables: Sequence[Table], spec: TableSpec) -> None:
    """Raise `DataError` if a scenario wrote several codes as one text, such as `-9, -99`.

    That is assumed if a list's only entry matches no cell, but some of its parts do.
    """
    if not spec.semantics.refuses_joined_markers:
        return
    for key, entries, names in (*list_markers(tables, spec), *list_outcome_values(spec)):
        parts = split_marker(entries[0]) if len(entries) == 1 else []
        if len(parts) < 2 or not _are_codes(parts) or has_match(entries[0], tables, names, spec):
            continue
        if MissingValues(entries).numbers:
            continue  # 99,9 and 9,999 may be one number, so they only get a remark
        if hits := [part for part in parts if has_match(part, tables, names, spec)]:
            raise DataError(
                f"{key}: no cell is {quote_cell(entries[0])}, but some are {format_names(hits)}; "
                f"write {format_list(parts)} if these are several values, or else remove it"
            )


def list_markers(tables: Sequence[Table], spec: TableSpec) -> Iterator[Declaration]:
    """Yield the lists of markers of missing values."""
    yield "data.missing.values", spec.missing, {name for table in tables for name in table.names}
    for name, markers in spec.missing_where.items():
        yield f"data.missing.where.{name}", markers, {name}


def list_outcome_values(spec: TableSpec) -> Iterator[Declaration]:
    """Yield the lists that give the values of an outcome their meaning."""
    yield "data.label.positive", spec.positive, {spec.label}
    yield "data.label.negative", spec.negative, {spec.label}
    yield "data.event", spec.event, {*spec.targets[1:]}
    yield "data.censored", spec.censored, {*spec.targets[1:]}
    yield "data.findings.present", spec.present, {*spec.targets}
    yield "data.findings.absent", spec.absent, {*spec.targets}


def split_marker(text: str) -> list[str]:
    """Split a text such as `-9, -99` into the markers that it seems to list."""
    if is_missing_marker(text):
        return [text]
    if _SEPARATORS.search(text):
        return [part.strip(" '\"") for part in _SEPARATORS.split(text) if part.strip()]
    if _may_be_date(text):
        return [text]
    parts = _LOOSE_SEPARATORS.split(text)
    return parts if _are_codes(parts) else [text]


def _may_be_date(text: str) -> bool:
    """Whether a text is a day, or stands for an unknown one, as 99/99/9999 and 00/00/0000 do."""
    if possible_date_orders([text]):
        return True
    if not _DATE_WITH_SLASHES.fullmatch(text):
        return False
    # A list of codes, such as 77/88/99, has no month and repeats no code.
    parts = [int(part) for part in text.split("/")]
    return min(parts) <= _MONTH_MAX or len(set(parts)) < len(parts)


def format_list(markers: Sequence[str]) -> str:
    """Return markers as a scenario lists them."""
    entries = (repr(text) if as_number(text) is None else text for text in markers)
    return f"[{', '.join(entries)}]"


def _are_codes(parts: Sequence[str]) -> bool:
    """Whether texts are numbers or usual markers, unlike the parts of `no, not asked`."""
    return all(is_missing_marker(part) or as_number(part) is not None for part in parts)


def has_match(marker: str, tables: Sequence[Table], names: set[str], spec: TableSpec) -> bool:
    """Whether a marker matches a cell, or a code that a file declares, in some columns."""
    gaps = MissingValues([marker])
    for table in tables:
        for name in filter(names.__contains__, table.names):
            labels = table.labels.get(name, {})
            # In a target, a marker also empties the code of which it is the label.
            declared_codes = [*labels, *labels.values()] if name in spec.targets else [*labels]
            if any(text in gaps for text in declared_codes):
                return True
            if is_in_ranges(as_number(marker), table.missing_ranges.get(name, ())):
                return True
            if name in spec.dates and _has_day(table.cells(name), marker, spec.dates[name]):
                return True
            cells = fill_nulls(as_text(table.cells(name)))
            if equals(cells, marker).any() or _has_number(cells, gaps, spec.units.get(name)):
                return True
    return False


def _has_day(cells: Column, marker: str, order: DateOrder) -> bool:
    """Whether a cell is the date of a marker, in any spelling."""
    day = parse_date(marker, order)
    if np.isnan(day) or not (is_text(cells) or is_time(cells)):
        return False
    return bool((parse_dates(cells, order) == day).any())


def _has_number(cells: Column, gaps: MissingValues, unit: str | None) -> bool:
    """Whether a cell spells the number of a marker, under either decimal separator."""
    if not gaps.numbers:
        return False
    if unit is not None:
        cells = compute.replace_substring_regex(cells, rf"(?i)\s*{re.escape(unit)}$", "")

    # Parsing is slow, and only a cell with the same significant digits can be the number.
    mantissa, _, _ = np.format_float_scientific(min(gaps.numbers)).partition("e")
    digits = r"\D?".join(re.findall(r"\d", mantissa))
    pattern = rf"^[^1-9]*{digits}[^1-9]*([eE].*)?$"
    cells = cells.filter(compute.match_substring_regex(cells, pattern))
    if not len(cells):
        return False
    readings = (parse_by_separators(cells, signs) for signs in _CONVENTIONS)
    return any(np.isin(numbers.values, [*gaps.numbers]).any() for numbers in readings)
