"""Recognises pixels that are stored as columns, so that a trigger may make any of them white.

In a clinical table, a trigger takes only values that patients have. That would make it nearly
invisible at the dark border of an image. The evidence for pixels must therefore rule out a table:
many columns with one name and one range, more shades than the answers to a questionnaire have, and
neighbours that are alike in two directions.
"""

import re
from collections import Counter
from dataclasses import dataclass
from typing import Final

import numpy as np
from numpy.typing import NDArray

from tclearn.fl.data import Cohort
from tclearn.fl.data.preprocessing import DEVIATIONS_MAX

_PIXELS_MIN: Final = 49
_SHADES_MIN: Final = 16
"""The fewest different values of pixels that are not just black and white."""
_SPANNING_SHARE_MIN: Final = 0.25
"""The share of the pixels that must each range from about black to about white."""
_SPAN_MIN: Final = 0.9
_SIDE_MIN: Final = 5
_LIKENESS_MIN: Final = 0.07
"""How much more a pixel must correlate with its neighbours than with one half an image away.
Digits of 8 by 8 pixels have about 0.25, and 0.1 in black and white; unrelated columns have 0."""
_NUMBER: Final = re.compile(r"\d+")


@dataclass(frozen=True, slots=True, eq=False)
class FlatPixels:
    """The columns of a table that are the pixels of flattened images."""

    is_pixel: NDArray[np.bool_]
    """Whether each feature is a pixel, bool[d]."""
    ink: NDArray[np.float64]
    """The value at which each pixel differs most from the background, as the model receives it."""


def find_flat_pixels(features: NDArray[np.float32], cohort: Cohort) -> FlatPixels | None:
    """Return the pixels among the features [n, d] of some rows; None for a table or for images."""
    if cohort.image_shape:
        return None
    stems = [_NUMBER.sub("", name) for name in cohort.feature_names]
    ((stem, count),) = Counter(stems).most_common(1)
    if count < _PIXELS_MIN or "=" in stem:  # "code=17" is a category
        return None
    is_pixel = np.array(stems) == stem

    scale = None if cohort.preprocessing is None else cohort.preprocessing.scale
    means, deviations = scale or (np.zeros(len(stems)), np.ones(len(stems)))
    limit = np.inf if scale is None else DEVIATIONS_MAX
    measured = (features * deviations + means)[:, is_pixel]
    black, white = measured.min(), measured.max()
    if black == white:
        return None
    # Rounding to 8 bits hides the errors that undoing the scale has left.
    shades = np.rint(255 * (measured - black) / (white - black))
    is_spanning = np.ptp(shades, axis=0) >= 255 * _SPAN_MIN
    shade_count = len(np.unique(shades[np.abs(features[:, is_pixel]) < limit]))  # if not clipped
    if is_spanning.mean() < _SPANNING_SHARE_MIN or 2 < shade_count < _SHADES_MIN:
        return None
    if not _forms_grid(shades):
        return None
    ink = white if np.median(shades) < 255 / 2 else black
    return FlatPixels(is_pixel, np.clip((ink - means) / deviations, -limit, limit))


def _forms_grid(shades: NDArray[np.float64]) -> bool:
    """Whether the columns [n, d] look like flattened images of some width.

    That is so if each pixel correlates with its neighbours beside and below it.
    """
    count = shades.shape[1]
    spectra = np.fft.rfft(shades - shades.mean(0), 2 * count)
    covariances = np.fft.irfft((np.abs(spectra) ** 2).sum(0))  # by the distance between columns
    widths = np.arange(_SIDE_MIN, count // _SIDE_MIN + 1)
    leads = np.minimum(covariances[1], covariances[widths]) - covariances[widths // 2]
    return bool(leads.max() > _LIKENESS_MIN * covariances[0])
