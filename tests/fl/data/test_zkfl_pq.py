"""The published experiment of ZKFL-PQ on our kernel: its first losses, and its collapse."""

import itertools

import numpy as np
import pytest
import torch

from tclearn.fl.data import Samples, zkfl_pq
from tclearn.fl.evaluation.scoring import evaluate, loss
from tclearn.fl.models.model import ModelSpec, initial_weights, unflatten
from tclearn.fl.training.kernel import stack_samples, train_slices
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec

pin()

SPEC = ModelSpec("mlp", 784, 4, (128, 64), "he")
PUBLISHED = (0.127, 0.0493, 0.0283)
"""Loss after the first rounds, in its table."""


def parts() -> list[Samples]:
    """Its five clients: the first 800 rows, divided as its code does."""
    data = zkfl_pq()
    generator, found = np.random.default_rng(42), [[np.zeros(0, np.int64)] for _ in range(5)]
    for label in range(4):
        rows = np.flatnonzero(data.labels[:800] == label)
        sizes = (generator.dirichlet(np.full(5, 0.5)) * len(rows)).astype(int)
        cuts = np.cumsum(sizes[:-1])
        for held, more in zip(found, np.split(generator.permutation(rows), cuts), strict=True):
            held.append(more)
    chosen = [np.concatenate(each) for each in found]
    features = data.measurements.astype(np.float32)
    return [Samples(features[rows], data.labels[rows]) for rows in chosen]


def start() -> torch.Tensor:
    """Its first model."""
    generator, found = np.random.default_rng(42), []
    for inputs, outputs in itertools.pairwise((784, 128, 64, 4)):
        weights = generator.normal(0, np.sqrt(2 / inputs), (inputs, outputs))
        found += [np.zeros(outputs), weights.T.ravel()]
    return torch.from_numpy(np.concatenate(found).astype(np.float32))


def test_the_published_experiment_comes_out_again() -> None:
    clients, data = parts(), zkfl_pq()
    assert sorted(map(len, clients)) == [73, 117, 144, 202, 264]  # as in its run
    unseen = Samples(data.measurements[800:].astype(np.float32), data.labels[800:])
    slices, how = stack_samples(SPEC, clients), TrainingSpec(3, 32, 0.01)
    model, losses = start(), list[float]()
    for number in range(4):
        keys = np.arange(5, dtype=np.uint64) + np.uint64(5 * number)
        updates = train_slices(SPEC, model.expand(5, -1), slices, keys, how) - model
        if number == 3:  # the attacker begins
            updates[3] = torch.randn(len(model), generator=torch.Generator().manual_seed(1)) * 50
        model = model + updates.mean(0)
        losses.append(loss(SPEC, unflatten(SPEC, model), unseen))
    assert losses[:3] == pytest.approx(PUBLISHED, rel=0.05)
    assert evaluate(SPEC, unflatten(SPEC, model), unseen, "accuracy") < 600_000  # it was 33 %


def test_a_start_for_rectifiers_is_normal_and_has_no_bias() -> None:
    weights = initial_weights(SPEC, 7)
    assert not weights["layers.00.bias"].any()
    spread = [float(weights[f"layers.{layer:02}.weight"].std()) for layer in range(3)]
    assert spread == pytest.approx([(2 / inputs) ** 0.5 for inputs in (784, 128, 64)], rel=0.1)
