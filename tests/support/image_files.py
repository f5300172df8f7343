"""Writes pictures and volumes as people store them."""

import json
import re

import nibabel
import numpy as np
import pytest
from PIL import Image

from tclearn.datasets.past_semantics import SEMANTICS
from tclearn.datasets.semantics import CURRENT_SEMANTICS
from tclearn.datasets.sources import read_described
from tclearn.fl.errors import DataError


def read(path, spec=None, size=None, *, semantics=CURRENT_SEMANTICS.number):
    return read_described({"": path}, spec, size, semantics=SEMANTICS[semantics])[0]


def image(dataset, row):
    return dataset.measurements[row].reshape(dataset.image_shape)


def refused(problem):
    return pytest.raises(DataError, match=re.escape(problem))


def save_picture(path, pixels, **options):
    path.parent.mkdir(parents=True, exist_ok=True)
    is_picture = isinstance(pixels, Image.Image)
    (pixels if is_picture else Image.fromarray(np.asarray(pixels))).save(path, **options)
    return path


def save_volume(path, voxels, affine=None):
    path.parent.mkdir(parents=True, exist_ok=True)
    nibabel.save(nibabel.Nifti1Image(voxels, np.eye(4) if affine is None else affine), path)
    return path


def picture(rng, is_ill, size=(12, 10)):
    """Noise; the left half is brighter if the patient is ill."""
    pixels = rng.integers(0, 100, size, dtype=np.uint8)
    pixels[:, : size[1] // 2] += 120 * is_ill
    return pixels


def class_folders(root, above=("",), count=12, suffix="png"):
    """Write `count` pictures of each class below each of the folders `above`."""
    rng = np.random.default_rng(0)
    for folder in above:
        for number in range(2 * count):
            name = ("healthy", "ill")[number % 2]
            save_picture(root / folder / name / f"{number}.{suffix}", picture(rng, number % 2))
    return root


def scan(rng, size):
    """A noisy image with a bright box, and the mask of the box."""
    mask = np.zeros(size, np.uint8)
    mask[tuple(slice(start, start + 4) for start in rng.integers(1, 4, len(size)))] = 1
    return (rng.integers(0, 60, size) + 150 * mask).astype(np.uint8), mask


def scans(count=20, size=(8, 10)):
    """Some images and their masks, as two arrays."""
    rng = np.random.default_rng(0)
    return tuple(map(np.array, zip(*(scan(rng, size) for _ in range(count)), strict=True)))


def save_pairs(root, image_name, mask_name, images, masks):
    """Write images and masks under names in which `{}` stands for their number."""
    for name, arrays in ((image_name, images), (mask_name, masks)):
        save = save_volume if ".nii" in name else save_picture
        for number, each in enumerate(arrays):
            save(root / name.replace("{}", f"{number:02}"), each)
    return root


def describe(root, **keys):
    (root / "dataset.json").write_text(json.dumps(keys))
    return root


def decathlon(root, count=24):
    """Volumes of differing shapes, types and intensities, with the strays of the real archives."""
    rng = np.random.default_rng(0)
    for number in range(count):
        voxels, mask = scan(rng, (8 + number % 3, 8, 9 - number % 2))
        scaled = voxels if number % 2 else voxels.astype(np.float32) * 4000
        save_volume(root / "imagesTr" / f"case_{number:02}.nii.gz", scaled)
        save_volume(root / "labelsTr" / f"case_{number:02}.nii.gz", mask)
    save_volume(root / "imagesTs" / "case_99.nii.gz", voxels)
    (root / "imagesTr" / "._case_00.nii.gz").write_bytes(b"\0\5\26\7 Mac OS X")
    (root / "notes.txt").write_text("scanned in 2018")
    (root / "dataset.json").write_text(json.dumps({"labels": {"0": "background", "1": "box"}}))
    return root
