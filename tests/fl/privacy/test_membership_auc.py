"""The AUC of membership inference and its interval, against scikit-learn and known truths."""

import numpy as np
import pytest
from scipy.stats import bootstrap, norm
from sklearn.metrics import roc_auc_score

from tclearn.fl.privacy.membership_auc import ScoredRecords, estimate_membership

pytestmark = pytest.mark.slow


def records(scores, strata=0, first=0, rows=1):
    """Records of patients numbered from `first`, with `rows` equal rows each."""
    scores = np.atleast_2d(scores).astype(float)
    count = scores.shape[1]
    columns = scores, np.broadcast_to(strata, count), np.arange(first, first + count)
    return ScoredRecords(*(column.repeat(rows, axis=-1) for column in columns))


def reference_auc(members, others):
    return roc_auc_score(np.arange(len(members) + len(others)) < len(members), [*members, *others])


def test_the_auc_and_its_interval_are_those_of_scikit_learn_and_a_bootstrap():
    rng = np.random.default_rng(1)
    members, others = rng.normal(0.8, 1, 300).round(1), rng.normal(0, 1, 200).round(1)  # with ties
    auc, *limits = estimate_membership([(records(members), records(others, first=300))]).auc
    assert auc == pytest.approx(reference_auc(members, others))
    resampled = bootstrap((members, others), reference_auc, n_resamples=500, random_state=rng)
    assert limits == pytest.approx(resampled.confidence_interval, abs=0.008)


def test_strata_count_by_their_members_and_those_without_others_not_at_all():
    rng = np.random.default_rng(2)
    strata, other_strata = np.repeat([0, 1, 2], [30, 10, 7]), np.repeat([0, 1, 3], [5, 40, 9])
    members, others = rng.normal(strata * 3), rng.normal(other_strata * 2)
    found = estimate_membership([(records(members, strata), records(others, other_strata, 50))])
    aucs = [reference_auc(members[strata == each], others[other_strata == each]) for each in (0, 1)]
    assert (found.records, found.auc[0]) == (40, pytest.approx(np.average(aucs, weights=[30, 10])))
    assert estimate_membership([(records([1, 2], 0), records([1, 2], 1, 2))]) is None


def test_repeated_rows_of_a_patient_do_not_narrow_the_interval():
    members, others = np.random.default_rng(3).normal(size=(2, 40))
    once, repeated = (
        estimate_membership([(records(members, rows=rows), records(others, 0, 40, rows))]).auc
        for rows in (1, 5)
    )
    assert repeated == pytest.approx(once)


def test_a_few_patients_who_are_all_recognised_leave_doubt():
    auc, low, high = estimate_membership([(records([5, 6, 7]), records([1, 2, 3], first=3))]).auc
    assert (auc, high) == pytest.approx((1, 1))
    assert low < 0.5


@pytest.mark.parametrize("shifts", [(0,), (1,), (0, 0), (0, 1.5), (1.5, 0)])
def test_the_interval_covers_the_auc_of_the_strongest_attack(shifts):
    """Three hospitals with different classes share the others, and score them much alike."""
    rng, truth = np.random.default_rng(4), norm.cdf(max(shifts) / 2**0.5)
    other_strata, shape = np.arange(90) % 3, (len(shifts), 90)
    results = []
    for _ in range(400):
        shared, hospitals = rng.normal(size=shape), []
        for number, size in enumerate((100, 40, 12)):
            strata = rng.choice([number, 2], size)
            members = rng.normal(np.array(shifts)[:, None] + strata)
            others = 0.8 * shared + 0.6 * rng.normal(size=shape) + other_strata
            first = 100 * (number + 1)
            hospitals.append((records(members, strata, first), records(others, other_strata)))
        results.append(estimate_membership(hospitals).auc)
    aucs, lows, highs = np.transpose(results)
    assert aucs.mean() == pytest.approx(truth, abs=0.007)  # the larger of two AUCs adds 0.02
    assert 0.925 < np.mean((lows <= truth) & (truth <= highs)) < 0.995
