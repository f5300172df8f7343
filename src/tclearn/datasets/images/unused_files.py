"""Decides which of an image folder's unused files are harmless, and which are overlooked data.

Clutter, such as notes, is skipped. Data are refused, because a model would otherwise be trained
without a site or a lesion.
"""

from collections.abc import Collection, Sequence
from pathlib import Path
from typing import Final

from tclearn.fl.errors import DataError

from ..files.suffixes import LATER_PICTURE_SUFFIXES, suffix_of
from .formats import look_like_masks
from .pairing import Folders, FoundFile, is_named_as_mask

_DICOM: Final = "DICOM"
_DICOM_OFFSET: Final = 128
"""The byte offset of `DICM` in a DICOM file (PS3.10, 7.1), whose name often has no suffix."""
_UNREAD_FORMATS: Final = {
    **dict.fromkeys((".dcm", ".dicom", ".ima"), _DICOM),
    **dict.fromkeys((".mha", ".mhd"), "MetaImage"),
    **dict.fromkeys((".nrrd", ".nhdr"), "NRRD"),
    **dict.fromkeys((".pbm", ".pgm", ".ppm"), "Netpbm"),
    **dict.fromkeys((".svs", ".ndpi", ".mrxs"), "whole-slide"),
    ".img": "Analyze",
    ".mgz": "MGH",
    ".mnc": "MINC",
    ".jp2": "JPEG 2000",
    ".gif": "GIF",
    ".webp": "WebP",
    ".heic": "HEIC",
    ".avif": "AVIF",
}
_CONTAINERS: Final = (
    *(".npy", ".npz", ".mat", ".h5", ".hdf5", ".raw"),
    *(".zip", ".tar", ".gz", ".tgz", ".7z", ".rar"),
)
"""Arrays and archives. Next to images they are by-products, and elsewhere they may be images."""
_NOTES: Final = (".txt", ".md", ".pdf", ".csv", ".json", ".xml")


def refuse_unread_images(
    root: Path, others: Sequence[FoundFile], images: Sequence[FoundFile]
) -> None:
    """Refuse images in a format that tclearn cannot read, unless they have been converted.

    A format that is unknown here is recognised by its place: a folder without readable images that
    is named like one with them, such as the folder of a class at another site.

    Args:
        others: The files below `root` that are not among the readable `images`.
    """
    converted = set(map(_identify_case, images))
    leaves = {image.folders for image in images}
    with_images = {folders[:end] for folders in leaves for end in range(len(folders) + 1)}
    usual_places = {(len(image.folders), image.parent) for image in images}
    remedy = f"convert pictures to PNG and volumes to NIfTI, or move such files out of {root}"
    for file in others:
        if images and not file.folders and () not in leaves:
            continue  # an overview above the folders of images
        is_converted = _identify_case(file) in converted
        if not is_converted and (name := _name_unread_format(file.path)):
            raise DataError(f"{file.path}: {name} images cannot be read; {remedy}")

        suffix = suffix_of(file.path)
        if not images or file.folders in with_images or suffix in _NOTES:
            continue
        is_in_usual_place = (len(file.folders), file.parent) in usual_places
        if is_in_usual_place or (suffix in _CONTAINERS and not is_converted):
            raise DataError(
                f"{file.path}: its folder has no image that can be read; unpack archives, {remedy}"
            )


def _identify_case(file: FoundFile) -> tuple[Folders, str, bool]:
    """Return a key that matches a file with its converted copy: site, stem, and whether a mask."""
    return file.folders[:1], file.stem, is_named_as_mask(file)


def _name_unread_format(path: Path) -> str | None:
    if name := _UNREAD_FORMATS.get(suffix_of(path)):
        return name
    if not path.is_file():  # opening a pipe would block
        return None
    try:
        with path.open("rb") as file:
            return _DICOM if file.read(_DICOM_OFFSET + 4)[_DICOM_OFFSET:] == b"DICM" else None
    except OSError:
        return None


def refuse_converted_twins(images: Sequence[FoundFile]) -> None:
    """Refuse a picture stored in two formats in one folder, which would count as two patients."""
    first_files: dict[tuple[tuple[str, ...], str], Path] = {}
    for image in images:
        first = first_files.setdefault((image.folders, image.stem), image.path)
        suffixes = {suffix_of(first), suffix_of(image.path)}
        if first != image.path and not suffixes.isdisjoint(LATER_PICTURE_SUFFIXES):
            raise DataError(f"{first} and {image.path} are two files for one case; remove one")


def refuse_unclaimed_masks(
    images: Sequence[FoundFile], used: Collection[Path], masks: Collection[Path]
) -> None:
    """Refuse a mask that belongs to no image, such as the second mask of one."""
    # `pairing` prefers `masks/a.png` to another form of it, such as `gt/a.png`.
    claimed = {(file.folders[:-1], file.stem) for file in images if file.path in masks}
    for file in images:
        if file.path in used or (file.folders[:-1], file.stem) in claimed:
            continue
        if is_named_as_mask(file) and look_like_masks([file.path]):
            raise DataError(
                f"{file.path}: no image claims this mask; merge the masks of an image into one "
                "file, add the missing image, or remove the mask"
            )
