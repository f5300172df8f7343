"""Standardises images as a whole, so that neighbouring pixels keep their relation.

`channel` suits photographs and calibrated scans, whose values mean the same in every image. `image`
suits MRI, whose intensities have no unit. NaN is padding: it enters no statistic, and becomes 0.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np
import numpy.typing as npt

from .dataset import Dataset, Measurements, Rows
from .mapped import row_blocks

CONSTANT_BELOW: Final = 1e-9
"""A channel is constant if its deviation is at most this part of its mean."""


@dataclass(frozen=True, slots=True, eq=False)
class ImageScaling:
    """The mean and the standard deviation that are taken out of each channel."""

    channels: int
    moments: tuple[Measurements, Measurements] | None
    """float64[channels, 1] each; None where each image has its own."""

    def apply(self, images: Measurements) -> Measurements:
        """Standardise images float64[n, d]."""
        values = images.reshape(len(images), self.channels, -1)
        present = ~np.isnan(values)
        mean, deviation = self.moments or _own_moments(values, present)
        return np.where(present, (values - mean) / deviation, 0.0).reshape(images.shape)


def no_scaling(channels: int) -> ImageScaling:
    """Leave the values as they are."""
    return ImageScaling(channels, (np.zeros((channels, 1)), np.ones((channels, 1))))


def fit_channels(dataset: Dataset, fit_rows: Sequence[Rows]) -> ImageScaling:
    """Take the moments of each channel from counts, sums and sums of squares of some images."""
    channels, rows = dataset.image_shape[0], np.concatenate(fit_rows)
    blocks = list(row_blocks(len(rows), 8 * dataset.measurements.shape[1]))

    def read(block: slice) -> Measurements:
        return dataset.measured(rows[block]).reshape(len(rows[block]), channels, -1)

    count, total, squares = np.zeros((3, channels, 1))
    for values in map(read, blocks):
        count += (~np.isnan(values)).sum(axis=(0, 2))[:, None]
        total += np.nansum(values, axis=(0, 2))[:, None]
    mean = total / np.maximum(1, count)
    for values in map(read, blocks):
        squares += np.nansum((values - mean) ** 2, axis=(0, 2))[:, None]
    return ImageScaling(channels, (mean, _deviation(squares, count, mean)))


def _own_moments(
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
