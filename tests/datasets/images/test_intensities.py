"""The generated scenario scales images so that sites agree, and keeps a brightness that matters."""

import numpy as np
import pytest
import torch
import yaml

from tclearn.datasets.images.intensities import choose_normalisation, find_inverted_sites
from tclearn.datasets.prediction.pipeline import PreprocessingModel
from tclearn.fl.data import Preparation
from tclearn.fl.data.preprocessing import fit_preprocessing
from tclearn.reports.data.image_tables import image_figures
from tests.support.image_files import read, save_picture, save_volume
from tests.support.roles import check_with_roles

pytestmark = pytest.mark.slow

ILL = "data.label.positive=ill"
BYTES = (255, np.uint8)
TWELVE_BITS = (4095, np.uint16)


def lesion(rng, is_ill):
    """A small bright spot somewhere on a flat background."""
    grey = rng.normal(0.3, 0.03, (16, 16))
    top, left = rng.integers(0, 14, 2)
    grey[top : top + 2, left : left + 2] += 0.3 * is_ill
    return grey


def organ(rng, is_ill):
    return lesion(rng, is_ill) + np.pad(np.full((10, 10), 0.3), 3)


def density(rng, is_ill):
    return rng.normal(0.35 + 0.2 * is_ill, 0.03, (16, 16))


def write_sites(root, draw, depths=(BYTES,) * 3, gains=(1, 1, 1), ill=(10, 10, 10), inverted=""):
    rng = np.random.default_rng(0)
    for site, (white, kind), gain, ill_count in zip("abc", depths, gains, ill, strict=True):
        for number in range(20):
            grey = gain * draw(rng, number < ill_count)
            pixels = ((1 - grey if site in inverted else grey).clip(0, 1) * white).astype(kind)
            name = "ill" if number < ill_count else "healthy"
            save_picture(root / site / name / f"{number}.png", pixels)
    return root


@pytest.mark.parametrize(
    ("draw", "sites", "expected"),
    [
        (organ, {}, None),
        (organ, {"gains": (1, 0.75, 0.5)}, "image"),
        (organ, {"depths": (BYTES, BYTES, (65535, np.uint16))}, None),
        (organ, {"depths": (BYTES, BYTES, TWELVE_BITS)}, "bit-depth"),
        (organ, {"depths": (BYTES, BYTES, TWELVE_BITS), "gains": (1, 0.6, 1)}, "image"),
        (density, {"ill": (3, 10, 17)}, None),
        (density, {"gains": (1, 0.95, 1)}, None),
        (density, {"depths": (BYTES, TWELVE_BITS, TWELVE_BITS)}, "bit-depth"),
    ],
)
def test_the_mildest_scaling_under_which_sites_agree_is_chosen(tmp_path, draw, sites, expected):
    dataset = read(write_sites(tmp_path, draw, **sites))
    assert choose_normalisation(dataset) == expected
    assert find_inverted_sites(dataset) == []


@pytest.mark.parametrize(("air", "expected"), [(-1000, "ct"), (0, "channel")])
def test_volumes_keep_a_brightness_that_tells_the_class(tmp_path, air, expected):
    rng = np.random.default_rng(0)
    for number in range(60):
        voxels = rng.normal(40 + 30 * (number % 2), 5, (6, 6, 6)).astype(np.float32)
        voxels[0] = air
        save_volume(tmp_path / "ab"[number % 2] / f"{number}.nii", voxels)
    keys = yaml.safe_load(check_with_roles(str(tmp_path), ["data.label.positive=b"]).first_scenario)
    assert keys["data"]["prepare"] == {"normalise": expected}
    assert "steps" in keys["training"]


def test_the_users_own_scaling_is_kept(tmp_path):
    write_sites(tmp_path, organ, gains=(1, 0.75, 0.5))
    check = check_with_roles(str(tmp_path), [ILL, "data.prepare.normalise=channel"])
    assert yaml.safe_load(check.first_scenario)["data"]["prepare"] == {"normalise": "channel"}


def test_bit_depths_are_evened_out_alike_in_training_and_in_an_exported_model(tmp_path):
    dataset = read(write_sites(tmp_path, density, (BYTES, TWELVE_BITS, (1023, np.uint16))))
    rows = np.arange(len(dataset))
    fitted = fit_preprocessing(dataset, [rows], Preparation(normalise="bit-depth"))
    features = fitted.features(rows)
    expected = np.where(dataset.labels, 0.1, -0.1) / np.hypot(0.1, 0.03)
    np.testing.assert_allclose(features.mean(axis=1), expected, atol=0.08)

    measured = torch.tensor(dataset.measurements.astype(np.float32))
    exported = torch.export.export(PreprocessingModel(fitted, torch.nn.Identity()), (measured,))
    np.testing.assert_allclose(exported.module()(measured), features, atol=1e-5)


def test_the_dictionary_shows_the_intensities_of_each_site(tmp_path):
    dataset = read(write_sites(tmp_path, density, gains=(1, 1, 0.5)))
    by_site = image_figures(dataset, Preparation())["intensities"]
    means = [figures["mean"] for figures in by_site.values()]
    assert means == pytest.approx([0.45 * 255, 0.45 * 255, 0.225 * 255], abs=1)
    assert by_site["c"]["highest"] == dataset.measurements[dataset.sites == 2].max()


@pytest.mark.parametrize("draw", [organ, lesion])
@pytest.mark.parametrize(("inverted", "expected"), [("a", "a"), ("c", "c"), ("ac", "b")])
def test_the_site_whose_images_are_negatives_is_found(tmp_path, draw, inverted, expected):
    assert find_inverted_sites(read(write_sites(tmp_path, draw, inverted=inverted))) == [expected]


@pytest.mark.parametrize("seed", range(6))
def test_smooth_images_without_a_common_layout_are_no_negatives(tmp_path, seed):
    rng = np.random.default_rng(seed)

    def gradient(_, __):
        return 0.5 + np.tensordot(rng.normal(0, 0.01, 2), np.mgrid[-8:8, -8:8], 1)

    assert find_inverted_sites(read(write_sites(tmp_path, gradient))) == []


def test_mirrored_images_are_no_negatives(tmp_path):
    rng = np.random.default_rng(0)
    for number in range(60):
        site, pixels = number % 3, rng.integers(0, 30, (16, 16), np.uint8)
        pixels[:, : rng.integers(5, 8)] += 150
        path = tmp_path / "abc"[site] / "xy"[number % 2] / f"{number}.png"
        save_picture(path, pixels if site else pixels[:, ::-1])
    assert find_inverted_sites(read(tmp_path)) == []


def test_an_inverted_site_stops_the_check_until_it_is_confirmed(tmp_path):
    folder = str(write_sites(tmp_path, organ, inverted="c"))
    stopped = check_with_roles(folder, [ILL])
    assert (stopped.first_scenario, [stop[:2] for stop in stopped.stops]) == ("", ["c:"])
    confirmed = check_with_roles(folder, [ILL, "data.confirmed=[c]"])
    assert yaml.safe_load(confirmed.first_scenario)["data"]["confirmed"] == ["c"]
