"""Arrays by site and by patient, with the classes that occur, in little memory."""

import re
import tracemalloc
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from tclearn.fl.data import BySite, Fractions, Iid, divide, split
from tclearn.fl.data.sources import read_files
from tclearn.fl.errors import DataError

CHANCE = np.random.default_rng(3)


def saved(folder: Path, name: str = "x", **arrays: Any) -> Path:
    np.savez(folder / f"{name}.npz", **arrays)
    return folder / f"{name}.npz"


@pytest.mark.parametrize(
    ("codes", "names"),
    [
        ((0, 1), ("0", "1")),
        ((3, 200), ("3", "200")),
        ((2.0, 1.0), ("1", "2")),
        (("b", "a"), ("a", "b")),
    ],
)
def test_the_classes_are_those_that_occur(
    tmp_path: Path, codes: tuple[Any, Any], names: tuple[str, str]
) -> None:
    labels = np.array(codes)[np.arange(40) % 2]
    path = saved(tmp_path, features=np.arange(80.0).reshape(40, 2), labels=labels)
    dataset = read_files({"": path}, None)
    assert dataset.class_names == names
    assert [names[label] for label in dataset.labels[:2]] == [
        f"{code}".split(".")[0] for code in codes
    ]


def test_images_know_their_sites_and_patients(tmp_path: Path) -> None:
    images = CHANCE.integers(0, 255, (120, 6, 6), dtype=np.uint8)
    about = {"labels": np.arange(120) // 3 % 2, "patients": np.arange(120) // 3}
    sites = np.array(["Évry", "Gent"])[np.arange(120) // 60]
    joined = read_files({"": saved(tmp_path, features=images, sites=sites, **about)}, None)
    halves = {
        site: saved(tmp_path, site, features=images[rows], **{k: v[rows] for k, v in about.items()})
        for site, rows in (("Gent", slice(60, 120)), ("Évry", slice(0, 60)))
    }
    for dataset in (joined, read_files(halves, None)):
        assert dataset.site_names == ("Gent", "Évry")
        division = divide(dataset, 2, BySite(), Fractions(200_000, 250_000, 200_000), seed=1)
        assert dataset.patients is not None
        held = [set(dataset.patients[rows].tolist()) for _, rows in division.sets()]
        assert sum(map(len, held)) == len(set.union(*held)) == 40
    faulty = saved(tmp_path, features=images, sites=np.arange(120) % 2, **about)
    with pytest.raises(DataError, match="the patient of row 2 is at another site in row 1"):
        read_files({"": faulty}, None)


@pytest.mark.parametrize(
    ("shape", "problem"),
    [
        ((30, 12, 12, 12), "have the shape [30, 12, 12, 12]: volumes are not read; give slices"),
        ((30, 1, 8, 8, 8), "have the shape [30, 1, 8, 8, 8]: volumes are not read"),
    ],
)
@pytest.mark.parametrize("name", ["features", "train_images"])
def test_volumes_are_no_images_of_many_colours(
    tmp_path: Path, name: str, shape: tuple[int, ...], problem: str
) -> None:
    labels = {"features": "labels", "train_images": "train_labels"}[name]
    path = saved(tmp_path, **{name: np.zeros(shape), labels: np.arange(30) % 2})
    with pytest.raises(DataError, match=re.escape(problem)):
        read_files({"": path}, None)


def test_images_take_five_times_their_size_in_memory(tmp_path: Path) -> None:
    images = CHANCE.integers(0, 255, (3000, 28, 28, 3), dtype=np.uint8)
    labels = CHANCE.integers(0, 9, (3000, 1)).astype(np.uint8)
    parts = {"train": slice(2400), "val": slice(2400, 2700), "test": slice(2700, None)}
    arrays = {f"{name}_images": images[part] for name, part in parts.items()}
    path = saved(tmp_path, **arrays, **{f"{name}_labels": labels[x] for name, x in parts.items()})
    tracemalloc.start()
    dataset = read_files({"": path}, None)
    split(dataset, 5, Iid(), global_ppm=200_000, local_ppm=250_000, seed=1, test_ppm=200_000)
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak < 5 * images.nbytes + 2**25
