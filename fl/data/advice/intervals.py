"""Tells by their values whether the rows of a survival table are intervals of follow-up.

In that counting-process form, an interval ends where the next begins, and a death is in the last
row. Rows that are whole follow-ups, such as those of a patient's two eyes, show neither sign.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice, permutations
from typing import Final

import numpy as np

from ...errors import DataError
from ...readers.measurements import read_measurements
from ...readers.table import Table
from ..dataset import Dataset, Labels, Measurements, Rows
from ..spec import TableSpec
from ..traits import COLUMNS_MAX
from .id_inference import ROWS_MAX

INTERVALS: Final = (
    "the rows seem to be intervals of follow-up, and each would be scored as a whole one, so that "
    "even noise can get a high score: keep one row for each patient, with the first measurements, "
    "the whole time and the event"
)
_ROWS_MIN: Final = 10
"""The fewest rows that count as evidence; fewer may fit by chance."""
_SHARE_MIN: Final = 0.9
"""The share of rows that must fit the pattern; it allows for gaps and typing errors."""
_RISING_MAX: Final = 8
"""The most columns, among those that rise within each patient, that are tried as interval
bounds."""


def has_intervals(dataset: Dataset, tables: Sequence[Table], spec: TableSpec) -> bool:
    """Whether survival data are intervals, given the tables with just their rows."""
    if dataset.targets is None:
        return False
    times, events = dataset.targets.astype(np.float64).T
    patients = dataset.patients
    if patients is not None and len(np.unique(patients)) == len(patients):
        patients = None  # the ids may number the rows
    if _ends_with_events(patients, events) or _ends_with_events(patients, events, times):
        return True
    first_patients = None if patients is None else patients[:ROWS_MAX]
    columns = _read_numeric_columns(tables, spec)
    return any(_are_adjacent(first_patients, times, column) for column in columns)


def has_starts_and_ends(patients: Labels | None, tables: Sequence[Table], spec: TableSpec) -> bool:
    """Whether any two columns bound intervals, given the tables with just the patients' rows."""
    if patients is None:
        return False
    patients = patients[:ROWS_MAX]
    earlier, later = _pair_rows(patients, np.zeros(len(patients)))
    columns = _read_numeric_columns(tables, spec) if len(earlier) else ()
    rising = (
        column for column in columns if np.mean(column[earlier] < column[later]) >= _SHARE_MIN
    )
    pairs = permutations(islice(rising, _RISING_MAX), 2)
    return any(_are_adjacent(patients, times, column) for times, column in pairs)


def _ends_with_events(
    patients: Labels | None, events: Measurements, times: Measurements | None = None
) -> bool:
    """Whether patients with several rows have events only in the last, by time or in the file."""
    if patients is None:
        return False
    earlier, later = _pair_rows(patients, np.zeros(len(events)) if times is None else times)
    last_count = events[np.setdiff1d(later, earlier)].sum()
    return bool(last_count >= max(_ROWS_MIN, _SHARE_MIN * (last_count + events[earlier].sum())))


def _pair_rows(patients: Labels | None, order: Measurements) -> tuple[Rows, Rows]:
    """Return the indices of all pairs of consecutive rows of one patient, sorted by `order`.

    Without patient ids, a pair is two adjacent rows between which `order` rises.
    """
    if patients is None:
        earlier = np.flatnonzero(np.diff(order) > 0)
        return earlier, earlier + 1
    rows = np.lexsort((order, patients))
    continues = np.diff(patients[rows]) == 0
    return rows[:-1][continues], rows[1:][continues]


def _are_adjacent(patients: Labels | None, times: Measurements, column: Measurements) -> bool:
    """Whether `times` and another column define intervals of which each ends where the next begins.

    `times` is tried as the end, the start and the length of the intervals.
    """
    times = times[: len(column)]
    earlier, later = _pair_rows(patients, column)
    is_sorted = patients is None and (np.diff(column) < 0).sum() < _ROWS_MIN
    if len(earlier) < _ROWS_MIN or is_sorted or len(np.unique(times)) < _ROWS_MIN:
        return False
    readings = [(column, times), (times, column)]
    if patients is not None:  # otherwise one whole follow-up may just begin after another
        readings.append((column, column + times))
    for starts, ends in readings:
        is_interval = starts[earlier] < ends[earlier]
        for step in (0, 1):  # the next interval may begin on the next day
            meets = np.isclose(ends[earlier] + step, starts[later], rtol=1e-6)
            if (meets & is_interval).mean() >= _SHARE_MIN:
                return True
    return False


def _read_numeric_columns(tables: Sequence[Table], spec: TableSpec) -> Iterator[Measurements]:
    """Yield the first rows of each column of numbers, also of a dropped one."""
    heads = [table.keep(np.arange(len(table)) < ROWS_MAX) for table in tables]
    for name in tables[0].names[:COLUMNS_MAX]:
        if name not in (*spec.targets, spec.patient) and all(name in head.names for head in heads):
            with suppress(DataError):
                rule = spec.rule(name)
                parts = [read_measurements(head, name, rule, lambda: ".") for head in heads]
                yield np.concatenate(parts)[:ROWS_MAX]
