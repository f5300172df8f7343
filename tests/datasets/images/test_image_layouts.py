"""Folders of images and masks, as people arrange and name them."""

import numpy as np
import pytest

from tclearn.fl.data.dataset import FOR_G, FOR_T, FREE
from tests.support.image_files import (
    class_folders,
    read,
    refused,
    save_pairs,
    save_picture,
    save_volume,
    scans,
)

IMAGES, MASKS = scans()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("image_name", "mask_name"),
    [
        ("train/image/{}.png", "train/label/{}.png"),
        ("img/{}.png", "mask/{}.png"),
        ("images/{}.png", "annotations/{}.png"),
        ("Images/{}.png", "Ground Truth/{}.png"),
        ("JPEGImages/{}.png", "SegmentationClass/{}.png"),
        ("images/train/{}.png", "masks/train/{}.png"),
        ("images/ct/{}.png", "masks/ct/{}.png"),
        ("CT/{}.png", "GT/{}.png"),
        ("train/{}.png", "train_masks/{}_mask.png"),
        ("trainImages/{}.png", "trainLabels/{}.png"),
        ("{}.png", "masks/{}.png"),
        ("{}.png", "{}_mask.png"),
        ("lung_segmentation/{}.png", "lung_segmentation/mask-{}.png"),
        ("lung_segmentation/images/{}.png", "lung_segmentation/masks/{}.png"),
        ("images/ISIC_{}.png", "masks/ISIC_{}_segmentation.png"),
        ("images/label_{}.png", "masks/label_{}.png"),
        ("img/img{}.png", "label/label{}.png"),
        ("volume-{}.png", "segmentation-{}.png"),
        ("case_{}/imaging.png", "case_{}/segmentation.png"),
        ("{}/images/a.png", "{}/masks/a.png"),
        ("train_{}.png", "train_{}_anno.png"),
        ("Original/{}.png", "Ground Truth/{}.png"),
        ("CXR_png/{}.png", "masks/{}_mask.png"),
        ("raw/train/{}.png", "ManualMask/train/{}.png"),
        ("Task1-2_Input/ISIC_{}.png", "Task1_GroundTruth/ISIC_{}_segmentation.png"),
    ],
)
def test_each_image_gets_its_own_mask(tmp_path, image_name, mask_name):
    dataset = read(save_pairs(tmp_path, image_name, mask_name, IMAGES, 255 * MASKS))
    assert np.array_equal(dataset.measurements, IMAGES.reshape(20, -1))
    assert np.array_equal(dataset.targets, MASKS)
    assert (dataset.site_names, dataset.remarks) == ((), ())


@pytest.mark.parametrize(
    ("pattern", "sets"),
    [
        ("KINDs/SITE/SET", ("train", "val", "test")),
        ("SITE/SET_KINDs", ("train", "val", "test")),
        ("SITE/KINDsSET", ("Tr", "Va", "Ts")),
    ],
)
def test_sites_and_sets_may_lie_above_or_below_the_folder_of_masks(tmp_path, pattern, sets):
    images, masks = scans(24)
    expected = {}
    for number, (pixels, mask) in enumerate(zip(images, masks, strict=True)):
        site = ("TR", "VA")[number % 2]  # sites, although nnU-Net abbreviates its sets so
        folder = pattern.replace("SITE", site).replace("SET", sets[number % 3])
        save_picture(tmp_path / folder.replace("KIND", "image") / f"{number // 6}.png", pixels)
        save_picture(tmp_path / folder.replace("KIND", "label") / f"{number // 6}.png", mask)
        expected[pixels.tobytes()] = (site, (FREE, FOR_G, FOR_T)[number % 3], mask.tolist())
    dataset = read(tmp_path)
    rows = zip(dataset.measurements, dataset.sites, dataset.reserved, dataset.targets, strict=True)
    found = {x.tobytes(): (dataset.site_names[at], kept, y.tolist()) for x, at, kept, y in rows}
    assert found == expected


@pytest.mark.parametrize(
    "names", [("mask", "no_mask"), ("mask", "normal"), ("ct", "mri"), ("damask", "imagery")]
)
def test_classes_may_be_named_like_masks(tmp_path, names):
    dataset = read(save_pairs(tmp_path, *(f"{n}/{{}}.png" for n in names), IMAGES, 255 - IMAGES))
    assert (dataset.class_names, dataset.targets, dataset.remarks) == (names, None, ())


def test_a_class_that_looks_like_masks_is_named(tmp_path):
    dataset = read(save_pairs(tmp_path, "foto/{}.png", "umriss/{}.png", IMAGES, 255 * MASKS))
    assert dataset.remarks[0].startswith("the class 'umriss' seems to hold masks")


def test_a_stray_mask_is_no_image_of_its_class(tmp_path):
    save_picture(class_folders(tmp_path) / "ill/1_mask.png", MASKS[0])
    dataset = read(tmp_path)
    assert (len(dataset), dataset.class_names) == (24, ("healthy", "ill"))
    assert "are skipped (1): 'ill/1_mask.png'" in dataset.remarks[0]


def test_masks_that_match_no_image_are_no_class(tmp_path):
    with refused("no image has a mask in it"):
        read(save_pairs(tmp_path, "image/a{}.png", "label/b{}.png", IMAGES, 255 - IMAGES))


@pytest.mark.parametrize(
    "names", [("raw/a{}.png", "label/b{}.png"), ("{}/{}_t1.png", "{}/{}_seg.png")]
)
def test_files_that_are_evidently_masks_are_never_classified(tmp_path, names):
    with refused("are masks, but no image has a mask of its name"):
        read(save_pairs(tmp_path, *names, IMAGES, MASKS))


def test_the_usual_folders_are_preferred_and_others_are_not_guessed_between(tmp_path):
    save_pairs(tmp_path, "images/{}.png", "masks/{}.png", IMAGES, MASKS)
    save_pairs(tmp_path, "scans/{}.png", "gt/{}.png", 255 - IMAGES, 1 - MASKS)
    assert np.array_equal(read(tmp_path).targets, MASKS)
    (tmp_path / "masks").rename(tmp_path / "seg")
    with refused("are two files for one case"):
        read(tmp_path)


def test_earlier_runs_keep_their_classes(tmp_path):
    save_pairs(tmp_path, "image/{}.png", "label/{}.png", IMAGES, MASKS)
    assert read(tmp_path, semantics=2).class_names == ("image", "label")


@pytest.mark.slow
def test_one_huge_volume_is_named_before_any_is_decoded(tmp_path):
    save_pairs(tmp_path, "images/{}.nii", "labels/{}.nii", *scans(size=(8, 8, 6)))
    for folder in ("labels", "images"):
        huge = save_volume(tmp_path / folder / "07.nii", np.zeros((40, 40, 40), np.uint8))
    assert read(tmp_path, size=(8, 8, 6)).image_shape == (1, 8, 8, 6)
    assert read(tmp_path, semantics=2).image_shape == (1, 40, 40, 40)
    huge.write_bytes(huge.read_bytes()[:400])  # only its header is left
    with refused("07.nii (40 x 40 x 40) is far larger than the other volumes") as refusal:
        read(tmp_path)
    assert str(refusal.value).endswith("data.image_size: [8, 8, 6]")


def test_a_minority_of_huge_volumes_is_counted(tmp_path):
    for prefix, count, size in (("a", 15, (8, 8, 6)), ("b", 5, (30, 30, 9))):
        names = (f"{folder}/{prefix}{{}}.nii" for folder in ("images", "labels"))
        save_pairs(tmp_path, *names, *scans(count, size))
    with refused("b00.nii (30 x 30 x 9) and 4 more are far larger"):
        read(tmp_path)


def test_sets_below_the_classes_are_no_classes(tmp_path):
    for number, pixels in enumerate(scans(24)[0]):
        folder = ("benign/train", "malign/train", "benign/test", "malign/test")[number % 4]
        save_picture(tmp_path / folder / f"{number}.png", pixels)
    dataset = read(tmp_path)
    assert (dataset.class_names, dataset.site_names) == (("benign", "malign"), ())
    assert [*map(bool, dataset.reserved)] == ["test" in name for name in dataset.image_names]
    assert read(tmp_path, semantics=8).class_names == ("test", "train")
    with refused("no classes"):
        read(tmp_path / "benign")


def test_masks_or_a_size_tell_many_channels_from_slices(tmp_path):
    path, (images, masks) = tmp_path / "a.npz", scans()
    features = np.stack([images] * 6, axis=1)
    np.savez(path, features=features, targets=masks)
    assert read(path).image_shape == (6, 8, 10)
    np.savez(path, features=features, labels=np.arange(20) % 2)
    assert "data.image_size: [8, 10]" in read(path).remarks[0]
    assert read(path, size=(8, 10)).image_shape == (6, 8, 10)
    assert read(path, size=(6, 8, 10)).remarks == ()
    with refused("not resized"):
        read(path, size=(4, 4))
