"""Synthetic slices from four scanners, each with a mask of the organ and of a lesion in it."""

from typing import Final

import numpy as np

from .dataset import Dataset, PixelNames
from .scanners import SCANNERS

SIDE: Final = 24
"""Height and width of a slice."""
SLICES_PER_SCANNER: Final = 60
_SEED: Final = 42
_BRIGHTNESS: Final = np.array([0.0, 1.0, 2.0])
"""The brightness of background, organ and lesion, before the scanner distorts it."""
_TEXTURE: Final = 0.4
"""The standard deviation of the tissue: no threshold on single pixels separates the labels."""


def lesion_masks(seed: int = _SEED) -> Dataset:
    """Return the slices, one scanner after the other; each scanner is a site."""
    rng = np.random.default_rng(seed)
    sites = np.repeat(np.arange(len(SCANNERS)), SLICES_PER_SCANNER)
    count = len(sites)
    pixels = np.indices((SIDE, SIDE))
    centre = rng.uniform(9, SIDE - 9, (count, 2, 1, 1))
    radii = rng.uniform(5, 9, (count, 2, 1, 1))
    organ = (((pixels - centre) / radii) ** 2).sum(axis=1) <= 1
    spot = centre + radii * rng.uniform(-0.4, 0.4, radii.shape)
    lesion = ((pixels - spot) ** 2).sum(axis=1) <= rng.uniform(2, 3.5, (count, 1, 1)) ** 2
    masks = organ.astype(np.uint8) + (organ & lesion)
    gain, bias, noise = np.array([*SCANNERS.values()])[sites].T[..., None, None]
    tissue = _BRIGHTNESS[masks] + _TEXTURE * rng.normal(size=masks.shape)
    images = gain * tissue + bias + noise * rng.normal(size=masks.shape)
    return Dataset(
        name="lesion-masks",
        measurements=images.reshape(count, -1),
        labels=np.zeros(count, np.int64),
        feature_names=PixelNames(SIDE * SIDE),
        class_names=("",),
        sites=sites,
        site_names=tuple(SCANNERS),
        image_shape=(1, SIDE, SIDE),
        normalisation="image",
        targets=masks,
        target_names=("background", "organ", "lesion"),
    )
