"""Compares the brightness of the sites' images, and chooses a scaling under which they agree."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final, Self

import numpy as np
import numpy.typing as npt

from tclearn.fl.data.dataset import Dataset, Labels, Measurements, Normalisation, Rows
from tclearn.fl.data.grouping import group_positions
from tclearn.fl.data.mapped import row_blocks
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


@dataclass(frozen=True, slots=True, eq=False)
class _SiteImages:
    """The part of the `Intensities` that comes from one site."""

    labels: Labels
    patterns: _Patterns
    mean_pattern: _Patterns
    skewness: _Patterns
    """The skewness of each image's pattern, float32[n]."""

    @classmethod
    def of(cls, sample: Intensities, rows: Rows) -> Self:
        patterns = sample.patterns[rows]
        skewness = (patterns * patterns * patterns).mean(axis=1)
        return cls(sample.labels[rows], patterns, patterns.mean(axis=0), skewness)


def measure_intensities(dataset: Dataset) -> Intensities:
    """Measure evenly spaced images of each site and class."""
    sites = np.zeros(len(dataset), np.int64) if dataset.sites is None else dataset.sites
    groups = sites * (dataset.labels.max() + 1) + dataset.labels
    by_group = group_positions(groups).values()
    rows = np.concatenate([some[:: 1 + (len(some) - 1) // _IMAGES_MAX] for some in by_group])
    pixel_count = dataset.measurements.shape[1] // dataset.image_shape[0]
    # A regular grid could fall on a single column of the image.
    pixels = np.random.default_rng(0).choice(pixel_count, min(pixel_count, _PIXELS_MAX), False)
    moments, extremes, patterns = [], [], []
    for block in row_blocks(len(rows), 8 * dataset.measurements.shape[1]):
        images = dataset.measured(rows[block]).reshape(len(rows[block]), -1, pixel_count).copy()
        images[np.isnan(images).all(axis=2)] = 0
        mean, deviation = np.nanmean(images, axis=2), np.nanstd(images, axis=2)
        moments.append(np.stack((mean, deviation), axis=1))
        extremes.append(np.stack((np.nanmin(images, (1, 2)), np.nanmax(images, (1, 2))), axis=1))
        scale = np.where(deviation[:, :1], deviation[:, :1], 1)
        standardised = np.nan_to_num((images[:, 0, pixels] - mean[:, :1]) / scale)
        patterns.append(standardised.astype(np.float32))
    return Intensities(
        sites[rows],
        dataset.labels[rows],
        np.concatenate(moments),
        np.concatenate(extremes),
        np.concatenate(patterns),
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
    """Yield, for each stratum of `within`, the largest gap in brightness or contrast of groups.

    It is taken over all channels, less two standard errors on each side, in units of an image's
    standard deviation.
    """
    for stratum in group_positions(within).values():
        parts = (moments[stratum[rows]] for rows in group_positions(groups[stratum]).values())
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
    sites = {
        site: _SiteImages.of(sample, rows) for site, rows in group_positions(sample.sites).items()
    }
    others = sorted(sites.keys() - {largest})
    opposite = [site for site in others if _are_opposite(sites[site], sites[largest])]
    if 2 * len(opposite) > len(sites):
        opposite = sorted(sites.keys() - opposite)
    return [dataset.site_names[site] for site in opposite]


def _are_opposite(*sites: _SiteImages) -> bool:
    """Whether two sites are bright in opposite places, or else have opposite histograms."""
    if min(len(site.labels) for site in sites) < _GROUP_SIZE_MIN:
        return False
    if overlap := _compare_layouts(*sites):
        # Mirrored images, such as those of left and right breasts, keep their histogram.
        lower, higher = sorted(np.median(site.skewness) for site in sites)
        return bool(overlap < 0 and lower < _SKEWNESS_MIN and higher > -_SKEWNESS_MIN)
    for label in np.unique(sites[0].labels):
        groups = [site.skewness[site.labels == label] for site in sites]
        if min(map(len, groups)) >= _GROUP_SIZE_MIN:
            darker, brighter = sorted(groups, key=np.median)
            if (
                np.quantile(darker, 0.75) < -_SKEWNESS_MIN
                and np.quantile(brighter, 0.25) > _SKEWNESS_MIN
            ):
                return True
    return False


def _compare_layouts(one: _SiteImages, other: _SiteImages) -> int:
    """Return 1 if two groups of images are bright in the same places, -1 if in opposite, else 0."""
    means = one.mean_pattern, other.mean_pattern
    overlap = means[0] @ means[1]
    if abs(overlap) <= _CORRELATION_MIN * np.linalg.norm(means[0]) * np.linalg.norm(means[1]):
        return 0
    # The means of smooth images without a common layout often correlate by chance.
    for overlaps in (one.patterns @ means[1], other.patterns @ means[0]):
        if abs(overlap) <= _STANDARD_ERRORS_MIN * overlaps.std(ddof=1) / len(overlaps) ** 0.5:
            return 0
    return 1 if overlap > 0 else -1
