"""One rule says whether a run failed, under every protocol and for every kind of question."""

from functools import cache
from json import loads

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.studies.estimation.summary import summarise_rows
from tclearn.studies.execution.cell import replications
from tclearn.studies.measures import MEASURES, SAFETY
from tclearn.studies.presentation.conditions import list_conditions
from tclearn.studies.wording.captions import name_statistics
from tests.support.studies import planned
from tests.support.study_files import resolved_yaml

pytestmark = pytest.mark.slow

STUDY = """
study: failures
scenario: {hospitals: 4, rounds: 1, time_limit: 30 s, protocol: {name: scp, rule: two-thirds}}
faulty: {fault: {kind: silence}, placement: last}
question: {of: halt}
replications: 12
"""
PROTOCOLS = ["majority", "pbft", "scp"]
STATUSES = [name for name, measure in MEASURES.items() if measure.kind == "status"]
POISON = "faulty.fault={kind: poison, attack: sign-flip, accepts: true}"


@cache
def simulate(*settings):
    """The rows for each number of faulty hospitals."""
    cells = planned(STUDY, *settings).families[0].cells()
    return [list(map(loads, replications(cell.task, 0, 12).lines)) for cell in cells]


def ask(rows, *settings):
    return summarise_rows(planned(STUDY, *settings), lambda cell: rows[cell.task.faulty])


def find_first_failures(rows, of, *settings):
    """The fewest faulty hospitals with a failure: by the rates, and by the threshold."""
    rates = ask(rows, *settings, f"question={{of: {of}, is: violated}}")
    (threshold,) = ask(rows, *settings, f"question={{of: {of}, kind: threshold}}").thresholds
    for cell, probe in zip(rates.cells, threshold.probes, strict=True):
        assert cell.estimate.value * 12 == probe["replications"] - probe["held"]
    failing = (cell.axes["faulty"] for cell in rates.cells if cell.estimate.value)
    return next(failing, None), threshold.broken


@pytest.mark.parametrize("protocol", PROTOCOLS)
@pytest.mark.parametrize(("fault", "target"), [("silence", "termination"), ("split", "agreement")])
def test_rates_and_thresholds_agree_on_the_same_runs(protocol, fault, target):
    settings = f"protocol.name={protocol}", f"faulty.fault.kind={fault}"
    for of in (name for name in STATUSES if MEASURES[name].protocol):
        by_rate, by_threshold = find_first_failures(simulate(*settings), of, *settings)
        assert by_rate == by_threshold
        assert by_rate == 2 or of != target


@pytest.mark.parametrize("of", STATUSES)
def test_an_undecided_run_fails_in_every_property_but_safety(of):
    statuses = "held", "undecided", "violated", "violated"
    rows = [[{"replication": 0, "seed": 0, of: status}] * 12 for status in statuses]
    fidelity = "protocol" if MEASURES[of].protocol else "full"
    found = find_first_failures(rows, of, f"fidelity={fidelity}", "faulty.fault.kind=twin")
    assert found == ((2, 2) if of in SAFETY else (1, 1))


@pytest.mark.parametrize(("protocol", "timed_out"), [("pbft", 0), ("scp", 12)])
def test_a_halt_counts_whether_or_not_the_protocol_keeps_trying(protocol, timed_out):
    settings = f"protocol.name={protocol}", "faulty.fault.kind=silence"
    rows = simulate(*settings)
    cell = ask(rows, *settings).cells[2]
    assert (cell.estimate.value, cell.estimate.theory, cell.timed_out) == (1, 1, timed_out)
    gaps = ask(rows, *settings, "question.kind=difference", "question.against={faulty: 0}")
    assert [cell.estimate.value for cell in gaps.cells] == [0, 0, 1, 1]


@pytest.mark.parametrize("question", ["{of: halt}", "{of: fork}", "{kind: mean, of: messages}"])
def test_an_expectation_can_name_a_failure(question):
    expect = """expect=[{of: halt, at_most: 5 %}, {of: fork, at_most: 0 %},
      {of: halt, where: {faulty: 2}, more_than: {where: {faulty: 1}}, based_on: interval}]"""
    rows = simulate("protocol.name=scp", "faulty.fault.kind=silence")
    results = ask(rows, f"question={question}", expect)
    assert [outcome.met for outcome in results.expectations] == [False, True, True]


def test_random_poisoners_need_a_quorum_and_the_lead():
    settings = POISON, "faulty.placement=random", "question={of: judgement, is: violated}"
    results = ask(simulate(*settings), *settings, "expect=[{rates: theory}]")
    assert [cell.estimate.theory for cell in results.cells] == [0, 0, 0, 3 / 4]
    assert any("may understate" in note for note in results.notes)
    assert results.as_expected


def test_a_stored_study_asks_for_the_same_failure():
    study = planned(STUDY)
    assert planned(resolved_yaml(study.file)).families[0].question == study.families[0].question


@pytest.mark.parametrize("question", ["{of: fork, is: held}", "{of: accepted_rate, is: violated}"])
def test_a_status_without_a_clear_meaning_is_refused(question):
    with pytest.raises(ScenarioError, match=r"question\.is"):
        planned(STUDY, f"question={question}")


def test_the_rate_of_a_share_is_its_mean():
    rows = simulate("protocol.name=scp", "faulty.fault.kind=silence")
    rates = ask(rows, "question={kind: rate, of: accepted_rate}")
    assert rates == ask(rows, "question={kind: mean, of: accepted_rate}")


@pytest.mark.parametrize(
    ("settings", "is_idle"), [((), True), ((POISON,), False), ((POISON, "faulty.count=0"), True)]
)
def test_verdicts_on_poison_need_a_poisoner(settings, is_idle):
    notes = planned(STUDY, "verdicts.poisoned=30 %", *settings).notes
    assert any(note.startswith("verdicts.poisoned") for note in notes) == is_idle


@pytest.mark.parametrize(
    ("of", "counted"),
    [("judgement", "counts as a failure"), ("fork", "neither held")],
)
def test_runs_that_show_no_wrong_decision_are_told_apart(of, counted):
    settings = "protocol.name=pbft", "faulty.count=[0, 1, 2, 3, 4]"
    said = " ".join(list_conditions(ask(simulate(*settings), *settings, f"question.of={of}")))
    assert "In 12 runs, no correct hospital" in said
    assert counted in said
    assert ("Of 36 failed runs, 24 only halted" in said) == (of == "judgement")


def test_a_rate_of_forks_is_not_labelled_as_one_of_agreement():
    rows = simulate("protocol.name=scp", "faulty.fault.kind=silence")
    results = ask(rows, "sweep={question.of: [fork, validity]}")
    assert set(name_statistics(results).values()) == {"agreement violated", "validity"}


@pytest.mark.parametrize(("placement", "is_worst"), [("first", True), ("last", False)])
def test_only_a_placement_that_others_may_outdo_is_named(placement, is_worst):
    settings = POISON, f"faulty.placement={placement}", "question.of=judgement"
    said = " ".join(list_conditions(ask(simulate(*settings), *settings)))
    assert ("more harm" in said) != is_worst
