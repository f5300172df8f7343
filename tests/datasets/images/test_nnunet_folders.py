"""The layout of nnU-Net: channels in separate files, their scaling, regions, and `ignore`."""

import json

import numpy as np
import pytest
import torch

from tclearn.datasets.prediction.pipeline import PreprocessingModel
from tclearn.fl.data import Preparation
from tclearn.fl.data.normalisation import remark_on_scaling
from tclearn.fl.data.preprocessing import fit_preprocessing
from tclearn.fl.tasks import TASKS
from tclearn.fl.tasks.segmentation import Region, Segmentation
from tests.support.image_files import describe, read, refused, save_pairs, save_volume, scans

SIZE = (8, 8, 8)
IMAGES, MASKS = scans(size=SIZE)
CT = 8.0 * IMAGES - 1000
ROWS = np.arange(20)


def nnunet(root, channels=(IMAGES,), masks=MASKS, suffix="nii", **keys):
    for number, images in enumerate(channels):
        name = f"imagesTr/case_{{}}_{number:04}.{suffix}"
        save_pairs(root, name, f"labelsTr/case_{{}}.{suffix}", images, () if number else masks)
    return describe(root, **keys)


@pytest.mark.parametrize(("suffix", "size"), [("nii.gz", SIZE), ("png", (8, 10))])
def test_the_files_of_a_case_are_its_channels(tmp_path, suffix, size):
    images, masks = scans(size=size)
    names = {"1": "ADC", "0": "T2"}
    dataset = read(nnunet(tmp_path, (images, 255 - images), masks, suffix, channel_names=names))
    assert (dataset.image_shape, dataset.channel_names) == ((2, *size), ("T2", "ADC"))
    expected = np.stack([images, 255 - images], axis=1)
    assert np.array_equal(dataset.measurements, expected.reshape(20, -1))
    assert np.array_equal(dataset.targets, masks)
    assert dataset.remarks == ()


@pytest.mark.parametrize(
    ("spoil", "problem"),
    [
        (lambda path: path.unlink(), "case_03_0000.nii: expected 2 files of channels"),
        (lambda path: path.rename(path.with_stem("case_03_0002")), "lacks the channel _0001"),
        (lambda path: save_volume(path, IMAGES[0], np.diag([2, 2, 2, 1])), "off the grid of case_"),
    ],
)
def test_channels_that_do_not_fit_are_refused(tmp_path, spoil, problem):
    spoil(nnunet(tmp_path, (IMAGES, IMAGES)) / "imagesTr/case_03_0001.nii")
    with refused(problem):
        read(tmp_path)


def test_what_the_description_does_not_cover_gets_a_remark(tmp_path):
    nnunet(tmp_path, channel_names={"0": "CT", "1": "PET"}, labels={"background": 0, "liver": 2})
    channels, labels = read(tmp_path).remarks
    assert "names the channels 'CT', 'PET', but the images have 1" in channels
    assert labels == "the masks contain '1', which dataset.json does not name"


def standardised(images):
    flat = images.reshape(len(images), -1).astype(float)
    return (flat - flat.mean(axis=1, keepdims=True)) / flat.std(axis=1, keepdims=True)


@pytest.mark.slow
@pytest.mark.parametrize("key", ["channel_names", "modality"])
def test_each_channel_is_scaled_as_its_name_says_in_training_and_afterwards(tmp_path, key):
    names = {"0": "CT", "1": "PET", "2": "noNorm"}
    dataset = read(nnunet(tmp_path, (CT, IMAGES, IMAGES), **{key: names}))
    tissue = CT[:5][MASKS[:5] > 0]
    clipped = CT.clip(*np.percentile(tissue, [0.5, 99.5])).reshape(20, -1)
    channels = [
        (clipped - tissue.mean()) / tissue.std(),
        standardised(IMAGES),
        IMAGES.reshape(20, -1),
    ]
    fitted = fit_preprocessing(dataset, [ROWS[:5]], Preparation())
    np.testing.assert_allclose(fitted.features(ROWS), np.hstack(channels), atol=1e-5)
    model = PreprocessingModel(fitted, torch.nn.Identity())
    json.dumps(model.preprocessing, allow_nan=False)
    served = model(torch.tensor(dataset.measurements))
    np.testing.assert_allclose(served, np.hstack(channels), atol=1e-5)


def test_ct_is_suggested_and_sums_of_hospitals_give_it_no_percentiles(tmp_path):
    dataset = read(nnunet(tmp_path, (CT,)))
    assert "set data.prepare.normalise to ct" in next(remark_on_scaling(dataset, None))
    assert not [*remark_on_scaling(dataset, "image")]
    how = Preparation("federated", "mean", normalise="ct")
    features = fit_preprocessing(dataset, [ROWS[:5], ROWS[5:9]], how).features(ROWS)
    tissue = CT[:9][MASKS[:9] > 0]
    np.testing.assert_allclose(
        features, (CT.reshape(20, -1) - tissue.mean()) / tissue.std(), atol=1e-5
    )


def sparse(root):
    """Only every second slice is annotated, and the first case has no label."""
    masks = MASKS.copy()
    masks[0] = 0
    masks[..., 1::2] = 2
    labels = {"background": 0, "liver": 1, "ignore": 2}
    return nnunet(root, (CT,), masks, labels=labels, channel_names={"0": "CT"})


def test_ignored_voxels_are_neither_learned_nor_scored(tmp_path):
    dataset = read(sparse(tmp_path)).with_task(TASKS["segmentation"])
    assert (dataset.target_names, dataset.output_shape) == (("background", "liver"), (2, *SIZE))
    assert dataset.labels.tolist() == [0] + [1] * 19
    task, plain, targets = dataset.task, TASKS["segmentation"], torch.tensor(dataset.targets)
    outputs = torch.tensor(np.random.default_rng(0).normal(size=(20, 2, *SIZE)), requires_grad=True)
    annotated = outputs[..., ::2].detach(), targets[..., ::2]
    loss = task.loss(outputs, targets)
    assert loss.item() == pytest.approx(plain.loss(*annotated).item())
    loss.backward()
    assert not outputs.grad[..., 1::2].any()
    assert np.array_equal(
        task.tally("dice", outputs.detach(), targets), plain.tally("dice", *annotated)
    )
    assert task.loss(outputs[..., 1::2], targets[..., 1::2]).isfinite()
    flipped = task.corrupt(dataset.targets, ROWS, dataset.output_shape, None)
    assert np.array_equal(flipped[..., ::2], 1 - dataset.targets[..., ::2])
    assert np.array_equal(flipped[..., 1::2], dataset.targets[..., 1::2])


def test_earlier_runs_learn_ignore_and_scale_ct_by_image(tmp_path):
    dataset = read(sparse(tmp_path), semantics=2).with_task(TASKS["segmentation"])
    assert dataset.target_names == ("background", "liver", "ignore")
    features = fit_preprocessing(dataset, [ROWS], Preparation()).features(ROWS)
    np.testing.assert_allclose(features, standardised(CT), atol=1e-5)


def test_regions_are_read_as_sets_of_labels(tmp_path):
    masks = MASKS.copy()
    masks[:, 0, 0, :2] = (2, 4)
    labels = {"background": 0, "whole": [1, 2, 4], "core": [2, 4], "enhancing": [4]}
    dataset = read(nnunet(tmp_path, masks=masks, labels=labels, regions_class_order=[1, 2, 4]))
    assert dataset.target_names == ("background", "1", "2", "enhancing")
    assert dataset.task.regions == (("whole", (1, 2, 3)), ("core", (2, 3)), ("enhancing", (3,)))
    assert dataset.remarks == ()


def test_the_dice_of_a_region_forgives_confusions_within_it():
    task = Segmentation(regions=(Region("whole", (1, 2)), Region("core", (2,))))
    truth = torch.tensor([[[1, 1, 2, 2, 0, 0]]])
    outputs = torch.eye(3)[torch.tensor([[[2, 1, 2, 0, 0, 0]]])].movedim(-1, 1)
    for name, expected in (("dice 1", 6 / 7), ("dice 2", 2 / 4), ("dice", (6 / 7 + 2 / 4) / 2)):
        assert task.score(name, task.tally(name, outputs, truth)) == int(expected * 1e6)
