"""A study claims no more than its runs show."""

from tclearn.studies.results import StudyResults
from tests.support.studies import SMALL, Here, planned, run

PORTFOLIO = """
study: portfolio
scenario: {rounds: 1, hospitals: 4, protocol: {name: majority}}
question: {kind: threshold, of: agreement, adversaries: [split, guided, mutation]}
replications: 9
batch: 3
"""


def test_agreement_gets_no_rate_but_its_attacks_and_a_caveat(tmp_path):
    study = planned(PORTFOLIO)
    results = StudyResults(tmp_path, run(study, Here(), tmp_path))
    (threshold,) = results.facts.thresholds
    probe, cell = threshold.held_probe, results.facts.cells[1]
    limits = probe["at_most"], probe["low"], cell.estimate.low, cell.measures["agreement"]["low"]
    assert {*limits, cell.violations["agreement"]["at_most"]} == {None}
    assert threshold.tried["mutation"]["violations"] == 0
    assert 4 <= probe["potent"] <= probe["replications"] - 4
    printed = repr(results)
    assert "%" not in printed
    assert "not checked: other attacks" in printed


def test_a_repeated_run_does_not_narrow_the_interval_of_termination(tmp_path):
    constant = "network.latency={distribution: constant, value: 10 ms}"
    study = planned(SMALL.replace(", level: 50 %", ""), "sweep.hospitals=[4]", constant)
    facts = StudyResults(tmp_path, run(study, Here(), tmp_path)).facts
    probe = facts.thresholds[1].held_probe
    (cell,) = (
        each for each in facts.cells if each.axes == {**facts.thresholds[1].axes, "faulty": 1}
    )
    assert (probe["replications"], probe["distinct"]) == (30, 1)
    assert cell.estimate.low == probe["low"] < 0.1
