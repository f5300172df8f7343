"""Copies of an image are found whatever their share, and stay in one set."""

import numpy as np
import pytest

from tclearn.datasets.images.copies import find_originals
from tclearn.fl.data import Fractions, Iid, divide
from tclearn.fl.data.patient_groups import repeat_count
from tests.support.image_files import read, save_picture, scans

IMAGES, _ = scans(80)
FRACTIONS = Fractions(200_000, 250_000, 200_000)


def sets_of_rows(dataset, seed=0):
    division = divide(dataset, 1, Iid(), FRACTIONS, seed)
    return {row: name for name, rows in division.sets() for row in rows.tolist()}


def test_no_copy_of_a_test_image_is_trained_on(tmp_path):
    for number, pixels in enumerate(IMAGES):
        save_picture(tmp_path / "train" / "ab"[number % 2] / f"{number:02}.png", pixels)
        if number < 30:
            save_picture(tmp_path / "test" / "ab"[number % 2] / f"copy-{number:02}.png", pixels)
    dataset = read(tmp_path)
    assert repeat_count(dataset) == 30
    (remark,) = dataset.remarks
    assert remark.startswith("30 images are copies of one that is reserved for another set")
    assert "'train/a/00.png' of 'test/a/copy-00.png'" in remark
    in_test = [row for row, name in sets_of_rows(dataset).items() if name == "T"]
    copied = {each.tobytes() for each in IMAGES[:30]}
    assert in_test == [row for row, x in enumerate(dataset.measurements) if x.tobytes() in copied]
    earlier = read(tmp_path, semantics=2)
    assert (repeat_count(earlier), [*sets_of_rows(earlier).values()].count("T")) == (0, 30)


@pytest.mark.parametrize("with_patients", [False, True])
def test_copies_stay_together_across_sites_classes_and_patients(tmp_path, with_patients):
    rows = np.arange(100)
    arrays = {"features": IMAGES[rows % 79], "labels": rows // 50, "sites": rows // 50}
    np.savez(tmp_path / "x.npz", **arrays, **({"patients": rows // 2} if with_patients else {}))
    dataset = read(tmp_path / "x.npz")
    assert repeat_count(dataset) == 21
    assert [each.partition(",")[0] for each in dataset.remarks] == [
        "21 images are copies of one at another site",
        *["21 images are copies of one of another patient"] * with_patients,
        "21 images are copies of one of another class",
    ]
    for seed in range(5):
        sets = sets_of_rows(dataset, seed)
        assert all(sets[row] == sets[row % 79] for row in sets)
        assert not with_patients or all(sets[row] == sets[row ^ 1] for row in sets)


def test_blank_images_are_no_copies_and_padding_hides_none():
    nan = np.nan
    images = np.float32([[0, 0, nan], [0, 0, nan], [1, 2, nan], [1, 2, 0], [1, 2, nan]])
    assert find_originals(images).tolist() == [0, 1, 2, 3, 2]
