"""Pads, crops and resizes the arrays of images and masks, and undoes that for a prediction."""

from typing import Any

import numpy as np
import numpy.typing as npt

Size = tuple[int, ...]


def centre(values: npt.NDArray[Any], size: Size, padding: float) -> npt.NDArray[Any]:
    """Pad or crop the last axes to a size, around their centre."""
    result = np.full((*values.shape[: -len(size)], *size), padding, values.dtype)
    source = [slice(None)] * (values.ndim - len(size))
    target = source.copy()
    for have, want in zip(values.shape[-len(size) :], size, strict=True):
        before, kept = (want - have) // 2, min(have, want)
        source.append(slice(max(0, -before), max(0, -before) + kept))
        target.append(slice(max(0, before), max(0, before) + kept))
    result[tuple(target)] = values[tuple(source)]
    return result


def resize_nearest(mask: npt.NDArray[Any], size: Size) -> npt.NDArray[Any]:
    """Resize the last axes by the nearest pixel, because a mean of labels is not a label."""
    for axis, want in enumerate(size, -len(size)):
        if (have := mask.shape[axis]) != want:
            mask = mask.take((2 * np.arange(want) + 1) * have // (2 * want), axis)
    return mask


def restore_size(prediction: npt.NDArray[Any], size: Size) -> npt.NDArray[Any]:
    """Bring the last axes back to the size of a picture or volume; what was cropped becomes 0."""
    if len(size) == 2:
        return resize_nearest(prediction, size)
    # Flipping makes `centre` remove an odd margin from the same end at which it was added.
    return np.flip(centre(np.flip(prediction, (-3, -2, -1)), size, 0), (-3, -2, -1))
