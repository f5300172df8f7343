"""Table watermarks: each recipient gets measurements with its own small perturbations.

Detection subtracts the original, which the sender keeps. Rows are matched by their values, in any
order and number. Cells keep their precision: if a change is smaller than the last digit, a share of
the cells moves by one digit.

A measurement is shifted by 5 % of its column's spread or of its own size, whichever is less, and
never by more than 15 % of its size after rounding. Columns with fewer than 20 distinct numbers stay
unchanged, and so do codes such as 999.
"""

from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np
from numpy.typing import NDArray
from scipy.spatial import cKDTree

from tclearn.fl.errors import DataError

from .signs import Floats, Match, match, signs

STRENGTH: Final = 0.05
"""The change of a cell, as a share of its column's spread or of its own size."""
VALUES_MIN: Final = 20
"""A column with fewer distinct values is not a measurement, and is not changed."""

_DIGIT_MAX: Final = 0.1
"""A cell is not changed if a step of its last digit exceeds this share of its size."""
_QUARTILE_DEVIATIONS: Final = 1.349
"""The interquartile range of a normal distribution, in standard deviations."""
_NEAR: Final = 0.5
"""The largest distance of a leaked cell from the original with its id, in standard deviations."""
_NEAR_SHARE_MIN: Final = 0.95
"""The share of leaked rows that must be within `_NEAR`; otherwise ids count as changed."""

_PURPOSE: Final = "table-mark"

Rows = NDArray[np.intp]


def measured_columns(values: Floats) -> NDArray[np.bool_]:
    """Return which columns carry a mark, bool[d].

    Raises:
        DataError: None does.
    """
    is_measured = [len(np.unique(column[np.isfinite(column)])) >= VALUES_MIN for column in values.T]
    if not any(is_measured):
        raise DataError(f"no column has the {VALUES_MIN} distinct numbers that a watermark needs")
    return np.array(is_measured)


def mark_table(values: Floats, digits: NDArray[np.int64], key: bytes, destination: str) -> Floats:
    """Return a table with the changes of its recipient.

    Args:
        values: float64[n, d]; missing values are NaN and are not changed.
        digits: Decimals of each column, int64[d].
        key: The distributor's secret.
        destination: The recipient.

    Raises:
        DataError: No column contains measurements.
    """
    is_marked = measured_columns(values)
    secret_signs = signs(key, _PURPOSE, destination, values.size).reshape(values.shape)
    moved = secret_signs * STRENGTH * np.minimum(_spread(values), np.abs(values))
    unit = 10.0**-digits
    dither = np.random.default_rng(list(key + destination.encode())).random(values.shape)
    rounded = np.floor((values + moved) / unit + dither) * unit
    return np.where(
        is_marked & (unit <= _DIGIT_MAX * np.abs(values)), np.round(rounded, 12), values
    )


def trace_table(
    original: Floats, suspect: Floats, key: bytes, destinations: Sequence[str]
) -> tuple[Match, ...]:
    """Return how well a table agrees with the changes of each recipient.

    Args:
        original: The table without a watermark, float64[n, d].
        suspect: The leaked table, float64[m, d]; a column that it lacks is NaN.
        key: The distributor's secret.
        destinations: The recipients.

    Raises:
        DataError: No column contains measurements, or the suspect has none of them.
    """
    is_marked = measured_columns(original) & np.isfinite(suspect).any(0)
    if not is_marked.any() or not len(suspect):
        raise DataError("the suspect table has none of the measurements of the original")
    # Up to release 0.15, cells were shifted by standard deviations, even in a long tail.
    readings = [
        _read_changes(original, suspect, is_marked, scale)
        for scale in (_spread(original), _scale(original))
    ]
    searched = len(destinations) * len(readings)
    return tuple(
        min(
            (match(name, changes, key, _PURPOSE, searched) for changes in readings),
            key=lambda found: (found.p_value, -found.deviations),
        )
        for name in destinations
    )


def _read_changes(
    original: Floats, suspect: Floats, is_marked: NDArray[np.bool_], scale: Floats
) -> Floats:
    """Match leaked rows to originals; return each cell's change over `scale`, float64[n * d]."""
    original_scaled, suspect_scaled = (
        np.nan_to_num((table / scale)[:, is_marked]) for table in (original, suspect)
    )
    rows = np.asarray(cKDTree(original_scaled).query(suspect_scaled)[1])
    # With few measurements, a shifted row often lies nearer to another row than to its own.
    for found, own in _match_ids(original, suspect):
        is_near = np.abs(suspect_scaled[found] - original_scaled[own]).max(axis=1) < _NEAR
        if is_near.sum() >= _NEAR_SHARE_MIN * len(suspect):
            rows[found[is_near]] = own[is_near]
    differences = np.zeros(original.shape)
    changes = (suspect - original[rows]) / scale
    np.add.at(differences, rows, np.nan_to_num(changes) * is_marked)
    return np.clip(differences, -STRENGTH, STRENGTH).ravel()


def _match_ids(original: Floats, suspect: Floats) -> Iterator[tuple[Rows, Rows]]:
    """For each column that may hold ids, yield the matching row indices of suspect and original.

    Such a column has distinct whole numbers.
    """
    for ids, leaked in zip(original.T, suspect.T, strict=True):
        if (ids == np.floor(ids)).all() and len(np.unique(ids)) == len(ids):
            _, found, own = np.intersect1d(leaked, ids, return_indices=True)
            yield found, own


def _spread(values: Floats) -> Floats:
    """The standard deviation of each column, or less if a long tail or an outlier inflates it."""
    spreads = _scale(values)
    for index, column in enumerate(values.T):
        present = column[np.isfinite(column)]
        # If most cells are equal, as zeros or a limit of detection, the distinct values decide.
        for numbers in (present, np.unique(present)):
            if len(numbers) and (width := np.ptp(np.quantile(numbers, [0.25, 0.75]))):
                spreads[index] = min(spreads[index], width / _QUARTILE_DEVIATIONS)
                break
    return spreads


def _scale(values: Floats) -> Floats:
    """The standard deviation of each column; 1 where it does not vary."""
    deviations = np.nanstd(np.where(np.isnan(values).all(0), 0, values), 0)  # text has no deviation
    return np.where(deviations > 0, deviations, 1.0)
