"""Finds columns that measure nothing about a patient: row numbers, ids, and traits of a site.

G is the shared validation set.
"""

from collections.abc import Callable, Mapping
from itertools import accumulate
from typing import Final

import numpy as np

from tclearn.fl.data.dataset import Dataset, Measurements, Rows
from tclearn.fl.data.findings import STOP, Declaration, Finding
from tclearn.fl.data.partition import SAMPLES_MIN

VALUES_MIN: Final = 30
"""The fewest values that a feature needs, so that the shared validation set can impute it."""

_HEAD_ROWS: Final = 1000
"""The rows that are tried first, because most columns repeat a value there."""
_LONG_ID_MIN: Final = 10**6
"""Distinct whole numbers from here on may be ids or phone numbers, if all are about equally long.
They may also be measurements, such as a brain's volume in cubic millimetres."""
_STRAY_SHARE_MAX: Final = 0.02
"""The share of a column's varying rows that may differ from their site by mistake."""


def find_non_feature(
    dataset: Dataset,
    index: int,
    by_site: Mapping[str, Rows],
    are_hospitals: Callable[[Dataset], bool],
) -> Finding | None:
    """Report a column that is nearly empty, numbers the rows, is an id, or describes the site."""
    name, column = dataset.feature_names[index], dataset.measurements[:, index].astype(np.float64)
    present, drop = column[~np.isnan(column)], advise_drop(dataset)
    if len(present) < min(VALUES_MIN, len(column) / 2):
        return report_non_feature(
            name, f"only {len(present)} of {len(column)} rows have a value", drop
        )
    if index not in dataset.categories and _are_distinct_integers(present):
        if _numbers_rows(present):
            return report_non_feature(name, "it seems to number the rows", drop)
        if present.min() >= _LONG_ID_MIN and np.ptp(np.floor(np.log10(present))) <= 1:
            text = f"has another long number in each row: if it is an id, {drop}"
            return Finding(name, text, STOP, code="non-feature")
    if 1 < len(by_site) <= len(column) / SAMPLES_MIN and _describes_site(column, by_site):
        if are_hospitals(dataset):
            reason = "it describes the site, and would distort the predictions of an averaged model"
            return report_non_feature(name, reason, drop)
        text = "has one value at each site: confirm it if it bears on the outcome, or else"
        return Finding(name, f"{text} {drop}", STOP, code="non-feature")
    return None


def advise_drop(dataset: Dataset) -> str:
    """Say how to leave a column out of a table, or out of an array."""
    return "list it under data.columns.drop" if dataset.rules else "remove it from the file"


def report_non_feature(name: str, reason: str, advice: str) -> Finding:
    """Return the finding that drops a column."""
    effect = Declaration("columns.drop", reason)
    return Finding(name, f"{reason}: {advice}", effect, code="non-feature")


def _are_distinct_integers(numbers: Measurements) -> bool:
    """Whether all numbers are whole, and none is repeated."""
    return all(
        not (part % 1).any() and len(np.unique(part)) == len(part)
        for part in (numbers[:_HEAD_ROWS], numbers)
    )


def _numbers_rows(numbers: Measurements) -> bool:
    """Whether distinct whole numbers are in order, or mostly consecutive."""
    steps = np.diff(numbers)
    is_ordered = (steps > 0).all() or (steps < 0).all()
    # Distinct measurements lie far apart; a counter has gaps only where rows were removed.
    return bool(is_ordered or np.median(np.diff(np.sort(numbers))) == 1)


def _describes_site(column: Measurements, by_site: Mapping[str, Rows]) -> bool:
    """Whether a column has one value at each site, such as its city or its beds.

    A hospital can learn it only as a second intercept, which the average of all then cancels.
    """
    stray_counts = accumulate(_count_deviations(column[rows]) for rows in by_site.values())
    if any(count > _STRAY_SHARE_MAX * len(column) for count in stray_counts):
        return False  # as nearly all columns are after one site
    stray_count = sum(_count_deviations(column[rows]) for rows in by_site.values())
    return stray_count < _STRAY_SHARE_MAX * _count_deviations(column)


def _count_deviations(column: Measurements) -> int:
    """The number of values other than the commonest."""
    _, counts = np.unique(column[~np.isnan(column)], return_counts=True)
    return int(counts.sum() - counts.max(initial=0))
