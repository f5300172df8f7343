"""The quick forms of a round's arithmetic have the bits of the plain ones, as stored runs need."""

from dataclasses import replace

import numpy as np
import pytest
import torch

from tclearn.fl.aggregation import rules
from tclearn.fl.attacks.shifts import alie_attack
from tclearn.fl.data import Samples
from tclearn.fl.models.model import ModelSpec, parameter_count
from tclearn.fl.training.kernel import row_orders, shuffle_epochs, train_sets
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tclearn.fl.update import l2_norm, scale_by_largest

pin()


@pytest.fixture(params=[(1, 5), (7, 62), (40, 2 * 16384 + 1), (5, 3 * 16384 + 37)], ids=str)
def rows(request):
    return torch.randn(request.param, generator=torch.Generator().manual_seed(0))


def test_a_mean_by_blocks_adds_in_the_order_of_the_whole(rows):
    # Huge values that cancel show any other order.
    rows[0] = 1e20
    rows[len(rows) // 2] = -1e20
    assert rules.mean(rows).equal(rows.double().mean(0).float())


def test_clipping_takes_the_median_length_without_a_radius(rows):
    centre = rows.mean(0) / 2
    lengths = (rows - centre).norm(dim=1, keepdim=True)
    clipped = (rows - centre) * (float(lengths.median()) / lengths).clamp(max=1)
    assert rules.centred_clipping(rows, None, centre).equal(centre + rules.mean(clipped))


def test_alie_has_the_standard_deviation_of_torch(rows):
    assert alie_attack(rows, 1.5).equal(rows.mean(0) - 1.5 * rows.std(0, correction=0))


def test_the_norm_is_that_by_which_updates_are_clipped(rows):
    for row in rows:
        largest = float(row.abs().max())
        assert l2_norm(row) == largest * scale_by_largest(row.double().numpy(), largest)[1]


@pytest.mark.parametrize("is_portable", [False, True])
def test_steps_that_copy_no_base_equal_the_epoch_that_does(is_portable):
    spec = ModelSpec("mlp", 31, 3, (17,), is_portable=is_portable)
    rng = np.random.default_rng(0)
    features = rng.standard_normal((3, 24, 31), np.float32)
    sets = [Samples(own, rng.integers(3, size=24)) for own in features]
    base = torch.tensor(rng.standard_normal(parameter_count(spec), np.float32)).expand(3, -1)
    keys = np.arange(3, dtype=np.uint64)
    epoch = TrainingSpec(1, 8, 0.1, momentum=0.9, prox=0.1)
    by_steps = train_sets(spec, base, sets, keys, replace(epoch, steps=3))
    assert by_steps.equal(train_sets(spec, base, sets, keys, epoch))


@pytest.mark.parametrize("rows_max", [1, 25, 499, 500, 501])
def test_the_first_rows_of_an_epoch_are_those_of_the_whole_order(rows_max):
    keys = np.array([7], np.uint64)
    whole = [row_orders(keys, np.array([500]), epoch, 500)[0] for epoch in range(2)]
    found = [order.tolist() for order in shuffle_epochs(7, 500, 2, rows_max)]
    assert found == [order[:rows_max].tolist() for order in whole]
