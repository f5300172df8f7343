"""The paired interval of a gain, against McNemar's test and by its coverage."""

import numpy as np
import pytest

from tclearn.fl.data import Samples
from tclearn.fl.evaluation.gain import Assignment, estimate_gain
from tclearn.fl.evaluation.performance import Evaluation
from tclearn.fl.tasks import CLASSIFICATION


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
