"""Masks whose header alone decides: a qform without an sform, and a huge size."""

import nibabel
import numpy as np
import pytest
from PIL import Image

from tclearn.datasets.images.formats import read_header
from tclearn.datasets.images.grids import check_same_grid
from tclearn.datasets.sources import read_files
from tclearn.fl.errors import DataError


def header(path, **shifts):
    """Of a volume near a half turn, where a quaternion is imprecise, with the forms named."""
    cosine, sine = np.cos(np.deg2rad(0.06)), np.sin(np.deg2rad(0.06))
    volume = nibabel.Nifti1Image(np.zeros((8, 8, 40), np.uint8), None)
    for form, shift in shifts.items():
        turn = [[cosine, 0, sine, shift], [0, 1, 0, 0], [-sine, 0, cosine, 0], [0, 0, 0, 1]]
        getattr(volume, f"set_{form}")(turn @ np.diag([-0.5, 0.5, 3, 1]), 1)
    nibabel.save(volume, path)
    return read_header(path)


@pytest.mark.parametrize("shifted", [{"qform": 1}, {"qform": 0, "sform": 1}])
def test_a_mask_with_the_qform_of_its_image_fits_and_a_shifted_one_does_not(tmp_path, shifted):
    path = tmp_path / "volume.nii"
    image = header(path, sform=0, qform=0)
    check_same_grid(path, header(path, qform=0), image, "its image")
    with pytest.raises(DataError, match="voxels off the grid"):
        check_same_grid(path, header(path, **shifted), image, "its image")


@pytest.mark.slow
def test_a_huge_mask_among_small_ones_is_named(tmp_path):
    for folder in (tmp_path / "images", tmp_path / "masks"):
        folder.mkdir()
        for case in range(20):
            Image.new("1", (6000, 6000) if case == 7 else (8, 8), 1).save(folder / f"{case}.png")
    with pytest.raises(DataError, match=r"masks.7\.png \(6000 x 6000\) is far larger"):
        read_files({"": tmp_path}, None)
