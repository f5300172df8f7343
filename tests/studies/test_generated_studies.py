"""Small drawn studies: no cell depends on its neighbours, and no claim passes without evidence."""

import json
from itertools import combinations
from random import Random

import pytest

from tclearn.reports.page.parts import unfold_charts
from tclearn.reports.study.charts import estimate_parts
from tclearn.reports.study.report import study_page
from tclearn.studies.definition.axes import matches
from tclearn.studies.estimation.summary import summarise_rows
from tclearn.studies.execution.cell import replications
from tclearn.studies.presentation.fewest import has_failure_curves
from tclearn.studies.presentation.headline import describe_finding
from tclearn.studies.presentation.tables import threshold_table
from tclearn.studies.results import StudyResults
from tclearn.studies.wording.captions import name_failure, name_statistic
from tests.support.campaign import thinned, tries
from tests.support.studies import Here, planned, run

pytestmark = pytest.mark.slow

BASE = {
    "study": "drawn",
    "scenario": {"hospitals": 4, "rounds": 1, "time_limit": "20 s"},
    "replications": 3,
}
QUESTIONS = {
    "rate": {"of": ["agreement", "termination"], "is": ["held", "violated", "undecided"]},
    "mean": {"of": ["messages", "latency_us", "bytes"]},
    "quantile": {"of": ["messages", "latency_us"], "quantile": ["50 %", "95 %", "99.9 %"]},
}
SILENT = {"count": [0, 2], "fault": {"kind": "silence"}}
SETTINGS = [
    {},  # a control
    {"faulty": SILENT},
    {"faulty": SILENT, "hospitals": 5},
    {"faulty": SILENT, "question.confidence": "99.9 %"},
    {"faulty": {"count": [1], "fault": {"kind": "silence"}}},
    {"faulty": {"count": [0, 2], "fault": {"kind": "split"}}},
]


def draw_study(rng):
    """A study whose variants differ in their question, their faults and their seeds."""
    kind = rng.choice(list(QUESTIONS))
    variants = {}
    for number, settings in enumerate(rng.sample(SETTINGS, 3)):
        asked = {f"question.{key}": rng.choice(values) for key, values in QUESTIONS[kind].items()}
        variants[f"v{number}"] = {**asked, **settings}
    seeds = [
        {"where": {"variant": rng.choice(list(variants))}, "count": 4},
        {"where": {"faulty": rng.choice([0, 2])}, "count": 2},
    ]
    sweep = {"variant": variants}
    return {**BASE, "question": {"kind": kind}, "sweep": sweep, "replications_where": seeds}


def carry_out(tree, path):
    return StudyResults(path, run(planned(json.dumps(tree)), Here(), path))


def summarise(tree, rows_by_id):
    return summarise_rows(planned(json.dumps(tree)), lambda cell: rows_by_id.get(cell.id))


@pytest.fixture(scope="module", params=thinned(range(tries(12, 120)), [0, 1, 5, 7]))
def drawn(request, tmp_path_factory):
    tree = draw_study(Random(request.param))
    return tree, carry_out(tree, tmp_path_factory.mktemp("study"))


@pytest.mark.campaign
def test_each_cell_has_the_result_that_it_has_alone(drawn, tmp_path):
    tree, study = drawn
    facts = study.facts
    for cell in facts.cells:
        settings = tree["sweep"]["variant"][cell.axes["variant"]]
        if "faulty" in settings:
            faulty = {**settings["faulty"], "count": [cell.axes["faulty"]]}
            settings = {**settings, "faulty": faulty}
        wanted = [e["count"] for e in tree["replications_where"] if matches(cell.axes, e["where"])]
        single = {"sweep": {"only": {"cell": settings}}, "replications": [3, *wanted][-1]}
        alone = carry_out({**tree, **single, "replications_where": []}, tmp_path / cell.id).facts
        (own,) = alone.cells
        assert (cell.replications, cell.estimate) == (own.replications, own.estimate)
        assert facts.question_of(cell) == alone.question
        assert name_statistic(alone) == name_statistic(facts.restrict([cell]))
        if has_failure_curves(facts):
            assert (name_failure(own.estimate.of) or own.estimate.of) in describe_finding(facts)
        elif own.estimate.value is not None:
            assert name_statistic(alone) in describe_finding(facts)
    assert study_page(study).sections
    assert repr(study)


@pytest.mark.campaign
def test_a_false_bound_never_passes(drawn):
    tree, study = drawn
    rows = {cell.id: list(study.read_rows(cell)) for cell in study.facts.cells}
    is_rate = tree["question"]["kind"] == "rate"
    claims = []
    for cell in study.facts.cells:
        value = cell.estimate.value or 0
        other_unit = "1 min" if cell.estimate.of != "latency_us" else "1 %"
        bounds = [{"at_least": value + 0.01}, {"at_most": value - 0.01}]
        if cell.estimate.value is None and tree["question"]["kind"] == "quantile":
            bounds = [{"at_most": "1 h"}]  # the quantile is infinite
        bounds += [{"at_least": other_unit}, {"at_most": other_unit}, *[{"at_most": 5}] * is_rate]
        companions = [{}, {"based_on": "interval"}, *[{"rates": "theory"}] * is_rate]
        claims += [{"where": cell.axes, **bound, **more} for bound in bounds for more in companions]
    outcomes = summarise({**tree, "expect": claims}, rows).expectations[: len(claims)]
    assert not any(outcome.met or outcome.skipped for outcome in outcomes)
    for claim, outcome in zip(claims, outcomes, strict=True):
        assert not outcome.undecided or claim.get("based_on") == "interval"


@pytest.mark.parametrize(
    ("fault", "of", "status", "tolerated"),
    [
        ("split", "agreement", "held", 1),
        ("silence", "termination", "held", 1),
        ("silence", "termination", "violated", 1),
        ("silence", "agreement", "held", None),
    ],
)
def test_removing_counts_never_reverses_a_verdict(fault, of, status, tolerated, monkeypatch):
    # Two runs can show so low a rate, and no threshold is then provisional.
    monkeypatch.setattr("tclearn.studies.estimation.brackets.TERMINATION_RATE", 0.01)
    numbers = range(4)
    claims = [{key: number} for key in ("located", "at_least", "at_most") for number in numbers]
    claims += [{"located": "never"}, {"located": "theory", "at_least": 2}]
    question = {"kind": "threshold", "of": of, "is": status, "search": "every"}
    expect = [{"thresholds": claim} for claim in claims]

    def judge(counts):
        faulty = {"count": list(counts), "fault": {"kind": fault}}
        tree = {**BASE, "faulty": faulty, "question": question, "expect": expect}
        plan = planned(json.dumps(tree))
        rows = {
            cell.id: list(map(json.loads, replications(cell.task, 0, 2).lines))
            for cell in plan.families[0].cells()
        }
        facts = summarise_rows(plan, lambda cell: rows[cell.id])
        assert facts.thresholds[0].located in (tolerated, None)
        return [None if each.undecided else each.met for each in facts.expectations[: len(claims)]]

    truths = judge(numbers)
    assert None not in truths
    assert truths[:4] == [number == tolerated for number in numbers]
    for counts in (subset for size in (1, 2, 3) for subset in combinations(numbers, size)):
        for claim, truth, verdict in zip(claims, truths, judge(counts), strict=True):
            assert verdict in (truth, None), (counts, claim)


def test_a_chart_draws_each_measure_in_its_own_unit(tmp_path):
    sweep = {"question.of": ["latency_us", "messages"]}
    facts = carry_out({**BASE, "question": {"kind": "mean"}, "sweep": sweep}, tmp_path).facts
    latency, messages = (chart.bars[0].values[0] for chart in unfold_charts(estimate_parts(facts)))
    assert latency == pytest.approx(facts.cells[0].estimate.value / 1000)
    assert messages == facts.cells[1].estimate.value


def test_theory_says_nothing_of_untried_numbers_and_levels_keep_their_digits(tmp_path):
    faulty = {"count": [0], "fault": {"kind": "split"}}
    question = {"kind": "threshold", "of": "agreement", "confidence": "99.9 %"}
    study = carry_out({**BASE, "faulty": faulty, "question": question}, tmp_path)
    assert "0 or more" in threshold_table(study.facts).rows[0]
    assert "were not tried" in describe_finding(study.facts)
    assert ("confidence", "99.9 %") in study_page(study).facts
