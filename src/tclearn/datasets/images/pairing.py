"""Tells masks from images by the names of folders and files, and finds the image of each mask.

    images/a.png, masks/a.png            a folder says it; also image/, img/, label/, gt/ …
    images/train/a.png, masks/train/a.png   at any level
    train/a.png, train_masks/a.png       or a part of its name
    Original/a.png, Ground Truth/a.png   only the folder of the masks says it
    a.png, a_mask.png                    the file's name says it; also volume-1, segmentation-1
    imagesTr/a_0000.nii, a_0001.nii, labelsTr/a.nii   nnU-Net's channels

Once these words are removed, an image and its mask have the same path. The remaining folders are
called the file's "place". A place and a file stem together identify a "case": one image with its
mask.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import lru_cache
from pathlib import Path
from typing import Final, NamedTuple

from tclearn.fl.errors import DataError
from tclearn.text import fold_text, normalise_text

from ..files.suffixes import image_stem

Folders = tuple[str, ...]

_USUAL_IMAGES: Final = ("images", "imagestr")
_USUAL_MASKS: Final = ("labels", "labelstr", "masks")
"""The conventional names of mask folders. They are preferred to others with the same files."""


def _any_word(words: str) -> re.Pattern[str]:
    """Compile a pattern for any of the words in a file or folder name, with its separator.

    It also matches the suffix for a set that nnU-Net appends, such as `Tr` in `imagesTr`.
    """
    word = rf"(?:{words})(?P<set>tr|ts|va|val)?(?![^\W\d_])"
    return re.compile(rf"(?:^|[ _.-]+|(?<=\d)|(?-i:(?<=[a-z])(?=[A-Z]))){word}", re.IGNORECASE)


_IMAGES: Final = "(?:jpeg)?images?|imgs?|imaging|scans?|volumes?|frames?"
_IMAGE_FOLDER: Final = _any_word(_IMAGES)
_IMAGE_WORD: Final = _any_word(f"{_IMAGES}|ct|mri")
"""Matches a word for images or a modality; unlike `_IMAGE_FOLDER`, it may also occur below
`masks`."""
_MASK_WORD: Final = _any_word(
    "masks?|labels?|annotations?|anno|segs?|segmentations?(?:class)?|gts?|ground[ _-]?truths?"
)
_APPENDED_SETS: Final = {"tr": "", "ts": "test", "va": "val", "val": "val"}
_CHANNEL: Final = re.compile(r"(.+)_([0-9]{4})")


class FoundFile(NamedTuple):
    """A file that was found below the source folder."""

    folders: Folders
    """The names of the folders between the source and the file."""
    path: Path

    @property
    def parent(self) -> str:
        """The normalised name of the file's folder."""
        return fold_text(self.folders[-1]) if self.folders else ""

    @property
    def stem(self) -> str:
        """The file's name without its suffix."""
        return normalise_text(image_stem(self.path))


class Pair(NamedTuple):
    """An image with its mask."""

    folders: Folders
    """The folders that both have in common, which name the site and the set."""
    channels: tuple[Path, ...]
    """The file of the image, or one for each channel."""
    mask: Path


_Case = tuple[Folders, str]


def pair_by_folders(files: Sequence[FoundFile]) -> list[Pair]:
    """Pair the files in folders of masks with those outside, in the order of the images.

    Raises:
        DataError: Two files claim one case, or a case lacks a channel.
    """
    masks = [(place, file) for file in files if (place := _mask_place(file.folders)) is not None]
    images = [file for file in files if _mask_place(file.folders) is None]
    return _pair(images, masks, _image_places)


def pair_by_names(files: Sequence[FoundFile]) -> list[Pair]:
    """Pair masks such as `a_mask.png` with images in the same folder; see `pair_by_folders`."""
    is_mask = [_MASK_WORD.search(file.stem) is not None for file in files]
    masks = [
        (file.folders, file)
        for file, is_mask_file in zip(files, is_mask, strict=True)
        if is_mask_file
    ]
    images = [file for file, is_mask_file in zip(files, is_mask, strict=True) if not is_mask_file]
    return _pair(images, masks, lambda folders: [folders])


def pair_with_siblings(files: Sequence[FoundFile]) -> list[Pair]:
    """Pair the files in folders of masks with those in folders of any name beside them."""
    levels = [_mask_level(file.folders) for file in files]
    masks = [
        (_drop_level(file.folders, level), file)
        for file, level in zip(files, levels, strict=True)
        if level is not None
    ]
    images = [file for file, level in zip(files, levels, strict=True) if level is None]
    mask_levels = sorted({level for level in levels if level is not None})
    return _pair(images, masks, lambda folders: [_drop_level(folders, at) for at in mask_levels])


def is_named_as_mask(file: FoundFile) -> bool:
    """Whether the name of a file, or of a folder above it, has a word for masks."""
    return _mask_level(file.folders) is not None or _MASK_WORD.search(file.stem) is not None


def pair_neighbours(files: Sequence[FoundFile]) -> list[Pair]:
    """Pair only files with equal names in `images/` and a neighbouring `labels/` or `masks/`."""
    masks = {(f.folders[:-1], f.stem): f.path for f in files if f.parent in _USUAL_MASKS}
    pairs = []
    for file in files:
        above = file.folders[:-1]
        mask = masks.get((above, file.stem)) or masks.get((above, file.stem.removesuffix("_0000")))
        if mask is not None and file.parent in _USUAL_IMAGES:
            pairs.append(Pair(above, (file.path,), mask))
    return pairs


def expects_masks(files: Sequence[FoundFile]) -> bool:
    """Whether the folders are named for images and masks, so that they cannot be classes."""
    chains = {file.folders: file.parent for file in files}
    mask_places = {_mask_place(chain) for chain in chains}
    image_places = {
        place
        for chain in chains
        if _mask_place(chain) is None
        for place in _image_places(chain)
        if place != chain
    }
    return any(name in _USUAL_MASKS for name in chains.values()) or bool(mask_places & image_places)


def _pair(
    images: Sequence[FoundFile],
    masks: Sequence[tuple[Folders, FoundFile]],
    places_of: Callable[[Folders], Sequence[Folders]],
) -> list[Pair]:
    """Pair images with masks by file stem and place (the folders without image and mask words).

    `masks` has each mask with its place, and `places_of` gives the places that an image may have.
    """
    if not masks:
        return []
    by_stem: dict[_Case, list[FoundFile]] = defaultdict(list)
    by_stripped_stem: dict[_Case, list[FoundFile]] = defaultdict(list)
    for place, mask in masks:
        by_stem[place, mask.stem].append(mask)
        by_stripped_stem[place, _remove_word(_MASK_WORD, mask.stem)].append(mask)
    claims: dict[tuple[Folders, Path], dict[int, list[FoundFile]]] = {}
    for image in images:
        for case, channel in _cases_of(image, places_of(image.folders)):
            if candidates := by_stem.get(case) or by_stripped_stem.get(case):
                mask_path = _choose(candidates, _USUAL_MASKS)
                claims.setdefault((case[0], mask_path), defaultdict(list))[channel].append(image)
                break
    return [
        Pair(place, _order_channels(mask, by_channel), mask)
        for (place, mask), by_channel in claims.items()
    ]


def _cases_of(image: FoundFile, places: Sequence[Folders]) -> Iterator[tuple[_Case, int]]:
    """Yield the cases that an image may belong to, each with its channel, the likeliest first."""
    stem = image.stem
    for place in places:
        yield (place, stem), 0
        if numbered := _CHANNEL.fullmatch(stem):
            yield (place, numbered[1]), int(numbered[2])
        yield (place, _remove_word(_IMAGE_WORD, stem)), 0


def _order_channels(mask: Path, by_channel: dict[int, list[FoundFile]]) -> tuple[Path, ...]:
    for channel in range(len(by_channel)):
        if channel not in by_channel:
            raise DataError(f"{mask}: its image lacks the channel _{channel:04}; add that file")
    return tuple(_choose(by_channel[channel], _USUAL_IMAGES) for channel in range(len(by_channel)))


def _choose(candidates: Sequence[FoundFile], usual_folders: Sequence[str]) -> Path:
    first, *others = [
        candidate for candidate in candidates if candidate.parent in usual_folders
    ] or candidates
    if others:
        raise DataError(f"{first.path} and {others[0].path} are two files for one case; remove one")
    return first.path


@lru_cache(maxsize=1024)
def _mask_place(folders: Folders) -> Folders | None:
    """Return a mask's folders without the word for masks; None if they are not folders of masks."""
    level = _mask_level(folders)
    return None if level is None else _drop_words(folders, level)


@lru_cache(maxsize=1024)
def _mask_level(folders: Folders) -> int | None:
    """Return the index of the folder that is named for masks; None if these hold no masks.

    The innermost folder named for masks or images decides: `lung_segmentation/images` holds images.
    """
    for level in reversed(range(len(folders))):
        if _MASK_WORD.search(folders[level]):
            return level
        if _IMAGE_FOLDER.search(folders[level]):
            return None
    return None


@lru_cache(maxsize=1024)
def _image_places(folders: Folders) -> Sequence[Folders]:
    """List the folder paths under which to look for the mask of an image in these folders.

    Each omits a word such as `images` from one folder, innermost first. The unchanged path is last.
    """
    levels = [level for level, name in enumerate(folders) if _IMAGE_WORD.search(name)]
    return (*(_drop_words(folders, level) for level in reversed(levels)), folders)


def _drop_level(folders: Folders, level: int) -> Folders:
    return (*folders[:level], *folders[level + 1 :])


def _drop_words(folders: Folders, level: int) -> Folders:
    rest = _remove_word(_IMAGE_WORD, _remove_word(_MASK_WORD, folders[level]))
    return (*folders[:level], *filter(None, [rest]), *folders[level + 1 :])


def _remove_word(word: re.Pattern[str], name: str) -> str:
    """Remove a word from a name: `train_masks` gives `train`, and `labelsTs` gives `test`."""
    rest = word.sub(lambda found: _APPENDED_SETS.get((found["set"] or "").lower(), ""), name)
    return rest.strip(" _.-")
