"""Image watermarks: each recipient gets a batch with its own faint pattern.

The pattern is a secret sign for each frequency except the lowest, the same in all images of a
batch. Detection needs no originals: in the mean of the suspect images the content averages out, and
the pattern remains. A cropped image is tested at every offset.

Source: Cox, Kilian, Leighton and Shamoon, "Secure spread spectrum watermarking for multimedia"
(IEEE Transactions on Image Processing 6, 1997).
"""

import math
from collections.abc import Sequence
from typing import Final

import numpy as np
from numpy.typing import NDArray

from tclearn.fl.errors import DataError

from .signs import Floats, Match, match, signs

Images = NDArray[np.uint8]
"""A batch of images, uint8[n, height, width]."""

PSNR_DB: Final = 40.5
"""The peak signal-to-noise ratio: white squared, over the mean squared change."""
LOWEST: Final = 0.1
"""Frequencies below this share of the highest carry the image content, and are not changed."""
SIDE_MIN: Final = 8
PLACES_MAX: Final = 4096
"""The most offsets that are tried for a cropped image."""

_PURPOSE: Final = "image-mark"


def mark_images(images: Images, key: bytes, destination: str) -> Images:
    """Return a batch with the pattern of its recipient; `key` is the distributor's secret.

    Raises:
        DataError: The images are smaller than 8 x 8 pixels, or there are none.
    """
    band = _band(*_size(images))
    pattern = np.zeros(band.shape)
    pattern[band] = _amplitude(band) * signs(key, _PURPOSE, destination, int(band.sum()))
    from scipy.fft import idctn  # slow to load, and every run reads this module

    changed = images + idctn(pattern, norm="ortho")
    return np.clip(np.rint(changed), 0, 255).astype(np.uint8)


def trace_images(
    images: Images, key: bytes, destinations: Sequence[str], size: tuple[int, int] | None = None
) -> tuple[Match, ...]:
    """Return how well images agree with the pattern of each recipient.

    Args:
        images: The suspect images, all of one size; any number, in any order.
        key: The distributor's secret.
        destinations: The recipients.
        size: The original height and width, if the images were cropped.

    Raises:
        DataError: The images are larger than that, or have too many possible offsets.
    """
    cropped, full = _size(images), size or _size(images)
    spare = tuple(whole - part for whole, part in zip(full, cropped, strict=True))
    if min(spare) < 0:
        raise DataError(
            f"images of {cropped[0]} x {cropped[1]} pixels cannot be crops of {full[0]} x {full[1]}"
        )
    places = math.prod(margin + 1 for margin in spare)
    if places > PLACES_MAX:
        raise DataError(
            f"images of {cropped[0]} x {cropped[1]} pixels have {places} possible positions in "
            f"{full[0]} x {full[1]}, and at most {PLACES_MAX} are searched; give larger ones"
        )
    mean = images.mean(0, dtype=np.float64)
    band = _band(*full)
    spectra = [
        _spectrum(mean, band, (top, left))
        for top in range(spare[0] + 1)
        for left in range(spare[1] + 1)
    ]
    searched = len(destinations) * places
    return tuple(
        max(
            (match(name, values, key, _PURPOSE, searched) for values in spectra),
            key=lambda result: result.deviations,
        )
        for name in destinations
    )


def _spectrum(mean: Floats, band: NDArray[np.bool_], at: tuple[int, int]) -> Floats:
    """The spectrum of a mean image that is placed at an offset in a larger one."""
    whole = np.zeros(band.shape)
    (top, left), (height, width) = at, mean.shape
    whole[top : top + height, left : left + width] = mean - mean.mean()
    amplitude = _amplitude(band)
    # Components stronger than a pattern are image content.
    from scipy.fft import dctn

    return np.clip(dctn(whole, norm="ortho")[band], -amplitude, amplitude)


def _band(height: int, width: int) -> NDArray[np.bool_]:
    """The frequencies that carry a pattern, bool[height, width]."""
    return np.hypot(np.arange(height)[:, None] / height, np.arange(width) / width) >= LOWEST


def _amplitude(band: NDArray[np.bool_]) -> float:
    squared = 255**2 / 10 ** (PSNR_DB / 10)
    return math.sqrt(squared * band.size / int(band.sum()))


def _size(images: Images) -> tuple[int, int]:
    if images.ndim != 3 or images.dtype != np.uint8 or min(images.shape[1:]) < SIDE_MIN:
        raise DataError(
            f"expected grey images uint8[n, height, width] of at least {SIDE_MIN} x {SIDE_MIN} "
            f"pixels, found {images.dtype} {list(images.shape)}"
        )
    if not len(images):
        raise DataError("there are no images")
    return images.shape[1], images.shape[2]
