"""`predict` reads image files as the run did."""

import itertools

import nibabel
import numpy as np
import pandas as pd
import pytest
from PIL import Image

import tclearn
from tclearn.fl.data.images.new_images import read_new_image, restore_mask
from tests.support.image_files import read, refused, save_picture, save_volume, scan
from tests.support.program import called, one_object

pytestmark = pytest.mark.slow

TURNED = np.array([[0, -1, 0, 0], [0, 0, 1, 0], [-1, 0, 0, 0], [0, 0, 0, 1.0]])
COUNT = 30


def train(folder, data, **keys):
    training = {"scheme": "fedavg", "baselines": "none", "optimizer": "adam", "batch_size": 2}
    scenario = {"scenario": "s", "hospitals": 1, "rounds": 1, "signature": "Ed25519"}
    scenario |= {"training": training | {"learning_rate": 0.01}, "validation": {"checks": []}}
    run = tclearn.run({**scenario, "data": data, **keys}, folder / "run")
    return run.model(), pd.read_csv(folder / "run/test-set/predictions.csv")


def save_image(path, kind, number):
    rng = np.random.default_rng(number)
    pixels = rng.integers(0, 256, (8 + number % 3, 10, 3), np.uint8)
    if kind == "volume":
        return save_volume(path.with_suffix(".nii.gz"), pixels, TURNED if number % 3 else None)
    if kind == "turned jpeg":
        exif = Image.Exif()
        exif[0x0112] = 1 + number % 8
        return save_picture(path.with_suffix(".jpg"), pixels, exif=exif)
    grey = pixels[..., 0]
    own = {"grey": grey, "colour": pixels, "16 bits": grey * np.uint16(200)}[kind]
    return save_picture(path.with_suffix(".png"), own if number % 3 else grey)


@pytest.mark.parametrize("kind", ["grey", "colour", "16 bits", "turned jpeg", "volume"])
def test_the_test_files_get_the_stored_predictions(tmp_path, kind):
    paths = [save_image(tmp_path / f"scans/{n % 2}/{n:02}", kind, n) for n in range(COUNT)]
    paths.sort()
    model, stored = train(tmp_path, str(tmp_path / "scans"), model="logistic")
    files = [paths[row - 1] for row in stored.row]
    assert stored.probability_1.std() > 0.01
    np.testing.assert_allclose(model.predict(files)[:, 1], stored.probability_1, atol=1e-5)
    assert model.predict(str(files[0])).shape == (1, 2)
    trained_on = read(tmp_path / "scans").measurements
    np.testing.assert_array_equal(model.tensor(paths).flatten(1), trained_on)
    _, out, _ = called(
        "export-model", tmp_path / "run", "--out", tmp_path / "m.safetensors", "--json"
    )
    assert ("RAS" if kind == "volume" else "RGB") in one_object(out)["preprocessing"]["layout"]


def test_a_table_of_paths_is_predicted_and_other_kinds_of_image_are_refused(tmp_path):
    paths = [save_image(tmp_path / str(number), "grey", number) for number in range(COUNT)]
    frame = pd.DataFrame({"file": [path.name for path in paths], "y": np.arange(COUNT) % 2})
    frame.to_csv(tmp_path / "t.csv", index=False)
    data = {"source": str(tmp_path / "t.csv"), "image": "file", "label": "y"}
    model, stored = train(tmp_path, data, model="logistic")
    for given in (tmp_path / "t.csv", frame.assign(file=paths)):
        risks = model.predict(given).numpy()[stored.row - 1, 1]
        np.testing.assert_allclose(risks, stored.probability_1, atol=1e-5)
    for kind, problem in {"colour": "channels", "16 bits": "8 bits", "volume": "pictures"}.items():
        with refused(problem):
            model.predict(save_image(tmp_path / "new", kind, 1))


@pytest.mark.parametrize("suffix", ["nii.gz", "png"])
def test_masks_of_cases_with_two_files_have_the_stored_dice(tmp_path, suffix):
    rng, masks = np.random.default_rng(0), []
    for number in range(COUNT):
        size = (8, 9 + (number == 0)) if suffix == "png" else (8, 9 - number % 2, 6)
        pixels, mask = scan(rng, size)
        masks.append(mask)
        files = {"imagesTr/c{:02}_0000": pixels, "imagesTr/c{:02}_0001": 255 - pixels}
        for name, values in {**files, "labelsTr/c{:02}": mask}.items():
            path = tmp_path / f"scans/{name.format(number)}.{suffix}"
            save_picture(path, values) if suffix == "png" else save_volume(path, values, TURNED)
    model, stored = train(
        tmp_path,
        str(tmp_path / "scans"),
        task="segmentation",
        model={"kind": "unet", "channels": [8]},
        rounds=3,
    )
    predicted = model.predict(sorted((tmp_path / "scans/imagesTr").iterdir()))
    assert [mask.shape for mask in predicted] == [mask.shape for mask in masks]
    pairs = [(predicted[row - 1].numpy(), masks[row - 1]) for row in stored.row]
    dice = [2 * (ours & true).sum() / (ours.sum() + true.sum()) for ours, true in pairs]
    assert min(dice) > 0.5
    np.testing.assert_allclose(dice, stored.filter(like="dice").iloc[:, 0], atol=1e-5)


def test_a_mask_returns_to_each_of_the_48_orientations(tmp_path):
    voxels = np.arange(1, 25, dtype=np.uint8).reshape(2, 3, 4)
    for axes in itertools.permutations(range(3)):
        for signs in itertools.product((1, -1), repeat=3):
            path = save_volume(tmp_path / "a.nii", voxels, np.diag([*signs, 1.0])[:, [*axes, 3]])
            (padded,) = read_new_image((path,), (1, 5, 5, 5), 1)
            canonical = nibabel.as_closest_canonical(nibabel.load(path, mmap=False)).get_fdata()
            np.testing.assert_array_equal(padded[padded > 0], canonical.ravel())
            np.testing.assert_array_equal(restore_mask(padded, path), voxels)
    with pytest.warns(UserWarning, match="background"):
        cropped = restore_mask(read_new_image((path,), (1, 3, 2, 1), 1)[0], path)
    assert (cropped == voxels).sum() == np.count_nonzero(cropped) == 6
