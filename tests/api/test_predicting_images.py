"""`predict` reads image files as the run did."""

import itertools
import warnings

import nibabel
import numpy as np
import pandas as pd
import pytest
from PIL import Image

import tclearn
from tclearn.datasets.prediction.new_images import read_new_image, restore_mask
from tclearn.datasets.prediction.unlike_images import describe_differences, describe_mask_values
from tclearn.fl.data.image_profile import ImageProfile
from tests.support.image_files import read, refused, save_picture, save_volume, scan
from tests.support.program import called, one_object

pytestmark = pytest.mark.slow

TURNED = np.array([[0, -1, 0, 0], [0, 0, 1, 0], [-1, 0, 0, 0], [0, 0, 0, 1.0]])
COUNT = 30


def train(folder, data, **keys):
    training = {"scheme": "fedavg", "baselines": "none", "optimizer": "adam", "batch_size": 2}
    scenario = {"scenario": "s", "hospitals": 1, "rounds": 1, "signature": "Ed25519"}
    scenario |= {"training": training | {"learning_rate": 0.01}, "validation": {"checks": []}}
    settings = ["data.patient=each-row"]
    run = tclearn.run({**scenario, "data": data, **keys}, folder / "run", settings=settings)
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
    data = {"source": str(tmp_path / "t.csv"), "image": "file", "label": "y", "patient": "each-row"}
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


def list_warnings(function, given):
    with warnings.catch_warnings(record=True, action="always") as caught:
        function(given)
    return [str(warning.message) for warning in caught]


def save_scan(path, spacing, size=(6, 6, 4), turn=None):
    voxels = np.random.default_rng(list(path.name.encode())).random(size, np.float32)
    affine = np.diag([*spacing, 1.0])
    return save_volume(path, voxels, affine if turn is None else affine @ turn)


def test_volumes_with_other_voxels_or_more_of_them_get_one_warning(tmp_path):
    for number in range(COUNT):
        save_scan(tmp_path / f"scans/{number % 2}/{number}.nii", (1, 1, 2 + number % 3))
    data = {"source": str(tmp_path / "scans"), "image_size": [4, 4, 4]}
    model, _ = train(tmp_path, data, model="logistic")
    alike = [
        save_scan(tmp_path / "near.nii", (0.95, 1.05, 3.5)),
        save_scan(tmp_path / "turned.nii", (1, 1, 4), (4, 6, 6), TURNED),
    ]
    finer = save_scan(tmp_path / "finer.nii", (0.5, 1, 2), (12, 6, 4))
    coarser = save_scan(tmp_path / "coarser.nii", (1, 1, 5))
    larger = save_scan(tmp_path / "larger.nii", (1, 1, 2), (7, 6, 3))

    assert list_warnings(model.predict, alike) == []
    for function in (model.predict, model.tensor):
        spacing, size = list_warnings(function, [*alike, finer, coarser, larger])
        for part in ("finer.nii", "0.5 x 1 x 2", "1 x 1 x 2 to 1 x 1 x 4", "2 of 5"):
            assert part in spacing
        for part in ("larger.nii", "4 x 4 x 3", "7 x 6 x 3", "1 of 5"):
            assert part in size

    # The model of an earlier release knows only its own size.
    (size,) = describe_differences(
        [(finer,)], ImageProfile(), (1, 4, 4, 4), 1, predicts_masks=False
    )
    assert "12 x 6 x 4" in size


def test_pictures_of_another_depth_get_a_warning(tmp_path):
    rng = np.random.default_rng(0)

    def save(name, bits):
        pixels = rng.integers(0, 2**bits, (8, 8), np.uint8 if bits == 8 else np.uint16)
        return save_picture(tmp_path / f"{name}.png", pixels)

    for number in range(COUNT):
        save(f"scans/{number % 2}/{number}", 12)
    save_picture(tmp_path / "scans/0/black.png", np.zeros((8, 8), np.uint16))
    model, _ = train(tmp_path, str(tmp_path / "scans"), model="logistic")
    for bits in (11, 12, 13):
        assert list_warnings(model.predict, save("new", bits)) == []
    for bits in (8, 10, 14, 16):
        (warning,) = list_warnings(model.predict, save("new", bits))
        assert f" {bits} bits" in warning


def test_predicted_labels_count_from_zero_and_come_with_their_mapping(tmp_path):
    rng = np.random.default_rng(0)
    for number in range(COUNT):
        mask = rng.choice(np.array([0, 1, 4], np.uint8), (8, 8, 4))
        save_volume(tmp_path / f"scans/masks/{number}.nii", mask)
        image = save_volume(tmp_path / f"scans/images/{number}.nii", mask + rng.random(mask.shape))
    unet = {"kind": "unet", "channels": [8]}
    model, _ = train(tmp_path, str(tmp_path / "scans"), task="segmentation", model=unet)

    with pytest.warns(UserWarning, match=": 2 stands for 4$") as caught:
        assert model.predict([image, image]).max() == 2
    assert len(caught) == 1
    larger = save_scan(tmp_path / "larger.nii", (1, 1, 1), (9, 8, 4))
    assert sum("9 x 8 x 4" in text for text in list_warnings(model.predict, larger)) == 1


def test_the_mapping_of_masks_names_colours_and_united_values():
    (text,) = describe_mask_values(ImageProfile(mask_values=[[], ["1", "3"], ["#ff0000"]]))
    assert text.endswith(": 1 stands for 1 or 3, 2 stands for #ff0000")
