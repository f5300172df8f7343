"""Finds the images in folders, and what the names of the folders say about them.

    [site/][train|val|test/]class/*.png      classes; site and set in either order
    class/train|val|test/*.png               classes
    [site/][train|val|test/]…                images and masks, as `pairing` finds them

A few files are decoded only if their names leave open whether they are masks or a class. Hidden
files are skipped in silence, other stray files with a remark; `unused_files` refuses those that
hold data.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final, NamedTuple

from tclearn.fl.data.dataset import FOR_G, FOR_T, FREE
from tclearn.fl.errors import DataError
from tclearn.text import fold_text, format_names

from ..files.suffixes import IMAGE_SUFFIXES, LATER_PICTURE_SUFFIXES, suffix_of
from ..files.walking import printable_name, walk_folder
from ..semantics import Semantics
from .description import DESCRIPTION
from .formats import look_like_masks
from .pairing import (
    FoundFile,
    Pair,
    expects_masks,
    is_named_as_mask,
    pair_by_folders,
    pair_by_names,
    pair_neighbours,
    pair_with_siblings,
)
from .unused_files import refuse_converted_twins, refuse_unclaimed_masks, refuse_unread_images

PAIRED_SHARE_MIN: Final = 0.1
"""The smallest share of images with a mask, going by file names; below it, the masks count as stray
files."""

_SETS: Final = {
    **dict.fromkeys(("train", "training"), FREE),
    **dict.fromkeys(("val", "valid", "validation"), FOR_G),
    **dict.fromkeys(("test", "testing"), FOR_T),
}


class ImageFile(NamedTuple):
    """An image with either its class or its mask."""

    channels: tuple[Path, ...]
    """The image's file, or one file for each channel."""
    mask: Path | None
    label: str
    site: str
    """The image's site; empty if no folder names it."""
    reserved: int
    """The set for which the image's folder reserves it: `FREE`, `FOR_G` or `FOR_T`."""

    @property
    def path(self) -> Path:
        """The image's first file."""
        return self.channels[0]


@dataclass(frozen=True, slots=True)
class Listing:
    """The usable contents of a folder, sorted by path."""

    images: tuple[ImageFile, ...]
    remarks: tuple[str, ...]
    descriptions: tuple[Path, ...] = ()
    """The files that name labels and channels."""

    @property
    def files(self) -> tuple[Path, ...]:
        """Every file that the data depend on."""
        masks = (image.mask for image in self.images if image.mask is not None)
        channels = (path for image in self.images for path in image.channels)
        return (*channels, *masks, *self.descriptions)


def list_folder(root: Path, semantics: Semantics) -> Listing:
    """Recognise the layout of a folder.

    Raises:
        DataError: The folder cannot be read, has none of the known layouts, or has data that the
            layout cannot use.
    """
    images, others = find_images(root, semantics)
    list_images = _list_images if semantics.pairs_masks_anywhere else _list_neighbours
    listed = list_images(root, images)
    if semantics.skips_split_folders and _are_sets({image.label for image in listed}):
        listed = _label_above_sets(root, images)
    descriptions: tuple[Path, ...] = ()
    if listed[0].mask is not None:
        descriptions = tuple(file.path for file in others if file.path.name == DESCRIPTION)
    used = {*Listing(listed, (), descriptions).files}
    if listed[0].mask is not None and semantics.uses_all_images:
        refuse_unclaimed_masks(images, used, {image.mask for image in listed if image.mask})
        _refuse_sites_without_masks(root, images, listed)
    why = "without a mask or an image of the same name" if listed[0].mask else "outside the classes"
    skipped = {
        reason: [file.path for file in files if file.path not in used]
        for reason, files in ((why, images), ("of other types", others))
    }
    remarks = tuple(
        f"files {reason} are skipped ({len(paths)}): {_format_paths(root, paths)}"
        for reason, paths in skipped.items()
        if paths
    )
    return Listing(listed, remarks, descriptions)


def _refuse_sites_without_masks(
    root: Path, files: Sequence[FoundFile], listed: Sequence[ImageFile]
) -> None:
    """Refuse a folder that is laid out like a site's, but none of whose images has a mask."""
    site_of = {image.path: image.site for image in listed}
    sites = set(site_of.values())
    surroundings = {
        (file.folders[:level], file.folders[level + 1 :])
        for file in files
        for level, name in enumerate(file.folders)
        if name == site_of.get(file.path)
    }
    for folders in dict.fromkeys(file.folders for file in files if not is_named_as_mask(file)):
        for level, name in enumerate(folders):
            is_placed_as_site = (folders[:level], folders[level + 1 :]) in surroundings
            if is_placed_as_site and name not in sites and fold_text(name) not in _SETS:
                raise DataError(
                    f"{root}: the site {name!r} has images, but none of them has a mask; add its "
                    "masks, or move its folder out of the source folder"
                )


def find_images(root: Path, semantics: Semantics) -> tuple[list[FoundFile], list[FoundFile]]:
    """Return the images below a folder and its other visible files, each sorted by path.

    Raises:
        DataError: The folder cannot be read, has no image, or has one in an unsupported format.
    """
    files = [
        FoundFile(entry.above, entry.path) for entry in walk_folder(root) if not entry.is_folder
    ]
    skipped_suffixes = () if semantics.uses_all_images else LATER_PICTURE_SUFFIXES
    images: list[FoundFile] = []
    others: list[FoundFile] = []
    for file in sorted(files, key=lambda file: relative_name(root, file.path)):
        is_image = file.path.name.lower().endswith(IMAGE_SUFFIXES)
        is_read = is_image and suffix_of(file.path) not in skipped_suffixes
        (images if is_read else others).append(file)
    if semantics.uses_all_images:
        refuse_unread_images(root, others, images)
        refuse_converted_twins(images)
    if not images:
        raise DataError(
            f"{root}: found no file that ends in {', '.join(IMAGE_SUFFIXES)}; name a folder of "
            "images, or a data file"
        )
    return images, others


def _label_by_folder(root: Path, images: Sequence[FoundFile]) -> tuple[ImageFile, ...]:
    """Label each image by its folder's name; skip images that lie above the class folders."""
    depths = [len(image.folders) for image in images]
    depth = max(sorted(set(depths), reverse=True), key=depths.count)
    if not depth:
        raise DataError(
            f"{root}: the images have no labels; put them in one folder for each class, add "
            "masks in labels/ next to images/, or list them in a table"
        )
    branches = {image.folders[:end] for image in images for end in range(len(image.folders))}
    usual = images[depths.index(depth)]
    for image in images:
        is_stray = len(image.folders) < depth and image.folders in branches
        if len(image.folders) != depth and not is_stray:
            raise DataError(
                f"{root}: {_format_paths(root, [usual.path, image.path])} lie at different "
                "depths; arrange all images as class/image or as site/class/image"
            )
    labelled = [image for image in images if len(image.folders) == depth]
    places = _read_sites_and_sets(root, [image.folders[:-1] for image in labelled])
    return tuple(
        ImageFile((image.path,), None, image.folders[-1], *place)
        for image, place in zip(labelled, places, strict=True)
    )


def _are_sets(names: set[str]) -> bool:
    sets = {_SETS.get(fold_text(name)) for name in names}
    return FREE in sets and None not in sets


def _label_above_sets(root: Path, images: Sequence[FoundFile]) -> tuple[ImageFile, ...]:
    """Read `class/train/` as `train/class/`."""
    in_sets = [
        image._replace(folders=(image.folders[-1], *image.folders[:-1]))
        for image in images
        if len(image.folders) > 1 and fold_text(image.folders[-1]) in _SETS
    ]
    if not in_sets:
        raise DataError(f"{root}: the folders name sets, but no classes; add one for each class")
    return _label_by_folder(root, in_sets)


def _list_neighbours(root: Path, files: Sequence[FoundFile]) -> tuple[ImageFile, ...]:
    """Give each image its mask from a neighbouring folder, and otherwise its class."""
    pairs = pair_neighbours(files)
    return _pairs_to_image_files(root, pairs) if pairs else _label_by_folder(root, files)


def _list_images(root: Path, files: Sequence[FoundFile]) -> tuple[ImageFile, ...]:
    """Give each image its mask if there are masks, and otherwise its class."""
    if pairs := pair_by_folders(files):
        return _pairs_to_image_files(root, _without_case_folders(pairs))
    pairs = pair_by_names(files)
    if len(pairs) >= PAIRED_SHARE_MIN * (len(files) - len(pairs)):
        return _pairs_to_image_files(root, _without_case_folders(pairs))
    if masks := _find_evident_masks(files):
        if pairs := pair_with_siblings(files):
            return _pairs_to_image_files(root, _without_case_folders(pairs))
        raise DataError(
            f"{root}: {_format_paths(root, masks)} are masks, but no image has a mask of its name; "
            "give each mask the name of its image, or list both in a table"
        )
    if expects_masks(files):
        raise DataError(
            f"{root}: there is a folder of masks, but no image has a mask in it; give each mask "
            "the name of its image, or list both in a table"
        )
    strays = {pair.mask for pair in pairs}
    return _label_by_folder(root, [file for file in files if file.path not in strays])


def _find_evident_masks(files: Sequence[FoundFile]) -> list[Path]:
    """Return the files that are named as masks, if they are many and only they look like masks."""
    masks = [file.path for file in files if is_named_as_mask(file)]
    if not PAIRED_SHARE_MIN * len(files) <= len(masks) < len(files):
        return []
    others = [file.path for file in files if not is_named_as_mask(file)]
    return masks if look_like_masks(masks) and not look_like_masks(others) else []


def _without_case_folders(pairs: Sequence[Pair]) -> Sequence[Pair]:
    """Drop the innermost folder if each pair has its own: it names a case, not a site."""
    if len({pair.folders for pair in pairs}) < len(pairs):
        return pairs
    return [pair._replace(folders=pair.folders[:-1]) for pair in pairs]


def _pairs_to_image_files(root: Path, pairs: Sequence[Pair]) -> tuple[ImageFile, ...]:
    places = _read_sites_and_sets(root, [pair.folders for pair in pairs])
    return tuple(
        ImageFile(pair.channels, pair.mask, "", *place)
        for pair, place in zip(pairs, places, strict=True)
    )


def _read_sites_and_sets(root: Path, chains: Sequence[tuple[str, ...]]) -> list[tuple[str, int]]:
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


def relative_name(root: Path, path: Path) -> str:
    """Return a path below a folder as text that is the same on every system."""
    return printable_name("/".join(path.parts[len(root.parts) :]))  # `relative_to` is slow


def _format_paths(root: Path, paths: Sequence[Path]) -> str:
    names = [relative_name(root, path) for path in paths[:3]]
    return format_names(names) + ", …" * (len(paths) > len(names))
