"""Brings image files to one shape and type, in one array.

Pictures are resized. Volumes are padded or cropped around their centre, never resampled: a voxel
keeps its size and its value. Their padding is NaN, so that normalisation can leave it out.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import takewhile
from pathlib import Path
from statistics import median_low
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from tclearn.fl.data.dataset import Dataset, PixelNames
from tclearn.fl.data.image_profile import ImageProfile
from tclearn.fl.data.mapped import gather
from tclearn.fl.data.resizing import Size, centre
from tclearn.fl.errors import DataError

from ..files.suffixes import is_volume
from ..semantics import Semantics
from .formats import (
    LOSES_DEPTH,
    VALUE_COUNT_MAX,
    Header,
    format_size,
    format_spacing,
    read_header,
    read_picture,
    read_volume,
)
from .grids import check_padding, check_same_grid

SPACING_RATIO_MAX: Final = 1.1
"""The largest ratio between the voxel sizes of two volumes that causes no warning."""

PROPOSED_SIDE_MAX: Final = 256
"""The longer side of pictures in a proposed scenario."""

_SAMPLE_MAX: Final = 100

Channels = tuple[Path, ...]
"""The file of an image, or one file for each of its channels."""


def read_headers(images: Sequence[Channels]) -> list[Header]:
    """Describe each image, with the channels of all its files.

    Raises:
        DataError: A file cannot be read, or the files of an image do not fit together.
    """
    fullest = max(images, key=len)
    headers = []
    for files in images:
        if len(files) < len(fullest):
            raise DataError(
                f"{files[0]}: expected {len(fullest)} files of channels, as {fullest[0].name} has; "
                f"found {len(files)}. Add the missing file, or remove the case"
            )
        file_headers = [read_header(path) for path in files]
        for path, header in zip(files[1:], file_headers[1:], strict=True):
            check_same_grid(path, header, file_headers[0], files[0].name)
        headers.append(
            file_headers[0] if len(file_headers) == 1 else _stack_headers(files, file_headers)
        )
    return headers


def _stack_headers(files: Channels, headers: Sequence[Header]) -> Header:
    for path, header in zip(files, headers, strict=True):
        if header.channels > 1:
            raise DataError(
                f"{path}: expected one channel in each file of a case, found {header.channels}; "
                "save each in a file of its own, and pictures in grey"
            )
    widest = max(headers, key=lambda header: np.dtype(header.dtype).itemsize)
    return replace(headers[0], channels=len(headers), dtype=widest.dtype)


def with_images(
    dataset: Dataset,
    images: Sequence[Channels],
    headers: Sequence[Header],
    size: Size | None,
    semantics: Semantics,
) -> Dataset:
    """Return a data set with these images as its measurements, one for each row.

    Args:
        headers: What `read_headers` returns.
        size: The size that all images get; by default the median picture or the largest volume.

    Raises:
        DataError: A file cannot be read, or the files do not fit together.
    """
    paths = [files[0] for files in images]
    are_volumes = all(map(is_volume, paths))
    if are_volumes and size is None and semantics.limits_padding:
        check_padding(paths, [header.size for header in headers])
    common = _common_header(paths, headers, size)
    shape = (common.channels, *common.size)
    file_header = replace(common, channels=common.channels // len(images[0]))
    pixels = (read_pixels(path, file_header) for files in images for path in files)
    measurements = gather(pixels, (len(paths), math.prod(shape)), common.dtype)
    profile = _profile_volumes(headers) if are_volumes else _profile_pictures(headers, measurements)
    return replace(
        dataset,
        measurements=measurements,
        image_profile=profile,
        feature_names=PixelNames(math.prod(shape)),
        image_shape=shape,
        pixel_max=1 if are_volumes else 256 ** np.dtype(common.dtype).itemsize - 1,
        normalisation="image" if are_volumes else "channel",
        image_names=_name_files(paths),
        remarks=(*dataset.remarks, *_describe_changes(paths, headers, common)),
    )


def _profile_volumes(headers: Sequence[Header]) -> ImageProfile:
    # The last digits of a spacing depend on the processor.
    spacings = np.array([header.spacing for header in headers], np.float32)
    return ImageProfile(
        spacing_min=spacings.min(axis=0).tolist(),
        spacing_max=spacings.max(axis=0).tolist(),
        size_max=np.max([header.size for header in headers], axis=0).tolist(),
    )


def _profile_pictures(headers: Sequence[Header], rows: npt.NDArray[Any]) -> ImageProfile:
    stored_bits = {header.stored_bits for header in headers}
    used_bits = set(map(count_used_bits, rows)) if rows.dtype == np.uint16 else set()
    used_bits.discard(0)  # a black picture shows no depth
    return ImageProfile(
        stored_bits=sorted(stored_bits),
        used_bits=sorted(used_bits),
        inverts_white_zero=rows.dtype == np.uint16,
    )


def count_used_bits(pixels: npt.NDArray[Any]) -> int:
    """Return the number of bits that the brightest pixel needs."""
    return int(pixels.max()).bit_length()


def read_pixels(path: Path, wanted: Header, *, inverts: bool = True) -> npt.NDArray[Any]:
    """Return a file as a model gets it, in training and in prediction: [channels, *sides]."""
    if is_volume(path):
        return centre(read_volume(path), wanted.size, np.nan)
    return read_picture(path, wanted, inverts=inverts)


def _name_files(paths: Sequence[Path]) -> tuple[str, ...]:
    """Return the paths without the folders that all have in common."""
    levels = zip(*(path.parts[:-1] for path in paths), strict=False)
    shared = len(list(takewhile(lambda names: len(set(names)) == 1, levels)))
    return tuple("/".join(path.parts[shared:]) for path in paths)


def propose_size(paths: Sequence[Path]) -> Size | None:
    """Return a size at which a CPU can learn from large pictures; None if they need none."""
    if is_volume(paths[0]):
        return None
    sample = paths[:: 1 + len(paths) // _SAMPLE_MAX]
    size = _common_header(sample, [read_header(path) for path in sample], None).size
    if max(size) <= PROPOSED_SIDE_MAX:
        return None
    return tuple(max(1, side * PROPOSED_SIDE_MAX // max(size)) for side in size)


def _common_header(paths: Sequence[Path], headers: Sequence[Header], size: Size | None) -> Header:
    """The channels, size and type that hold every image."""
    first, are_volumes = headers[0], is_volume(paths[0])
    for path, header in zip(paths, headers, strict=True):
        if is_volume(path) != are_volumes:
            raise DataError(f"{paths[0]} and {path}: expected volumes or pictures, found both")
        if are_volumes and header.channels != first.channels:
            raise DataError(
                f"{path}: expected {first.channels} channels as in {paths[0].name}, found "
                f"{header.channels}; give every volume the same channels"
            )
    sides = zip(*(header.size for header in headers), strict=True)
    size = size or tuple(map(max if are_volumes else median_low, sides))
    if len(size) != len(first.size):
        raise DataError(
            f"data.image_size: expected {len(first.size)} numbers, for images such as "
            f"{paths[0].name} of {format_size(first.size)}; found {len(size)}"
        )
    channels = max(header.channels for header in headers)
    if channels * math.prod(size) > VALUE_COUNT_MAX:
        raise DataError(
            f"data.image_size: images of {format_size(size)} have more than {VALUE_COUNT_MAX:,} "
            "values; give a smaller size"
        )
    widest = max(headers, key=lambda header: np.dtype(header.dtype).itemsize)
    return Header(channels=channels, size=size, dtype=widest.dtype)


def _describe_changes(
    paths: Sequence[Path], headers: Sequence[Header], common: Header
) -> Iterator[str]:
    """Yield remarks on images that differ from each other."""
    sizes = np.array([header.size for header in headers])
    if (sizes != sizes[0]).any():
        least, most = (format_size(tuple(size)) for size in (sizes.min(axis=0), sizes.max(axis=0)))
        change = "padded or cropped" if headers[0].spacing else "resized"
        yield (
            f"the images measure {least} to {most}, and are {change} to "
            f"{format_size(common.size)} (data.image_size); the largest is "
            f"{paths[sizes.prod(axis=1).argmax()].name!r}"
        )
    if grey := sum(header.channels < common.channels for header in headers):
        colour = paths[[header.channels for header in headers].index(common.channels)].name
        yield f"{grey} of {len(headers)} images are grey, and are read in colour like {colour!r}"
    if shallow := sum(header.dtype is not common.dtype for header in headers):
        deep = paths[[header.dtype for header in headers].index(common.dtype)].name
        yield f"{shallow} of {len(headers)} images have 8 bits, and are scaled to 16 like {deep!r}"
    if cut := [
        path.name for path, header in zip(paths, headers, strict=True) if header.loses_depth
    ]:
        yield f"{len(cut)} images, such as {cut[0]!r}, {LOSES_DEPTH}"
    spacings = np.array([header.spacing for header in headers])
    finest, coarsest = spacings.min(axis=0), spacings.max(axis=0)
    if (coarsest > SPACING_RATIO_MAX * finest).any():
        least, most = map(format_spacing, (finest, coarsest))
        yield f"the voxels measure {least} to {most}, and are not resampled"
