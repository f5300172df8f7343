"""Outputs come in bounded batches, once, and alike with any number of helpers."""

import pickle
from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest
import torch
from torch import nn

from tclearn.fl.data import Samples
from tclearn.fl.defences.selection import compute_costs
from tclearn.fl.evaluation import outputs as outputs_module
from tclearn.fl.evaluation.outputs import Helpers, helped_by, predict
from tclearn.fl.evaluation.scoring import evaluate, loss
from tclearn.fl.models.model import ModelSpec, as_module, describe_net, flatten, initial_weights
from tclearn.fl.models.net_building import build_net
from tclearn.fl.models.weight_names import name_weights
from tclearn.fl.tasks import TASKS

BATCHES = []
"""The rows of each call of a `Counting` module in evaluation mode."""


class Counting(nn.Linear):
    def forward(self, rows):
        if not self.training:
            BATCHES.append(len(rows))
        return super().forward(rows.flatten(1))


def make_counting():
    return Counting(2000, 3)


def draw(count, width=2000, seed=0):
    rng = np.random.default_rng(seed)
    return Samples(rng.normal(size=(count, width)).astype("f4"), np.arange(count) % 3)


@pytest.fixture
def spec():
    spec = describe_net(build_net("counting", make_counting, (2000,), (3,)))
    BATCHES.clear()
    return spec


def whole(spec, weights, samples):
    return torch.cat([outputs for outputs, _ in predict(spec, weights, samples)])


def test_outputs_are_those_of_plain_pytorch_and_come_in_bounded_batches(spec):
    weights, samples = initial_weights(spec, 1), draw(700)
    ((outputs, truth),) = predict(spec, weights, samples)
    assert sum(BATCHES) == 700
    assert max(BATCHES) < 100
    expected = torch.tensor(samples.features) @ weights["weight"].T + weights["bias"]
    assert outputs.allclose(expected, atol=1e-5)
    assert truth.tolist() == samples.labels.tolist()


def test_a_given_batch_size_is_that_of_the_calls_and_of_the_parts(spec):
    spec = replace(spec, evaluation_batch=300)
    parts = predict(spec, initial_weights(spec, 1), draw(700))
    assert [len(outputs) for outputs, _ in parts] == BATCHES == [300, 300, 100]


def test_a_score_and_a_loss_share_one_pass_also_for_a_copy_of_the_weights(spec):
    weights, samples = initial_weights(spec, 1), draw(90)
    evaluate(spec, weights, samples, "accuracy")
    loss(spec, {name: weight.clone() for name, weight in weights.items()}, samples)
    assert sum(BATCHES) == 90


def test_other_rows_and_weights_that_changed_in_place_are_computed(spec):
    weights, samples = initial_weights(spec, 1), draw(90)
    first = whole(spec, weights, samples)
    assert not whole(spec, weights, draw(90, seed=1)).equal(first)
    weights["weight"].neg_()
    assert not whole(spec, weights, samples).equal(first)


def test_a_caller_cannot_change_the_cached_outputs(spec):
    weights, samples = initial_weights(spec, 1), draw(90)
    ((outputs, _),) = predict(spec, weights, samples)
    before = outputs.clone()
    outputs.zero_()
    assert whole(spec, weights, samples).equal(before)


def test_outputs_that_exceed_the_cache_are_streamed(spec, monkeypatch):
    weights, samples = initial_weights(spec, 1), draw(700)
    expected = whole(replace(spec), weights, samples)
    monkeypatch.setattr(outputs_module, "OUTPUT_BYTES_MAX", 1000)
    monkeypatch.setattr(outputs_module, "_SHARE_BYTES_MAX", 1000)
    BATCHES.clear()
    next(predict(spec, weights, samples))
    assert len(BATCHES) == 1
    assert whole(spec, weights, samples).equal(expected)


@pytest.mark.parametrize(("count", "row_count"), [(2, 700), (3, 131), (7, 1301), (64, 700)])
def test_helpers_compute_every_batch_once_and_change_no_bit(spec, count, row_count, monkeypatch):
    monkeypatch.setattr(outputs_module, "_SHARE_BYTES_MAX", 2**21)
    weights, samples = initial_weights(spec, 1), draw(row_count)
    expected = whole(replace(spec), weights, samples)
    alone, shares = BATCHES.copy(), []
    BATCHES.clear()

    def begin(function, *arguments):
        shares.append(function(*pickle.loads(pickle.dumps(arguments))))  # noqa: S301
        return SimpleNamespace(result=lambda share=shares[-1]: share)

    with helped_by(Helpers(count=count, begin=begin, rows_min=1)):
        assert whole(spec, weights, samples).equal(expected)
    assert alone == BATCHES
    assert len(shares) >= min(count, len(alone))


@pytest.mark.parametrize(
    ("count", "sent_rows"), [(2, [300] * 4 + [130, 170]), (7, [65, 65, 65, 65, 40] * 5)]
)
def test_helpers_take_whole_models_if_there_are_enough_for_all(spec, count, sent_rows):
    base, samples = flatten(initial_weights(spec, 1)), draw(300)
    updates = torch.randn((4, len(base)), generator=torch.Generator().manual_seed(0)) / 100
    expected = compute_costs(replace(spec), base, updates, samples, 0.1)
    alone, sent = BATCHES.copy(), []
    BATCHES.clear()

    def begin(function, *arguments):
        sent.append(arguments[-1])
        outputs = function(*pickle.loads(pickle.dumps(arguments)))  # noqa: S301
        return SimpleNamespace(result=lambda: outputs)

    with helped_by(Helpers(count=count, begin=begin, rows_min=1)):
        assert compute_costs(spec, base, updates, samples, 0.1) == expected
    assert sent == sent_rows
    assert alone == BATCHES


def test_the_loss_of_cox_compares_all_rows_although_they_are_scored_in_batches():
    spec = describe_net(build_net("risk", lambda: nn.Linear(4, 1), (4,), (1,)), TASKS["survival"])
    rng = np.random.default_rng(0)
    targets = np.stack([rng.random(1200), rng.random(1200) < 0.5], 1).astype("f4")
    samples = Samples(draw(1200, 4).features, np.zeros(1200, np.int64), targets=targets)
    weights = initial_weights(spec, 1)
    with torch.no_grad():
        risks = as_module(spec, weights)(torch.tensor(samples.features))
    expected = float(spec.task.loss(risks, torch.tensor(targets)))
    assert loss(spec, weights, samples) == pytest.approx(expected, rel=1e-5)


def test_weights_from_inference_mode_are_scored_and_spoil_no_later_gradient(spec):
    net = replace(spec.net, swaps_weights=False)
    weights, rows = initial_weights(spec, 1), torch.tensor(draw(4).features)
    with torch.inference_mode():
        outputs = net.scores({name: weight.clone() for name, weight in weights.items()}, rows)
    again = net.scores(weights, rows.requires_grad_())
    again.sum().backward()
    assert again.equal(outputs)
    assert rows.grad.any()


def test_a_large_mlp_is_cached_too():
    spec = ModelSpec("mlp", 2000, 3, (100,))
    weights, samples = initial_weights(spec, 1), draw(90)
    whole(spec, weights, samples)
    assert (name_weights(weights), outputs_module.name_set(spec, samples)) in spec.cache.outputs
