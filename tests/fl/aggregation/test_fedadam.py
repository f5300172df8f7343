"""The server's step, and its moments in the model file."""

from dataclasses import replace

import pytest
import torch
from torch import nn

from tclearn.fl.aggregation.fedadam import FedAdam
from tclearn.fl.errors import WeightsError
from tclearn.fl.models.model import (
    ModelSpec,
    describe_net,
    flatten,
    initial_weights,
    parameter_count,
)
from tclearn.fl.models.model_files import (
    MOMENTS,
    from_bytes,
    to_bytes,
    without_extras,
    zero_moments,
)
from tclearn.fl.models.net_building import build_net
from tclearn.fl.update import apply

SERVER = FedAdam(0.1, 0.9, 0.99, 1e-3)
SPEC = ModelSpec("logistic", 3, 2, has_moments=True)
MEANS = torch.randn(3, parameter_count(SPEC), generator=torch.Generator().manual_seed(0))


def first_file(spec):
    return to_bytes({**initial_weights(spec, 1), **zero_moments(spec)})


def test_steps_follow_the_paper_from_the_file_alone():
    file, expected, first, second = first_file(SPEC), flatten(initial_weights(SPEC, 1)), 0, 0
    for mean in MEANS:
        first, second = 0.9 * first + 0.1 * mean, 0.99 * second + 0.01 * mean**2
        expected = expected + 0.1 * first / (second.sqrt() + 1e-3)
        file = to_bytes(SERVER.advance(SPEC, file, mean, retry=False))
        torch.testing.assert_close(flatten(from_bytes(SPEC, file)), expected)


def test_a_retry_takes_the_plain_mean_and_forgets_the_momentum():
    base = to_bytes(SERVER.advance(SPEC, first_file(SPEC), MEANS[0], retry=False))
    tensors = SERVER.advance(SPEC, base, MEANS[1], retry=True)
    weights = flatten(from_bytes(SPEC, to_bytes(tensors)))
    assert weights.equal(flatten(from_bytes(SPEC, base)) + MEANS[1])
    assert [bool(tensors[name].any()) for name in MOMENTS] == [False, True]


def moments_after(*means):
    file = first_file(SPEC)
    for mean in means:
        tensors = SERVER.advance(SPEC, file, mean, retry=False)
        file = to_bytes(tensors)
    return torch.stack([tensors[name] for name in MOMENTS])


def test_a_huge_aggregate_counts_twice_as_much_as_all_earlier_ones():
    unit = MEANS[1] / MEANS[1].norm()
    clipped = moments_after(MEANS[0], 1.9999 * MEANS[0].norm() * unit)
    torch.testing.assert_close(moments_after(MEANS[0], 1e6 * unit), clipped, atol=1e-4, rtol=1e-3)


def test_moments_that_dwarf_an_aggregate_start_anew():
    assert moments_after(1e6 * MEANS[0], MEANS[1]).equal(moments_after(MEANS[1]))


def test_running_statistics_take_the_plain_mean():
    net = build_net("mine", lambda: nn.Sequential(nn.BatchNorm1d(2)), (2,), (2,))
    spec = replace(describe_net(net), has_moments=True)
    tensors = SERVER.advance(spec, first_file(spec), torch.full((8,), 0.5), retry=False)
    plain = apply(spec, initial_weights(spec, 1), torch.full((8,), 0.5))
    assert all(tensors[name].equal(plain[name]) for name in net.statistics)
    assert tensors["0.bias"].tolist() == pytest.approx([0.098] * 2, abs=1e-3)


def test_a_file_has_moments_exactly_if_its_model_does():
    plain = replace(SPEC, has_moments=False)
    assert without_extras(first_file(SPEC)) == first_file(plain)
    for spec, other in ((SPEC, plain), (plain, SPEC)):
        with pytest.raises(WeightsError, match="expected the tensors"):
            from_bytes(spec, first_file(other))
