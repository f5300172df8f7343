"""Planning of doses: the environment against the formulas, the gradient against autograd."""

import math
import pickle
from dataclasses import replace

import numpy as np
import pytest
import torch

from tclearn.fl.data import Samples
from tclearn.fl.data.dose_planning import dose_planning
from tclearn.fl.errors import SpecError
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model import ModelSpec, flatten, initial_weights, logits, unflatten
from tclearn.fl.planning.baselines import USUAL_GY, usual_returns
from tclearn.fl.planning.dosing import DOSES_GY, WEEKS, DosePlanning
from tclearn.fl.tasks import CLASSIFICATION, DOSING
from tclearn.fl.training.learning import learn
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.policy import improve_policies
from tclearn.fl.training.spec import TrainingSpec

pin()
SPEC = ModelSpec("mlp", 5, len(DOSES_GY), (8,), task=DOSING)
PATIENTS = dose_planning()
WARD = Samples(PATIENTS.measurements[:60].astype(np.float32), PATIENTS.labels[:60])
SEED = np.array([7], dtype=np.uint64)


def test_a_treatment_of_one_dose_follows_the_published_formulas() -> None:
    treatment = DosePlanning([[0.7, 0.0, 0.0, 0.0, 1.0]])
    treatment.reset()
    rewards = [treatment.step([1]) for _ in range(WEEKS)]
    dose, fractions = 2.0, 5 * WEEKS
    left = 10**7 * math.exp(0.7 * WEEKS - fractions * 0.32 * (dose + dose**2 / 10))
    strain = sum(5 * dose * (1 + dose / 3) / 100 * 0.97**week for week in range(WEEKS))
    expected = math.exp(-left) * (1 - 1 / (1 + (1.3 / strain) ** 8))
    assert [ended.item() for _, _, ended, _, _ in rewards] == [False] * (WEEKS - 1) + [True]
    assert [reward.item() for _, reward, *_ in rewards[:-1]] == [0.0] * (WEEKS - 1)
    assert rewards[-1][1].item() == pytest.approx(expected, rel=1e-9)


def test_a_treatment_begins_anew_and_patients_are_what_they_are() -> None:
    treatment = DosePlanning(WARD.features)
    before, _ = treatment.reset(seed=1)
    treatment.step(np.zeros(len(WARD), dtype=int))
    after, _ = treatment.reset()
    assert np.array_equal(before, after)
    with pytest.raises(SpecError, match=r"rows of cells, sensitivity.*not \[2, 3\]"):
        DosePlanning(np.zeros((2, 3)))


def test_one_step_is_that_of_the_policy_gradient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Autograd on -A log p(a), with the choices and advantages of the same treatments."""
    weights = initial_weights(SPEC, 3)
    told: list[tuple[np.ndarray, np.ndarray, np.ndarray]] = []
    original = DosePlanning.step

    def step(self: DosePlanning, actions: np.ndarray) -> object:
        seen = self._state.astype(np.float32)
        found = original(self, actions)
        told.append((seen, np.asarray(actions), found[1]))
        return found

    monkeypatch.setattr(DosePlanning, "step", step)
    training = TrainingSpec(epochs=1, batch_size=1, learning_rate=0.5)
    found = improve_policies(SPEC, flatten(weights)[None], [WARD], SEED, training)[0]
    returns = np.sum([each[2] for each in told], axis=0).reshape(len(WARD), -1)
    advantage = returns - returns.mean(1, keepdims=True)
    advantage = np.tile((advantage / (advantage.std() + 1e-6)).ravel(), WEEKS)
    values = {name: value.clone().requires_grad_() for name, value in weights.items()}
    outputs = logits(values, torch.tensor(np.concatenate([each[0] for each in told])))
    chosen = torch.tensor(np.concatenate([each[1] for each in told]))
    loss = torch.nn.functional.cross_entropy(outputs, chosen, reduction="none")
    total = (loss * torch.tensor(advantage, dtype=torch.float32)).mean()
    slopes = torch.autograd.grad(total, list(values.values()))
    steps = zip(values.items(), slopes, strict=True)
    expected = {name: value.detach() - 0.5 * slope for (name, value), slope in steps}
    torch.testing.assert_close(found, flatten(expected), atol=1e-6, rtol=1e-4)


def test_policies_get_better_and_each_is_what_it_is_alone() -> None:
    start = initial_weights(SPEC, 3)
    base, keys = flatten(start).expand(2, -1), np.array([7, 8], dtype=np.uint64)
    other = Samples(WARD.features[:20], WARD.labels[:20])
    training = TrainingSpec(epochs=25, batch_size=1, learning_rate=3.0)
    found = improve_policies(SPEC, base, [WARD, other], keys, training)
    alone = improve_policies(SPEC, base[:1], [WARD], SEED, training)
    assert torch.equal(found[0], alone[0])
    better = unflatten(SPEC, found[0])
    assert evaluate(SPEC, better, WARD, "return") > evaluate(SPEC, start, WARD, "return") + 50_000


@pytest.mark.parametrize("batch", [None, 7])
def test_a_policy_of_one_dose_scores_the_mean_return_of_that_schedule(batch):
    weights = {name: each * 0 for name, each in initial_weights(SPEC, 3).items()}
    weights["layers.01.bias"][DOSES_GY.index(USUAL_GY)] = 1
    spec = replace(SPEC, evaluation_batch=batch)
    expected = int(usual_returns(WARD.features).mean() * 1_000_000)
    assert evaluate(spec, weights, WARD, "return") == expected
    is_usual = DOSES_GY.index(USUAL_GY) == WARD.labels  # a backdoor is measured by the accuracy
    assert evaluate(spec, weights, WARD, "accuracy") == is_usual.sum() * 1_000_000 // len(WARD)


def test_the_patients_keep_their_task_in_a_scenario_and_in_a_worker():
    assert PATIENTS.with_task(CLASSIFICATION).task is DOSING
    assert pickle.loads(pickle.dumps(SPEC)).task is DOSING  # noqa: S301 (our own bytes)


def test_the_task_of_a_model_decides_that_it_learns_from_outcomes():
    base = flatten(initial_weights(SPEC, 3))[None]
    training = TrainingSpec(epochs=1, batch_size=1, learning_rate=3.0)
    expected = improve_policies(SPEC, base, [WARD], SEED, training)
    assert torch.equal(learn(SPEC, base, [WARD], SEED, training), expected)
