"""Intervals and comparisons of means claim no more than the replications show."""

from statistics import NormalDist

import numpy as np
import pytest

from tclearn.config.errors import ScenarioError
from tclearn.fl.data.scanners import low_dose
from tclearn.loading.data import draw_data
from tclearn.studies.estimation.comparisons import Comparisons
from tclearn.studies.estimation.estimates import cell_result
from tclearn.studies.estimation.findings import judge_expectations
from tclearn.studies.results_schema import QuestionAsked, StudyFacts
from tclearn.studies.statistics import mean_interval, rate_interval
from tests.support.studies import RATES, Here, planned, run

SCORES = """
study: scores
fidelity: learning
scenario: {hospitals: 3, data: {source: low-dose, redraw: true}}
sweep: {rounds: [1, 2]}
question: {kind: mean, of: test_score, against: {rounds: 1}}
expect: [{where: {rounds: 2}, more_than: {where: {rounds: 1}}, based_on: interval}]
"""


def cell_of(*overrides):
    return planned(SCORES, *overrides).families[0].cell(None)


def compared(study, *scores):
    """The cells of a study with given scores, and their results."""
    cells = [family.cell(None) for family in study.families]
    rows = {c.id: [{"test_score": x} for x in each] for c, each in zip(cells, scores, strict=True)}
    found = Comparisons(cells, lambda cell: rows[cell.id])
    family = study.families[0]
    return found, [cell_result(c, family, rows[c.id], found.reference(c)) for c in cells]


def test_identical_counts_meet_no_expectation_about_their_interval(tmp_path):
    asked = ("question={kind: mean, of: lost}", "expect=[{at_most: 0, based_on: interval}]")
    results = run(planned(RATES, "sweep.network.loss=[0.0001 %]", *asked), Here(), tmp_path)
    assert not results["as_expected"]
    assert "0, without an interval" in results["expectations"][0]["found"]


def test_identical_fractions_have_the_interval_of_a_rate():
    exact = rate_interval(10, 10, 0.95, "clopper-pearson")
    assert mean_interval([1.0] * 10, 0.95, most=1).low == pytest.approx(exact.low)


def test_pairs_show_a_difference_between_overlapping_intervals():
    study = planned(SCORES)
    found, cells = compared(study, [100, 500, 900], [110, 511, 912])
    assert cells[1].estimate.low < cells[0].estimate.high
    assert 8 < cells[1].difference["low"] < 11
    question = QuestionAsked(kind="mean", of="test_score", confidence=0.95)
    results = StudyFacts(
        study="paired",
        as_expected=True,
        expectations=[],
        question=question,
        axes=[],
        cells=cells,
        thresholds=[],
    )
    assert judge_expectations(study.study.expect, results, found.paired)[0].met


def test_the_worst_cell_is_measured_on_other_seeds_than_chose_it():
    found, _ = compared(planned(SCORES), [1, 70, 1, 90], [5, 5, 5, 5])
    (worst,) = found.worst("rounds")
    assert (worst["axes"], worst["value"], worst["replications"]) == ({"rounds": 1}, 80, 2)


def test_redrawn_data_follow_the_seed():
    first, again, other = (draw_data(cell_of().task.scenario.data, seed) for seed in (1, 1, 2))
    assert np.array_equal(first.measurements, again.measurements)
    assert not np.isin(first.measurements[0], other.measurements).any()


def test_real_data_cannot_be_redrawn():
    with pytest.raises(ScenarioError, match=r"data\.redraw: needs a generated data set"):
        cell_of("scenario.data.source=breast-cancer")


def test_the_matched_filter_reaches_the_best_accuracy_on_low_dose_images():
    data, profile = low_dose(), np.exp(-((np.arange(20) - 10) ** 2) / 8)
    right = (data.measurements @ np.outer(profile, profile).ravel() > 0) == data.labels
    assert right.mean() == pytest.approx(NormalDist().cdf(1.5), abs=0.02)
