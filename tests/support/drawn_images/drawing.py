"""Draws small sets of pictures from several sites. Even seeds have masks, and odd seeds classes."""

from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import numpy as np
from PIL import Image

FRESH_COUNT = 300
SIDE = 32
CLASSES = ("normal", "cyst", "tumour")
WHITES = {
    "8": [255],
    "16": [65535],
    "8 and 16": [255, 65535],
    "8 and 12": [255, 4095],
    "12 and 16": [4095, 65535],
}
"""For each choice of bit depths, the value of white at the sites in turn."""


class Picture(NamedTuple):
    name: str
    """Its path below the folder of the set."""
    pixels: np.ndarray
    white: int
    truth: np.ndarray | str
    """Its mask or its class."""


@dataclass(frozen=True)
class ImageSet:
    traits: dict
    pictures: list[Picture]
    """The pictures of the sites, sorted by name."""
    fresh: list[Picture]
    """Further pictures, on which models are scored."""
    is_calibrated: bool = False
    """Whether brightness is the signal, so that no picture may be scaled by itself."""

    @property
    def has_masks(self):
        return self.traits["task"] == "masks"


def draw_lesions(seed):
    """Return an organ with a bright or a dark lesion, from sites that may differ in many ways."""
    rng = np.random.default_rng(seed)
    has_masks = seed % 2 == 0
    traits = {
        "task": "masks" if has_masks else "classes",
        "rows": _pick(rng, 100, 200, 400) if has_masks else _pick(rng, 300, 600, 1200),
        "sites": _pick(rng, 2, 3, 4, 5),
        "bits": _pick(rng, "8", "8", *WHITES),
        "sizes": _pick(rng, False, True),
        "exposures": _pick(rng, False, True),
        "radius": _pick(rng, 2, 3, 5),
        "classes": _pick(rng, 2, 2, 3),
        "ill": _pick(rng, 1, 1, 0.5) if has_masks else _pick(rng, 0.5, 0.3, 0.1),
        "anywhere": _pick(rng, False, True),
    }
    traits["colour"] = traits["bits"] == "8" and _pick(rng, False, True)
    site_count = traits["sites"]
    gains = rng.uniform(0.4, 1, site_count) if traits["exposures"] else np.ones(site_count)
    sides = rng.choice([32, 40, 48], site_count) if traits["sizes"] else [SIDE] * site_count

    def draw(site):
        down, across = (np.mgrid[: sides[site], : sides[site]] + 0.5) * SIDE / sides[
            site
        ] - SIDE / 2
        label = int(rng.random() < traits["ill"]) * rng.integers(1, traits["classes"])
        x, y = rng.uniform(-7, 7, 2) if traits["anywhere"] else rng.normal(3, 1, 2)
        mask = (np.hypot(across - x, down - y) < traits["radius"] * rng.uniform(0.8, 1.2)) * label
        organ = np.hypot(across / rng.uniform(12, 15), down / rng.uniform(12, 15)) < 1
        grey = 0.15 + organ * rng.uniform(0.3, 0.4) + np.choose(mask, [0, 0.17, -0.17])
        grey = grey[..., None] * ([1, 0.7, 0.8] if traits["colour"] else [1])
        return ((grey + rng.normal(0, 0.07, grey.shape)) * gains[site]).squeeze(), label, mask

    return ImageSet(traits, *_draw_pictures(traits, draw))


def draw_densities(seed):
    """Return patches of tissue that only their brightness identifies, as in CT.

    The scanners are calibrated to within a small offset, but may differ in their bit depth.
    """
    rng = np.random.default_rng(seed)
    has_masks = seed % 2 == 0
    traits = {
        "task": "masks" if has_masks else "classes",
        "rows": _pick(rng, 200, 400) if has_masks else _pick(rng, 300, 600),
        "sites": _pick(rng, 2, 3, 4, 5),
        "bits": _pick(rng, *WHITES),
        "offset": _pick(rng, 0, 0.01),
    }
    offsets = rng.normal(0, traits["offset"], traits["sites"])
    down, across = np.mgrid[:SIDE, :SIDE]

    def draw(site):
        label = int(rng.random() < 0.5)
        x, y = rng.uniform(8, 24, 2)
        spot = np.hypot(across - x, down - y) < rng.uniform(4, 7)
        # The spot stands out alike in every picture. It is a lesion if the tissue is dense.
        grey = rng.normal(0.35 + 0.15 * label, 0.03) + offsets[site] + 0.15 * spot
        return grey + rng.normal(0, 0.05, spot.shape), label, spot * label

    return ImageSet(traits, *_draw_pictures(traits, draw), is_calibrated=True)


def _pick(rng, *options):
    return options[rng.integers(len(options))]


def _draw_pictures(traits, draw):
    """Return the pictures of the sites, and the fresh ones."""
    whites, pictures = WHITES[traits["bits"]], []
    for number in range(traits["rows"] + FRESH_COUNT):
        site = number % traits["sites"]
        grey, label, mask = draw(site)
        white = whites[site % len(whites)]
        pixels = (grey.clip(0, 1) * white).round().astype(np.uint8 if white == 255 else np.uint16)
        has_masks = traits["task"] == "masks"
        name = f"site-{site}/{'images' if has_masks else CLASSES[label]}/{number:04}.png"
        truth = mask.astype(np.uint8) if has_masks else CLASSES[label]
        pictures.append(Picture(name, pixels, white, truth))
    own = sorted(pictures[: traits["rows"]], key=lambda picture: picture.name)
    return own, pictures[traits["rows"] :]


def save(pictures, folder: Path):
    """Write pictures and their masks, and return the paths of the pictures."""
    for picture in pictures:
        files = {picture.name: picture.pixels}
        if not isinstance(picture.truth, str):
            files[picture.name.replace("images", "masks")] = picture.truth
        for name, pixels in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            Image.fromarray(pixels).save(folder / name)
    return [folder / picture.name for picture in pictures]
