"""An undecided comparison says roughly how many replications would decide it."""

import json
import re

import numpy as np
import pytest

from tclearn.studies.estimation.brackets import ProbeCounts, threshold_result
from tclearn.studies.estimation.summary import summarise_rows
from tclearn.studies.presentation.headline import describe_finding
from tclearn.studies.results_schema import StudyFacts
from tests.support.studies import SMALL, planned

DIFFERENCE = {"kind": "difference", "against": {"method": "m0"}}


def summarise(values, of="test_score", **question):
    """The results of a study whose methods have these values, one list for each."""
    methods = {f"m{index}": {"rounds": index + 1} for index in range(len(values))}
    tree = {"study": "s", "fidelity": "learning", "sweep": {"method": methods}}
    plan = planned(json.dumps(tree | {"question": {"kind": "mean", "of": of, **question}}))
    rows = {
        family.cell(None).id: [{of: float(value)} for value in own]
        for family, own in zip(plan.families, values, strict=True)
    }
    return summarise_rows(plan, lambda cell: rows[cell.id])


def draw_scores(effect, count):
    """Two methods whose paired differences have exactly this mean, in standard deviations."""
    noise = np.random.default_rng(0).normal(size=count)
    noise = (noise - noise.mean()) / noise.std(ddof=1)
    return np.full(count, 500_000), 500_000 + 10_000 * (effect + noise)


@pytest.mark.slow
@pytest.mark.parametrize("question", [{}, DIFFERENCE], ids=["ranking", "difference"])
@pytest.mark.parametrize("count", [3, 8])
@pytest.mark.parametrize("effect", [0.1, 0.25, -0.6])
def test_the_number_is_close_above_that_with_which_a_t_test_decides(question, count, effect):
    from scipy.stats import t

    exact = next(n for n in range(2, 1000) if abs(effect) * n**0.5 > t.ppf(0.975, n - 1))
    facts = summarise(draw_scores(effect, count), **question)
    (comparison,) = facts.undecided
    assert 0.9 * exact <= comparison["replications"] <= 1.6 * exact
    assert f"about {comparison['replications']} replications" in describe_finding(facts)
    assert StudyFacts.model_validate(facts.to_json()) == facts


def test_the_cautious_interval_of_a_share_decides_with_the_suggested_number():
    def summarise_shares(count):
        shares = np.random.default_rng(count).choice([0.16, 0.18, 0.2], count)
        return summarise([shares, np.zeros(count)], "honest_dropped_rate")

    (comparison,) = summarise_shares(8).undecided
    needed = comparison["replications"]
    assert summarise_shares(needed).beaten_by
    assert not summarise_shares(needed // 2).beaten_by


@pytest.mark.parametrize("question", [{}, DIFFERENCE], ids=["ranking", "difference"])
def test_a_tiny_difference_gets_no_number(question):
    facts = summarise(draw_scores(0.01, 8), **question)
    assert [comparison["replications"] for comparison in facts.undecided] == [None]


@pytest.mark.parametrize("question", [{}, DIFFERENCE], ids=["ranking", "difference"])
@pytest.mark.parametrize(
    "values",
    [draw_scores(3, 8), [[1, 2, 4], [1, 2, 4]], [[1, 2, 4], [4, 2, 1]], [[1], [2]]],
    ids=["decided", "identical", "equal means", "one run"],
)
def test_other_results_get_no_advice(question, values):
    assert "undecided" not in summarise(values, **question).to_json()


def test_only_the_three_clearest_differences_are_named():
    control, _ = draw_scores(0, 8)
    others = [draw_scores(effect, 8)[1] for effect in (0.2, 0.7, 0.3, 3, 0.5)]
    facts = summarise([control, *others], **DIFFERENCE)
    methods = {cell.id: cell.axes["method"] for cell in facts.cells}
    assert [methods[comparison["cell"]] for comparison in facts.undecided] == ["m2", "m5", "m3"]


def test_an_undecided_margin_names_the_number_that_decides_it():
    study = planned(
        "study: s\nfidelity: learning\nfaulty: {count: [1], fault: {attack: zeros}}\n"
        "question: {kind: threshold, of: test_score, margin: 1 %}\nreplications: 100"
    )

    def find_threshold(count):
        scores = draw_scores(-1.4, count)  # the drop exceeds the margin by 0.4 deviations
        rows = [[{"test_score": float(score)} for score in own] for own in scores]
        return summarise_rows(study, lambda cell: rows[cell.task.faulty]).thresholds[0]

    undecided = find_threshold(6)
    needed = int(re.search(r"about (\d+)", undecided.note)[1])
    assert find_threshold(needed).decided
    assert not find_threshold(needed // 2).decided


@pytest.mark.parametrize("rate", [1, 0.8, 0.6])
def test_an_undecided_rate_names_the_number_that_decides_it(rate):
    family = planned(SMALL, "sweep.hospitals=[5]").families[1]

    def find_threshold(count):
        probes = {1: ProbeCounts(round(rate * count), count), 2: ProbeCounts(0, 30)}
        return threshold_result(family, probes)

    needed = int(re.search(r"about (\d+)", find_threshold(5).note)[1])
    assert find_threshold(needed).decided
    assert not find_threshold(needed // 2).decided
