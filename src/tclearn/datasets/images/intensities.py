"""Compares the brightness of the sites' images, and chooses a scaling under which they agree."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

import numpy as np
import numpy.typing as npt

from tclearn.fl.data.dataset import Dataset, Labels, Measurements, Normalisation
from tclearn.fl.data.normalisation import find_depth_gains, looks_like_ct

_IMAGES_MAX: Final = 50
"""The most images of one site and class that are measured."""
_PIXELS_MAX: Final = 4096
"""The most pixels of one image that are compared with those of other images."""
_GROUP_SIZE_MIN: Final = 3
_HARMLESS_GAP: Final = 0.2
"""The difference in brightness or contrast that a network ignores, in deviations of an image."""
_CORRELATION_MIN: Final = 0.5
"""The correlation from which the mean images of two sites count as the same, or as negatives."""
_STANDARD_ERRORS_MIN: Final = 5
"""By how many standard errors such a correlation must differ from zero."""
_SKEWNESS_MIN: Final = 0.3
"""The skewness from which an image has a clear tail of bright or of dark pixels."""

_Patterns = npt.NDArray[np.float32]


@dataclass(frozen=True, slots=True, eq=False)
class Intensities:
    """The brightness of a sample of images, as `Dataset.measured` gives it."""

    sites: Labels
    labels: Labels
    moments: Measurements
    """The mean and the deviation of each channel, float64[n, 2, channels]."""
    extremes: Measurements
    """The lowest and the highest value, float64[n, 2]."""
    patterns: _Patterns
    """The same few pixels of each image, standardised, float32[n, pixels]; padding is 0."""


def measure_intensities(dataset: Dataset) -> Intensities:
    """Measure evenly spaced images of each site and class."""
    sites = np.zeros(len(dataset), np.int64) if dataset.sites is None else dataset.sites
    groups = sites * (dataset.labels.max() + 1) + dataset.labels
    by_group = (np.flatnonzero(groups == group) for group in np.unique(groups))
    rows = np.concatenate([some[:: 1 + (len(some) - 1) // _IMAGES_MAX] for some in by_group])
    pixel_count = dataset.measurements.shape[1] // dataset.image_shape[0]
    # A regular grid could fall on a single column of the image.
    pixels = np.random.default_rng(0).choice(pixel_count, min(pixel_count, _PIXELS_MAX), False)
    moments, extremes, patterns = [], [], []
    for row in rows:
        image = dataset.measured(slice(row, row + 1)).reshape(-1, pixel_count).copy()
        image[np.isnan(image).all(axis=1)] = 0
        mean, deviation = np.nanmean(image, axis=1), np.nanstd(image, axis=1)
        moments.append((mean, deviation))
        extremes.append((np.nanmin(image), np.nanmax(image)))
        patterns.append(np.nan_to_num((image[0, pixels] - mean[0]) / (deviation[0] or 1)))
    return Intensities(
        sites[rows],
        dataset.labels[rows],
        np.array(moments),
        np.array(extremes),
        np.array(patterns, np.float32),
    )


def choose_normalisation(dataset: Dataset) -> Normalisation | None:
    """Return a scaling that suits the images better than their default, if there is one.

    Scaling each image by itself removes all differences in exposure between sites, but also a
    brightness that tells the diagnosis. Pictures therefore get it only if nothing milder helps.
    """
    if looks_like_ct(dataset):
        return "ct"
    sample = measure_intensities(dataset)
    site_gap, class_gap = _measure_gaps(sample, sample.moments)
    sites_agree = site_gap <= max(_HARMLESS_GAP, class_gap)
    if dataset.normalisation == "image":
        brightness_tells_class = class_gap > _HARMLESS_GAP and not dataset.has_masks
        return "channel" if sites_agree and brightness_tells_class else None
    if sites_agree:
        # Arrays are scaled pixel by pixel by default, which would distort what a convolution sees.
        return None if dataset.normalisation else "channel"
    gains = find_depth_gains(sample.extremes[:, 1])
    site_count = len(np.unique(sample.sites))
    has_one_depth_per_site = len({*zip(sample.sites, gains, strict=True)}) == site_count
    site_gap, class_gap = _measure_gaps(sample, sample.moments * gains[:, None, None])
    if has_one_depth_per_site and site_gap <= max(_HARMLESS_GAP, class_gap):
        return "bit-depth"
    return "image"


def _measure_gaps(sample: Intensities, moments: Measurements) -> tuple[float, float]:
    """Return how far the sites differ within a class, and the classes within a site."""
    site_gaps = _list_gaps(moments, sample.sites, within=sample.labels)
    class_gaps = _list_gaps(moments, sample.labels, within=sample.sites)
    return max(site_gaps, default=0), max(class_gaps, default=0)


def _list_gaps(moments: Measurements, groups: Labels, within: Labels) -> Iterator[float]:
    """Yield for each channel's moments how far the groups surely lie apart, in image deviations."""
    for stratum in np.unique(within):
        parts = (moments[(within == stratum) & (groups == group)] for group in np.unique(groups))
        large_parts = [part for part in parts if len(part) >= _GROUP_SIZE_MIN]
        if len(large_parts) < 2:
            continue
        means = np.array([part.mean(axis=0) for part in large_parts])
        margins = np.array(
            [2 * part.std(axis=0, ddof=1) / len(part) ** 0.5 for part in large_parts]
        )
        gaps = (means - margins).max(axis=0) - (means + margins).min(axis=0)
        deviations = means[:, 1].min(axis=0)
        yield float((gaps / np.where(deviations > 0, deviations, np.inf)).max())


def find_inverted_sites(dataset: Dataset) -> list[str]:
    """Return the sites whose images look like negatives of those of most other sites."""
    if dataset.sites is None or len(dataset.image_shape) < 3:
        return []
    sample = measure_intensities(dataset)
    sizes = np.bincount(dataset.sites)
    largest = int(sizes.argmax())
    sites = np.unique(sample.sites).tolist()
    opposite = [site for site in sites if site != largest and _are_opposite(sample, site, largest)]
    if 2 * len(opposite) > len(sites):
        opposite = [site for site in sites if site not in opposite]
    return [dataset.site_names[site] for site in opposite]


def _are_opposite(sample: Intensities, *sites: int) -> bool:
    """Whether two sites are bright in opposite places, or else have opposite histograms."""
    at_sites = [sample.sites == site for site in sites]
    if min(map(np.count_nonzero, at_sites)) < _GROUP_SIZE_MIN:
        return False
    one, other = (sample.patterns[rows] for rows in at_sites)
    skewness = (sample.patterns**3).mean(axis=1)
    if overlap := _compare_layouts(one, other):
        # Mirrored images, such as those of left and right breasts, keep their histogram.
        lower, higher = sorted(np.median(skewness[rows]) for rows in at_sites)
        return bool(overlap < 0 and lower < _SKEWNESS_MIN and higher > -_SKEWNESS_MIN)
    for label in np.unique(sample.labels):
        groups = [skewness[rows & (sample.labels == label)] for rows in at_sites]
        if min(map(len, groups)) >= _GROUP_SIZE_MIN:
            darker, brighter = sorted(groups, key=np.median)
            if (
                np.quantile(darker, 0.75) < -_SKEWNESS_MIN
                and np.quantile(brighter, 0.25) > _SKEWNESS_MIN
            ):
                return True
    return False


def _compare_layouts(one: _Patterns, other: _Patterns) -> int:
    """Return 1 if two groups of images are bright in the same places, -1 if in opposite, else 0."""
    means = one.mean(axis=0), other.mean(axis=0)
    overlap = means[0] @ means[1]
    if abs(overlap) <= _CORRELATION_MIN * np.linalg.norm(means[0]) * np.linalg.norm(means[1]):
        return 0
    # The means of smooth images without a common layout often correlate by chance.
    for overlaps in (one @ means[1], other @ means[0]):
        if abs(overlap) <= _STANDARD_ERRORS_MIN * overlaps.std(ddof=1) / len(overlaps) ** 0.5:
            return 0
    return 1 if overlap > 0 else -1
