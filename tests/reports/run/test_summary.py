"""What a report says of a run in a sentence."""

from pathlib import Path

import pytest

import tclearn
from tclearn.analysis.ending.run_ending import read_ending
from tclearn.loading.scenario import parse
from tclearn.reports.run.key_numbers import list_model_numbers
from tclearn.reports.run.setup_part import faults_table
from tclearn.reports.run.summary import summarise_run
from tclearn.simulation.runs.summary import Summary

pytestmark = pytest.mark.slow


def test_hidden_updates_are_refused_by_who_votes_on_their_model(tmp_path: Path) -> None:
    """And not on their collection, which all accept."""
    settings = ["rounds=3", "signature=Ed25519", "training.baselines=none"]
    found = tclearn.run("hidden-poisoner", tmp_path / "run", settings=settings)
    assert summarise_run(found, read_ending(found)).startswith(
        "hospital-4 poisoned round 3, but had to clip the poison to pass the norm proof; "
        "the update was rejected; hospital-4 validated honestly"
    )


def test_a_backdoor_stands_beside_its_control():
    facts = Summary(status="finished", trigger_success=900_000, trigger_control=120_000)
    (number,) = list_model_numbers(facts)
    assert (number.value, number.is_stated) == ("90.0 %", True)
    assert "12.0 %" in number.note


def test_only_an_r2_of_zero_may_stand_for_less():
    for metric, shown in ("r2", "at most 0 %"), ("accuracy", "0.0 %"):
        facts = Summary(status="finished", test_score={"coalition": 0}, test_score_name=metric)
        assert [number.value for number in list_model_numbers(facts)] == [shown]


def test_a_split_that_names_no_hospital_is_listed() -> None:
    scenario = parse("scenario: x\nfaults: [{kind: split}]", "x")
    assert list(faults_table(scenario).rows) == [("split", "", "always", "")]


def test_a_firewall_is_listed_with_its_senders_and_receivers() -> None:
    scenario = parse("scenario: x\nfaults: [{kind: firewall, senders: [1], receivers: [2]}]", "x")
    ((_, hospitals, *_),) = faults_table(scenario).rows
    assert hospitals == "hospital-1 → hospital-2"
