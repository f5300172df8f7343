"""Tells data from clutter among the files of a folder that its layout does not use.

Clutter, such as notes, is skipped. Data are refused, because a model would otherwise be trained
without a site or a lesion.
"""

from collections.abc import Collection, Sequence
from pathlib import Path
from typing import Final

from ...errors import DataError
from ...readers.suffixes import LATER_PICTURE_SUFFIXES, suffix_of
from .formats import look_like_masks
from .pairing import FoundFile, is_named_as_mask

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


def refuse_unread_images(
    root: Path, others: Sequence[FoundFile], images: Sequence[FoundFile]
) -> None:
    """Refuse images in a format that tclearn cannot read, unless they have been converted.

    Args:
        others: The files below `root` that are not among the readable `images`.
    """
    converted = {(image.folders[:1], image.stem) for image in images}
    is_flat = any(not image.folders for image in images) or not images
    for file in others:
        is_overview = not file.folders and not is_flat
        if is_overview or (file.folders[:1], file.stem) in converted:
            continue
        if name := _name_unread_format(file.path):
            raise DataError(
                f"{file.path}: {name} images cannot be read; convert pictures to PNG and volumes "
                f"to NIfTI, or move such files out of {root}"
            )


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
    """Refuse a TIFF or BMP file next to its conversion, which would count as another patient."""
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
