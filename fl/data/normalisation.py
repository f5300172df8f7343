"""Standardises images as a whole, so that neighbouring pixels keep their relation.

There are four methods. `channel` uses one mean and standard deviation per channel for all images,
which suits photographs. `bit-depth` first stretches pictures of 8 to 14 bits to the 16 of their
files. `image` uses the moments of each image, which suits MRI, whose intensities have no unit. `ct`
takes them from the labelled tissue and clips the rest, so that air and bone do not dominate. NaN is
padding, or a missing value in a time series: it enters no statistic, and becomes 0.

Source: Isensee et al., "nnU-Net", 2021 (the scaling of CT, and the names of channels).
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, Literal

import numpy as np
import numpy.typing as npt

from ..errors import DataError
from .dataset import Dataset, Measurements, Normalisation, Rows
from .mapped import row_blocks

CONSTANT_BELOW: Final = 1e-9
"""A channel is constant if its deviation is at most this part of its mean."""

CT_PERCENTILES: Final = (0.5, 99.5)
"""The percentiles of the labelled pixels to which `ct` clips all values."""

CT_SAMPLES_MAX: Final = 10_000
"""The most labelled pixels that are sampled from one image, evenly spaced."""

DEPTH_LIMITS: Final = (1 / 4, 1 / 16, 1 / 64, 1 / 256)
"""The maxima of 14-, 12-, 10- and 8-bit pictures, as fractions of the 16-bit range."""

_AIR_HU: Final = -900
"""Air has about -1000 Hounsfield units; the values of MRI are rarely negative."""
_CT_IMAGES_INSPECTED: Final = 20

Method = Normalisation | Literal["none"]

_BY_CHANNEL_NAME: Final[Mapping[str, Method]] = {"ct": "ct", "nonorm": "none", "rgb_to_0_1": "none"}


@dataclass(frozen=True, slots=True, eq=False)
class ImageScaling:
    """The mean and the standard deviation that are taken out of each channel."""

    channels: int
    moments: tuple[Measurements, Measurements] | None
    """The means and deviations, float64[channels, 1] each. NaN marks a channel that each image
    standardises by itself, and None means that all are."""
    bounds: tuple[Measurements, Measurements] | None = None
    """float64[channels, 1] each: the least and the greatest value, to which others are clipped."""
    stretches: bool = False
    """Whether each image is first multiplied by `find_depth_gains`."""

    def apply(self, images: Measurements) -> Measurements:
        """Standardise images float64[n, d]."""
        values = (_stretch(images) if self.stretches else images).reshape(
            len(images), self.channels, -1
        )
        present = ~np.isnan(values)
        if self.bounds is not None:
            values = np.clip(values, *self.bounds)
        mean, deviation = self.moments or _per_image_moments(values, present)
        if self.moments is not None and (is_per_image := np.isnan(mean)).any():
            image_mean, image_deviation = _per_image_moments(values, present)
            mean = np.where(is_per_image, image_mean, mean)
            deviation = np.where(is_per_image, image_deviation, deviation)
        return np.where(present, (values - mean) / deviation, 0.0).reshape(images.shape)


def find_depth_gains(peaks: Measurements) -> Measurements:
    """Return the factors that stretch pictures to 16 bits, given their brightest pixels [n]."""
    return np.asarray(4.0 ** (peaks[:, None] < DEPTH_LIMITS).sum(axis=1))


def _stretch(images: Measurements) -> Measurements:
    return images * find_depth_gains(np.nan_to_num(images).max(axis=1))[:, None]


def choose_methods(dataset: Dataset, asked: Normalisation | None, scale: bool) -> list[Method]:
    """Return how each channel is scaled; nothing if the rows are scaled column by column."""
    default = asked or dataset.normalisation
    if default is None:
        return []
    channels = dataset.image_shape[0]
    if not scale:
        return ["none"] * channels
    if asked or not dataset.channel_names:
        return [default] * channels
    return [_BY_CHANNEL_NAME.get(name.lower(), default) for name in dataset.channel_names]


def looks_like_ct(dataset: Dataset) -> bool:
    """Whether some evenly spaced images all contain air in Hounsfield units."""
    sample = dataset.measurements[:: 1 + len(dataset) // _CT_IMAGES_INSPECTED]
    return all(np.count_nonzero(image < _AIR_HU) > image.size // 100 for image in sample)


def remark_on_scaling(dataset: Dataset, asked: Normalisation | None) -> Iterator[str]:
    """Yield a remark if volumes look like CT, and nothing says how to scale them."""
    if asked or dataset.channel_names or dataset.normalisation != "image":
        return
    if looks_like_ct(dataset):
        yield (
            "the values look like the Hounsfield units of CT, which lose their meaning when each "
            "image is scaled by itself; if they are, set data.prepare.normalise to ct"
        )


def fit_scaling(
    dataset: Dataset, fit_rows: Sequence[Rows], methods: Sequence[Method], *, from_sums: bool
) -> ImageScaling:
    """Fit the method of each channel on some images.

    Args:
        from_sums: Whether only counts and sums may be used. They give no percentiles to clip to.
    """
    channels = len(methods)
    if set(methods) == {"image"}:
        return ImageScaling(channels, None)
    if set(methods) in ({"channel"}, {"bit-depth"}):
        stretches = methods[0] == "bit-depth"
        moments = _channel_moments(dataset, fit_rows, stretches=stretches)
        return ImageScaling(channels, moments, stretches=stretches)
    mean = np.zeros((channels, 1))
    deviation = np.ones((channels, 1))
    low = np.full((channels, 1), -np.inf)
    high = np.full((channels, 1), np.inf)
    for channel, method in enumerate(methods):
        if method == "image":
            mean[channel] = deviation[channel] = np.nan
        elif method == "ct" and len(values := _sample_foreground(dataset, fit_rows, channel)):
            mean[channel] = values.mean()
            deviation[channel] = _deviation(values.var(keepdims=True), np.ones(1), mean[channel])
            least, most = np.percentile(values, CT_PERCENTILES)
            if least < most and not from_sums:
                low[channel] = least
                high[channel] = most
    return ImageScaling(
        channels, (mean, deviation), (low, high) if np.isfinite(low).any() else None
    )


def _sample_foreground(dataset: Dataset, fit_rows: Sequence[Rows], channel: int) -> Measurements:
    """Return values of the labelled pixels of some images; of all pixels, if none is labelled."""
    labelled, anywhere = [], []
    for row in np.concatenate(fit_rows).tolist():
        values = dataset.measured(slice(row, row + 1)).reshape(dataset.image_shape[0], -1)[channel]
        present = ~np.isnan(values)
        anywhere.append(_thin_out(values[present]))
        if dataset.targets is not None and dataset.has_masks:
            mask = dataset.targets[row].ravel()
            is_label = (mask > 0) & (mask < len(dataset.target_names))
            labelled.append(_thin_out(values[present & is_label]))
    return np.concatenate(labelled if any(map(len, labelled)) else anywhere)


def _thin_out(values: Measurements) -> Measurements:
    return values[:: 1 + len(values) // CT_SAMPLES_MAX].copy()


def _channel_moments(
    dataset: Dataset, fit_rows: Sequence[Rows], *, stretches: bool
) -> tuple[Measurements, Measurements]:
    """Take the moments of each channel from counts, sums and sums of squares of some images."""
    channels, rows = dataset.image_shape[0], np.concatenate(fit_rows)
    blocks = list(row_blocks(len(rows), 8 * dataset.measurements.shape[1]))

    def read(block: slice) -> Measurements:
        images = dataset.measured(rows[block])
        return (_stretch(images) if stretches else images).reshape(len(images), channels, -1)

    count, total, squares = np.zeros((3, channels, 1))
    for values in map(read, blocks):
        count += (~np.isnan(values)).sum(axis=(0, 2))[:, None]
        total += np.nansum(values, axis=(0, 2))[:, None]
    if dataset.is_time_series and not count.all():
        raise DataError(
            f"{dataset.name}: channel {count.argmin()} has no value in the rows that it is scaled "
            "by; remove it or raise data.global_fraction"
        )
    mean = total / np.maximum(1, count)
    for values in map(read, blocks):
        squares += np.nansum((values - mean) ** 2, axis=(0, 2))[:, None]
    return mean, _deviation(squares, count, mean)


def _per_image_moments(
    values: Measurements, present: npt.NDArray[np.bool_]
) -> tuple[Measurements, Measurements]:
    count = present.sum(axis=2, keepdims=True).astype(np.float64)
    mean = np.where(present, values, 0.0).sum(axis=2, keepdims=True) / np.maximum(1, count)
    squares = (np.where(present, values - mean, 0.0) ** 2).sum(axis=2, keepdims=True)
    return mean, _deviation(squares, count, mean)


def _deviation(squares: Measurements, count: Measurements, mean: Measurements) -> Measurements:
    """The standard deviation; 1 for a constant channel, whose computed one is a rounding error."""
    deviation = np.sqrt(squares / np.maximum(1, count))
    return np.where(deviation > CONSTANT_BELOW * np.abs(mean), deviation, 1.0)
