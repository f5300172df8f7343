"""Builds a data set from folders of images, or from tables with the paths of images."""

import os
import unicodedata
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Final

import numpy as np

from tclearn.fl.data.dataset import FREE, Dataset, Labels
from tclearn.fl.data.findings import STOP, Finding
from tclearn.fl.data.resizing import Size
from tclearn.fl.errors import DataError
from tclearn.text import format_names, group_spellings, quote_cell

from ..arrays import CLASS_COUNT_MAX, ROW_COUNT_MIN
from ..cells.codes import sort_groups
from ..cells.names import Names, rename_names
from ..files.suffixes import IMAGE_SUFFIXES
from ..merged_sites import name_sites
from ..semantics import Semantics
from ..tables.spec import TableSpec
from .copies import find_originals, remark_on_copies
from .description import DESCRIPTION, Description, read_descriptions, read_label_names
from .folders import ImageFile, list_folder
from .formats import look_like_masks
from .intensities import find_inverted_sites
from .label_shares import remark_on_labels
from .masks import with_masks
from .pixels import read_headers, with_images

if TYPE_CHECKING:
    from ..cells.table import Table

_ROWS_INSPECTED: Final = 100
"""The number of rows that are inspected to tell whether a column holds paths."""
_INVERTED: Final = (
    "its images look like negatives of the other sites' images; save all with the same polarity"
)


def read_folders(
    folders: Mapping[str, Path],
    name: str,
    merge: Mapping[str, Sequence[str]],
    size: Size | None,
    semantics: Semantics,
) -> Dataset:
    """Read a folder of images, or one folder of each site.

    Args:
        folders: By site; the key is ignored if there is only one.
        name: The name of the data set.
        merge: Sites that are one, by the name that they get.
        size: The size that all images get; see `with_images`.

    Raises:
        DataError: Names the file and the remedy.
    """
    images: list[ImageFile] = []
    remarks: list[str] = []
    descriptions: list[Path] = []
    several = len(folders) > 1
    for site, folder in folders.items():
        listing = list_folder(folder, semantics)
        images += [image._replace(site=site) if several else image for image in listing.images]
        remarks += [f"{site}: {remark}" if several else remark for remark in listing.remarks]
        descriptions += listing.descriptions
    read = read_descriptions if semantics.follows_dataset_json else read_label_names
    description = read(descriptions)
    where = ", ".join(map(str, folders.values()))
    masks = [image.mask for image in images if image.mask is not None]
    if 0 < len(masks) < len(images):
        raise DataError(f"{where}: expected classes or masks at all sites, found both")
    labels, class_names = _number_texts(
        [image.label for image in images], f"{where}, classes", semantics
    )
    if not masks:
        _check_classes(where, class_names)
    if len(images) < ROW_COUNT_MIN:
        raise DataError(
            f"{where}: {len(images)} images are too few to split; give at least {ROW_COUNT_MIN}"
        )
    reserved = np.array([image.reserved for image in images], np.int8)
    if FREE not in reserved:
        raise DataError(f"{where}: all images are for validation or test; add a folder train/")
    sites, site_names = _read_sites(images, merge, semantics)
    without_pixels = Dataset(
        name=name,
        measurements=np.empty((len(images), 0)),
        labels=labels,
        feature_names=(),
        class_names=class_names,
        sites=sites,
        site_names=site_names,
        reserved=reserved if reserved.any() else None,
        remarks=tuple(remarks),
    )
    files = [image.channels for image in images]
    headers = read_headers(files)
    dataset = with_images(without_pixels, files, headers, size, semantics)
    if not masks:
        return replace(dataset, remarks=(*dataset.remarks, *_remark_on_masks_as_images(images)))
    dataset = _with_channel_names(dataset, description)
    return with_masks(dataset, masks, headers, description, semantics)


def with_comparisons(dataset: Dataset) -> Dataset:
    """Compare the images of a data set, to find copies, doubtful labels and inverted sites."""
    if not dataset.image_shape:
        return dataset
    dataset = replace(dataset, originals=find_originals(dataset.measurements))
    remarks = (*remark_on_labels(dataset), *remark_on_copies(dataset))
    stops = (
        Finding(site, _INVERTED, STOP, code="site-differences")
        for site in find_inverted_sites(dataset)
    )
    return replace(
        dataset, remarks=(*dataset.remarks, *remarks), findings=(*dataset.findings, *stops)
    )


def _with_channel_names(dataset: Dataset, description: Description) -> Dataset:
    """Name the channels. As in nnU-Net, most names mean that each image is scaled by itself."""
    names = description.channels
    count = dataset.image_shape[0]
    if len(names) == 1 and len(dataset.image_shape) == 3:
        names *= count  # one name may stand for all colours of a picture
    if len(names) == count:
        return replace(dataset, channel_names=names, normalisation="image")
    if not names:
        return dataset
    remark = (
        f"{DESCRIPTION} names the channels {format_names(names)}, but the images have {count}; "
        "the names are not used"
    )
    return replace(dataset, remarks=(*dataset.remarks, remark))


def _remark_on_masks_as_images(images: Sequence[ImageFile]) -> Iterator[str]:
    """Yield a remark if the files of some classes or sites look like masks, and others do not."""
    for what, names in (
        ("class", [image.label for image in images]),
        ("site", [image.site for image in images]),
    ):
        groups: dict[str, list[Path]] = {}
        for name, image in zip(names, images, strict=True):
            groups.setdefault(name, []).append(image.path)
        if len(groups) == 1:
            continue
        flat = [name for name, paths in groups.items() if look_like_masks(paths)]
        if 0 < len(flat) < len(groups):
            yield (
                f"the {what} {format_names(flat)} seems to hold masks, because its images have few "
                "values; for segmentation, name the folders images/ and masks/"
            )


def with_listed_images(
    dataset: Dataset,
    tables: "Sequence[Table]",
    spec: TableSpec,
    size: Size | None,
    semantics: Semantics,
) -> Dataset:
    """Add to the rows of tables the images and masks that they name, if they name any.

    Raises:
        DataError: A cell names no image, or a file cannot be read.
    """
    if spec.image is None:
        return dataset
    files = [(path,) for table in tables for path in read_paths(table, spec.image, spec)]
    headers = read_headers(files)
    dataset = with_images(dataset, files, headers, size, semantics)
    if spec.mask is None:
        return dataset
    masks = [path for table in tables for path in read_paths(table, spec.mask, spec)]
    return with_masks(dataset, masks, headers, Description(), semantics)


def find_path_columns(table: "Table", declared: TableSpec) -> TableSpec:
    """Set `image` in the column rules to the first column of image paths, unless it is declared."""
    from ..cells.conversions import read_names  # Arrow loads here

    def has_paths(name: str) -> bool:
        cells = table.cells(name)[:_ROWS_INSPECTED]
        texts = read_names(cells, declared.gaps(name)).texts
        return 2 * sum(text.lower().endswith(IMAGE_SUFFIXES) for text in texts) > len(texts)

    columns = [name for name in table.names if name not in declared.drop and has_paths(name)]
    image = declared.image or next((name for name in columns if name != declared.mask), None)
    return replace(declared, image=image)


def read_paths(table: "Table", column: str, spec: TableSpec) -> list[Path]:
    """Return the files that a column names, relative to the folder of its table.

    Raises:
        DataError: A cell is empty, or names no image file.
    """
    from ..cells.conversions import as_text  # Arrow loads here
    from ..tables.columns import drop_incomplete_rows

    for name in (column, *spec.drop_rows):
        table.check(name, "column")
    table, paths = drop_incomplete_rows(table, spec), []
    for row, cell in enumerate(as_text(table.cells(column)).to_pylist()):
        text = (cell or "").strip().replace("\\", "/")  # as Windows writes paths
        if not text.lower().endswith(IMAGE_SUFFIXES):
            advice = "correct it" if text else f"add {column!r} to data.missing.drop_rows"
            raise DataError(
                f"{table.at(row, column)}: expected a path that ends in "
                f"{', '.join(IMAGE_SUFFIXES)}, found {quote_cell(text)}; {advice}"
            )
        spellings = [
            table.path.parent / spelling for spelling in (text, unicodedata.normalize("NFD", text))
        ]
        if (path := next(filter(os.path.isfile, spellings), None)) is None:
            raise DataError(
                f"{table.at(row, column)}: there is no file {str(spellings[0])!r}; paths start "
                "at the folder of the table"
            )
        paths.append(path)
    return paths


def _read_sites(
    images: Sequence[ImageFile], merge: Mapping[str, Sequence[str]], semantics: Semantics
) -> tuple[Labels | None, tuple[str, ...]]:
    folders = Names(np.arange(len(images)), tuple(image.site for image in images), ())
    folders = rename_names(folders, {})
    sites = name_sites(folders, merge, semantics, of_table=False)
    if len(folders.texts) == 1:  # no folder, or the one that an archive unpacks into
        return None, ()
    return sites.codes, sites.texts


def _number_texts(
    texts: Sequence[str], where: str, semantics: Semantics
) -> tuple[Labels, tuple[str, ...]]:
    """Return the index of each text among the sorted distinct texts, and those distinct texts."""
    row_names = Names(np.arange(len(texts)), tuple(texts), ())
    as_numbers = not semantics.prefers_exact_names
    names = sort_groups(where, rename_names(row_names, {}), as_numbers=as_numbers)
    return names.codes, names.texts


def _check_classes(where: str, names: Sequence[str]) -> None:
    for group in group_spellings(names):
        raise DataError(
            f"{where}: the classes {format_names(group)} differ in spelling only; rename a folder"
        )
    if not 2 <= len(names) <= CLASS_COUNT_MAX:
        raise DataError(
            f"{where}: expected 2 to {CLASS_COUNT_MAX} folders of classes, or masks in labels/; "
            f"found {format_names(names)}"
        )
