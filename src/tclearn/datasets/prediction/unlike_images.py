"""Warns if new images differ from the training images in a way that may spoil a prediction.

It compares voxel spacing, size and bit depth with the stored `ImageProfile`. It also explains how
the labels of a predicted mask map to the values in the training masks.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

import numpy as np

from tclearn.fl.data.image_profile import ImageProfile

from ..images.formats import Header, format_size, format_spacing
from ..images.pixels import SPACING_RATIO_MAX, Channels, count_used_bits, read_headers
from .new_images import read_new_image

BITS_APART_MAX: Final = 1
"""The tolerated difference in used bits. Brightness may change it by one; bit depths differ by
two."""

_Remark = tuple[str, str]
"""The kind of a difference, and its description."""


def describe_differences(
    images: Sequence[Channels],
    profile: ImageProfile,
    shape: Sequence[int],
    pixel_max: int,
    *,
    predicts_masks: bool,
) -> Iterator[str]:
    """Yield a note for each kind of difference, about the first image that has it.

    Args:
        shape: The channels and sides of the training images.
        pixel_max: Their divisor.
    """
    crop = () if predicts_masks else shape[1:]  # `restore_mask` reports what a mask loses
    by_kind: dict[str, list[tuple[Path, str]]] = {}
    for files in images:
        (header,) = read_headers([files])
        if header.spacing:
            remarks = _compare_volume(header, profile, crop)
        else:
            remarks = _compare_picture(files, header, profile, shape, pixel_max)
        for kind, text in remarks:
            by_kind.setdefault(kind, []).append((files[0], text))

    for differences in by_kind.values():
        path, text = differences[0]
        share = (
            f" ({len(differences)} of {len(images)} images differ in this)"
            if len(images) > 1
            else ""
        )
        yield f"{path}: {text}{share}"


def _compare_volume(
    header: Header, profile: ImageProfile, crop: Sequence[int]
) -> Iterator[_Remark]:
    if profile.spacing_min:
        spacing = np.array(header.spacing)
        is_finer = (spacing * SPACING_RATIO_MAX < profile.spacing_min).any()
        is_coarser = (spacing / SPACING_RATIO_MAX > profile.spacing_max).any()
        if is_finer or is_coarser:
            trained = _format_range(
                *map(format_spacing, (profile.spacing_min, profile.spacing_max))
            )
            text = (
                f"its voxels measure {format_spacing(header.spacing)}, and those of training "
                f"{trained}; resample it, or the prediction may be wrong"
            )
            yield "spacing", text
            return  # which also explains another size

    # `data.image_size` may have cropped the training volumes as much.
    if crop and (header.size > np.maximum(crop, profile.size_max or crop)).any():
        seen = format_size(tuple(map(min, crop, header.size, strict=False)))
        yield "size", f"the model sees the central {seen} of its {format_size(header.size)} voxels"


def _compare_picture(
    files: Channels, header: Header, profile: ImageProfile, shape: Sequence[int], pixel_max: int
) -> Iterator[_Remark]:
    advice = "save it like those, or the prediction may be wrong"
    # Without stored depths, go by the divisor, which is 255 for colours of 16 bits too.
    depths = profile.stored_bits or ([8, 16] if pixel_max == 255 else [16])
    if header.stored_bits not in depths:
        text = f"it is saved with {header.stored_bits} bits, and the training pictures with"
        yield "stored bits", f"{text} {depths[0]}; {advice}"
    elif header.is_white_zero and not profile.inverts_white_zero:
        text = "white is zero in this file, and the model reads it as a negative, as its run did"
        yield "polarity", f"{text}; train again unless all training pictures were saved like it"
    elif header.loses_depth and pixel_max > 255:
        yield "colour", "only the upper 8 bits of a colour picture are read; save it in grey"
    elif profile.used_bits:  # files of 16 bits also hold the 10, 12 or 14 bits of a detector
        fewest = min(profile.used_bits)
        most = max(profile.used_bits)
        bits = count_used_bits(read_new_image(files, shape, pixel_max))
        if not fewest - BITS_APART_MAX <= bits <= most + BITS_APART_MAX:
            trained = _format_range(str(fewest), str(most))
            yield "used bits", f"it uses {bits} bits, and the training pictures {trained}; {advice}"


def _format_range(low: str, high: str) -> str:
    return low if low == high else f"{low} to {high}"


def describe_mask_values(profile: ImageProfile) -> Iterator[str]:
    """Yield the mapping from predicted labels to the training masks' values, unless equal."""
    changed = [
        f"{label} stands for {' or '.join(values)}"
        for label, values in enumerate(profile.mask_values)
        if set(values) - {str(label)}
    ]
    if changed:
        yield f"a predicted mask has other values than the training masks: {', '.join(changed)}"
