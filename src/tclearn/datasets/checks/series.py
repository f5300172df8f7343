"""The channels of time series, and a warning if their axes seem to be exchanged."""

from collections.abc import Iterator
from typing import Final

import numpy as np

from tclearn.fl.data.dataset import Dataset, Measurements

CHANNELS_MAX: Final = 200
"""The most channels that are described and checked."""

_SAMPLE_VALUES_MAX: Final = 10**6
_STEPS_MIN: Final = 8
"""The shortest axis that can be recognised as time from its values alone."""


def read_channels(dataset: Dataset) -> Iterator[tuple[str, Measurements]]:
    """Yield the name of each channel with its values, float64[n, steps]."""
    series = dataset.measurements.reshape(len(dataset), *dataset.image_shape)
    for index in range(min(series.shape[1], CHANNELS_MAX)):
        yield f"channel {index}", series[:, index].astype(np.float64)


def warn_of_series(dataset: Dataset) -> Iterator[str]:
    """Warn about exchanged axes, and channels that are too many to check."""
    channels, steps = dataset.image_shape
    if _has_exchanged_axes(dataset):
        yield (
            f"the series are read as {steps} steps of {channels} channels, but the last axis looks "
            "like time: if the axes are exchanged, save features.transpose(0, 2, 1), which is "
            "[n, steps, channels]"
        )
    if channels > CHANNELS_MAX:
        yield f"only the first {CHANNELS_MAX} of the {channels} channels are checked"


def _has_exchanged_axes(dataset: Dataset) -> bool:
    """Whether the time and channel axes seem swapped: values should change less along time."""
    channels, steps = dataset.image_shape
    if min(channels, steps) == 1:
        return channels > steps
    rows = slice(None, None, 1 + dataset.measurements.size // _SAMPLE_VALUES_MAX)
    series = dataset.measured(rows).reshape(-1, channels, steps)
    between_channels = _typical_change(series, axis=1)
    between_steps = _typical_change(series, axis=2)
    if channels > steps:  # unusual enough that a tie is suspect
        return between_channels < 1.1 * between_steps
    return channels >= _STEPS_MIN and between_channels < 0.2 * between_steps


def _typical_change(series: Measurements, axis: int) -> float:
    changes = np.abs(np.diff(series, axis=axis))
    changes = changes[changes > 0]
    return float(np.median(changes)) if len(changes) else np.nan
