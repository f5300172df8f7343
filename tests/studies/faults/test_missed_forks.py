"""A study does not call a coalition safe if its split had no chance to fork."""

import json
from dataclasses import replace

import pytest

from tclearn.simulation.consensus_only.run import run_trial
from tclearn.studies.execution.cell import build_scenario, trial_at
from tclearn.studies.faults.empty_slots import account_for_empty_slots
from tests.support.program import called
from tests.support.studies import planned

pytestmark = pytest.mark.usefixtures("without_workers")

STUDY = """
study: missed
scenario: {hospitals: 9, rounds: 1, protocol: {rule: 1/2}}
faulty: {count: [0, 1]}
question: {kind: threshold, of: agreement}
replications: 2
"""
SPLIT = "faulty.fault=split"
SHORT = "scenario.time_limit=4 s"
FIVE = "scenario.hospitals=5"


def study(folder, *settings):
    file = folder / "missed.yaml"
    file.write_text(STUDY, "utf-8")
    options = [f"--set={setting}" for setting in settings]
    status, *streams = called("study", file, "--out", folder / "out", "--workers", "1", *options)
    (threshold,) = json.loads((folder / "out" / "results.json").read_bytes())["thresholds"]
    return status, " ".join(" ".join(streams[:2]).split()), threshold["interval"]


@pytest.mark.parametrize(
    "settings",
    [
        [SPLIT, SHORT, FIVE],
        [SPLIT, "scenario.protocol.vote_timeout=5 s"],
        [SHORT, "question.adversaries=[split, equivocation]"],
        pytest.param([SPLIT, SHORT, FIVE, "fidelity=full"], marks=pytest.mark.slow),
    ],
    ids=["one side in time", "empty blocks", "adversaries", "full"],
)
def test_a_missed_fork_leaves_the_threshold_undecided(tmp_path, settings):
    status, said, interval = study(tmp_path, *settings)
    assert (status, interval) == (3, [0, None])
    assert "the split had no chance to fork" in said
    assert "a longer time_limit or protocol.vote_timeout" in said
    assert "holds with" not in said
    assert "no fork" not in said.lower()


def test_too_few_liars_are_tolerated_despite_a_time_limit(tmp_path):
    status, _, interval = study(tmp_path, SPLIT, SHORT, "scenario.protocol.rule=2/3")
    assert (status, interval) == (0, [1, None])


@pytest.mark.parametrize(("protocol", "idle_kinds"), [("scp", ["split"]), ("patient.py", [])])
def test_only_an_own_protocol_may_withstand_a_split_by_deciding_nothing(protocol, idle_kinds):
    task = planned(STUDY, SPLIT, FIVE).families[0].cell(1).task
    trial = replace(trial_at(task, build_scenario(task, 0)), time_limit_us=1)
    accounts = account_for_empty_slots(replace(trial, protocol=protocol), run_trial(trial))
    assert [account.kind for account in accounts] == idle_kinds
