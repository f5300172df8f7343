"""Reads new patients' images like the training images, and maps predicted masks back."""

import os
import re
import warnings
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from tclearn.fl.data.resizing import restore_size
from tclearn.fl.errors import DataError

from ..files.suffixes import IMAGE_SUFFIXES, is_volume
from ..images.folders import find_images
from ..images.formats import Header, format_size, read_header, restore_orientation
from ..images.pairing import pair_by_folders, pair_by_names
from ..images.pixels import Channels, read_headers, read_pixels
from ..semantics import CURRENT_SEMANTICS

_CHANNEL_FILE: Final = re.compile(r"(.+_)(\d{4})(\.\D+)")
"""nnU-Net's name for one channel of a case, such as `case_0001.nii.gz`."""


def list_images(given: Any, channel_count: int) -> list[Channels]:
    """Return the files of each image in a path or a list of paths; none if it is something else.

    A folder stands for the images below it, sorted by path, without their masks.

    Raises:
        DataError: A path is not that of an image.
    """
    entries = [given] if isinstance(given, str | os.PathLike) else given
    if not isinstance(entries, Iterable) or getattr(entries, "ndim", 1) != 1:
        return []
    entries = list(entries)
    if not all(isinstance(entry, str | os.PathLike) for entry in entries):
        return []
    paths = [path for entry in entries for path in _expand_folder(Path(entry))]
    images = [_find_channels(path, channel_count) for path in paths]
    # A listing of a folder names each channel of a case, which is still one image.
    named = set(paths)
    pairs = zip(paths, images, strict=True)
    return [files for path, files in pairs if path == files[0] or files[0] not in named]


def _expand_folder(path: Path) -> list[Path]:
    if not path.is_dir():
        return [path]
    files, _ = find_images(path, CURRENT_SEMANTICS)
    masks = {pair.mask for pair in pair_by_folders(files) or pair_by_names(files)}
    return [file.path for file in files if file.path not in masks]


def _find_channels(path: Path, count: int) -> Channels:
    if not path.name.lower().endswith(IMAGE_SUFFIXES):
        endings = ", ".join(IMAGE_SUFFIXES)
        raise DataError(
            f"{path}: expected an image that ends in {endings}, a list of such files, or a folder"
        )
    match = _CHANNEL_FILE.fullmatch(path.name)
    if match is None or int(match[2]) >= count:
        return (path,)
    *files, surplus = (path.with_name(f"{match[1]}{at:04}{match[3]}") for at in range(count + 1))
    # Whole images may be numbered in the same way.
    is_case = all(map(os.path.isfile, files)) and not os.path.lexists(surplus)
    return tuple(files) if is_case and read_header(path).channels == 1 else (path,)


def read_new_image(
    files: Channels, shape: Sequence[int], pixel_max: int, *, inverts: bool = True
) -> npt.NDArray[Any]:
    """Return an image as [channels, *sides], given the shape and divisor of the training images.

    Args:
        inverts: The model's `ImageProfile.inverts_white_zero`.

    Raises:
        DataError: A file cannot be read, or the image is of another kind.
    """
    path = files[0]
    channels, *sides = shape
    (header,) = read_headers([files])
    if len(header.size) != len(sides):
        kind = "pictures" if is_volume(path) else "NIfTI volumes"
        raise DataError(f"{path}: the model was trained on {kind}; give such a file")
    if header.dtype is np.uint16 and pixel_max == 255:
        raise DataError(f"{path}: expected 8 bits as in training, found 16; convert the picture")
    dtype = np.uint16 if pixel_max > 255 else header.dtype
    wanted = Header(channels=header.channels // len(files), size=tuple(sides), dtype=dtype)
    pixels = np.concatenate([read_pixels(file, wanted, inverts=inverts) for file in files])
    if len(pixels) == channels:
        return pixels
    is_grey_picture = not is_volume(path) and (pixels == pixels[0]).all()
    if not is_grey_picture or channels not in (1, 3):
        raise DataError(
            f"{path}: expected as many channels as in training, {channels}, found {len(pixels)}"
        )
    return np.repeat(pixels[:1], channels, axis=0)


def restore_mask(mask: npt.NDArray[Any], path: Path) -> npt.NDArray[Any]:
    """Return a predicted mask in the size and orientation of its image's file."""
    size = read_header(path).size
    if not is_volume(path):
        return restore_size(mask, size)
    if any(file_side > model_side for file_side, model_side in zip(size, mask.shape, strict=True)):
        warnings.warn(
            f"{path}: the model sees the central {format_size(mask.shape)} of its "
            f"{format_size(size)} voxels; the others are returned as background",
            stacklevel=2,
        )
    return restore_orientation(restore_size(mask, size), path)
