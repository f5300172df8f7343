"""Tests for backdoors and lost accuracy in accepted models."""

import numpy as np
import pytest
from scipy.stats import binomtest

from tclearn.fl.data import Samples
from tclearn.fl.defences.backdoor_detection import (
    find_better_model,
    implausible_triggers,
    sign_test_p_value,
)


@pytest.mark.parametrize("seed", range(20))
def test_the_sign_test_agrees_with_scipy(seed):
    before, after = np.random.default_rng(seed).random((2, 60)) < [[0.8], [0.6]]
    expected = binomtest((before & ~after).sum(), (before ^ after).sum(), alternative="greater")
    assert float(sign_test_p_value(before, after)) == pytest.approx(expected.pvalue)


def test_the_best_and_latest_model_is_chosen_and_more_comparisons_need_more_evidence():
    def correct(count):
        return np.arange(40) < count

    assert find_better_model([correct(each) for each in (40, 40, 35, 21)], correct(20), 10_000) == 1
    assert find_better_model([correct(27)], correct(20), 10_000) == 0  # p = 1/128
    assert find_better_model([correct(27), correct(20)], correct(20), 10_000) is None
    assert find_better_model([], correct(20), 10_000) is None


def test_a_scan_tries_only_triggers_that_contradict_the_data():
    labels = np.arange(40) % 2
    features = np.column_stack([np.ones(40), np.arange(40) // 2, labels]).astype(np.float32)
    found = implausible_triggers(Samples(features, labels))
    assert [(each.label, each.trigger) for each in found] == [(0, ((2, 5.0),)), (1, ((2, -5.0),))]
