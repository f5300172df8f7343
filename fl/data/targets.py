"""Reads the columns of a table that hold a task's targets, and the one that gives the test fold."""

from collections.abc import Callable, Sequence
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ..errors import DataError
from ..readers.cells import read_names
from ..readers.measurements import read_measurements
from ..readers.missing_values import MissingValues, as_number
from ..readers.rules import DecimalSeparator
from ..readers.table import Table
from ..text import fold_text, format_names
from .dataset import FOR_T, Labels, Measurements
from .spec import TableSpec

_PRESENT: Final = ("yes", "y", "true", "present", "positive", "event", "dead", "died", "deceased")
_ABSENT: Final = ("no", "n", "false", "absent", "negative", "censored", "alive", "living")
FLAG_WORDS: Final = dict.fromkeys(_PRESENT, 1.0) | dict.fromkeys(_ABSENT, 0.0)
"""The words that a target may have instead of 1 and 0."""


def read_targets(
    tables: Sequence[Table],
    spec: TableSpec,
    separators: Sequence[Callable[[], DecimalSeparator | None]],
) -> NDArray[np.float32]:
    """Return the targets, float32[n, k], given the decimal separator of each table.

    Raises:
        DataError: One is missing, or is neither a number nor a word for yes or no.
    """
    parts = [
        np.column_stack([_read_target(table, name, spec, separator) for name in spec.targets])
        for table, separator in zip(tables, separators, strict=True)
    ]
    with np.errstate(over="ignore"):  # the task refuses what becomes infinite
        return np.concatenate(parts).astype(np.float32)


def _read_target(
    table: Table, name: str, spec: TableSpec, separator: Callable[[], DecimalSeparator | None]
) -> Measurements:
    cells = read_names(table.cells(name), spec.gaps(name))
    for row in np.flatnonzero(cells.codes < 0)[:1].tolist():
        advice = f"fill it in, or add {name!r} to data.missing.drop_rows"
        raise DataError(f"{table.at(row, name)}: the target is missing; {advice}")
    if all(fold_text(text) in FLAG_WORDS for text in cells.texts):
        return np.array([FLAG_WORDS[fold_text(text)] for text in cells.texts])[cells.codes]
    return read_measurements(table, name, spec.rule(name), separator)


def read_test_fold(
    tables: Sequence[Table], column: str, values: Sequence[str], patients: Labels | None
) -> NDArray[np.int8]:
    """Reserve for T the rows in which a column has one of some values, in any letter case.

    Raises:
        DataError: A value does not occur, no other rows are left, or a patient is in both folds.
    """
    parts = [read_names(table.cells(column), MissingValues(())) for table in tables]
    where = f"{tables[0].path}, column {column!r}"
    texts = sorted({text for part in parts for text in part.texts})
    for value in values:
        if _comparable(value) not in map(_comparable, texts):
            raise DataError(
                f"{where}: no row has the value {value!r} of data.test; found {format_names(texts)}"
            )
    wanted = set(map(_comparable, values))
    is_test = np.concatenate(
        [
            np.isin(
                part.codes, np.flatnonzero([_comparable(each) in wanted for each in part.texts])
            )
            for part in parts
        ]
    )
    if is_test.all():
        raise DataError(f"{where}: data.test selects every row, and leaves none to train on")
    if patients is not None:
        for row in np.flatnonzero(is_test & np.isin(patients, patients[~is_test]))[:1].tolist():
            raise DataError(
                f"{where}: the patient of data row {row + 1} has rows inside and outside the test "
                "fold, so its score would be too good; keep each patient in one fold"
            )
    return (is_test * FOR_T).astype(np.int8)


def _comparable(text: str) -> float | str:
    number = as_number(text)
    return fold_text(text) if number is None else float(number)
