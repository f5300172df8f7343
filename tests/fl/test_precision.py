"""Rounding to the grid, and what the arithmetic in float64 shares with that in float32."""

import math
from dataclasses import replace
from functools import partial

import numpy as np
import pytest
import torch

from tclearn.fl.aggregation.rules import squared_distances
from tclearn.fl.data import Samples
from tclearn.fl.evaluation.scoring import tally
from tclearn.fl.models.cnn import convolutions
from tclearn.fl.models.model import ModelSpec, describe_net, flatten, initial_weights, scores
from tclearn.fl.models.net_building import build_net
from tclearn.fl.models.unet import UNet
from tclearn.fl.precision import GRID_STEP, draw_normal, round_to_grid
from tclearn.fl.tasks import TASKS
from tclearn.fl.training.by_autograd import make_adam
from tclearn.fl.training.learning import learn
from tclearn.fl.training.spec import ALL_ROWS, TrainingSpec


def make_cnn(*shape):
    return describe_net(build_net("cnn", partial(convolutions, shape, (4, 6), 2), shape, (2,)))


def make_unet(norm, *shape):
    net = build_net("unet", partial(UNet, shape, (3, 4), 2, norm), shape, (2, *shape[1:]))
    return describe_net(net, TASKS["segmentation"])


MODELS = {
    "logistic": partial(ModelSpec, "logistic", 7, 2),
    "he": partial(ModelSpec, "mlp", 7, 2, (5,), "he"),
    "cnn of series": partial(make_cnn, 2, 9),
    "cnn": partial(make_cnn, 1, 6, 6),
    "unet": partial(make_unet, "batch", 1, 8, 8),
    "unet of volumes": partial(make_unet, "group", 2, 4, 4, 4),
}


def draw_samples(spec, count=12):
    rng = np.random.default_rng(0)
    features = rng.standard_normal((count, spec.input_count), np.float32)
    masks = None if spec.task.has_classes else rng.integers(2, size=(count, *spec.output_shape[1:]))
    return Samples(features, rng.integers(2, size=count), targets=masks)


@pytest.mark.parametrize("count", [1, 2, 3, 4, 10, 64])
def test_the_last_bits_of_a_mean_of_rounded_values_drop_out(count):
    means = torch.arange(-500, 500).double() * GRID_STEP / count
    rounded = round_to_grid(means - 1e-16)
    assert rounded.numpy().tobytes() == round_to_grid(means + 1e-16).numpy().tobytes()
    assert (rounded - means).abs().max() < 0.51 * GRID_STEP


def test_float32_and_a_weight_that_has_not_moved_keep_their_values():
    weights = torch.tensor([1e-9, -0.0123, 7.7])
    assert round_to_grid(weights) is weights
    assert round_to_grid(weights.double() + 1e-15, weights).equal(weights)


def test_a_diverged_result_has_the_same_bytes_everywhere():
    values = torch.tensor([-math.nan, math.nan, 1e39, -1e308, -0.0], dtype=torch.float64)
    expected = np.float32([math.nan, math.nan, math.inf, -math.inf, 0])
    assert round_to_grid(values).numpy().tobytes() == expected.tobytes()


@pytest.mark.parametrize("shape", [(1,), (15,), (16,), (17,), (2, 31), (64, 50)])
def test_a_seed_keeps_its_normal_draws(shape):
    ours, theirs = torch.Generator().manual_seed(3), torch.Generator().manual_seed(3)
    for _ in range(2):  # the second draw shows that the first has used as many numbers
        expected = torch.randn(shape, generator=theirs).double()
        assert draw_normal(shape, ours, torch.float64).allclose(expected, atol=1e-5)


@pytest.mark.parametrize("name", MODELS)
@pytest.mark.parametrize("keys", [{"momentum": 0.5}, {"steps": 2}, {"batch_size": ALL_ROWS}])
def test_first_and_trained_weights_differ_from_those_of_float32_only_by_rounding(name, keys):
    plain = MODELS[name]()
    training = replace(TrainingSpec(1, 8, 0.1), **keys)
    results = []
    for spec in plain, replace(plain, is_portable=True):
        first = flatten(initial_weights(spec, 2**62 + 5))[None]
        results.append((first, learn(spec, first, [draw_samples(spec)], np.uint64([1]), training)))
    torch.testing.assert_close(*results, atol=1e-5, rtol=0)


def test_the_likelihood_of_masks_is_summed_in_float64():
    spec = replace(MODELS["unet"](), is_portable=True)
    weights, samples = initial_weights(spec, 0), draw_samples(spec, 1)
    outputs = scores(spec, weights, torch.tensor(samples.features))
    expected = spec.task.loss(outputs.double(), torch.tensor(samples.truth))
    assert tally(spec, weights, samples, "likelihood").item() == expected.item()


def test_adam_does_not_enlarge_a_rounded_zero():
    weights = torch.zeros(2, dtype=torch.float64)
    step = make_adam([weights], [0.0], TrainingSpec(1, 1, 0.1, optimizer="adam"))
    step([torch.tensor([1e-16, 1e-10], dtype=torch.float64)])
    assert weights.sign().tolist() == [0, -1]


def test_the_distance_of_two_updates_depends_on_no_other_update():
    updates = torch.from_numpy(np.random.default_rng(0).normal(size=(9, 530)))
    distances = squared_distances(updates)
    assert distances.allclose((updates[:, None] - updates).square().sum(2))
    assert squared_distances(updates[3:]).equal(distances[3:, 3:])
