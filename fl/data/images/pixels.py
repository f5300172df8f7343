"""Brings image files to one shape and type, in one array.

Pictures are resized. Volumes are padded or cropped around their centre, never resampled: a voxel
keeps its size and its value. Their padding is NaN, so that normalisation can leave it out.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from statistics import median_low
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ...errors import DataError
from ...readers.suffixes import is_volume
from ..dataset import Dataset, PixelNames
from ..mapped import gather
from .formats import (
    COLOUR,
    VALUE_COUNT_MAX,
    Header,
    format_size,
    read_header,
    read_mask,
    read_picture,
    read_volume,
)

LABEL_COUNT_MAX: Final = 128
"""Of all masks together; more values are those of a blurred mask, or of an image."""

SPACING_RATIO_MAX: Final = 1.1
"""Voxels whose edges differ by more get a remark."""

PROPOSED_SIDE_MAX: Final = 256
"""The longer side of pictures in a proposed scenario."""

_SAMPLE_MAX: Final = 100

Size = tuple[int, ...]


def with_images(dataset: Dataset, paths: Sequence[Path], size: Size | None) -> Dataset:
    """Return a data set with these images as its measurements, one for each row.

    Args:
        size: The size that all images get; by default the median picture or the largest volume.

    Raises:
        DataError: A file cannot be read, or the files do not fit together.
    """
    headers = [read_header(path) for path in paths]
    common = _common_header(paths, headers, size)
    shape, are_volumes = (common.channels, *common.size), is_volume(paths[0])
    images = (
        _centre(read_volume(path), common.size, np.nan)
        if are_volumes
        else read_picture(path, common)
        for path in paths
    )
    return replace(
        dataset,
        measurements=gather(images, (len(paths), math.prod(shape)), common.dtype),
        feature_names=PixelNames(math.prod(shape)),
        image_shape=shape,
        pixel_max=1 if are_volumes else 256 ** np.dtype(common.dtype).itemsize - 1,
        normalisation="image" if are_volumes else "channel",
        remarks=(*dataset.remarks, *_describe_changes(headers, common)),
    )


def with_masks(
    dataset: Dataset, pairs: Sequence[tuple[Path, Path]], label_names: Mapping[int, str]
) -> Dataset:
    """Return a data set of images with their masks as targets; labels are numbered from 0.

    Args:
        pairs: The image and the mask of each row.
        label_names: Names for the values in the masks, as far as they are known.

    Raises:
        DataError: A mask cannot be read, or does not fit its image.
    """
    size, values_by_mask, labelled = dataset.image_shape[1:], {}, 0
    for image, path in pairs:
        _check_pair(image, path)
        mask = read_mask(path)
        values_by_mask[path] = set(np.unique(mask).tolist())
        labelled += int(np.count_nonzero(mask))
    values = _label_values(values_by_mask)
    fit = _fit_volume_mask if is_volume(pairs[0][0]) else _fit_picture_mask
    masks = (np.searchsorted(values, fit(read_mask(path), size)) for _, path in pairs)
    targets = gather(masks, (len(pairs), *size), np.uint8)
    remarks = dataset.remarks
    if is_volume(pairs[0][0]) and (lost := labelled - np.count_nonzero(targets)):
        share = f"{lost:,} of {labelled:,} labelled voxels"
        remarks += (f"data.image_size cuts off {share}, which are neither learned nor scored",)
    names = tuple(label_names.get(value) or _name_label(value) for value in values)
    return replace(dataset, targets=targets, target_names=names, remarks=remarks)


def propose_size(paths: Sequence[Path]) -> Size | None:
    """Return a size at which a CPU can learn from large pictures; None if they need none."""
    sample = paths[:: 1 + len(paths) // _SAMPLE_MAX]
    size = _common_header(sample, [read_header(path) for path in sample], None).size
    if is_volume(paths[0]) or max(size) <= PROPOSED_SIDE_MAX:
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
    sides = zip(*(each.size for each in headers), strict=True)
    size = size or tuple(map(max if are_volumes else median_low, sides))
    if len(size) != len(first.size):
        raise DataError(
            f"data.image_size: expected {len(first.size)} numbers, for images such as "
            f"{paths[0].name} of {format_size(first.size)}; found {len(size)}"
        )
    channels = max(each.channels for each in headers)
    if channels * math.prod(size) > VALUE_COUNT_MAX:
        raise DataError(
            f"data.image_size: images of {format_size(size)} have more than {VALUE_COUNT_MAX:,} "
            "values; give a smaller size"
        )
    widest = max(headers, key=lambda each: np.dtype(each.dtype).itemsize)
    return Header(channels=channels, size=size, dtype=widest.dtype)


def _describe_changes(headers: Sequence[Header], common: Header) -> Iterator[str]:
    """Yield remarks on images that differ from each other."""
    sizes = np.array([each.size for each in headers])
    if (sizes != sizes[0]).any():
        least, most = (format_size(tuple(each)) for each in (sizes.min(axis=0), sizes.max(axis=0)))
        change = "padded or cropped" if headers[0].spacing else "resized"
        yield (
            f"the images measure {least} to {most}, and are {change} to "
            f"{format_size(common.size)} (data.image_size)"
        )
    if grey := sum(each.channels < common.channels for each in headers):
        yield f"{grey} of {len(headers)} images are grey, and are read as colour images"
    if shallow := sum(each.dtype is not common.dtype for each in headers):
        yield f"{shallow} of {len(headers)} images have 8 bits, and are scaled to 16"
    spacings = np.array([each.spacing for each in headers])
    finest, coarsest = spacings.min(axis=0), spacings.max(axis=0)
    if (coarsest > SPACING_RATIO_MAX * finest).any():
        least, most = (" x ".join(f"{edge:.3g}" for edge in each) for each in (finest, coarsest))
        yield f"the voxels measure {least} to {most}, and are not resampled"


def _check_pair(image: Path, mask: Path) -> None:
    """Check that a mask covers its image pixel by pixel."""
    expected, found = (
        f"{format_size(header.size)} {header.axes}".strip()
        for header in (read_header(image), read_header(mask))
    )
    if expected != found:
        raise DataError(
            f"{mask}: expected the size and orientation of its image, {expected}, found {found}; "
            "save the mask on the grid of the image"
        )


def _label_values(values_by_mask: Mapping[Path, set[int]]) -> list[int]:
    """The values that occur in masks, sorted, with the background first."""
    values = {0}
    for path, own in values_by_mask.items():
        values |= own
        if len(values) > LABEL_COUNT_MAX:
            raise DataError(
                f"{path}: the masks have more than {LABEL_COUNT_MAX} different values; give each "
                "pixel one label, without smoothing"
            )
    if values == {0}:
        raise DataError(f"{next(iter(values_by_mask)).parent}: every mask is empty; check them")
    if values == {0, 1, 255} and not any({1, 255} <= own for own in values_by_mask.values()):
        one, other = (next(p for p, own in values_by_mask.items() if v in own) for v in (1, 255))
        raise DataError(f"{one} marks with 1, and {other} with 255; use one value for one label")
    return sorted(values)


def _name_label(value: int) -> str:
    if value >= COLOUR:
        return f"#{value - COLOUR:06x}"
    return str(value) if value else "background"


def _centre(values: npt.NDArray[Any], size: Size, padding: float) -> npt.NDArray[Any]:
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


def _fit_volume_mask(mask: npt.NDArray[np.int64], size: Size) -> npt.NDArray[np.int64]:
    return _centre(mask, size, 0)


def _fit_picture_mask(mask: npt.NDArray[np.int64], size: Size) -> npt.NDArray[np.int64]:
    """Resize by the nearest pixel, because a mean of labels is no label."""
    sides = zip(mask.shape, size, strict=True)
    return mask[np.ix_(*((2 * np.arange(want) + 1) * have // (2 * want) for have, want in sides))]
