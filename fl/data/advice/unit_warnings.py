"""Finds a column that one site may measure in another unit than the others.

The medians of two sites must differ by `UNIT_FACTOR`, and by more than chance. In a column with
negative values, such as a standardised one, the spreads must differ by that factor too.
"""

from collections.abc import Mapping
from itertools import pairwise
from statistics import median_low
from typing import Final, NamedTuple

import numpy as np

from ..dataset import Measurements
from .remarks import Remark

UNIT_FACTOR: Final = 5.0
"""The ratio of two sites' medians from which they are suspected of using different units."""
SITE_ROWS_MIN: Final = 10
"""The fewest rows of a site that is compared; fewer patients may all be unusual."""

_STANDARD_ERRORS: Final = 3
"""The half-width of a median's interval. It is wide, because many sites and columns are tried."""


class _Size(NamedTuple):
    """The median magnitude of a site's values, with its confidence interval."""

    median: float
    low: float
    """The lower end of the median's interval."""
    high: float
    """The upper end of the median's interval."""
    spread: float
    """The interquartile range of the values with their signs."""


def remark_on_units(by_site: Mapping[str, Measurements]) -> Remark | None:
    """Compare the values of the sites, which are given without gaps or placeholders."""
    # Around zero, a mere shift changes the size by any factor. A unit changes the spread too.
    is_signed = any((values < 0).any() for values in by_site.values())
    sizes = {}
    for site, values in by_site.items():
        # One value for all patients describes the site, as its number of beds does.
        if len(values) >= SITE_ROWS_MIN and np.ptp(values):
            size = _measure_size(values)
            if size.median and (size.spread or not is_signed):
                sizes[site] = size
    sites = sorted(sizes, key=sizes.__getitem__)
    # The extreme sites come first, but one of them may be too small to show anything.
    pairs = [(site, sites[-1]) for site in sites] + [(sites[0], site) for site in sites[::-1]]
    for low_site, high_site in pairs:
        low, high = sizes[low_site], sizes[high_site]
        is_larger = high.median >= UNIT_FACTOR * low.median and high.low > low.high
        is_wider = high.spread >= UNIT_FACTOR * low.spread
        if is_larger and (is_wider or not is_signed):
            medians = {site: size.median for site, size in sizes.items()}
            return Remark(
                f"has a {'typical size' if is_signed else 'median'} of {low.median:g} at "
                f"{low_site} and {high.median:g} at {high_site}: another unit?",
                describe_odd_site(medians, low_site, high_site),
            )
    return None


def have_two_scales(by_site: Mapping[str, Measurements]) -> bool:
    """Whether the sites fall into two groups, whose usual values are far apart.

    A site with unusual patients, such as a children's hospital, rarely leaves such a gap.
    """
    sizes = [np.sort(np.abs(values)) for values in by_site.values() if len(values) >= SITE_ROWS_MIN]
    sizes.sort(key=lambda values: values[len(values) // 2])
    return any(
        high[len(high) // 2] >= UNIT_FACTOR * low[len(low) // 2] > 0
        and high[len(high) // 4] > low[3 * len(low) // 4]
        for low, high in pairwise(sizes)
    )


def describe_odd_site(medians: Mapping[str, float], low_site: str, high_site: str) -> str:
    """Name the one of two sites that is further from the usual size, as the cause of a remark."""
    usual = median_low(medians.values())
    is_high = medians[high_site] / usual >= usual / medians[low_site]
    return f"has an unusual size at {high_site if is_high else low_site}: another unit?"


def _measure_size(values: Measurements) -> _Size:
    # The share of values below the true median is binomial, whatever their distribution.
    margin = _STANDARD_ERRORS * 0.5 / np.sqrt(len(values))
    low, median, high = np.quantile(np.abs(values), (0.5 - margin, 0.5, 0.5 + margin)).tolist()
    return _Size(median, low, high, float(np.ptp(np.quantile(values, (0.25, 0.75)))))
