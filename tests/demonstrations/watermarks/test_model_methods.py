"""Marks in models: found after what thieves do, and never where nobody put them."""

from collections.abc import Callable

import numpy as np
import pytest
import torch
from hypothesis import given, settings
from hypothesis import strategies as st

from tclearn.crypto.keys.identity import NodeId
from tclearn.demonstrations.watermarks.methods.alignment import align_units
from tclearn.demonstrations.watermarks.methods.fingerprint import add_fingerprint, trace
from tclearn.demonstrations.watermarks.methods.ownership import BIT_COUNT, embed, extract
from tclearn.demonstrations.watermarks.methods.signs import ALPHA, match, significant_matches
from tclearn.fl.data import Samples
from tclearn.fl.errors import SpecError, WeightsError
from tclearn.fl.models.model import ModelSpec, Weights, initial_weights, logits
from tclearn.fl.models.model_files import read_model_spec, to_bytes
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec

pin()

SPEC = ModelSpec("mlp", 20, 2, (40,))
KEY = bytes(range(32))
MEMBERS = tuple(NodeId(f"hospital-{number}") for number in range(1, 8))
MODEL = initial_weights(SPEC, 1)


def samples() -> Samples:
    rng = np.random.default_rng(0)
    features = rng.normal(size=(200, 20)).astype(np.float32)
    return Samples(features, (features[:, 0] > 0).astype(np.int64))


@pytest.fixture(scope="module")
def marked() -> Weights:
    """A model with an owner's mark."""
    return embed(SPEC, MODEL, samples(), TrainingSpec(10, 16, 0.05), KEY)


def shuffled(weights: Weights, size: float = 3) -> Weights:
    """A model that computes the same, with its units in another order and of other sizes."""
    order = torch.randperm(40, generator=torch.Generator().manual_seed(2))
    return {
        "layers.00.bias": weights["layers.00.bias"][order] * size,
        "layers.00.weight": weights["layers.00.weight"][order] * size,
        "layers.01.bias": weights["layers.01.bias"],
        "layers.01.weight": weights["layers.01.weight"][:, order] / size,
    }


def mean(models: list[Weights]) -> Weights:
    return {name: torch.stack([each[name] for each in models]).mean(0) for name in models[0]}


@pytest.mark.slow
@settings(max_examples=20)
@given(st.lists(st.floats(-1e6, 1e6), min_size=1, max_size=50), st.integers(0, 2**32))
def test_unused_names_agree_as_rarely_as_is_said(values: list[float], seed: int) -> None:
    """The p-value is a bound for whatever is searched, one huge value among small ones included."""
    data, key = np.array(values), seed.to_bytes(32)
    chances = np.array([match(f"{n}", data, key, "test").p_value for n in range(300)])
    for level in (0.5, 0.1, 0.01):
        spread = 4 * (level * (1 - level) / 300) ** 0.5
        assert (chances < level).mean() <= level + spread


@pytest.mark.slow
def test_unused_names_agree_at_the_nominal_rate() -> None:
    data = np.random.default_rng(1).normal(size=500)
    found = np.array([match(f"{n}", data, KEY, "test").deviations for n in range(10_000)])
    for level, deviations in ((0.05, 1.645), (0.01, 2.326), (0.001, 3.090)):
        assert abs((found > deviations).mean() - level) < 4 * (level / 10_000) ** 0.5


def lot(copies: torch.Tensor) -> torch.Tensor:
    chosen = torch.randint(
        len(copies), copies.shape[1:], generator=torch.Generator().manual_seed(3)
    )
    return copies.gather(0, chosen[None])[0]


def rarer(copies: torch.Tensor) -> torch.Tensor:
    """At each place the value that fewer have: with fair signs three copies leave no trace."""
    return torch.where(copies.mean(0) > copies.median(0).values, copies.max(0)[0], copies.min(0)[0])


MIXTURES: dict[str, Callable[[torch.Tensor], torch.Tensor]] = {
    "mean": lambda copies: copies.mean(0),
    "lot": lot,
    "rarer": rarer,
    "commoner": lambda copies: copies.median(0).values,
    "greatest": lambda copies: copies.max(0).values,
}
"""What several members can do with their copies, float32[k, ...], at each place."""


@pytest.mark.parametrize("mixture", MIXTURES)
def test_three_who_mix_their_copies_are_found_out(mixture: str) -> None:
    copies = [add_fingerprint(MODEL, KEY, member) for member in MEMBERS[:3]]
    leaked = {
        name: MIXTURES[mixture](torch.stack([each[name] for each in copies])) for name in MODEL
    }
    found = significant_matches(trace(MODEL, leaked, KEY, MEMBERS))
    assert found
    assert set(found) <= set(MEMBERS[:3])


def test_an_owner_reads_his_mark_and_nobody_elses(marked: Weights) -> None:
    assert extract(marked, KEY).errors == 0
    assert extract(marked, KEY).p_value < 1e-70
    assert extract(MODEL, KEY).p_value > ALPHA
    foreign = [extract(marked, bytes([n]) * 32).p_value for n in range(100)]
    assert min(foreign) > ALPHA / 10
    assert sum(each < 0.05 for each in foreign) < 15


def test_an_owners_mark_survives_another_one_and_coarse_weights(marked: Weights) -> None:
    again = embed(SPEC, marked, samples(), TrainingSpec(10, 16, 0.05), bytes(32))
    assert extract(again, KEY).p_value < 1e-9
    assert extract(again, bytes(32)).errors == 0
    coarse = {name: (value * 20).round() / 20 for name, value in marked.items()}
    assert extract(coarse, KEY).p_value < 1e-50


def test_units_in_another_order_hide_no_mark(marked: Weights) -> None:
    features = torch.tensor(samples().features)
    hidden = shuffled(marked)
    torch.testing.assert_close(logits(hidden, features), logits(marked, features))
    assert extract(hidden, KEY).p_value > ALPHA
    assert extract(align_units(marked, hidden), KEY).errors == 0
    assert extract(align_units(MODEL, hidden), KEY).p_value < 1e-50


def test_a_mark_has_no_more_bits_than_its_layer_has_weights() -> None:
    small = initial_weights(ModelSpec("logistic", 30, 2), 0)
    with pytest.raises(SpecError, match="the largest layer has 60 weights and carries 32 to 60"):
        extract(small, KEY, BIT_COUNT)
    with pytest.raises(SpecError, match="not 8; use fewer bits"):
        extract(MODEL, KEY, 8)


@pytest.mark.parametrize("guilty", [1, 2, 3])
def test_everybody_who_averaged_a_copy_is_named_and_nobody_else(guilty: int) -> None:
    copies = [add_fingerprint(MODEL, KEY, member) for member in MEMBERS]
    leaked = shuffled(mean(copies[:guilty]))
    assert (
        significant_matches(trace(MODEL, align_units(MODEL, leaked), KEY, MEMBERS))
        == MEMBERS[:guilty]
    )


def test_with_fair_signs_three_would_leave_no_trace(monkeypatch: pytest.MonkeyPatch) -> None:
    """One bias is one half: what the biases are there for."""
    monkeypatch.setattr("tclearn.demonstrations.watermarks.methods.signs._BIAS_COUNT", 1)
    key = b"f" * 32  # whose biases are not remembered
    copies = [add_fingerprint(MODEL, key, member) for member in MEMBERS[:3]]
    leaked = {name: rarer(torch.stack([each[name] for each in copies])) for name in MODEL}
    assert not significant_matches(trace(MODEL, leaked, key, MEMBERS))


def test_nobody_is_named_for_a_model_without_a_copy() -> None:
    for seed in range(50):
        assert not significant_matches(trace(MODEL, initial_weights(SPEC, seed), KEY, MEMBERS))
    assert not significant_matches(
        trace(MODEL, add_fingerprint(MODEL, bytes(32), MEMBERS[0]), KEY, MEMBERS)
    )


def test_one_spoilt_parameter_hides_no_fingerprint() -> None:
    copy = dict(add_fingerprint(MODEL, KEY, MEMBERS[0]))
    copy["layers.00.weight"] = copy["layers.00.weight"].clone()
    copy["layers.00.weight"][0, :3] = torch.tensor([1e30, torch.nan, -torch.inf])
    assert significant_matches(trace(MODEL, copy, KEY, MEMBERS)) == MEMBERS[:1]


@pytest.mark.parametrize("hidden", [(), (5,), (7, 3)])
def test_a_file_says_its_architecture(hidden: tuple[int, ...]) -> None:
    spec = ModelSpec("mlp" if hidden else "logistic", 4, 3, hidden)
    assert read_model_spec(to_bytes(initial_weights(spec, 0))) == spec


@pytest.mark.parametrize("change", ["missing", "renamed", "scalar"])
def test_a_file_without_a_model_of_ours_is_refused(change: str) -> None:
    weights = dict(initial_weights(SPEC, 0))
    taken = weights.pop("layers.01.bias")
    if change == "renamed":
        weights["layers.02.bias"] = taken
    if change == "scalar":
        weights = {"layers.00.weight": torch.zeros(())}
    with pytest.raises(WeightsError, match="expected the tensors of a logistic model or an mlp"):
        read_model_spec(to_bytes(weights))
