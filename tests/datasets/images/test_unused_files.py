"""Images and masks are read or refused, and never skipped as stray files."""

import nibabel
import numpy as np
import pytest
from PIL import Image

from tests.support.image_files import (
    class_folders,
    image,
    read,
    refused,
    save_pairs,
    save_picture,
    scans,
)

pytestmark = pytest.mark.slow

IMAGES, MASKS = scans()
DICOM = bytes(128) + b"DICM" + bytes(40)


def write(path, content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


@pytest.mark.parametrize("suffix", ["tif", "TIFF", "bmp"])
def test_a_site_may_save_another_format(tmp_path, suffix):
    expected = read(class_folders(class_folders(tmp_path / "png", ["a"]), ["b"]))
    mixed = read(class_folders(class_folders(tmp_path / "mixed", ["a"]), ["b"], suffix=suffix))
    assert mixed.site_names == ("a", "b")
    assert (mixed.measurements == expected.measurements).all()


@pytest.mark.parametrize(
    ("suffix", "kind"), [("bmp", "u1"), ("bmp", "?"), ("tif", "?"), ("tif", ">u2"), ("tif", "i4")]
)
def test_masks_may_be_tiff_or_bmp(tmp_path, suffix, kind):
    save_pairs(tmp_path, "images/{}.png", f"masks/{{}}.{suffix}", IMAGES, MASKS.astype(kind))
    assert (read(tmp_path).targets == MASKS).all()


def test_a_tiff_keeps_its_16_bits_and_is_turned_upright(tmp_path):
    pixels = np.arange(120, dtype=np.uint16).reshape(12, 10) * 500
    save_picture(class_folders(tmp_path) / "healthy/!.tif", np.rot90(pixels), tiffinfo={274: 6})
    dataset = read(tmp_path)
    assert (image(dataset, 0)[0] == pixels).all()
    assert not any("resized" in remark for remark in dataset.remarks)


@pytest.mark.parametrize("pixels", [np.float32(0.5), np.int32(-1000), np.int32(70_000)])
def test_a_tiff_whose_values_do_not_fit_is_refused(tmp_path, pixels):
    save_picture(class_folders(tmp_path) / "ill/odd.tif", np.full((12, 10), pixels))
    with refused("odd.tif: expected pixels that are integers"):
        read(tmp_path)


def test_a_tiff_with_several_pages_is_refused(tmp_path):
    first, second = map(Image.fromarray, IMAGES[:2])
    path = class_folders(tmp_path) / "ill/stack.tif"
    save_picture(path, first, save_all=True, append_images=[second])
    with refused("stack.tif: expected one picture"):
        read(tmp_path)


def test_a_tiff_and_its_conversion_are_not_two_patients(tmp_path):
    with refused("two files for one case"):
        read(class_folders(class_folders(tmp_path), suffix="tif"))


@pytest.mark.parametrize("name", ["c/ill/1.dcm", "c/ill/IM0001", "a/ill/1.2.840.7", "a/ill/x.nrrd"])
def test_images_that_cannot_be_read_are_refused(tmp_path, name):
    write(class_folders(tmp_path, ["a", "b"]) / name, DICOM)
    with refused("images cannot be read; convert"):
        read(tmp_path)


@pytest.mark.parametrize("name", ["c/ill/1.czi", "c/ill/1.npy", "c/1.mat", "c/scans.zip"])
def test_a_site_with_only_files_of_an_unknown_format_is_refused(tmp_path, name):
    write(class_folders(tmp_path, ["a", "b"]) / name, b"?")
    with refused(f"{tmp_path / name}: its folder has no image that can be read"):
        read(tmp_path)


@pytest.mark.parametrize("suffix", ["nrrd", "npy"])
def test_an_image_is_no_conversion_of_its_unreadable_mask(tmp_path, suffix):
    save_pairs(tmp_path, "a/images/{}.png", "a/masks/{}.png", IMAGES, MASKS)
    save_picture(tmp_path / "b/images/00.png", IMAGES[0])
    write(tmp_path / f"b/masks/00.{suffix}", b"?")
    with refused(f"00.{suffix}: "):
        read(tmp_path)


def test_notes_and_by_products_are_skipped(tmp_path):
    class_folders(tmp_path, ["a", "b"])
    for name in ("all.zip", "a/all.zip", "a/ill/features.npy", "c/ill/none.txt", "code/train.py"):
        write(tmp_path / name, b"?")
    assert len(read(tmp_path)) == 48


def test_a_jpeg_that_a_browser_has_named_jfif_is_read(tmp_path):
    assert len(read(class_folders(class_folders(tmp_path, ["a"]), ["b"], suffix="jfif"))) == 48


def test_a_folder_of_dicom_alone_gets_the_same_advice(tmp_path):
    write(tmp_path / "1.dcm", DICOM)
    with refused("DICOM images cannot be read"):
        read(tmp_path)


def test_an_original_may_stay_next_to_its_conversion(tmp_path):
    write(class_folders(tmp_path, ["a", "b"]) / "a/ill/1.dcm", DICOM)
    write(tmp_path / "overview.gif", b"GIF89a")
    assert len(read(tmp_path)) == 48


@pytest.mark.parametrize(
    ("images", "masks", "unclaimed"),
    [
        ("{}.png", "{}_mask.png", "00_mask_1.png"),
        ("images/{}.png", "masks/{}.png", "masks/99.png"),
        ("a/images/{}.png", "a/masks/{}.png", "b/masks/00.png"),
    ],
)
def test_a_mask_that_no_image_claims_is_refused(tmp_path, images, masks, unclaimed):
    save_picture(save_pairs(tmp_path, images, masks, IMAGES, MASKS) / unclaimed, MASKS[1])
    with refused(f"{tmp_path / unclaimed}: no image claims this mask"):
        read(tmp_path)


@pytest.mark.parametrize(
    ("images", "masks"),
    [
        ("SITE/images/{}.png", "SITE/masks/{}.png"),
        ("images/SITE/{}.png", "masks/SITE/{}.png"),
        ("SITE/train/{}.png", "SITE/train/{}_mask.png"),
    ],
)
def test_a_site_without_masks_is_refused(tmp_path, images, masks):
    for site in "ab":
        save_pairs(tmp_path, *(n.replace("SITE", site) for n in (images, masks)), IMAGES, MASKS)
    for site in ("a", "test"):  # a case that awaits its mask, and the test set of a challenge
        save_picture(tmp_path / images.replace("SITE", site).format(99), IMAGES[0])
    assert len(read(tmp_path)) == 40
    save_picture(tmp_path / images.replace("SITE", "c").format(99), IMAGES[0])
    with refused("the site 'c' has images"):
        read(tmp_path)


def save_scaled_masks(root, masks):
    volumes, _ = scans(size=(8, 8, 8))
    save_pairs(root, "images/{}.nii", "masks/{}.nii", volumes, masks)
    for number, mask in enumerate(masks):
        volume = nibabel.Nifti1Image(mask, np.eye(4), dtype=np.uint8)
        nibabel.save(volume, root / f"masks/{number:02}.nii")
    return root


def test_labels_that_nibabel_has_scaled_into_bytes_are_read(tmp_path):
    masks = np.random.default_rng(0).integers(0, 14, (20, 8, 8, 8)).astype(np.float32)
    dataset = read(save_scaled_masks(tmp_path, masks))
    assert np.abs(nibabel.load(tmp_path / "masks/00.nii").get_fdata() - masks[0]).max() > 0.02
    assert (dataset.targets == masks).all()
    with refused("expected one label"):
        read(save_scaled_masks(tmp_path, masks / 2))
