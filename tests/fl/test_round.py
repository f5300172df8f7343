"""One round: who is admitted, what is combined, and what the same data give without a coalition."""

import numpy as np
import pytest
import torch

from tclearn.fl.data import Samples
from tclearn.fl.defences.admission import Admission, UpdateStatus, admit, are_too_long, find_harmful
from tclearn.fl.errors import SpecError
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model import ModelSpec, initial_weights
from tclearn.fl.tasks import TASKS
from tclearn.fl.training.baselines import list_learners, train_baselines
from tclearn.fl.training.numerics import pin
from tests.support.learning import ADMISSION, COHORT, SPEC, TRAINING, honest

pin()


def test_each_update_has_a_fate_of_its_own() -> None:
    base, updates = honest()
    broken = updates[0].clone()
    broken[3] = torch.nan
    only_ill = torch.zeros_like(base)
    only_ill[:2] = torch.tensor([-0.3, 0.3])  # everybody is ill: no longer than the others
    sent = [*updates[:4], broken, -20 * updates[5], only_ill]
    fates = admit(SPEC, base, torch.stack(sent), ADMISSION, COHORT.global_set)
    assert fates == (
        *[UpdateStatus.ADMITTED] * 4,
        UpdateStatus.NOT_FINITE,
        UpdateStatus.TOO_LONG,
        UpdateStatus.CLASS_LOSS,
    )


def test_without_classes_an_update_is_judged_by_the_loss_of_the_task() -> None:
    x = np.linspace(-1, 1, 20, dtype=np.float32)[:, None]
    rows = Samples(x, np.zeros(20, np.int64), targets=x)
    spec = ModelSpec("logistic", 1, 1, task=TASKS["regression"].fit(x))
    slopes = torch.tensor([[0, 1.0], [0, 0.8], [0, -1.0]])
    fates = admit(spec, torch.zeros(2), slopes, Admission(3, 0.5, 0.05), rows)
    assert fates == (UpdateStatus.ADMITTED, UpdateStatus.ADMITTED, UpdateStatus.LOSS)


def test_who_lacks_a_class_is_told_from_an_attacker_by_the_mean_over_classes() -> None:
    """One makes the model worse for a class and better for the other, one makes it worse."""
    rises = torch.tensor([[0.4, -0.4], [0.4, 0.2], [0.7, -0.9], [torch.nan, 0.0]])
    found = find_harmful(rises, Admission(times_median=3, class_loss=0.5, loss=0.05))
    assert found[UpdateStatus.LOSS].tolist() == [False, True, False, True]
    assert found[UpdateStatus.CLASS_LOSS].tolist() == [False, False, True, True]


def test_who_has_many_patients_may_go_far_and_who_has_few_in_each_step() -> None:
    norms, steps = torch.tensor([1.0, 1.0, 1.0, 9.0]), torch.tensor([1, 1, 1, 9])
    assert are_too_long(norms, None, ADMISSION).tolist() == [False, False, False, True]
    assert not are_too_long(norms, steps, ADMISSION).any()
    assert not are_too_long(torch.tensor([9.0, 9.0, 9.0, 9.0]), steps, ADMISSION).any()
    assert are_too_long(4 * norms, steps[[0, 1, 2, 0]], ADMISSION).tolist()[-1]


@pytest.mark.parametrize(("times_median", "class_loss"), [(0.5, 0.1), (2, -1), (float("nan"), 1)])
def test_an_admission_that_cannot_be_is_refused(times_median: float, class_loss: float) -> None:
    with pytest.raises(SpecError):
        Admission(times_median, class_loss)


def test_pooled_data_teach_more_than_one_hospital_alone() -> None:
    start = initial_weights(SPEC, 1)
    found = {
        name: np.mean([evaluate(SPEC, each, COHORT.test_set, "balanced-accuracy") for each in own])
        for name, own in train_baselines(
            SPEC, start, list_learners(SPEC, COHORT, TRAINING), TRAINING, 10
        ).items()
    }
    assert found.keys() == {"global", "local", "local_with_global", "pooled"}
    assert found["pooled"] >= found["local"] >= 850_000
