"""The cost of an update on G."""

from dataclasses import replace

import pytest
import torch

from tclearn.fl.defences.clipping import find_radius
from tclearn.fl.defences.cost_estimates import estimate_costs
from tclearn.fl.defences.selection import compute_costs
from tclearn.fl.evaluation.scoring import loss
from tclearn.fl.models.model import unflatten
from tclearn.fl.update import l2_norm, l2_norms
from tests.support.learning import COHORT, SPEC, honest


def costs_of(base, updates, decay=0.0):
    return compute_costs(SPEC, base, torch.stack(updates), COHORT.global_set, decay)


@pytest.mark.parametrize("decay", [0.0, 0.5])
def test_a_cost_is_the_loss_that_counting_an_update_twice_adds_to_the_mean(decay):
    base, updates = honest()

    def loss_with(update):
        model = base + torch.stack([*updates, update]).mean(0)
        plain = loss(SPEC, unflatten(SPEC, model), COHORT.global_set)
        return 1e6 * (plain + decay / 2 * float(model @ model))

    for update, cost in zip(updates, costs_of(base, updates, decay), strict=True):
        assert cost == pytest.approx(loss_with(update) - loss_with(0 * update), abs=5)


def test_a_free_intercept_costs_no_penalty():
    spec = replace(SPEC, hidden=(), decays_biases=False)
    updates = torch.zeros(3, spec.class_count * (spec.input_count + 1))
    updates[:, : spec.class_count] = torch.tensor([[1.0], [2.0], [4.0]])
    base = torch.zeros_like(updates[0])
    # Equal shifts of all biases change no prediction, so only a penalty could tell them apart.
    inputs = base, updates, COHORT.global_set, 0.5
    assert compute_costs(spec, *inputs) == pytest.approx([0, 0, 0], abs=2)
    estimated = estimate_costs(spec, *inputs, left_out_count=1)
    assert estimated == pytest.approx([0, 0, 0], abs=2)
    assert min(compute_costs(replace(spec, decays_biases=True), *inputs)) > 100_000


def test_a_flipped_update_is_the_costliest():
    base, updates = honest()
    *others, flipped = costs_of(base, [*updates[1:], -updates[0]])
    assert flipped > max(others)


@pytest.mark.parametrize("factor", [1e10, 1e38])
def test_an_update_that_overflows_every_cost_is_still_the_costliest(factor):
    base, updates = honest()
    *others, huge = costs_of(base, [*updates, torch.full_like(base, factor)], decay=0.1)
    assert 0 < min(others) <= max(others) < huge < 2**53


def test_only_a_harmful_update_has_a_positive_cost():
    base, updates = honest()
    rows = torch.stack([*updates, 0 * updates[0], -updates[0]])
    useful, *_, zero, flipped = compute_costs(SPEC, base, rows, COHORT.global_set, 0.0)
    assert useful < zero == 0 < flipped


@pytest.mark.parametrize(
    ("norms", "radius"),
    [([4, 1, 3, 2], 2), ([0, 0, 6, 8], 3), ([0, 0, 0, 8], 0), ([1, 100], 1), ([5], 5)],
)
def test_the_radius_is_the_lower_median_or_half_of_the_second_largest_norm(norms, radius):
    assert find_radius(norms, 1) == radius


@pytest.mark.slow
@pytest.mark.parametrize("length", [1e-6, 1e-5, 1e-4, 1e-2, 1, 1e4, 1e37])
def test_estimated_costs_leave_out_the_same_updates(length):
    def list_left_out(costs):
        costliest = sorted(range(len(costs)), key=costs.__getitem__)[-4:]
        return {(index, costs[index] > 0) for index in costliest}

    spec = replace(SPEC, hidden=())
    size = spec.class_count * (spec.input_count + 1)
    rng = torch.Generator().manual_seed(1)
    for _ in range(20):
        base = torch.randn(size, generator=rng) / 2
        updates = length * torch.randn(13, size, generator=rng)
        updates[-3:] = updates[-4]
        inputs = spec, base, updates, COHORT.global_set, 0.01
        exact = compute_costs(*inputs)
        estimated = estimate_costs(*inputs, left_out_count=4)
        assert estimated == pytest.approx(exact, abs=5)
        assert list_left_out(estimated) == list_left_out(exact)


@pytest.mark.parametrize("size", [1, 7, 42, 129, 1024, 1025])
@pytest.mark.parametrize("factor", [0, 1e-30, 1, float("inf")])
def test_the_norms_of_all_updates_equal_those_of_each(size, factor):
    updates = torch.randn(70, size, generator=torch.Generator().manual_seed(size))
    updates[3] *= factor
    assert l2_norms(updates) == [l2_norm(update) for update in updates]
