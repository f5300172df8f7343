"""Wilson intervals, the cut-off and class weights, against scipy, scikit-learn and brute force."""

from dataclasses import replace

import numpy as np
import pytest
import torch
from scipy.stats import binomtest
from sklearn.utils.class_weight import compute_sample_weight
from torch.nn.functional import cross_entropy

from tclearn.fl.data import Samples
from tclearn.fl.evaluation.cut_off import CutOff, choose_cut_off, youden_cut_off
from tclearn.fl.evaluation.performance import Evaluation, Metric, evaluate_rows
from tclearn.fl.evaluation.resampling import wilson_interval
from tclearn.fl.models.model import ModelSpec, flatten, initial_weights, unflatten
from tclearn.fl.tasks import CLASSIFICATION
from tclearn.fl.training.by_autograd import train_module
from tclearn.fl.training.spec import TrainingSpec


@pytest.mark.parametrize(("right", "count"), [(71, 71), (41, 42), (0, 1), (1, 1), (500, 1000)])
def test_the_wilson_interval_is_that_of_scipy(right, count):
    expected = np.array(binomtest(right, count).proportion_ci(method="wilson")) * 1e6
    assert wilson_interval(right, count) == pytest.approx(expected, abs=1.01)


@pytest.mark.parametrize(("rows_each", "expected"), [(1, wilson_interval(40, 40)), (2, None)])
def test_rows_of_one_patient_do_not_count_as_independent(rows_each, expected):
    rows = np.arange(40)
    samples = Samples(np.zeros((40, 1), np.float32), rows * 0 + 1, patients=rows // rows_each)
    all_right = Evaluation(CLASSIFICATION, samples, {"accuracy": np.ones((40, 2))}, None)
    metrics = [Metric("sensitivity", "accuracy", 1)]
    assert all_right.intervals(metrics, rows, 50, np.random.default_rng(0)) == [expected]


@pytest.mark.parametrize("seed", range(10))
def test_no_cut_off_has_a_larger_youden_index(seed):
    rng = np.random.default_rng(seed)
    is_ill = np.arange(30) < 8
    log_odds = (rng.normal(size=30) + is_ill).round(1)

    def index(cut):
        return (log_odds[is_ill] > cut).mean() + (log_odds[~is_ill] <= cut).mean()

    chosen = youden_cut_off(log_odds, is_ill).log_odds
    assert index(chosen) == pytest.approx(max(map(index, log_odds)))


def test_a_model_that_calls_everybody_ill_gets_a_cut_off_that_does_not():
    is_ill = np.array([False, False, True, True])
    assert youden_cut_off(np.array([50.0, 60, 70, 80]), is_ill) == CutOff(65)
    assert youden_cut_off(np.ones(4), is_ill) is None
    assert youden_cut_off(np.array([0, 1, 2, np.nan]), is_ill) is None
    assert youden_cut_off(np.arange(2.0), is_ill[:2]) is None


def test_a_portable_model_calls_a_patient_on_the_cut_off_negative():
    spec = ModelSpec("logistic", 1, 2, is_portable=True)
    weights = unflatten(spec, torch.tensor([0, -1, 0, 1 / 64]))
    for age in range(100):
        neighbours = Samples(np.float32([[age - 1], [age + 1]]), np.array([0, 1]))
        patient = Samples(np.float32([[age]]), np.array([1]))
        scored = evaluate_rows(spec, weights, patient, [Metric("auroc", "auroc")])
        scored = replace(scored, cut_off=choose_cut_off(spec, weights, neighbours))
        assert scored.score_all(Metric("sensitivity", "accuracy", 1, at_cut_off=True)) == 0


def test_balanced_class_weights_are_those_of_scikit_learn():
    spec = ModelSpec("logistic", 1, 3)
    labels = np.array([0] * 9 + [2])
    outputs = torch.randn(10, 3, generator=torch.Generator().manual_seed(0))
    losses = []

    def loop(_model, local_round):
        losses.append(float(local_round.loss(outputs, torch.tensor(labels))))

    training = TrainingSpec(1, 10, 0.1, loop=loop, class_weights="balanced")
    samples = Samples(np.zeros((10, 1), np.float32), labels)
    train_module(spec, flatten(initial_weights(spec, 0)), samples, training, 0)
    by_row = cross_entropy(outputs, torch.tensor(labels), reduction="none").numpy()
    assert losses == [pytest.approx((by_row * compute_sample_weight("balanced", labels)).mean())]
