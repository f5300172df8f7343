"""Differential privacy: gradients that are really clipped, and noise that is really there."""

import math
import sys
from dataclasses import replace

import numpy as np
import pytest
import torch
from hypothesis import given, settings
from hypothesis import strategies as st
from scipy.stats import norm
from torch import nn
from torch.nn.functional import cross_entropy

from benchmarks.privacy import privacy_audit
from tclearn.fl.data import Samples
from tclearn.fl.errors import SpecError
from tclearn.fl.models.model import (
    ModelSpec,
    describe_net,
    flatten,
    initial_weights,
    logits,
    unflatten,
)
from tclearn.fl.models.net_building import build_net
from tclearn.fl.privacy.accountant import calibrate_noise, compute_epsilon, group_epsilon
from tclearn.fl.privacy.dp import Privacy, clip_and_noise, clipped_sum, train_privately
from tclearn.fl.tasks import TASKS
from tclearn.fl.training.by_autograd import train_module
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tclearn.fl.update import l2_norm
from tests.support.learning import samples

pin()
pytest.importorskip("dp_accounting")


@pytest.mark.slow
@settings(deadline=None, max_examples=25)
@given(
    count=st.integers(0, 12),
    hidden=st.sampled_from([(), (5,), (6, 4)]),
    clip=st.sampled_from([0.01, 1.0, 1e6]),
    seed=st.integers(0, 10**6),
)
def test_a_clipped_sum_is_what_clipping_each_rows_own_gradient_gives(
    count: int, hidden: tuple[int, ...], clip: float, seed: int
) -> None:
    spec = ModelSpec("mlp" if hidden else "logistic", 7, 3, hidden)
    rng = np.random.default_rng(seed)
    features = torch.from_numpy(rng.normal(size=(count, 7)).astype(np.float32))
    labels = torch.from_numpy(rng.integers(0, 3, count))
    flat = flatten(initial_weights(spec, seed))
    total = torch.zeros_like(flat)
    for row in range(count):
        values = {name: each.requires_grad_() for name, each in unflatten(spec, flat).items()}
        wanted = cross_entropy(logits(values, features[[row]]), labels[[row]])
        gradient = torch.cat(
            [each.flatten() for each in torch.autograd.grad(wanted, list(values.values()))]
        )
        total += gradient * min(1.0, clip / float(gradient.norm()))
    found = clipped_sum(spec, flat, features, labels, clip)
    torch.testing.assert_close(found, total, rtol=1e-4, atol=1e-5)


@pytest.mark.slow
def test_the_gradients_of_a_module_are_clipped_row_by_row_as_well() -> None:
    def make() -> nn.Module:
        return nn.Sequential(nn.Linear(6, 5), nn.ReLU(), nn.Linear(5, 3))

    spec, known = describe_net(build_net("mlp", make, (6,), (3,))), ModelSpec("mlp", 6, 3, (5,))
    own, flat = samples(9, 6, 3, 1), flatten(initial_weights(spec, 1))
    rows = torch.tensor(own.features), torch.tensor(own.labels)
    found = clipped_sum(spec, flat, *rows, 0.5)
    torch.testing.assert_close(found, clipped_sum(known, flat, *rows, 0.5))


@pytest.mark.parametrize("clip", [0.1, 2.0, 1e6])
@pytest.mark.parametrize("as_module", [False, True])
def test_the_summed_gradient_of_a_patient_is_clipped(clip, as_module):
    def make():
        return nn.Sequential(nn.Linear(6, 5), nn.ReLU(), nn.Linear(5, 3))

    known = ModelSpec("mlp", 6, 3, (5,))
    spec = describe_net(build_net("mlp", make, (6,), (3,))) if as_module else known
    patients = np.random.default_rng(0).permutation(np.repeat([7, 2, 40, 3, 9], [1, 2, 2, 5, 9]))
    own, flat = samples(len(patients), 6, 3, 1), flatten(initial_weights(spec, 1))
    features, labels = torch.tensor(own.features), torch.tensor(own.labels)
    expected = torch.zeros_like(flat)
    for patient in set(patients):
        rows = torch.from_numpy(patients == patient)
        gradient = clipped_sum(known, flat, features[rows], labels[rows], 1e9)
        expected += gradient * min(1.0, clip / float(gradient.norm()))
    torch.testing.assert_close(clipped_sum(spec, flat, features, labels, clip, patients), expected)
    assert not clipped_sum(spec, flat, features[:0], labels[:0], clip, patients[:0]).any()


def test_a_step_samples_all_rows_of_a_patient_or_none():
    rows = Samples(np.eye(40, dtype=np.float32), np.zeros(40, np.int64), np.arange(40) // 4)
    spec, privacy = ModelSpec("logistic", 40, 2), Privacy("patient", 1.0, 0.0, 0.001, sampling=0.5)
    training = TrainingSpec(epochs=1, batch_size=1, learning_rate=1.0)
    trained = train_privately(
        spec, torch.zeros(82), rows, training, privacy, np.random.default_rng(1)
    )
    assert set((trained[2:42] != 0).reshape(10, 4).sum(1).tolist()) == {0, 4}


def test_the_accountant_gives_what_theory_gives_for_one_noised_sum() -> None:
    """Balle and Wang, "Improving the Gaussian mechanism for differential privacy", 2018.

    More may be given away with no greater chance than is said: rounding never helps us.
    """
    for noise in (0.7, 1.0, 1.1, 1.2, 1.3, 2.0):
        epsilon = compute_epsilon(noise, 1.0, 1, 0.001)
        half, far = 1 / (2 * noise), epsilon * noise
        delta = norm.cdf(half - far) - math.exp(epsilon) * norm.cdf(-half - far)
        assert delta == pytest.approx(0.001, rel=0.01)
        assert delta <= 0.001


@pytest.mark.slow
def test_noise_keeps_a_promise_and_not_much_more() -> None:
    noise = calibrate_noise(4.0, 0.25, 20, 0.001)  # the next smaller thousandth breaks this one
    assert 3.95 <= compute_epsilon(noise, 0.25, 20, 0.001) <= 4.0
    assert compute_epsilon(noise, 0.25, 40, 0.001) > 4.0


@pytest.mark.slow
def test_whoever_looks_for_a_row_finds_it_no_more_often_than_promised() -> None:
    """The row is far out: without clipping, or without noise, it is found every time."""
    spec, base = ModelSpec("logistic", 2, 2), torch.zeros(6)
    privacy = Privacy("record", clip=1.0, noise=1.0, delta=0.001)
    training = TrainingSpec(epochs=1, batch_size=1, learning_rate=1.0)
    others = Samples(np.zeros((4, 2), np.float32), np.array([0, 1, 0, 1]))
    row = np.array([[100, 0]], np.float32)
    together = Samples(np.vstack([others.features, row]), np.append(others.labels, 0))
    direction = clipped_sum(spec, base, torch.from_numpy(row), torch.tensor([0]), 1.0)

    def found(samples: Samples) -> float:
        """How often the row seems to be there."""
        rng = np.random.default_rng(5)
        steps = [
            -len(samples) * train_privately(spec, base, samples, training, privacy, rng)
            for _ in range(1500)
        ]
        return float((torch.stack(steps) @ direction > 0.5).float().mean())

    there, absent = found(together), found(others)
    assert there > absent + 0.2  # it can be looked for
    assert there <= math.exp(compute_epsilon(1.0, 1.0, 1, 0.001)) * absent + 0.001
    assert there == pytest.approx(norm.cdf(0.5), abs=0.05)


def test_a_noised_update_hides_its_length_and_keeps_to_its_bound() -> None:
    privacy = Privacy("hospital", clip=0.5, noise=2.0, delta=0.001)
    for size in (0.0, 1e6, math.inf, math.nan):
        rng = np.random.default_rng(1)
        found = clip_and_noise(torch.full((400,), size), privacy, rng)
        assert l2_norm(found) <= privacy.longest(400)
        noise = torch.from_numpy(np.random.default_rng(1).standard_normal(400)).float()
        assert l2_norm(found - noise) <= 0.5 * (1 + 1e-5)


def test_without_the_accountant_a_sentence_says_what_to_install(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setitem(sys.modules, "dp_accounting", None)
    with pytest.raises(SpecError, match="-m pip install dp-accounting"):
        calibrate_noise(1.25, 1.0, 7, 0.001)


@pytest.mark.slow
def test_a_group_that_is_always_sampled_costs_what_less_noise_costs():
    assert 0 <= group_epsilon(8.0, 1.0, 5, 0.001, 4) - compute_epsilon(2.0, 1.0, 5, 0.001) <= 0.1
    assert group_epsilon(8.0, 0.25, 5, 0.001, 101) is None


@pytest.mark.slow
def test_an_audit_with_planted_patients_refutes_epsilon_only_for_clipping_by_row():
    by_patient, by_row = (
        privacy_audit.lower_bound(privacy_audit.correct_guesses(level, 0))
        for level in ("patient", "record")
    )
    assert 0 < by_patient < privacy_audit.EPSILON < by_row


@pytest.mark.slow
@pytest.mark.parametrize("optimizer", ["sgd", "adam", "adamw"])
@pytest.mark.parametrize("task", ["classification", "regression", "multi-label"])
@pytest.mark.parametrize("decays_biases", [True, False])
def test_without_noise_and_clipping_it_is_the_ordinary_training_of_any_task(
    task, optimizer, decays_biases
):
    rows = samples(9, 6, 3, 1)
    if task != "classification":
        rows = replace(rows, targets=np.eye(3, dtype=np.float32)[rows.labels])
    spec = ModelSpec(
        "mlp", 6, 3, (5,), task=TASKS[task].fit(rows.truth), decays_biases=decays_biases
    )
    base = flatten(initial_weights(spec, 1))
    training = TrainingSpec(3, 9, 0.05, optimizer=optimizer, weight_decay=0.1)
    exact = Privacy("record", clip=1e6, noise=0.0, delta=0.001, steps=3)
    found = train_privately(spec, base, rows, training, exact, np.random.default_rng(0))
    torch.testing.assert_close(found, train_module(spec, base, rows, training, 0))


def test_the_noise_does_not_depend_on_the_bracket_that_the_library_would_choose(monkeypatch):
    """dp-accounting 0.7 chooses this bracket, and then finds 2.464."""
    from dp_accounting import ExplicitBracketInterval, mechanism_calibration

    monkeypatch.setattr(
        mechanism_calibration,
        "_search_for_explicit_bracket_interval",
        lambda *_: ExplicitBracketInterval(2, 4),
    )
    calibrate_noise.cache_clear()
    assert calibrate_noise(3, 0.25, 40, 1e-5) == 2.465
