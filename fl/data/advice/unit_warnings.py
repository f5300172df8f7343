"""Finds a column that one site may measure in another unit than the others.

It is a stop if the sites fall into two groups whose values have the same distribution, except for
the factor of a known conversion. It is a remark if the medians of two sites merely differ by
`UNIT_FACTOR`, and by more than chance, because different patients often cause that. In a column
with negative values, such as a standardised one, the spreads must differ by that factor too.
"""

from collections.abc import Mapping
from itertools import chain, pairwise
from statistics import median_low
from typing import Final, NamedTuple

import numpy as np

from ...readers.text import format_names, split_words
from ..dataset import Measurements
from ..findings import STOP, Finding

UNIT_FACTOR: Final = 5.0
"""The ratio of two sites' medians from which they are suspected of using different units."""
SITE_ROWS_MIN: Final = 10
"""The fewest rows of a site that is compared; fewer patients may all be unusual."""

_STANDARD_ERRORS: Final = 3
"""The half-width of a median's interval. It is wide, because many sites and columns are tried."""

_CONVERSIONS: Final = (10, 100, 1000, 10_000, 1_000_000, 17.1, 18.02, 38.67, 88.4)
"""Decimal prefixes, and between the two usual units of bilirubin, glucose, cholesterol and
creatinine. They are tried for every column."""
_NAMED_CONVERSIONS: Final = {
    "weight wt bw gewicht poids peso": (2.205, 453.6),
    "height ht length waist circumference": (2.54, 30.48, 39.37),
    "temperature temp": (2.66,),  # of the body, in degrees Fahrenheit and Celsius
    "haemoglobin hemoglobin hb hgb": (1.611, 16.11),
    "hb hba": (7.4,),  # HbA1c of 6.5 % is 48 mmol/mol
    "calcium": (4.008,),
    "urea bun": (2.8, 6.006),
    "urate uric": (16.81, 59.48),
    "lactate": (9.008,),
    "pao paco po pco": (7.501,),
    "age time t futime duration stay los days weeks months years": (7, 12, 24, 30.44, 60, 365.25),
}
"""The factors that are tried only if a column's name has one of the words. Different patients
often explain a small factor, and with all of these nearly every ratio would be a conversion."""
_CASE_MIX: Final = 0.15
"""How far different patients may move the logarithm of a ratio from that of its conversion."""
_TOLERANCE_MAX: Final = 0.4
"""The limit of that distance together with sampling error."""
_GROUP_FACTOR_MAX: Final = 3
"""How much the medians of sites with the same unit may differ."""
_GAP_SHARE_MIN: Final = 0.6
"""The share of a conversion's logarithm that no site may fill."""
_SHAPE_FACTOR_MAX: Final = 1.8
"""How much the relative spreads of the two groups may differ."""
_AGE_YEARS_MAX: Final = 100
"""Up to this median, ages are those of adults beside a children's hospital, and not months."""


class _Size(NamedTuple):
    """The median magnitude of a site's values, with its confidence interval."""

    median: float
    low: float
    """The lower end of the median's interval."""
    high: float
    """The upper end of the median's interval."""
    spread: float
    """The interquartile range of the values with their signs."""


def compare_units(name: str, by_site: Mapping[str, Measurements]) -> Finding | None:
    """Compare a column's values at the sites, which are given without gaps or their codes."""
    return _find_conversion(name, by_site) or _find_other_size(name, by_site)


def _find_conversion(name: str, by_site: Mapping[str, Measurements]) -> Finding | None:
    """Test whether the widest gap between the sites' medians is that of a known conversion."""
    sizes = {site: np.abs(values[values != 0]) for site, values in by_site.items()}
    medians = {
        site: find_median(values)
        for site, values in sizes.items()
        if len(values) >= SITE_ROWS_MIN and np.ptp(values)
    }
    if len(medians) < 2:
        return None
    below, above = max(pairwise(sorted(medians.values())), key=lambda pair: pair[1] / pair[0])
    factors = [factor for factor in _list_factors(name) if above / below >= factor**_GAP_SHARE_MIN]
    if not factors or ("age" in split_words(name) and above <= _AGE_YEARS_MAX):
        return None

    low_sites = [site for site in medians if below / _GROUP_FACTOR_MAX <= medians[site] <= below]
    high_sites = [site for site in medians if above <= medians[site] <= above * _GROUP_FACTOR_MAX]
    low, high = (
        np.concatenate([sizes[site] for site in group]) for group in (low_sites, high_sites)
    )
    low_logs, high_logs = (np.quantile(np.log(group), (0.25, 0.5, 0.75)) for group in (low, high))
    narrow, wide = sorted((np.ptp(low_logs), np.ptp(high_logs)))
    if low_logs[2] >= high_logs[0] or wide > _SHAPE_FACTOR_MAX * narrow:
        return None
    # The standard error of a median is about the interquartile range over the root of the rows.
    error = wide * np.sqrt(1 / len(low) + 1 / len(high))
    ratio = np.exp(high_logs[1] - low_logs[1])
    distance = np.abs(np.log(ratio / np.array(factors))).min()
    if distance > min(_CASE_MIX + 2 * error, _TOLERANCE_MAX):
        return None

    odd_sites = format_names(min(high_sites, low_sites, key=len))
    remedy = "convert it, or if it is a feature, list it under data.columns.drop"
    return Finding(
        name,
        f"is about {float(f'{ratio:.2g}'):.10g} times as large at {format_names(high_sites)} as at "
        f"{format_names(low_sites)}, like another unit: {remedy}",
        STOP,
        cause=f"seems to have another unit at {odd_sites}: {remedy}",
    )


def _list_factors(name: str) -> list[float]:
    words = split_words(name)
    named = (factors for key, factors in _NAMED_CONVERSIONS.items() if words & {*key.split()})
    return [*_CONVERSIONS, *chain.from_iterable(named)]


def _find_other_size(name: str, by_site: Mapping[str, Measurements]) -> Finding | None:
    typical = [find_median(np.abs(values)) for values in by_site.values() if len(values)]
    if all(2 * max(typical) < UNIT_FACTOR * median for median in typical if median):
        return None  # far from the limit, as in nearly all columns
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
            return Finding(
                name,
                f"has a {'typical size' if is_signed else 'median'} of {low.median:g} at "
                f"{low_site} and {high.median:g} at {high_site}: another unit?",
                cause=describe_odd_site(medians, low_site, high_site),
                is_minor=not _have_two_scales(by_site),
            )
    return None


def _have_two_scales(by_site: Mapping[str, Measurements]) -> bool:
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


def find_median(values: Measurements) -> float:
    """Return `np.median` by sorting, which is several times as fast if values repeat."""
    ordered = np.sort(values, axis=None)
    return float(ordered[[(len(ordered) - 1) // 2, len(ordered) // 2]].mean())


def _measure_size(values: Measurements) -> _Size:
    # The share of values below the true median is binomial, whatever their distribution.
    margin = _STANDARD_ERRORS * 0.5 / np.sqrt(len(values))
    low, median, high = np.quantile(np.abs(values), (0.5 - margin, 0.5, 0.5 + margin)).tolist()
    return _Size(median, low, high, float(np.ptp(np.quantile(values, (0.25, 0.75)))))
