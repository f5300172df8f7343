"""The paired interval of a gain, against McNemar's test, the paired t-test, and by its coverage."""

import numpy as np
import pytest
from scipy.stats import ttest_rel

from tclearn.fl.data import Samples
from tclearn.fl.evaluation.gain import Assignment, SquaredErrors, combine_leads, estimate_leads
from tclearn.fl.evaluation.performance import Evaluation, Metric
from tclearn.fl.tasks import CLASSIFICATION, TASKS


def estimate_gain(joint, rivals, score):
    return combine_leads(estimate_leads(joint, rivals, score))


def serve(are_right, patients=None):
    """A model that is right on these rows."""
    rows = np.arange(len(are_right))
    samples = Samples(np.zeros((len(rows), 1), np.float32), rows % 2, patients)
    tallies = {"accuracy": np.column_stack((rows % 2, are_right)).astype(float)}
    return Assignment([Evaluation(CLASSIFICATION, samples, tallies, None)], [rows])


def err_on(error_count, row_count=40, patients=None):
    return serve(np.arange(row_count) >= error_count, patients)


@pytest.mark.parametrize("error_count", range(9))
def test_few_differing_patients_are_judged_as_by_the_exact_test_of_mcnemar(error_count):
    gain, (low, _) = estimate_gain(err_on(0), [err_on(error_count)], "accuracy")
    assert gain == 25_000 * error_count
    assert (low > 0) == (2 * 0.5**error_count < 0.05)


def test_a_gain_must_beat_every_rival():
    gain, (_, high) = estimate_gain(err_on(10), [err_on(30), err_on(0)], "accuracy")
    assert gain == -250_000
    assert high < 0


def test_many_rows_of_few_patients_give_no_interval():
    patients = np.arange(290) // 10
    joint, rival = err_on(0, 290, patients), err_on(145, 290, patients)
    assert estimate_gain(joint, [rival], "accuracy") == (500_000, None)


@pytest.mark.slow
def test_the_interval_covers_the_true_gain():
    rng = np.random.default_rng(0)
    covered_count = 0
    for _ in range(200):
        joint, rival = serve(rng.random(90) < 0.85), serve(rng.random(90) < 0.8)
        _, (low, high) = estimate_gain(joint, [rival], "accuracy")
        covered_count += low <= 50_000 <= high
    assert 186 <= covered_count < 200


def predict(outputs, targets, site_sizes):
    """A regression model that serves consecutive sites."""
    samples = Samples(np.zeros((len(targets), 1), np.float32), np.zeros(len(targets), np.int64))
    tallies = {"r2": np.column_stack((outputs, targets))}
    model = Evaluation(TASKS["regression"], samples, tallies, None)
    rows = np.split(np.arange(len(targets)), np.cumsum(site_sizes)[:-1])
    return SquaredErrors([model] * len(rows), rows)


def test_two_models_below_the_mean_are_told_apart_as_by_a_paired_t_test():
    targets = np.random.default_rng(0).normal(size=40)
    joint, rival = predict(8 + 0 * targets, targets, [40]), predict(2 + 0 * targets, targets, [40])
    gain, interval = estimate_gain(joint, [rival], "r2")
    errors = [1e6 * (output - targets) ** 2 / targets.var() for output in (2, 8)]
    assert gain == pytest.approx(np.mean(errors[0] - errors[1]), abs=2)
    assert interval == pytest.approx(ttest_rel(*errors).confidence_interval(), rel=0.002)


def test_a_tiny_site_with_alike_targets_does_not_rule_the_gain():
    targets = np.append(np.random.default_rng(0).normal(size=200), [0, 0.001, 5, 5])
    outputs = np.append(targets[:200], [0.5, 0.5, 0, 0])
    joint, rival = (predict(each, targets, [200, 2, 2]) for each in (outputs, 0 * targets))
    gain, (low, _) = estimate_gain(joint, [rival], "r2")
    assert gain == pytest.approx(1_000_000, rel=0.01)
    assert low > 0


@pytest.mark.parametrize("output", [np.nan, np.inf, -np.inf])
def test_a_regression_model_that_is_not_finite_ranks_above_no_finite_one(output):
    broken, far, farthest = (
        predict(np.array([first, 1, 2, 3]), np.arange(4.0), [4]) for first in (output, 1e4, 3e38)
    )
    assert broken.score("r2") <= farthest.score("r2") < far.score("r2") < -1_000_000
    assert broken.models[0].score_all(Metric("r2", "r2")) == broken.score("r2")
