"""`compare` counts the absences that stop training, and the manual's remedy lets it go on."""

import json

import pytest

from tclearn.analysis.assessment.design_facts import list_design_facts
from tclearn.analysis.assessment.run_measurements import measure
from tclearn.analysis.assessment.security_comparison import compare_with_security
from tclearn.loading.scenario import parse
from tclearn.reports.console.compare import describe_failures
from tclearn.simulation.coalition.accounts import Cause
from tclearn.simulation.runs.writing.running import run
from tclearn.studies.execution.replication import full_outcome

pytestmark = pytest.mark.slow

COUNTRIES = """
scenario: countries
hospitals: 6
tags: {country: {belgium: [1, 2], france: [3, 4], germany: [5, 6]}}
rounds: 1
time_limit: 60 s
signature: Ed25519
data: breast-cancer
model: logistic
training: {scheme: fedavg, epochs: 1, baselines: none}
protocol: {quorum: 4}
ledger: {witnesses: 1}
"""
ENCRYPTED = ["proof.norm_bound=1", "protection.aggregation=he-threshold"]


def without_last(count, *settings):
    crashes = [{"kind": "crash", "hospital": 6 - index, "at": "0 s"} for index in range(count)]
    return parse(COUNTRIES, "x.yaml", overrides=[*settings, f"faults={json.dumps(crashes)}"])


def read_facts(done):
    return {name: value for name, _, value in list_design_facts(done, measure(done), ["country"])}


@pytest.mark.parametrize(
    ("settings", "absences", "remedy"),
    [
        (["selection={}"], 2, ["selection=none"]),
        (["admission={}", "combination={}"], 2, ["admission=none", "combination=none"]),
        (["proof.guide=root"], 2, ["proof.guide=none", "proof.norm_bound=1"]),
        (
            ["hospitals=7", "selection.leave_out=3"],
            1,
            ["selection.leave_out=2"],
        ),
        (
            ["hospitals=7", "combination={rules: [bulyan], declared_faulty: 1}"],
            1,
            ["combination.declared_faulty=0"],
        ),
        ([*ENCRYPTED, "protection.openers=5"], 2, ["protection.openers=4"]),
    ],
)
def test_so_many_absences_stop_training_until_the_remedy(settings, absences, remedy, tmp_path):
    stopped = run(without_last(absences, *settings), tmp_path / "run")
    facts = read_facts(stopped)
    assert facts["absences to stop training"] == absences < facts["crashes to halt"]
    assert (facts["groups to fork (country)"], facts["groups to stop training (country)"]) == (1, 1)
    assert (stopped.status, stopped.facts.accepted) == ("finished", 0)
    assert full_outcome(without_last(absences - 1, *settings)).accepted_count == 1

    assert full_outcome(without_last(absences, *settings, *remedy)).accepted_count == 1


def test_without_a_defence_only_a_halt_stops_training(tmp_path):
    trained = run(without_last(2), tmp_path / "trained")
    assert trained.facts.accepted == 1
    halted = run(without_last(3), tmp_path / "halted")
    facts = read_facts(halted)
    assert (facts["absences to stop training"], facts["models accepted"]) == (3, 0)
    assert facts["groups to stop training (country)"] == 2
    assert facts["failed checks"] != "none"
    assert describe_failures(compare_with_security([trained, halted])) == (
        "In halted, the simulated time ran out after 0 of 1 round, so time and traffic are those "
        "of an unfinished run; no model was accepted."
    )


def test_the_holder_of_a_single_key_stops_training_alone(tmp_path):
    single_key = "protection={aggregation: he-single-key, holder: hospital-6}"
    settings = ["proof.norm_bound=1", single_key]
    stopped = run(without_last(1, *settings), tmp_path / "run")
    facts = read_facts(stopped)
    assert (facts["absences to stop training"], facts["models accepted"]) == (1, 0)

    assert stopped.facts.accounts.losses[0].cause is Cause.UNOPENED_SUM


def test_rounds_that_draw_absent_hospitals_are_saved_by_drawing_all(tmp_path):
    settings = ["hospitals=7", "rounds=2", "training.fraction=60 %", "admission={}"]
    sampled = run(without_last(2, *settings), tmp_path / "run")
    assert sampled.facts.accepted < 2
    assert Cause.TOO_FEW_FOR_RULE in [loss.cause for loss in sampled.facts.accounts.losses]
    remedy = ["training.fraction=100 %"]
    assert full_outcome(without_last(2, *settings, *remedy)).accepted_count == 2
