"""Synthetic images from four scanners, with an exactly known optimal classifier.

Tissue is a Gaussian field of known spectrum. Half of the patients have a lesion of known shape at a
place that is unknown. A scanner multiplies, shifts and adds noise. The optimal classifier is
therefore a matched filter, which `tests/support/lesions.py` computes.
"""

from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from .dataset import Dataset, Measurements

SIDE: Final = 28
"""Height and width of an image."""
IMAGES_PER_SCANNER: Final = 500
"""The number of images from each scanner."""
CENTRED: Final = 1500
"""The number of images in the `centred-lesions` data set."""
_SEED: Final = 42
_SMALL_SIDE: Final = 12
"""Height and width of a small image."""
_SMALL_LESION_FACTOR: Final = 0.7
"""The strength of a lesion in a small image, relative to `_STRENGTH`."""
_STRENGTH: Final = 4.0
"""The brightness of a lesion at its centre, in standard deviations of the tissue."""
_RADIUS: Final = 2.0
_MARGIN: Final = 6
"""The smallest distance of a lesion's centre from the edge, in pixels."""
_LOW_DOSE_IMAGES_PER_SCANNER: Final = 400
_LOW_DOSE_SIDE: Final = 20
_LOW_DOSE_SEPARATION: Final = 3.0
"""Distance of the class means, in standard deviations: the best accuracy is Phi(3 / 2) = 93.3 %."""


class Scanner(NamedTuple):
    """The distortion that a device applies to an image."""

    gain: float
    bias: float
    noise: float


SCANNERS: Final = {
    "north": Scanner(1.0, 0.0, 0.2),
    "east": Scanner(0.8, 0.3, 0.3),
    "south": Scanner(1.25, -0.2, 0.15),
    "west": Scanner(1.0, 0.5, 0.4),
}


def scanners(of_each: int = IMAGES_PER_SCANNER, seed: int = _SEED) -> Dataset:
    """Return the images, one scanner after the other; each scanner is a site."""
    rng = np.random.default_rng(seed)
    images, labels = [], []
    for scanner in SCANNERS.values():
        sick = rng.permutation(of_each) % 2
        tissue = _filter(rng.normal(size=(of_each, SIDE, SIDE)), np.sqrt(_spectrum()))
        places = rng.integers(_MARGIN, SIDE - _MARGIN, size=(of_each, 2))
        clean = tissue + sick[:, None, None] * np.stack([_lesion(*place) for place in places])
        noise = scanner.noise * rng.normal(size=clean.shape)
        images.append(scanner.gain * clean + scanner.bias + noise)
        labels.append(sick)
    return Dataset(
        "scanners",
        np.concatenate(images).reshape(-1, SIDE * SIDE),
        np.concatenate(labels).astype(np.int64),
        tuple(f"pixel-{number}" for number in range(SIDE * SIDE)),
        ("healthy", "lesion"),
        sites=np.repeat(np.arange(len(SCANNERS)), of_each),
        site_names=tuple(SCANNERS),
        image_shape=(1, SIDE, SIDE),
    )


def centred(count: int = CENTRED, seed: int = _SEED) -> Dataset:
    """Return small images of one scanner: smooth tissue, and faint lesions, all in the middle.

    A linear model can detect the lesions, so the data suit studies with many runs.
    """
    rng = np.random.default_rng(seed)
    sick = rng.permutation(count) % 2
    smooth = _spectrum() / np.sqrt((_spectrum() ** 2).mean())
    tissue = _filter(rng.normal(size=(count, SIDE, SIDE)), smooth)
    middle, inside = SIDE // 2, slice((SIDE - _SMALL_SIDE) // 2, (SIDE + _SMALL_SIDE) // 2)
    images = (tissue + _SMALL_LESION_FACTOR * sick[:, None, None] * _lesion(middle, middle))[
        :, inside, inside
    ]
    images += SCANNERS["north"].noise * rng.normal(size=images.shape)
    names = tuple(f"pixel-{number}" for number in range(_SMALL_SIDE**2))
    return Dataset(
        "centred-lesions",
        images.reshape(count, -1),
        sick.astype(np.int64),
        names,
        ("healthy", "lesion"),
        image_shape=(1, _SMALL_SIDE, _SMALL_SIDE),
    )


def low_dose(seed: int = _SEED) -> Dataset:
    """Return 1,600 noisy images from the four scanners; half have a faint lesion in the middle.

    White noise dominates. A linear model is therefore optimal and quick to train, but needs more
    images than one hospital has.
    """
    rng = np.random.default_rng(seed)
    sites = np.repeat(np.arange(len(SCANNERS)), _LOW_DOSE_IMAGES_PER_SCANNER)
    sick = rng.permutation(len(sites)) % 2
    inside = slice((SIDE - _LOW_DOSE_SIDE) // 2, (SIDE + _LOW_DOSE_SIDE) // 2)
    spot = _lesion(SIDE // 2, SIDE // 2)[inside, inside].ravel()
    spot *= _LOW_DOSE_SEPARATION / np.linalg.norm(spot)
    images = rng.normal(size=(len(sites), len(spot))) + (sick[:, None] - 0.5) * spot
    gains = np.array([scanner.gain for scanner in SCANNERS.values()])
    return Dataset(
        "low-dose",
        gains[sites, None] * images,
        sick.astype(np.int64),
        tuple(f"pixel-{number}" for number in range(len(spot))),
        ("healthy", "lesion"),
        sites=sites,
        site_names=tuple(SCANNERS),
        image_shape=(1, _LOW_DOSE_SIDE, _LOW_DOSE_SIDE),
    )


def _spectrum() -> Measurements:
    """The power of the tissue at each frequency; a pixel has variance 1."""
    frequencies = np.fft.fftfreq(SIDE) * SIDE
    power: Measurements = 1 / (frequencies[:, None] ** 2 + frequencies**2 + 1.5**2)
    power[0, 0] = power[0, 1]
    power /= power.mean()
    return power


def _lesion(row: int, column: int) -> Measurements:
    """A round Gaussian spot. It wraps around the edges, because the tissue field is periodic."""
    rows, columns = (_distance(at) for at in (row, column))
    spot: Measurements = _STRENGTH * np.exp(-(rows[:, None] ** 2 + columns**2) / (2 * _RADIUS**2))
    return spot


def _distance(place: int) -> Measurements:
    around = np.abs(np.arange(SIDE) - place)
    distances: Measurements = np.minimum(around, SIDE - around).astype(np.float64)
    return distances


def _filter(images: Measurements, response: npt.NDArray[Any]) -> Measurements:
    """Multiply the Fourier transform of each image."""
    filtered: Measurements = np.fft.ifft2(np.fft.fft2(images) * response).real
    return filtered
