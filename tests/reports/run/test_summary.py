"""The answers of a run."""

from dataclasses import replace
from pathlib import Path

import pytest

import tclearn
from tclearn.analysis.ending.run_ending import read_ending
from tclearn.loading.scenario import parse
from tclearn.reports.run.answers import list_answers
from tclearn.reports.run.setup_part import faults_table
from tests.support.recorded import recorded
from tests.support.reporting import read_answers

pytestmark = pytest.mark.slow


def test_hidden_updates_are_refused_by_who_votes_on_their_model(tmp_path: Path) -> None:
    """And not on their collection, which all accept."""
    settings = ["rounds=3", "signature=Ed25519", "training.baselines=none"]
    found = tclearn.run("hidden-poisoner", tmp_path / "run", settings=settings)
    assert read_answers(list_answers(found, read_ending(found)))["attack"].startswith(
        "hospital-4 poisoned round 3, but had to clip the poison to pass the norm proof; "
        "the update was rejected hospital-4 validated honestly"
    )


@pytest.fixture(scope="module")
def answer(tmp_path_factory):
    """Gives the answers of a short run in whose summary some facts are replaced."""
    run = tclearn.load_run(recorded(tmp_path_factory.mktemp("run"), "rounds=1", "faults=[]"))

    def read(**facts):
        edited = type(run)(run.path, run.summary, replace(run.facts, **facts))
        return read_answers(list_answers(edited, read_ending(edited)))

    return read


def test_a_backdoor_stands_beside_its_control(answer):
    backdoor = answer(trigger_success=900_000, trigger_control=120_000)["backdoor"]
    assert "90.0 %" in backdoor
    assert "12.0 %" in backdoor


@pytest.mark.parametrize(("metric", "shown"), [("r2", "at most 0 %"), ("accuracy", "0.0 %")])
def test_only_an_r2_of_zero_may_stand_for_less(answer, metric, shown):
    answers = answer(test_score={"coalition": 0}, test_score_name=metric, performance=None)
    assert answers["model"].startswith(shown)


def test_a_run_that_was_killed_has_no_final_model(answer):
    assert "model" not in answer(status="running", accepted=None)


def test_a_split_that_names_no_hospital_is_listed() -> None:
    scenario = parse("scenario: x\nfaults: [{kind: split}]", "x")
    assert list(faults_table(scenario).rows) == [("split", "", "always", "")]


def test_a_firewall_is_listed_with_its_senders_and_receivers() -> None:
    scenario = parse("scenario: x\nfaults: [{kind: firewall, senders: [1], receivers: [2]}]", "x")
    ((_, hospitals, *_),) = faults_table(scenario).rows
    assert hospitals == "hospital-1 → hospital-2"
