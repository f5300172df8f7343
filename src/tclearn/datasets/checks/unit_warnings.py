"""Finds a column that some sites may measure in another unit than the others.

It is a stop if the sites fall into two groups whose values are far apart, and have the same
distribution except for a factor. Different patients are normal, so a mere shift is none, and
neither is a small factor at sites that differ as much in many other columns.
"""

from collections.abc import Callable, Mapping, Sequence
from itertools import pairwise
from typing import Final

import numpy as np

from tclearn.fl.data.dataset import Dataset, Measurements, Rows
from tclearn.fl.data.findings import REMARK, STOP, Finding
from tclearn.text import format_names

from .coding_warnings import CODES_MAX
from .leaks import sample_rows

_SITE_ROWS_MIN: Final = 10
"""The fewest rows of a site that is compared; fewer patients may all be unusual."""

_FACTOR_MIN: Final = 1.8
"""The smallest ratio between sites that can stop a run; pounds and kilograms differ by 2.2."""
_LARGE_FACTOR: Final = 8
"""The factor that different patients do not explain, if the distribution keeps its shape."""
_GAP_SHARE_MIN: Final = 0.6
"""The least gap between the two groups' site medians, as a share of the ratio's logarithm."""
_GROUP_FACTOR_MAX: Final = 3
"""How much the medians of sites with the same unit may differ."""
_DISTANCE_MIN: Final = 1.5
"""The distance of the two groups on a logarithmic scale, in interquartile ranges. From twice
`_LARGE_FACTOR`, one is enough."""
_SHAPE_FACTOR_MAX: Final = 1.8
"""How much the relative spreads of the two groups may differ, beyond sampling error."""
_SPREAD_POWER_MIN: Final = 0.4
"""A unit also changes the spread, by at least this power of its factor. It is far below 1 because
of sampling error, and because degrees Fahrenheit have another zero."""
_STANDARD_ERRORS: Final = 4
"""The standard errors by which two groups must differ; high, as many comparisons are made."""
_MANY_COLUMNS_MIN: Final = 4
_MANY_COLUMNS_SHARE: Final = 0.1
"""The least number and share of differing columns that suggest another case mix, not a unit."""
_SHIFT_MIN: Final = 0.5
_SHIFT_SHARE_MIN: Final = 1 / 3
"""The shift from which another column also counts as differing between the sites.

Its median must move by `_SHIFT_MIN` interquartile ranges, and by this share of the suspect column's
shift.
"""

Shifts = Callable[[tuple[str, ...]], Mapping[str, float]]
"""Returns `measure_shifts` for some sites."""


def compare_units(
    name: str, column: Measurements, by_site: Mapping[str, Rows], shifts: Shifts
) -> Finding | None:
    """Report a column that some sites seem to measure in another unit; otherwise return None.

    Codes for missing values must already be NaN.
    """
    nonzero = {site: column[rows][abs(column[rows]) > 0] for site, rows in by_site.items()}
    medians = {
        site: find_median(np.abs(values))
        for site, values in nonzero.items()
        if len(values) >= _SITE_ROWS_MIN and np.ptp(values)
    }
    if len(medians) < 2:
        return None
    below, above = max(pairwise(sorted(medians.values())), key=lambda pair: pair[1] / pair[0])
    if above / below < _FACTOR_MIN**_GAP_SHARE_MIN:
        return None

    low_sites = [site for site in medians if below / _GROUP_FACTOR_MAX <= medians[site] <= below]
    high_sites = [site for site in medians if above <= medians[site] <= above * _GROUP_FACTOR_MAX]
    low, high = (
        np.concatenate([nonzero[site] for site in sites]) for sites in (low_sites, high_sites)
    )
    factor = find_median(np.abs(high)) / find_median(np.abs(low))
    narrow, wide = sorted(_measure_spread(np.log(np.abs(group))) for group in (low, high))
    # The standard error of a median is about the interquartile range over the root of the rows.
    error = np.sqrt(1 / len(low) + 1 / len(high))
    is_certain = np.log(factor) >= _STANDARD_ERRORS * wide * error
    low_spread, high_spread = (
        np.mean([_measure_spread(nonzero[site]) for site in sites])
        for sites in (low_sites, high_sites)
    )
    is_wider = high_spread >= factor**_SPREAD_POWER_MIN * low_spread
    distance_min = _DISTANCE_MIN if factor < 2 * _LARGE_FACTOR else 1
    is_apart = np.log(factor) >= distance_min * wide and above / below >= factor**_GAP_SHARE_MIN
    is_alike = wide <= _SHAPE_FACTOR_MAX * np.exp(error) * narrow
    if factor < _FACTOR_MIN or not (is_certain and is_wider and is_apart):
        return None

    odd_sites = min(high_sites, low_sites, key=len)
    is_stop = is_alike and (factor >= _LARGE_FACTOR or _differs_alone(name, shifts((*odd_sites,))))
    remedy = "if so, convert it, or drop it"
    return Finding(
        name,
        f"is about {float(f'{factor:.2g}'):.10g} times as large at {format_names(high_sites)} as "
        f"at {format_names(low_sites)}, like another unit: {remedy}",
        STOP if is_stop else REMARK,
        cause=f"seems to have another unit at {format_names(odd_sites)}: {remedy}",
        is_minor=not is_stop and factor < _LARGE_FACTOR,
        code="site-differences",
    )


def _differs_alone(name: str, shifts: Mapping[str, float]) -> bool:
    """Whether a column is a measurement, and few others differ nearly as much at its sites."""
    if name not in shifts:
        return False  # a few grades, whose median can double by one step
    shift_min = max(_SHIFT_MIN, _SHIFT_SHARE_MIN * shifts[name])
    count = sum(shift >= shift_min for shift in shifts.values())
    return count < max(_MANY_COLUMNS_MIN, _MANY_COLUMNS_SHARE * len(shifts))


def measure_shifts(dataset: Dataset, sites: Sequence[str]) -> dict[str, float]:
    """Return for each measurement how far its median at some sites is from that of the other rows.

    The unit is the mean of the two interquartile ranges.
    """
    targets = () if dataset.targets is None else dataset.targets.T
    columns = dict(zip(dataset.target_names, targets, strict=False))
    for index, name in enumerate(() if dataset.image_shape else dataset.feature_names):
        if index not in dataset.categories:
            columns[name] = dataset.measurements[:, index]
    is_odd = np.isin(np.asarray(dataset.sites), [*map(dataset.site_names.index, sites)])
    groups = [rows[sample_rows(len(rows))] for rows in map(np.flatnonzero, (is_odd, ~is_odd))]
    shifts = {}
    for name, column in columns.items():
        parts = (column[rows].astype(np.float64) for rows in groups)
        odd, others = (part[~np.isnan(part) & (part != 0)] for part in parts)
        if min(len(odd), len(others)) < _SITE_ROWS_MIN or len(np.union1d(odd, others)) <= CODES_MAX:
            continue
        if spread := (_measure_spread(odd) + _measure_spread(others)) / 2:
            shifts[name] = abs(find_median(odd) - find_median(others)) / spread
    return shifts


def _measure_spread(values: Measurements) -> float:
    """Return the interquartile range."""
    return float(np.ptp(np.quantile(values, (0.25, 0.75))))


def find_median(values: Measurements) -> float:
    """Return `np.median` by sorting, which is several times as fast if values repeat."""
    ordered = np.sort(values, axis=None)
    return float(ordered[[(len(ordered) - 1) // 2, len(ordered) // 2]].mean())
