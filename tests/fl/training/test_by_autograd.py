"""Optimisers, local steps, batch normalisation and own loops, against plain PyTorch."""

import random
import subprocess
import sys
from dataclasses import replace

import numpy as np
import pytest
import torch
from torch import nn
from torch.nn.functional import cross_entropy

from tclearn.fl.errors import SpecError
from tclearn.fl.models.model import (
    ModelSpec,
    as_module,
    describe_net,
    flatten,
    initial_weights,
    scores,
    unflatten,
)
from tclearn.fl.models.net_building import build_net
from tclearn.fl.training.kernel import row_orders
from tclearn.fl.training.learning import learn
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tclearn.fl.update import apply, subtract_base
from tests.support.learning import samples

pin()


def normalised():
    return nn.Sequential(nn.Linear(6, 5, bias=False), nn.BatchNorm1d(5), nn.Tanh(), nn.Linear(5, 3))


MLP = ModelSpec("mlp", 6, 3, (5,))
NORMALISED = describe_net(build_net("mine", normalised, (6,), (3,)))
ROWS = samples(22, 6, 3, 1)
KEYS = np.array([7], dtype=np.uint64)
SGD = TrainingSpec(2, 8, 0.05)


def trained(spec, training, rows=ROWS, keys=KEYS):
    base = flatten(initial_weights(spec, 1))[None]
    return learn(spec, base, [rows], keys, training)[0]


@pytest.mark.slow
@pytest.mark.parametrize("spec", [MLP, NORMALISED], ids=["mlp", "batch-norm"])
@pytest.mark.parametrize(
    ("optimizer", "kind", "options", "steps"),
    [
        ("sgd", torch.optim.SGD, {"weight_decay": 0.3, "momentum": 0.9}, None),
        ("sgd", torch.optim.SGD, {}, 10),
        ("adam", torch.optim.Adam, {"weight_decay": 0.3}, 4),
        ("adamw", torch.optim.AdamW, {"weight_decay": 0.3}, None),
    ],
)
@pytest.mark.parametrize("decays_biases", [True, False])
def test_training_is_that_of_plain_pytorch(spec, optimizer, kind, options, steps, decays_biases):
    spec = replace(spec, decays_biases=decays_biases)
    module = as_module(spec, initial_weights(spec, 1)).train()
    groups = [{"params": [parameter]} for parameter in module.parameters()]
    for group in groups:
        if not decays_biases and group["params"][0].dim() == 1:
            group["weight_decay"] = 0
    reference = kind(groups, 0.05, **options)
    features, labels = torch.tensor(ROWS.features), torch.tensor(ROWS.labels)
    orders = (row_orders(KEYS, np.array([22]), epoch, 22)[0] for epoch in range(4))
    for rows in [rows for order in orders for rows in order.split(8)][: steps or 6]:
        reference.zero_grad()
        cross_entropy(module(features[rows]), labels[rows]).backward()
        reference.step()
    ours = trained(spec, replace(SGD, optimizer=optimizer, steps=steps, **options))
    outputs = scores(spec, unflatten(spec, ours), features)
    torch.testing.assert_close(outputs, module.eval()(features), atol=1e-4, rtol=1e-4)


@pytest.mark.parametrize("shift", [-1e4, -5.0, 1e4])
def test_no_update_makes_a_variance_negative_or_infinite(shift):
    weights = dict(initial_weights(NORMALISED, 1))
    assert {*weights} >= {"1.running_mean", "1.running_log_var"}
    weights["1.running_log_var"] += shift
    assert scores(NORMALISED, weights, torch.tensor(ROWS.features)).isfinite().all()
    assert learn(NORMALISED, flatten(weights)[None], [ROWS], KEYS, SGD).isfinite().all()


def test_the_mean_of_updates_gives_the_arithmetic_mean_of_the_variances():
    base, name = dict(initial_weights(NORMALISED, 1)), "1.running_log_var"
    variances = torch.tensor([1e-9, 0.5, 1.0, 30.0])
    models = [base | {name: torch.full_like(base[name], each)} for each in variances.log()]
    deltas = subtract_base(NORMALISED, torch.stack([*map(flatten, models)]), flatten(base))
    averaged = apply(NORMALISED, base, deltas.mean(0))[name].exp()
    torch.testing.assert_close(averaged, variances.mean().expand_as(averaged))
    assert flatten(apply(NORMALISED, base, deltas[0] - 1e4)).isfinite().all()


def test_batch_normalisation_skips_a_last_batch_of_one_row():
    rows, one_epoch = samples(9, 6, 3, 1), replace(SGD, epochs=1)
    first_batch = trained(NORMALISED, replace(one_epoch, steps=1), rows)
    assert trained(NORMALISED, one_epoch, rows).equal(first_batch)


def test_a_loop_draws_from_seeded_generators_that_are_restored():
    draws = []

    def loop(_model, _round):
        draws.append((float(torch.rand(())), np.random.rand(), random.random()))

    def states():
        numpy_state = np.random.get_state()[1].tolist()
        return torch.get_rng_state().tolist(), numpy_state, random.getstate()

    before = states()
    for keys in (KEYS, KEYS, KEYS + np.uint64(1)):
        trained(MLP, replace(SGD, loop=loop), keys=keys)
    assert states() == before
    assert draws[0] == draws[1]
    assert not {*draws[0]} & {*draws[2]}


@pytest.mark.parametrize("decay", [0, 0.3])
@pytest.mark.parametrize("kind", [torch.optim.Adam, torch.optim.AdamW])
def test_a_loop_that_does_what_the_built_in_one_does_gets_its_weights(kind, decay):
    def loop(model, local_round):
        adam = kind(model.parameters(), local_round.learning_rate, weight_decay=decay)
        for inputs, targets in local_round.batches():
            adam.zero_grad()
            local_round.loss(model(inputs), targets).backward()
            adam.step()

    built_in = replace(SGD, optimizer=kind.__name__.lower(), weight_decay=decay)
    assert trained(NORMALISED, replace(SGD, loop=loop)).equal(trained(NORMALISED, built_in))


@pytest.mark.slow
def test_a_run_with_adam_does_not_load_the_compiler_of_torch(tmp_path):
    code = """
import sys, tclearn
training = {"scheme": "fedavg", "optimizer": "adam", "epochs": 1}
tclearn.run({"scenario": "adam", "rounds": 1, "hospitals": 4, "training": training})
print("torch._dynamo" in sys.modules)
"""
    output = subprocess.check_output([sys.executable, "-c", code], cwd=tmp_path, text=True)
    assert output == "False\n"


def test_a_loop_may_freeze_layers_but_not_change_their_type():
    frozen = trained(NORMALISED, replace(SGD, loop=lambda model, _: model.requires_grad_(False)))
    assert frozen.equal(flatten(initial_weights(NORMALISED, 1)))
    with pytest.raises(SpecError, match=r"expected '0.weight' to stay float32\[5, 6\]"):
        trained(NORMALISED, replace(SGD, loop=lambda model, _: model.double()))
