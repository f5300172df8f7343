"""Masks mean what a viewer shows, and lie on the grid of their image."""

import struct
import zlib

import nibabel
import numpy as np
import pytest
from PIL import Image

from tclearn.datasets.images.label_shares import count_labels
from tclearn.datasets.prediction.unlike_images import describe_differences
from tests.support.image_files import (
    class_folders,
    describe,
    read,
    refused,
    save_pairs,
    save_picture,
    save_volume,
    scans,
)

pytestmark = pytest.mark.slow

IMAGES, MASKS = scans()
MASKS[::3] = 0
BLACK, WHITE, RED, GREEN = (0, 0, 0), (255, 255, 255), (128, 0, 0), (0, 128, 0)


def with_masks(root, masks):
    return save_pairs(root, "images/{}.png", "masks/{}.png", IMAGES, masks)


def indexed(codes, *colours, transparent=None):
    picture = Image.fromarray(codes)
    picture.putpalette([part for colour in colours for part in colour])
    if transparent is not None:
        picture.info["transparency"] = transparent
    return picture


def painted(mask, *colours):
    return np.uint8(colours)[mask]


@pytest.mark.parametrize(
    ("paint", "name"),
    [
        (lambda _, mask: indexed(1 - mask, WHITE, BLACK), "255"),
        (lambda _, m: indexed(1 - m, WHITE, BLACK) if m.any() else indexed(m, BLACK), "255"),
        (lambda n, m: indexed(m, BLACK, RED) if n % 2 else indexed(1 - m, RED, BLACK), "#800000"),
        (lambda n, mask: indexed(mask, BLACK, WHITE) if n % 2 else 255 * mask, "255"),
        (lambda _, mask: indexed(1 - mask, RED, GREEN, transparent=1), "#800000"),
        (lambda _, mask: indexed(mask, WHITE, BLACK, transparent=0), "1"),
        (lambda _, mask: painted(mask, (*WHITE, 0), (*WHITE, 255)), "255"),
        (lambda _, mask: painted(mask, (*GREEN, 0), (*RED, 100)), "#800000"),
        (lambda _, mask: painted(mask, (*BLACK, 0), (*BLACK, 255)), "#000000"),
        (lambda _, mask: painted(mask, (*BLACK, 255), (*RED, 255)), "#800000"),
        (lambda _, mask: painted(mask, (255, 0), (255, 255)), "255"),
        (lambda _, mask: 1000 * mask.astype(np.uint16), "1000"),
    ],
)
def test_the_lesion_is_what_a_viewer_shows(tmp_path, paint, name):
    dataset = read(with_masks(tmp_path, [paint(*each) for each in enumerate(MASKS)]))
    assert np.array_equal(dataset.targets, MASKS)
    assert dataset.target_names == ("background", name)


def test_one_palette_that_only_colours_the_labels_keeps_their_numbers(tmp_path):
    masks = MASKS.copy()
    masks[:, 0, 0] = 2
    with_masks(tmp_path, [indexed(each, BLACK, RED, GREEN) for each in masks])
    dataset = read(describe(tmp_path, labels={"background": 0, "liver": 1, "cyst": 2}))
    assert np.array_equal(dataset.targets, masks)
    assert (dataset.target_names, dataset.remarks) == (("background", "liver", "cyst"), ())


def test_earlier_runs_keep_the_index_and_ignore_transparency(tmp_path):
    with_masks(tmp_path, [indexed(1 - each, WHITE, BLACK) for each in MASKS])
    assert np.array_equal(read(tmp_path, semantics=2).targets, 1 - MASKS)
    with_masks(tmp_path, [painted(each, (*WHITE, 0), (*WHITE, 255)) for each in MASKS])
    assert read(tmp_path, semantics=2).targets.all()


@pytest.mark.parametrize(
    ("odd", "problem"),
    [
        (painted(MASKS[1], (*BLACK, 0), (*BLACK, 255)), "has black on a transparent background"),
        (indexed(MASKS[1], BLACK, RED), "01.png shows as #800000; save all masks with one palette"),
    ],
)
def test_masks_that_disagree_are_refused(tmp_path, odd, problem):
    save_picture(with_masks(tmp_path, MASKS) / "masks/01.png", odd)
    with refused(problem):
        read(tmp_path)


def test_a_smoothed_edge_goes_to_the_nearer_side(tmp_path):
    masks = painted(MASKS, (*RED, 0), (*RED, 255))
    masks[1, 0, :2, 3] = (100, 200)
    dataset = read(with_masks(tmp_path, masks))
    assert dataset.targets[1, 0, :2].tolist() == [0, 1]
    assert "such as '01.png', are partly transparent" in dataset.remarks[0]


def test_a_white_background_gets_a_remark_and_can_be_declared(tmp_path):
    (remark,) = read(with_masks(tmp_path, 255 - 255 * MASKS)).remarks
    assert remark.startswith("the label '255' covers most of the pixels (87.0 %)")
    dataset = read(describe(tmp_path, labels={"background": "#ffffff", "lesion": 0}))
    assert np.array_equal(dataset.targets, MASKS)
    assert (dataset.target_names, dataset.remarks) == (("background", "lesion"), ())


def test_a_single_inverted_mask_is_named(tmp_path):
    save_picture(with_masks(tmp_path, MASKS) / "masks/03.png", 1 - MASKS[3])
    (remark,) = read(tmp_path).remarks
    assert "such as that of '03.png': they may be inverted" in remark


def two_sites(root):
    """North has the labels 1 and 4, and south 1 and 3; its volumes are smaller, and get padded."""
    for site, value, depth in (("north", 4, 10), ("south", 3, 8)):
        images, masks = scans(10, (8, 8, depth))
        masks[:, 0, 0, :2] = value
        save_pairs(root / site, "images/{}.nii", "labels/{}.nii", images, masks)
    return root


def test_labels_are_counted_by_site_without_padding(tmp_path):
    dataset = read(two_sites(tmp_path))
    counts = count_labels(dataset)
    assert counts.names == ("background", "1", "3", "4")
    assert counts.by_site.tolist() == [[5740, 640, 0, 20], [4460, 640, 20, 0]]
    assert [each.partition(":")[0] for each in dataset.remarks[1:]] == [
        "the label '3' occurs only at 'south'",
        "the label '4' occurs only at 'north'",
    ]


def test_values_of_one_name_are_one_label(tmp_path):
    describe(two_sites(tmp_path) / "north", labels={"background": 0, "core": 1, "enhancing": 4})
    describe(tmp_path / "south", labels={"0": "background", "1": "core", "3": "enhancing"})
    dataset = read(tmp_path)
    assert dataset.target_names == ("background", "core", "enhancing")
    assert count_labels(dataset).by_site[:, 2].tolist() == [20, 20]
    assert "the values 3, 4 are one label, 'enhancing'" in dataset.remarks[1]


def test_the_masks_of_an_array_file_are_checked_too(tmp_path):
    np.savez(tmp_path / "x.npz", features=IMAGES, targets=2 - 2 * MASKS)
    large, unused = read(tmp_path / "x.npz").remarks
    assert "'2' covers most of the pixels" in large
    assert "no mask has the labels '1'" in unused


OBLIQUE = np.array([[-0.79, 0.1, 0, 90], [0.08, 0.99, 0, -120], [0, 0, 3, 40], [0, 0, 0, 1]])


def change(row, column, value):
    matrix = np.eye(4)
    matrix[row, column] = value
    return matrix


def oblique_volumes(root):
    for number, (voxels, mask) in enumerate(zip(*scans(size=(8, 9, 10)), strict=True)):
        save_volume(root / f"images/{number:02}.nii", voxels, OBLIQUE)
        save_volume(
            root / f"labels/{number:02}.nii", mask, OBLIQUE.round(3) + 1e-4 * np.eye(4, k=3)
        )
    return root / "labels/19.nii", mask


@pytest.mark.parametrize(
    ("moved", "problem"),
    [
        (change(0, 3, -4), "up to 4 voxels off the grid of its image, with another origin"),
        (change(1, 3, 0.5), "up to 0.5 voxels off"),
        (change(2, 2, 2), "up to 9 voxels off the grid of its image, with another voxel size"),
        (change(0, 1, 0.25), "up to 2 voxels off"),
        (change(0, 0, -1), "up to 7 voxels off"),
    ],
)
def test_a_mask_on_another_grid_is_refused(tmp_path, moved, problem):
    path, mask = oblique_volumes(tmp_path)
    save_volume(path, mask, OBLIQUE @ moved)
    with refused(f"19.nii: by its affine it lies {problem}"):
        read(tmp_path)
    assert len(read(tmp_path, semantics=2)) == 20


def test_a_mask_may_store_the_same_grid_in_another_order(tmp_path):
    path, _ = oblique_volumes(tmp_path)
    before = read(tmp_path)
    turned = nibabel.load(path, mmap=False).as_reoriented(np.array([[1, -1], [2, 1], [0, -1]]))
    nibabel.save(turned, path)
    assert np.array_equal(read(tmp_path).targets, before.targets)


def deep_colour_png(pixels):
    """Pillow cannot write this."""
    height, width, _ = pixels.shape
    lines = b"".join(b"\0" + line.astype(">u2").tobytes() for line in pixels)
    header = struct.pack(">IIBBBBB", width, height, 16, 2, 0, 0, 0)
    chunks = (b"IHDR" + header, b"IDAT" + zlib.compress(lines), b"IEND")
    return b"\x89PNG\r\n\x1a\n" + b"".join(
        struct.pack(">I", len(each) - 4) + each + struct.pack(">I", zlib.crc32(each))
        for each in chunks
    )


def test_colour_of_16_bits_gets_a_remark(tmp_path):
    (class_folders(tmp_path) / "ill/x.png").write_bytes(deep_colour_png(np.full((12, 10, 3), 4000)))
    assert "such as 'x.png', are colour pictures of 16 bits" in read(tmp_path).remarks[-1]


def test_colour_of_16_bits_is_unlike_pictures_of_8(tmp_path):
    shallow = read(class_folders(tmp_path)).image_profile
    path = tmp_path / "ill/x.png"
    path.write_bytes(deep_colour_png(np.full((12, 10, 3), 4000)))
    for profile, count in ((shallow, 1), (read(tmp_path).image_profile, 0)):
        remarks = describe_differences([(path,)], profile, (3, 12, 10), 255, predicts_masks=False)
        assert len([*remarks]) == count


def test_masks_whose_labels_are_lost_with_their_depth_say_so(tmp_path):
    with_masks(tmp_path, MASKS)
    for number, mask in enumerate(MASKS):
        (tmp_path / f"masks/{number:02}.png").write_bytes(deep_colour_png(np.dstack([mask] * 3)))
    with refused("every mask is empty; they are colour pictures of 16 bits"):
        read(tmp_path)
