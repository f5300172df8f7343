"""Verdicts on drawn scores err at most one time in twenty, and still find what is there."""

import numpy as np
import pytest

from tclearn.studies.estimation.margins import margin_result
from tclearn.studies.estimation.summary import summarise_rows
from tests.support.campaign import tries
from tests.support.studies import planned

pytestmark = pytest.mark.slow

METHODS = """
study: methods
fidelity: learning
scenario: {hospitals: 3, data: {source: scanners, redraw: true}}
sweep: {rounds: [1, 2, 3, 4, 5, 6]}
question: {kind: mean, of: test_score}
"""
MARGIN = """
study: margin
fidelity: learning
scenario: {hospitals: 4}
faulty: {count: [1], fault: {kind: poison, attack: nan}}
question: {kind: threshold, of: test_score, margin: 3 %}
"""
DROPS = {
    "normal": lambda rng, size: rng.normal(0, 2, size),
    "skewed": lambda rng, size: rng.gamma(2, 1.4, size) - 2.8,
}
"""Deviations of a drop from its mean, in points; real drops spread about as much."""


SPLIT = {"sampling": {"T": {"origin": "split", "patients": 100, "other_patients": 400}}}
ON_BOTH = pytest.mark.parametrize("sets", [{}, SPLIT], ids=["generated", "split"])


def rows_of(points, sets=()):
    return [dict(sets, test_score=round(1e4 * score)) for score in points]


def count_beaten(leads, seed_count, trial_count, *overrides, sets=SPLIT):
    """How many methods each trial beats; a lead is in standard deviations of a paired gap."""
    plan = planned(METHODS, *overrides)
    ids = [family.cell(None).id for family in plan.families]
    rng = np.random.default_rng(seed_count)
    counts = []
    for _ in range(trial_count):
        scores = 80 + rng.normal(0, 3, (seed_count, 1))
        scores = scores + rng.normal(leads, 0.5**0.5, (seed_count, len(ids)))
        rows = {name: rows_of(own, sets) for name, own in zip(ids, scores.T, strict=True)}
        counts.append(len(summarise_rows(plan, lambda cell, rows=rows: rows[cell.id]).beaten_by))
    return np.array(counts)


@pytest.mark.parametrize(("seed_count", "sets"), [(5, {}), (24, {}), (24, SPLIT)])
@pytest.mark.campaign
def test_equal_methods_seldom_beat_each_other(seed_count, sets):
    assert np.mean(count_beaten(0, seed_count, tries(400, 4000), sets=sets) > 0) <= 0.05


@pytest.mark.campaign
def test_equal_methods_under_several_conditions_share_the_error():
    sweep = "sweep={rounds: [1, 2, 3], hospitals: [3, 4, 5, 6]}"
    assert np.mean(count_beaten(0, 10, tries(400, 4000), sweep, sets={}) > 0) <= 0.05


@ON_BOTH
@pytest.mark.campaign
def test_a_better_method_does_best(sets):
    assert np.mean(count_beaten([1, 0, 0, 0, 0, 0], 24, tries(100, 1000), sets=sets) == 5) >= 0.9


@ON_BOTH
@pytest.mark.campaign
def test_a_worse_method_is_beaten(sets):
    assert np.mean(count_beaten([0, 0, 0, 0, 0, -1], 24, tries(100, 1000), sets=sets) > 0) >= 0.95


@pytest.fixture(scope="module")
def family():
    return planned(MARGIN).families[0]


@pytest.mark.parametrize("shape", DROPS)
@pytest.mark.parametrize("mean_drop", [2, 4])
@pytest.mark.parametrize(("seed_count", "power"), [(5, 0), (20, 0.4), (80, 0.95)])
@pytest.mark.campaign
def test_a_drop_one_point_from_its_margin(family, shape, mean_drop, seed_count, power):
    drops = mean_drop + DROPS[shape](
        np.random.default_rng(seed_count), (tries(300, 3000), seed_count)
    )
    control = rows_of([90] * seed_count)
    results = [margin_result(family, {1: rows_of(90 - trial)}, control) for trial in drops]
    verdicts = [result.broken == 1 for result in results if result.decided]
    assert verdicts.count(mean_drop < 3) <= 0.05 * len(results)
    assert verdicts.count(mean_drop > 3) >= power * len(results)
