"""Folders and tables of PNG, JPEG and NIfTI files."""

import shutil
import sys

import nibabel
import numpy as np
import pytest
from PIL import Image

from tclearn.datasets.sources import read_described
from tclearn.datasets.tables.spec import TableSpec
from tclearn.fl.data import Preparation
from tclearn.fl.data.dataset import FOR_G, FOR_T, FREE
from tclearn.fl.data.preprocessing import fit_preprocessing
from tclearn.fl.errors import DataError
from tests.support.image_files import (
    class_folders,
    decathlon,
    image,
    read,
    refused,
    save_picture,
    save_volume,
    scan,
)
from tests.support.systems import needs_case, needs_links

pytestmark = pytest.mark.slow


def masked_pictures(root, paint=lambda mask: mask * 255):
    rng = np.random.default_rng(0)
    for number in range(20):
        pixels, mask = scan(rng, (8, 10))
        save_picture(root / "images" / f"{number:02}.jpg", pixels)
        save_picture(root / "masks" / f"{number:02}.png", paint(mask))
    return root


@pytest.mark.parametrize(
    ("above", "sites", "sets"),
    [
        ([""], (), None),
        (["unpacked"], (), None),
        (["Évry", "Gent"], ("Gent", "Évry"), None),
        (["train", "val", "Test"], (), {FREE, FOR_G, FOR_T}),
        (["a/train", "a/test", "b/train"], ("a", "b"), {FREE, FOR_T}),
        (["train/a", "test/a", "train/b"], ("a", "b"), {FREE, FOR_T}),
    ],
)
def test_folders_name_classes_sites_and_sets(tmp_path, above, sites, sets):
    dataset = read(class_folders(tmp_path, above))
    assert (len(dataset), dataset.image_shape) == (24 * len(above), (1, 12, 10))
    assert (dataset.class_names, dataset.site_names) == (("healthy", "ill"), sites)
    assert sets == (None if dataset.reserved is None else set(dataset.reserved.tolist()))
    assert dataset.measurements.dtype == np.uint8
    assert ((dataset.measurements[:, 0] >= 120) == dataset.labels).all()
    assert dataset.remarks == ()


def test_a_folder_for_each_site_gives_the_same_as_one_of_all(tmp_path):
    whole = read(class_folders(tmp_path, ["a", "b"]))
    apart, _, _ = read_described({site: tmp_path / site for site in "ab"}, None)
    assert apart.site_names == whole.site_names
    assert (apart.sites == whole.sites).all()
    assert (apart.measurements == whole.measurements).all()


def test_stray_files_change_nothing_and_visible_ones_are_named(tmp_path):
    clean = read(class_folders(tmp_path))
    for name in (".DS_Store", "ill/._1.png", "ill/Thumbs.db", "ill/notes.txt", "overview.png"):
        (tmp_path / name).write_text("stray")
    untidy = read(tmp_path)
    assert (untidy.measurements == clean.measurements).all()
    assert untidy.remarks == (
        "files outside the classes are skipped (1): 'overview.png'",
        "files of other types are skipped (1): 'ill/notes.txt'",
    )


def test_pictures_of_any_size_colour_and_depth_keep_their_brightness(tmp_path):
    class_folders(tmp_path)
    save_picture(tmp_path / "healthy/!0.png", np.full((30, 40), 51, np.uint8))
    save_picture(tmp_path / "healthy/!1.png", np.full((5, 5), 51 * 257, np.uint16))
    save_picture(tmp_path / "healthy/!2.png", np.full((12, 10, 4), 51, np.uint8))
    Image.new("RGB", (7, 7), (51, 51, 51)).convert("P").save(tmp_path / "healthy/!3.png")
    dataset = read(tmp_path)
    assert dataset.image_shape == (3, 12, 10)
    assert (dataset.measured(slice(4)) == 0.2).all()
    assert "5 x 5 to 30 x 40, and are resized to 12 x 10" in dataset.remarks[0]
    assert read(tmp_path, size=(6, 8)).image_shape == (3, 6, 8)


def test_a_photograph_is_turned_upright(tmp_path):
    upright = np.arange(120, dtype=np.uint8).reshape(12, 10)
    exif = Image.Exif()
    exif[0x0112] = 6
    save_picture(class_folders(tmp_path) / "healthy/!.png", np.rot90(upright), exif=exif)
    dataset = read(tmp_path)
    assert (image(dataset, 0) == upright).all()
    assert dataset.remarks == ()


def cut_short(path):
    path.write_bytes(path.read_bytes()[:90])


@pytest.mark.parametrize(
    ("spoil", "problem"),
    [
        (lambda root: cut_short(root / "ill/1.png"), "1.png: not a readable picture file"),
        (lambda root: (root / "ill/x.jpg").write_text("<html>"), "x.jpg: not a readable picture"),
        pytest.param(
            lambda root: (root / "ill/x.png").symlink_to("gone"),
            "x.png: a broken link",
            marks=needs_links,
        ),
        pytest.param(
            lambda root: (root / "ill/loop").symlink_to(root),
            "more than 4 levels of folders",
            marks=needs_links,
        ),
        (lambda root: shutil.rmtree(root / "ill"), "expected 2 to 256 folders of classes"),
        pytest.param(
            lambda root: shutil.copytree(root / "ill", root / "Ill"),
            "differ in spelling only",
            marks=needs_case,
        ),
        (lambda root: class_folders(root, ["site"], 1), "lie at different depths"),
        (lambda root: save_volume(root / "ill/x.nii", np.ones((2, 2, 2))), "found both"),
        (lambda root: Image.new("1", (17000, 16000)).save(root / "ill/x.png"), "x.png: "),
    ],
)
def test_a_faulty_folder_is_refused_with_the_cause(tmp_path, spoil, problem):
    spoil(class_folders(tmp_path))
    with refused(problem):
        read(tmp_path)


def test_a_folder_without_labels_or_images_is_refused(tmp_path):
    with refused("found no file that ends in .png"):
        read(tmp_path)
    with refused("the images have no labels"):
        read(class_folders(tmp_path) / "ill")
    with refused("cannot tell which folder of 'a/b' is the site"):
        read(class_folders(tmp_path / "deep", ["a/b"]))


def test_a_missing_library_is_named(tmp_path, monkeypatch):
    decathlon(tmp_path)
    monkeypatch.setitem(sys.modules, "nibabel", None)
    with pytest.raises(DataError, match=r"NIfTI files need another package: .* install nibabel"):
        read(tmp_path)


def test_the_decathlon_is_read_without_losing_a_voxel(tmp_path):
    dataset = read(decathlon(tmp_path))
    assert (len(dataset), dataset.image_shape) == (24, (1, 10, 8, 9))
    assert dataset.target_names == ("background", "box")
    assert (dataset.targets.reshape(24, -1).sum(axis=1) == 64).all()
    assert "are skipped (1): 'imagesTs/case_99.nii.gz'" in dataset.remarks[0]
    features = fit_preprocessing(dataset, [], Preparation()).features(np.arange(24))
    assert ((features > 1.5) == dataset.targets.reshape(24, -1)).all()
    for scaled, measured in zip(features, dataset.measurements, strict=True):
        inside = ~np.isnan(measured)
        assert (scaled[inside].mean(), scaled[inside].std()) == pytest.approx((0, 1), abs=1e-5)
        assert not scaled[~inside].any()


def test_cropping_says_what_it_cuts_off(tmp_path):
    dataset = read(decathlon(tmp_path), size=(4, 4, 4))
    lost = 24 * 64 - int(dataset.targets.sum())
    assert f"cuts off {lost} of 1,536 labelled voxels" in " ".join(dataset.remarks)
    with refused("data.image_size: expected 3 numbers"):
        read(tmp_path, size=(4, 4))


def test_a_volume_reads_the_same_in_any_orientation(tmp_path):
    before = read(decathlon(tmp_path))
    turn = np.array([[2, -1], [0, 1], [1, -1]])
    for folder in ("imagesTr", "labelsTr"):
        path = tmp_path / folder / "case_02.nii.gz"
        nibabel.save(nibabel.load(path).as_reoriented(turn), path)
        after = read(tmp_path)
        assert np.array_equal(after.measurements, before.measurements, equal_nan=True)
        assert (after.targets == before.targets).all()


def test_the_fourth_axis_of_a_volume_holds_its_channels(tmp_path):
    for number in range(20):
        voxels = np.ones((4, 5, 6, 2), np.int16) * np.int16([number, -7])
        affine = np.diag([1, 1, 1 + number, 1])
        save_volume(tmp_path / "images" / f"{number:02}_0000.nii", voxels, affine)
        save_volume(
            tmp_path / "labels" / f"{number:02}.nii.gz", np.eye(20, 6).reshape(4, 5, 6), affine
        )
    dataset = read(tmp_path)
    assert image(dataset, 3)[:, 0, 0, 0].tolist() == [3, -7]
    assert dataset.remarks == ("the voxels measure 1 x 1 x 1 to 1 x 1 x 20, and are not resampled",)


@pytest.mark.parametrize(
    ("name", "content", "problem"),
    [
        ("labelsTr/case_00.nii.gz", np.full((8, 8, 9), 0.5), "one label (0, 1, 2 …) for each"),
        ("labelsTr/case_00.nii.gz", np.ones((8, 8, 8)), "its image, 8 x 8 x 9, found 8 x 8 x 8"),
        ("labelsTr/case_00.nii.gz", np.arange(576.0).reshape(8, 8, 9), "more than 128 different"),
        ("labelsTr/case_00.nii", np.ones((8, 8, 9)), "are two files for one case"),
        ("imagesTr/case_01.nii.gz", np.ones((9, 8, 8, 2)), "expected 1 channels"),
        ("imagesTr/case_01.nii.gz", b"\x1f\x8b", "case_01.nii.gz: not a readable NIfTI file"),
        ("dataset.json", b"[1", 'expected JSON with "labels"'),
    ],
)
def test_a_faulty_volume_is_refused_with_the_cause(tmp_path, name, content, problem):
    path = decathlon(tmp_path) / name
    path.write_bytes(content) if isinstance(content, bytes) else save_volume(path, content)
    with refused(problem):
        read(tmp_path)


@pytest.mark.parametrize(
    ("paint", "name"),
    [
        (lambda mask: mask * 255, "255"),
        (lambda mask: mask > 0, "255"),
        (lambda mask: mask[..., None] * np.uint8([255, 0, 16]), "#ff0010"),
    ],
)
def test_masks_of_pictures_are_numbered_and_resized_without_new_labels(tmp_path, paint, name):
    dataset = read(masked_pictures(tmp_path, paint), size=(16, 20))
    assert dataset.target_names == ("background", name)
    assert (dataset.targets.reshape(20, -1).sum(axis=1) == 64).all()
    assert ((dataset.measured(slice(None)) > 0.4) == dataset.targets.reshape(20, -1)).mean() > 0.97


def test_masks_that_mark_one_thing_in_two_ways_are_refused(tmp_path):
    save_picture(masked_pictures(tmp_path) / "masks/07.png", np.ones((8, 10), np.uint8))
    with refused("07.png marks with 1, and "):
        read(tmp_path)


def test_channels_are_scaled_by_the_fitted_rows_alone(tmp_path):
    rng = np.random.default_rng(0)
    for number in range(20):
        pixels = rng.integers(0, [50 + 10 * number, 100, 1], (6, 6, 3)).astype(np.uint8)
        save_picture(tmp_path / "ab"[number // 10] / f"{number}.png", pixels)
    dataset, fitted_rows = read(tmp_path), [np.arange(3), np.arange(3, 8)]
    values = dataset.measured(slice(None)).reshape(20, 3, -1)
    mean, deviation = values[:8].mean(axis=(0, 2)), values[:8].std(axis=(0, 2))
    expected = (values - mean[:, None]) / np.where(deviation, deviation, 1)[:, None]
    for how, wanted in ((Preparation(), expected), (Preparation(scale=False), values)):
        features = fit_preprocessing(dataset, fitted_rows, how).features(np.arange(20))
        assert features == pytest.approx(wanted.reshape(20, -1), abs=1e-6)


def test_a_table_names_images_masks_and_patients(tmp_path):
    folder = read(masked_pictures(tmp_path))
    rows = [
        f"images\\{n:02}.jpg,{tmp_path}/masks/{n:02}.png,p{n // 2},some text" for n in range(20)
    ]
    table = tmp_path / "cases.csv"
    table.write_text("\n".join(["scan,truth,who,note", *rows]))
    spec = TableSpec("", patient="who", image="scan", mask="truth")
    listed = read(table, spec)
    assert (listed.measurements == folder.measurements).all()
    assert (listed.targets == folder.targets).all()
    assert len(set(listed.patients.tolist())) == 10
    (tmp_path / "images/05.jpg").unlink()
    with refused("cases.csv, line 7, column 'scan': there is no file"):
        read(table, spec)
