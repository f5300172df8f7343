"""Turns mask files into targets: labels that are numbered from 0, on the grid of the images.

A pixel has a "code", the number in the file, and a "value", the grey level or colour that an image
viewer shows for it. They differ if the file has a palette. The values of all masks are then
numbered as "labels". Black and transparent pixels are background, unless `dataset.json` declares
another.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from statistics import median_low
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from tclearn.fl.data.dataset import Dataset
from tclearn.fl.data.file_masks import FileMask
from tclearn.fl.data.mapped import gather
from tclearn.fl.data.resizing import Size, centre, resize_nearest
from tclearn.fl.errors import DataError
from tclearn.fl.tasks.segmentation import LABEL_MAX, Region, Segmentation
from tclearn.text import fold_text, format_names

from ..files.suffixes import is_volume
from ..semantics import Semantics
from .description import DESCRIPTION, Description
from .formats import COLOUR, LOSES_DEPTH, TRANSPARENT, Header, format_size, read_header, read_mask
from .grids import check_same_grid

LABEL_COUNT_MAX: Final = 128
"""The most distinct values in all masks together; more suggest a blurred mask, or an image."""

IGNORED: Final = LABEL_MAX
"""The target of the pixels that `dataset.json` says to ignore."""

HUGE_PIXELS: Final = 2**25
HUGE_FACTOR: Final = 16
"""A picture is huge if it has more pixels than `HUGE_PIXELS`, which take 1 GB to decode as a mask,
and this many times those of the median mask."""

_BLACK: Final = 0
_BACKGROUND: Final = "background"
_IGNORE: Final = "ignore"

_Values = Mapping[int, int]
"""For each code in a mask, in rising order, the value that it stands for."""


class _MaskSummary(NamedTuple):
    """What one mask contains."""

    path: Path
    shown: _Values
    """The value that a viewer shows for each code."""
    counts: npt.NDArray[np.intp]
    """The number of pixels with each code."""
    is_indexed: bool
    is_translucent: bool


@dataclass(frozen=True, slots=True)
class _Labels:
    """The labels of all masks."""

    names: tuple[str, ...]
    """The name of each label; 0 is the background."""
    of_values: Mapping[int, int]
    """The label of each value that occurs, or `IGNORED`."""

    @property
    def values(self) -> list[list[str]]:
        """By label, the numbers or colours that stand for it."""
        return [
            [
                _name_value(value)
                for value, value_label in self.of_values.items()
                if value_label == label
            ]
            for label in range(len(self.names))
        ]


def with_masks(
    dataset: Dataset,
    paths: Sequence[Path],
    grids: Sequence[Header],
    description: Description,
    semantics: Semantics,
) -> Dataset:
    """Return a data set of images with their masks as targets.

    Args:
        paths: The mask of each row.
        grids: The header of each row's image.

    Raises:
        DataError: A mask cannot be read, does not fit its image, or contradicts another.
    """
    headers = [read_header(path) for path in paths]
    for path, header, grid in zip(paths, headers, grids, strict=True):
        check_same_grid(
            path, header, grid, "its image", only_size=not semantics.compares_mask_affines
        )
    if semantics.refuses_oversized_masks and not is_volume(paths[0]):
        _refuse_huge(paths, headers)
    as_shown = semantics.reads_masks_as_shown
    summaries = [_summarise_mask(path, with_transparency=as_shown) for path in paths]
    by_index = not as_shown or _are_indices_labels(summaries, description)
    values = _read_as_stored(summaries) if by_index else _read_as_shown(summaries)
    _check_values(paths, values, description)
    occurring = sorted({value for mask_values in values for value in mask_values.values()})
    number_labels = _number_by_name if semantics.follows_dataset_json else _number_in_order
    labels = number_labels(occurring, description)
    if len(labels.names) == 1:
        advice = f"they {LOSES_DEPTH}" if headers[0].loses_depth else "check them"
        raise DataError(f"{paths[0].parent}: every mask is empty; {advice}")
    tables = [
        np.array([labels.of_values[v] for v in mask_values.values()], np.uint8)
        for mask_values in values
    ]
    size = dataset.image_shape[1:]
    file_masks = [_read_labels(*pair, as_shown) for pair in zip(summaries, tables, strict=True)]
    masks = (_fit_to_size(mask.unpack(), size) for mask in file_masks)
    targets = gather(masks, (len(paths), *size), np.uint8)
    remarks = [
        *_remark_on_files(summaries, headers, by_index),
        *(_remark_on_names(labels, description) if semantics.follows_dataset_json else ()),
        *_remark_on_cropping(summaries, tables, targets),
    ]
    are_changed = any(mask.size != size for mask in file_masks)
    return replace(
        dataset,
        targets=targets,
        file_masks=file_masks if are_changed else (),
        target_names=labels.names,
        image_profile=replace(dataset.image_profile, mask_values=labels.values),
        task=_declare_task(labels, description),
        remarks=(*dataset.remarks, *remarks),
    )


def _refuse_huge(paths: Sequence[Path], headers: Sequence[Header]) -> None:
    pixels = [math.prod(header.size) for header in headers]
    largest = pixels.index(max(pixels))
    if pixels[largest] > max(HUGE_PIXELS, HUGE_FACTOR * median_low(pixels)):
        raise DataError(
            f"{paths[largest]} ({format_size(headers[largest].size)}) is far larger than the other "
            "masks; cut it and its image into tiles, scale them down, or remove them"
        )


def _summarise_mask(path: Path, *, with_transparency: bool) -> _MaskSummary:
    try:
        mask = read_mask(path, with_transparency=with_transparency)
        codes, counts = np.unique(mask.codes, return_counts=True)
    except MemoryError:
        advice = "cut it into tiles or scale it down"
        raise DataError(f"{path}: the mask does not fit into memory; {advice}") from None
    if len(codes) > 2 * LABEL_COUNT_MAX:  # more than any palette has
        raise _too_many_values(path)
    shown = {code: mask.palette[code] if mask.palette else code for code in codes.tolist()}
    return _MaskSummary(path, shown, counts, mask.palette is not None, mask.is_translucent)


def _read_labels(
    summary: _MaskSummary, table: npt.NDArray[np.uint8], with_transparency: bool
) -> FileMask:
    """Read a mask again, and map its stored codes to labels through the lookup `table`."""
    codes = read_mask(summary.path, with_transparency=with_transparency).codes
    labels = np.full(codes.shape, table[0], np.uint8)
    # Most pixels have the lowest code, and searching for all would take eight bytes each.
    is_higher = codes != next(iter(summary.shown))
    labels[is_higher] = table[np.searchsorted(list(summary.shown), codes[is_higher])]
    return FileMask.pack(labels)


def _fit_to_size(labels: npt.NDArray[np.uint8], size: Size) -> npt.NDArray[np.uint8]:
    return resize_nearest(labels, size) if len(size) == 2 else centre(labels, size, 0)


def _are_indices_labels(summaries: Sequence[_MaskSummary], description: Description) -> bool:
    """Whether the masks share one palette that only colours their labels, as in Pascal VOC.

    Their indices then divide the pixels as a viewer does, and are the numbers that people know.
    """
    names_colours = any(value >= COLOUR for value in description.labels)
    if names_colours or not all(summary.is_indexed for summary in summaries):
        return False
    entries = {entry for summary in summaries for entry in summary.shown.items()}
    palette = dict(entries)
    if not len(entries) == len(palette) == len(set(palette.values())):
        return False
    background = TRANSPARENT if TRANSPARENT in palette.values() else _BLACK
    return all(code == 0 for code, value in entries if value == background)


def _read_as_stored(summaries: Sequence[_MaskSummary]) -> list[_Values]:
    return [{code: code for code in summary.shown} for summary in summaries]


def _read_as_shown(summaries: Sequence[_MaskSummary]) -> list[_Values]:
    """Return the values of each mask, with 0 for its background.

    Black is normally the background, but it is a label if it is drawn on a transparent one.

    Raises:
        DataError: Black is the background of one mask, and drawn on that of another, or a
            number is a label in one and the index of a colour in another.
    """
    _check_numbers_against_palettes(summaries)
    with_black = [summary for summary in summaries if _BLACK in summary.shown.values()]
    overlays = [summary for summary in with_black if TRANSPARENT in summary.shown.values()]
    opaque = [summary for summary in with_black if TRANSPARENT not in summary.shown.values()]
    if overlays and opaque:
        raise DataError(
            f"{overlays[0].path} has black on a transparent background, and {opaque[0].path} has a "
            "black background; save all masks alike"
        )
    meanings = {TRANSPARENT: 0, _BLACK: COLOUR if overlays else 0}
    return [
        {code: meanings.get(value, value) for code, value in summary.shown.items()}
        for summary in summaries
    ]


def _check_numbers_against_palettes(summaries: Sequence[_MaskSummary]) -> None:
    """Check that no mask has a colour for the label that another has as a plain number."""
    plain = {
        code: summary.path
        for summary in summaries
        if not summary.is_indexed
        for code in summary.shown
    }
    indexed = [summary for summary in summaries if summary.is_indexed]
    shown = {value for summary in indexed for value in summary.shown.values()}
    for summary in indexed:
        for code, value in summary.shown.items():
            if (
                code
                and code in plain
                and code not in shown
                and value >= COLOUR
                and value not in plain
            ):
                raise DataError(
                    f"{plain[code]} marks with {code}, which the palette of {summary.path} shows "
                    f"as {_name_value(value)}; save all masks with one palette, or all without"
                )


def _check_values(
    paths: Sequence[Path], values: Sequence[_Values], description: Description
) -> None:
    """Check that the values can be labels, and that the masks agree on them."""
    by_mask = {
        path: set(mask_values.values()) for path, mask_values in zip(paths, values, strict=True)
    }
    occurring = {0}
    for path, mask_values in by_mask.items():
        occurring |= mask_values
        if len(occurring) > LABEL_COUNT_MAX:
            raise _too_many_values(path)
    if occurring != {0, 1, 255} or {1, 255} <= description.labels.keys():
        return
    if not any({1, 255} <= mask_values for mask_values in by_mask.values()):
        one, other = (
            next(p for p, mask_values in by_mask.items() if v in mask_values) for v in (1, 255)
        )
        raise DataError(f"{one} marks with 1, and {other} with 255; use one value for one label")


def _too_many_values(path: Path) -> DataError:
    return DataError(
        f"{path}: the masks have more than {LABEL_COUNT_MAX} different values; give each pixel "
        "one label, without smoothing"
    )


def _number_in_order(values: Sequence[int], description: Description) -> _Labels:
    """Number the distinct mask values in ascending order as labels, with 0 as the background."""
    values = sorted({0, *values})
    declared = {0: _BACKGROUND} | {
        value: name for value, name in description.labels.items() if name
    }
    names = tuple(declared.get(value) or _name_value(value) for value in values)
    return _Labels(names, {value: label for label, value in enumerate(values)})


def _number_by_name(values: Sequence[int], description: Description) -> _Labels:
    """Number the labels by their names in `dataset.json`, merging values with the same name.

    The name `background` gives label 0, and `ignore` gives `IGNORED`.
    """
    declared = description.labels
    background = next((name for name in declared.values() if fold_text(name) == _BACKGROUND), None)
    if background is None:  # then it is 0, under any name
        background = declared.get(0) or _BACKGROUND
        declared = {**declared, 0: background}
    names = [background]
    labels = {_IGNORE: IGNORED, fold_text(background): 0}
    of_values = {}
    for value in values:
        name = declared.get(value) or _name_value(value)
        if fold_text(name) not in labels:
            labels[fold_text(name)] = len(names)
            names.append(name)
        of_values[value] = labels[fold_text(name)]
    return _Labels(tuple(names), of_values)


def _name_value(value: int) -> str:
    return f"#{value - COLOUR:06x}" if value >= COLOUR else str(value)


def _declare_task(labels: _Labels, description: Description) -> Segmentation:
    """Return the task with the ignored label, and the regions of which some label occurs."""
    regions = []
    for name, values in description.regions.items():
        members = {labels.of_values.get(value, 0) for value in values} - {0, IGNORED}
        if members:
            regions.append(Region(name, tuple(sorted(members))))
    return Segmentation(IGNORED if IGNORED in labels.of_values.values() else None, tuple(regions))


def _remark_on_files(
    summaries: Sequence[_MaskSummary], headers: Sequence[Header], by_index: bool
) -> Iterator[str]:
    """Yield remarks on masks that could be read in another way."""
    if not by_index and any(summary.is_indexed for summary in summaries):
        yield "masks with a palette are read by the colours that a viewer shows, not by index"
    if translucent := [summary.path.name for summary in summaries if summary.is_translucent]:
        yield (
            f"{len(translucent)} masks, such as {translucent[0]!r}, are partly transparent: pixels "
            "of at most half their greatest opacity are background"
        )
    deep = [s.path.name for s, header in zip(summaries, headers, strict=True) if header.loses_depth]
    if deep:
        yield f"{len(deep)} masks, such as {deep[0]!r}, {LOSES_DEPTH}"


def _remark_on_names(labels: _Labels, description: Description) -> Iterator[str]:
    """Yield remarks on values that `dataset.json` omits or unites."""
    declared = {
        *description.labels,
        *(v for region in description.regions.values() for v in region),
    }
    unnamed = [_name_value(value) for value in labels.of_values if value and value not in declared]
    if declared and unnamed:
        yield f"the masks contain {format_names(unnamed)}, which {DESCRIPTION} does not name"
    for name, values in zip(labels.names, labels.values, strict=True):
        if len(values) > 1:
            listing = ", ".join(values)
            yield f"the values {listing} are one label, {name!r}, as {DESCRIPTION} has it"


def _remark_on_cropping(
    summaries: Sequence[_MaskSummary],
    tables: Sequence[npt.NDArray[np.uint8]],
    targets: npt.NDArray[np.uint8],
) -> Iterator[str]:
    if not is_volume(summaries[0].path):
        return
    labelled = sum(
        int(summary.counts[(table > 0) & (table != IGNORED)].sum())
        for summary, table in zip(summaries, tables, strict=True)
    )
    kept = sum(np.count_nonzero(mask) - np.count_nonzero(mask == IGNORED) for mask in targets)
    if lost := labelled - kept:
        share = f"{lost:,} of {labelled:,} labelled voxels"
        yield f"data.image_size cuts off {share}, which are not learned, and count as missed"
