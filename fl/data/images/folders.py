"""Finds the images in folders, and what the names of the folders say about them.

    [site/][train|val|test/]class/*.png                  classes; site and set in either order
    [site/][train|val|test/]images/*, labels/* or masks/*   images and masks of equal names
    [site/]imagesTr/*, labelsTr/*, dataset.json          the Medical Segmentation Decathlon

Nothing is decoded here. Hidden files are skipped in silence, other stray files with a remark.
"""

import json
import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path
from typing import Final, NamedTuple

from ...errors import DataError
from ...readers.files import read_bytes
from ...readers.suffixes import IMAGE_SUFFIXES, image_stem
from ...text import fold_text, format_names, normalise_text
from ..dataset import FOR_G, FOR_T, FREE

ENTRY_COUNT_MAX: Final = 1_000_000
"""Of the files and folders below a source."""
DEPTH_MAX: Final = 4
"""Of the folders below a source."""

DESCRIPTION: Final = "dataset.json"
"""The Decathlon's file with the names of the labels."""

_DESCRIPTION_BYTES_MAX: Final = 2**24
_IMAGES: Final = ("images", "imagestr")
_MASKS: Final = ("labels", "labelstr", "masks")
_SETS: Final = {
    **dict.fromkeys(("train", "training"), FREE),
    **dict.fromkeys(("val", "valid", "validation"), FOR_G),
    **dict.fromkeys(("test", "testing"), FOR_T),
}
_SYSTEM_FILES: Final = ("__macosx", "thumbs.db", "desktop.ini")
_FIRST_CHANNEL: Final = "_0000"
"""nnU-Net appends it to the name of an image, but not to that of its mask."""


class ImageFile(NamedTuple):
    """An image with either its class or its mask."""

    path: Path
    mask: Path | None
    label: str
    site: str
    """Empty if no folder names it."""
    reserved: int
    """The set for which its folder reserves it."""


@dataclass(frozen=True, slots=True)
class Listing:
    """The usable contents of a folder, sorted by path."""

    images: tuple[ImageFile, ...]
    remarks: tuple[str, ...]
    descriptions: tuple[Path, ...] = ()
    """The files that name the labels of masks."""
    label_names: Mapping[int, str] = field(default_factory=dict)

    @property
    def files(self) -> tuple[Path, ...]:
        """Every file that the data depend on."""
        masks = (each.mask for each in self.images if each.mask is not None)
        return (*(each.path for each in self.images), *masks, *self.descriptions)


class _Found(NamedTuple):
    folders: tuple[str, ...]
    """The names of the folders between the source and the file."""
    path: Path

    @property
    def parent(self) -> str:
        return fold_text(self.folders[-1]) if self.folders else ""


def list_folder(root: Path) -> Listing:
    """Recognise the layout of a folder.

    Raises:
        DataError: It cannot be read, or has none of the known layouts.
    """
    entries = list(islice(_walk(root, ()), ENTRY_COUNT_MAX + 1))
    if len(entries) > ENTRY_COUNT_MAX:
        raise DataError(f"{root}: more than {ENTRY_COUNT_MAX:,} files; name a folder with fewer")
    files = sorted(filter(None, entries), key=lambda each: relative_name(root, each.path))
    images = [each for each in files if each.path.name.lower().endswith(IMAGE_SUFFIXES)]
    if not images:
        raise DataError(
            f"{root}: found no file that ends in {', '.join(IMAGE_SUFFIXES)}; name a folder of "
            "images, or a data file"
        )
    descriptions: tuple[Path, ...] = ()
    if any(each.parent in _MASKS for each in images):
        listed = _pair_with_masks(root, images)
        descriptions = tuple(each.path for each in files if each.path.name == DESCRIPTION)
    else:
        listed = _label_by_folder(root, images)
    used = {*Listing(listed, (), descriptions).files}
    why = "without a mask or an image of the same name" if listed[0].mask else "outside the classes"
    unused_images = [each.path for each in images if each.path not in used]
    used.update(unused_images)
    skipped = {why: unused_images, "of other types": [f.path for f in files if f.path not in used]}
    remarks = tuple(
        f"files {reason} are skipped ({len(paths)}): {_format_paths(root, paths)}"
        for reason, paths in skipped.items()
        if paths
    )
    return Listing(listed, remarks, descriptions, _read_label_names(descriptions))


def _walk(folder: Path, above: tuple[str, ...]) -> Iterator[_Found | None]:
    """Yield each visible file, and None for each folder, so that a caller can count both."""
    if len(above) > DEPTH_MAX:
        raise DataError(f"{folder}: more than {DEPTH_MAX} levels of folders; name one further down")
    try:
        with os.scandir(folder) as scan:
            entries = [(each.name, each.is_dir(), each.is_file()) for each in scan]
    except OSError as error:
        reason = str(error.strerror).lower()
        raise DataError(f"{folder}: cannot be read ({reason}); name a readable folder") from None
    for name, is_folder, is_file in entries:
        if name.startswith(".") or name.lower() in _SYSTEM_FILES:
            continue
        if is_folder:
            yield None
            yield from _walk(folder / name, (*above, normalise_text(_printable(name))))
        elif is_file or not name.lower().endswith(IMAGE_SUFFIXES):
            yield _Found(above, folder / name)
        else:
            raise DataError(f"{folder / name}: a broken link, or no file; replace or remove it")


def _printable(name: str) -> str:
    """Replace the bytes of a name that are not UTF-8."""
    return os.fsencode(name).decode(errors="backslashreplace")


def _label_by_folder(root: Path, images: Sequence[_Found]) -> tuple[ImageFile, ...]:
    """Take the folder of each image for its class; images above all classes are strays."""
    depths = [len(each.folders) for each in images]
    depth = max(sorted(set(depths), reverse=True), key=depths.count)
    if not depth:
        raise DataError(
            f"{root}: the images have no labels; put them in one folder for each class, add "
            "masks in labels/ next to images/, or list them in a table"
        )
    branches = {each.folders[:end] for each in images for end in range(len(each.folders))}
    usual = images[depths.index(depth)]
    for each in images:
        is_stray = len(each.folders) < depth and each.folders in branches
        if len(each.folders) != depth and not is_stray:
            raise DataError(
                f"{root}: {_format_paths(root, [usual.path, each.path])} lie at different "
                "depths; arrange all images as class/image or as site/class/image"
            )
    chosen = [each for each in images if len(each.folders) == depth]
    places = _read_places(root, [each.folders[:-1] for each in chosen])
    return tuple(
        ImageFile(each.path, None, each.folders[-1], *place)
        for each, place in zip(chosen, places, strict=True)
    )


def _pair_with_masks(root: Path, files: Sequence[_Found]) -> tuple[ImageFile, ...]:
    """Pair the files of equal names in neighbouring folders of images and masks."""
    images, masks = (_by_case(root, files, names) for names in (_IMAGES, _MASKS))
    pairs = []
    for (above, stem), path in images.items():
        mask = masks.get((above, stem)) or masks.get((above, stem.removesuffix(_FIRST_CHANNEL)))
        if mask is None:
            continue
        if (above, stem) not in masks and (above, f"{stem[:-1]}1") in images:
            raise DataError(f"{path}: the channels are in separate files; save one 4-D file")
        pairs.append((above, path, mask))
    if not pairs:
        raise DataError(
            f"{root}: no image in images/ has a mask in labels/ or masks/; give each mask the "
            "name of its image, or list both in a table"
        )
    places = _read_places(root, [above for above, _, _ in pairs])
    return tuple(
        ImageFile(path, mask, "", *place)
        for (_, path, mask), place in zip(pairs, places, strict=True)
    )


def _by_case(
    root: Path, files: Sequence[_Found], parents: Sequence[str]
) -> dict[tuple[tuple[str, ...], str], Path]:
    """The files in folders of these names, by the folders above and their name without suffix."""
    cases: dict[tuple[tuple[str, ...], str], Path] = {}
    for each in files:
        if each.parent in parents:
            key = each.folders[:-1], normalise_text(image_stem(each.path))
            if (first := cases.setdefault(key, each.path)) != each.path:
                both = _format_paths(root, [first, each.path])
                raise DataError(f"{root}: {both} are two files for one case; remove one")
    return cases


def _read_places(root: Path, chains: Sequence[tuple[str, ...]]) -> list[tuple[str, int]]:
    """Return the site and the reserved set that each chain of folders names."""
    places = {}
    for chain in dict.fromkeys(chains):
        sets = [_SETS[fold_text(name)] for name in chain if fold_text(name) in _SETS]
        sites = [name for name in chain if fold_text(name) not in _SETS]
        if len(sites) > 1 or len(sets) > 1:
            raise DataError(
                f"{root}: cannot tell which folder of {'/'.join(chain)!r} is the site; name a "
                "folder further down, or list the images in a table"
            )
        places[chain] = ("".join(sites), sets[0] if sets else FREE)
    if len({bool(site) for site, _ in places.values()}) > 1:
        raise DataError(f"{root}: only some images are in the folder of a site; move the others")
    return [places[chain] for chain in chains]


def _read_label_names(descriptions: Sequence[Path]) -> dict[int, str]:
    """Read `labels` as the Decathlon writes it (`"1": "liver"`), or nnU-Net (`"liver": 1`)."""
    names: dict[int, str] = {}
    for path in descriptions:
        try:
            labels = json.loads(read_bytes(path, _DESCRIPTION_BYTES_MAX)).get("labels", {})
            pairs = [(v, k) if isinstance(v, int) else (int(k), v) for k, v in labels.items()]
            named = {number: normalise_text(name) for number, name in pairs}
        except (ValueError, AttributeError, RecursionError):
            raise DataError(
                f'{path}: expected JSON with "labels": {{"0": "background", "1": …}}; correct or '
                "remove it"
            ) from None
        merge_label_names(names, named, path)
    return names


def merge_label_names(names: dict[int, str], more: Mapping[int, str], source: Path) -> None:
    """Add names of labels.

    Raises:
        DataError: A label has another meaning already.
    """
    for number, name in more.items():
        if fold_text(names.setdefault(number, name)) != fold_text(name):
            raise DataError(
                f"{source}: label {number} is {name!r} here and {names[number]!r} at another "
                "site; number the labels alike"
            )


def relative_name(root: Path, path: Path) -> str:
    """Return a path below a folder as text that is the same on every system."""
    return normalise_text(_printable(path.relative_to(root).as_posix()))


def _format_paths(root: Path, paths: Sequence[Path]) -> str:
    names = [relative_name(root, path) for path in paths[:3]]
    return format_names(names) + ", …" * (len(paths) > len(names))
