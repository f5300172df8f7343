"""The tolerance `auto`."""

from dataclasses import replace
from unittest.mock import Mock

import numpy as np
import pytest
from scipy.stats import sem

from tclearn.fl.data import Samples
from tclearn.fl.evaluation.sampling_error import AUTO_GLOBAL, Estimate, jackknife, standard_error
from tclearn.fl.tasks import CLASSIFICATION, TASKS, Task, survival
from tclearn.fl.tasks.dosing import DOSING


def estimate(correct, patients=None):
    count = len(correct)
    tallies = np.column_stack((np.zeros(count), correct))
    samples = Samples(np.zeros((count, 1), np.float32), np.zeros(count, np.int64), patients)
    replicates = jackknife(CLASSIFICATION, "accuracy", tallies, samples)
    return replicates and Estimate(CLASSIFICATION.score("accuracy", tallies), replicates)


def accepts(best, last, candidate):
    return candidate.ppm >= AUTO_GLOBAL.least_score(best.ppm, last, candidate.replicates)


def test_the_error_of_an_accuracy_is_the_standard_error_of_the_mean():
    correct = np.arange(40) < 29
    assert standard_error(estimate(correct).replicates) == pytest.approx(sem(correct) * 1e6, abs=9)


def test_more_rows_of_the_same_patients_do_not_shrink_the_error():
    correct = np.arange(20) < 13
    assert estimate(np.repeat(correct, 5), np.repeat(np.arange(20), 5)) == estimate(correct)
    assert estimate(correct, np.zeros(20, np.int64)) is None


def test_the_same_loss_passes_on_a_small_set_and_fails_on_a_large_one():
    for count, expected in ((40, True), (4000, False)):
        rows = np.random.default_rng(0).permutation(count) / count
        last = estimate(rows < 0.8)
        assert accepts(last, last, estimate(rows < 0.75)) is expected


def test_an_equally_good_model_is_seldom_rejected():
    rng, rejected = np.random.default_rng(1), 0
    for _ in range(200):
        correct = rng.random(80) < 0.8
        last, candidate = (estimate(correct ^ (rng.random(80) < 0.05)) for _ in range(2))
        rejected += not accepts(last, last, candidate)
    assert rejected <= 10


def test_small_losses_do_not_add_up():
    models = [estimate(np.arange(100) < count) for count in range(80, 50, -1)]
    steps = [accepts(models[0], *models[at : at + 2]) for at in range(len(models) - 1)]
    assert all(steps[:3])
    assert not any(steps[12:])


def test_an_erratic_candidate_cannot_widen_its_tolerance():
    last = estimate(np.arange(100) < 80)
    one_outlier = replace(last, ppm=100_000, replicates=(800_000, *[100_000] * 39))
    assert not accepts(last, last, one_outlier)


@pytest.mark.parametrize("cells_max", [1, 3000, 10**6])
@pytest.mark.parametrize(("count", "first_risk"), [(3, 0), (12, 0), (200, 0), (200, np.nan)])
def test_the_shared_sorting_gives_the_c_index_of_each_subset(
    monkeypatch, count, first_risk, cells_max
):
    monkeypatch.setattr(survival, "_CELLS_MAX", cells_max)
    rng = np.random.default_rng(count)
    tallies = rng.integers((9, 20, 2), size=(count, 3)).astype(float)  # with many ties
    tallies[0, 0] = first_risk
    groups = rng.permutation(count) % 40
    task = TASKS["survival"]
    plain = Task.score_without_each(task, "c-index", tallies, groups)
    assert task.score_without_each("c-index", tallies, groups) == plain


def test_the_jackknife_of_the_c_index_sorts_once(monkeypatch):
    sortings = []
    for name in ("concordance", "resampled_concordance"):
        spy = Mock(wraps=getattr(survival, name))
        monkeypatch.setattr(survival, name, spy)
        sortings.append(spy)
    tallies = np.random.default_rng(0).integers((9, 20, 2), size=(200, 3)).astype(float)
    samples = Samples(np.zeros((200, 1), np.float32), np.zeros(200, np.int64))
    assert len(jackknife(TASKS["survival"], "c-index", tallies, samples)) == 40
    assert sum(spy.call_count for spy in sortings) == 1


@pytest.mark.parametrize("size", [2, 41, 500, 4000])
def test_the_fast_replicates_of_classes_equal_the_plain_ones(size):
    rng = np.random.default_rng(size)
    groups = rng.permutation(size) % 40
    for name, values in (
        ("accuracy", rng.random(size) < 0.8),
        ("likelihood", np.log(rng.random(size))),
        ("likelihood", np.full(size, np.log(0.5))),  # a whole number of millionths
    ):
        tallies = np.column_stack((np.zeros(size), values))
        plain = Task.score_without_each(CLASSIFICATION, name, tallies, groups)
        assert CLASSIFICATION.score_without_each(name, tallies, groups) == plain


def test_the_return_of_a_policy_has_replicates():
    returns = np.array([[0.25], [0.5], [1.0]])
    assert DOSING.score_without_each("return", returns, np.arange(3)) == [750_000, 625_000, 375_000]
