"""Reads the target columns of a table, for tasks other than classification.

A "flag" is a binary target, read as 1 or 0: the event of survival data, or one finding of a
multi-label task. It may be written as a word, such as `dead`, or as a value that the scenario
declares.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from tclearn.fl.columns.missing_values import MissingValues, as_number
from tclearn.fl.columns.rules import DecimalSeparator
from tclearn.fl.data.dataset import Measurements
from tclearn.fl.errors import DataError
from tclearn.text import fold_text, format_names, quote_cell

from ..cells.codes import match_loosely, match_name
from ..cells.conversions import read_names
from ..cells.dates import is_time, parse_dates
from ..cells.measurements import CODES_MAX, list_marked_days, read_measurements
from ..cells.names import Names, concatenate_names
from ..cells.table import BoolArray, Table, is_text
from ..cells.usual_markers import is_missing_marker
from .spec import TableSpec

_PRESENT: Final = ("yes", "y", "true", "present", "positive", "event", "dead", "died", "deceased")
_ABSENT: Final = ("no", "n", "false", "absent", "negative", "censored", "alive", "living")
FLAG_WORDS: Final = dict.fromkeys(_PRESENT, 1.0) | dict.fromkeys(_ABSENT, 0.0)
"""The words that a target may have instead of 1 and 0."""

Separator = Callable[[], DecimalSeparator | None]
"""Returns the decimal separator that the columns of a table show."""


class EventCounts(NamedTuple):
    """How an event column was read: each of its values, with its number of rows."""

    column: str
    events: Mapping[str, int]
    censored: Mapping[str, int]


def read_targets(
    tables: Sequence[Table], spec: TableSpec, separators: Sequence[Separator]
) -> NDArray[np.float32]:
    """Return the targets, float32[n, k], given the decimal separator of each table.

    Raises:
        DataError: A target is missing, nothing says what it means, or the declared event never
            occurs.
    """
    parts = [
        np.column_stack([_read_target(table, name, spec, separator) for name in spec.targets])
        for table, separator in zip(tables, separators, strict=True)
    ]
    with np.errstate(over="ignore"):  # the task refuses what becomes infinite
        targets = np.concatenate(parts).astype(np.float32)
    if spec.event and not targets[:, 1].any():
        actual = format_names(sorted(count_events(tables, spec).censored))
        raise DataError(
            f"{tables[0].path}, column {spec.targets[1]!r}: no row has the value "
            f"{format_names(spec.event)} of data.event; found {actual}"
        )
    return targets


def read_values(table: Table, name: str, spec: TableSpec) -> Names:
    """Return the names in a column, among them the empty one if it is a declared class."""
    names = read_names(table.cells(name), spec.gaps(name))
    if "" not in names.missing or not spec.has_empty_class(name):
        return names
    is_empty = read_names(table.cells(name), frozenset()).codes < 0
    codes = np.where(is_empty, len(names.texts), names.codes)
    return Names(codes, (*names.texts, ""), tuple(filter(None, names.missing)))


def find_missing(table: Table, name: str, spec: TableSpec) -> BoolArray:
    """Return the rows that lack a value in a column, and would need one."""
    if _has_declared_flags(name, spec):
        return np.isnan(read_flags(table, name, spec))
    missing = read_values(table, name, spec).codes < 0
    if spec.semantics.matches_date_markers_by_day:
        missing |= _find_marked_dates(table, name, spec)
    if spec.censoring_time and spec.targets and name in (spec.targets[0], spec.censoring_time):
        missing &= read_flags(table, spec.targets[1], spec) == (name == spec.targets[0])
    return missing


def _find_marked_dates(table: Table, name: str, spec: TableSpec) -> BoolArray:
    """Return the rows whose date marks a missing value, however the file writes it."""
    column, order = table.cells(name), spec.dates.get(name, "year-first")
    has_dates = is_time(column) or (name in spec.dates and is_text(column))
    if not has_dates or not (days := list_marked_days(spec.gaps(name), order)):
        return np.zeros(len(table), np.bool_)
    return np.isin(parse_dates(column, order), days)


def read_flags(table: Table, name: str, spec: TableSpec) -> Measurements:
    """Return an event column or a multi-label target as 1 and 0, with NaN where it is missing.

    Raises:
        DataError: Nothing says what a value means.
    """
    table.check(name, "target column")
    cells = read_names(table.cells(name), MissingValues(()))
    meanings = _read_meanings((*cells.texts, ""), name, spec)
    flags = []
    for code, text in enumerate(cells.texts):
        flag = meanings[text]
        if flag is None:
            row = int((cells.codes == code).argmax())
            raise DataError(f"{table.at(row, name)}: {quote_cell(text)} {_advise_on_flag(spec)}")
        flags.append(flag)
    of_empty_cells = meanings[""]  # their code is -1, so this comes last
    return np.array([*flags, of_empty_cells], np.float64)[cells.codes]


def plain_flag(text: str) -> float | None:
    """Return 1 or 0 for these numbers and for the words that stand for them, or else None."""
    number = as_number(text)
    return float(number) if number in (0, 1) else FLAG_WORDS.get(fold_text(text))


def read_event_cells(tables: Sequence[Table], spec: TableSpec) -> Names:
    """Return the event column as it is written."""
    columns = [table.cells(spec.targets[1]) for table in tables]
    return concatenate_names([read_names(column, MissingValues(())) for column in columns])


def count_events(tables: Sequence[Table], spec: TableSpec) -> EventCounts:
    """Count the values of the event column of complete rows, by what they mean."""
    name = spec.targets[1]
    cells = read_event_cells(tables, spec)
    counts = {**cells.counts(), "": int((cells.codes < 0).sum())}
    occurring = sorted(text for text, count in counts.items() if count)
    meanings = _read_meanings(occurring, name, spec)
    events = {text: counts[text] for text in occurring if meanings[text] == 1}
    return EventCounts(
        name, events, {text: counts[text] for text in occurring if text not in events}
    )


def _has_declared_flags(name: str, spec: TableSpec) -> bool:
    if spec.event:
        return name in spec.targets[1:]
    return name in spec.targets and bool(spec.present or spec.absent)


def _read_meanings(texts: Sequence[str], name: str, spec: TableSpec) -> dict[str, float | None]:
    """Return 1, 0, or NaN for a missing value, by text; None if nothing says what it means."""
    is_exact = spec.semantics.prefers_exact_names
    meanings = {text: _undeclared_flag(text, name, spec) for text in texts}
    for flag, declared in ((0.0, spec.censored or spec.absent), (1.0, spec.event or spec.present)):
        for value in declared:
            matches = (
                match_name(value, texts, any_case=True) if is_exact else match_loosely(value, texts)
            )
            meanings |= dict.fromkeys(matches, flag)
    return meanings


def _undeclared_flag(text: str, name: str, spec: TableSpec) -> float | None:
    if not text or text in spec.gaps(name):
        return np.nan
    if not spec.event:
        return plain_flag(text)
    return None if spec.censored or spec.looks_missing(text) else 0.0


def _advise_on_flag(spec: TableSpec) -> str:
    unknown = "or under data.missing.values if it means unknown"
    if spec.event or spec.censoring_time:
        return f"is neither event nor censoring; list it under data.event, data.censored, {unknown}"
    return f"is neither present nor absent; list it under data.findings, {unknown}"


def _read_target(table: Table, name: str, spec: TableSpec, separator: Separator) -> Measurements:
    if _has_declared_flags(name, spec):
        _refuse_missing(table, name, spec)
        return read_flags(table, name, spec)
    if spec.censoring_time is None or name != spec.targets[0]:
        return _read_numbers(table, name, spec, separator)
    is_event = read_flags(table, spec.targets[1], spec) == 1
    times = np.empty(len(table))
    for column, rows in ((name, is_event), (spec.censoring_time, ~is_event)):
        times[rows] = _read_numbers(table.keep(rows), column, spec, separator)
    return times


def _read_numbers(table: Table, name: str, spec: TableSpec, separator: Separator) -> Measurements:
    cells = read_names(table.cells(name), spec.gaps(name))
    if cells.missing:
        _refuse_missing(table, name, spec)
    if all(fold_text(text) in FLAG_WORDS for text in cells.texts):
        return np.array([FLAG_WORDS[fold_text(text)] for text in cells.texts])[cells.codes]
    try:
        return read_measurements(table, name, spec.rule(name), separator)
    except DataError:
        if len(cells.texts) > CODES_MAX or any(map(is_missing_marker, cells.texts)):
            raise
        raise DataError(
            f"{table.path}, column {name!r}: expected numbers, or words for yes and no, found "
            f"{format_names(sorted(cells.texts))}; declare their meaning with data.event for "
            "survival, or with data.findings for multi-label"
        ) from None


def _refuse_missing(table: Table, name: str, spec: TableSpec) -> None:
    for row in np.flatnonzero(find_missing(table, name, spec))[:1].tolist():
        raise DataError(
            f"{table.at(row, name)}: the target is missing; fill it in, or add {name!r} to "
            "data.missing.drop_rows; if the empty cell has a meaning, see data.findings, "
            "data.censored and data.censoring_time"
        )
