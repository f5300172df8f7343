"""A fault in rounds ends when any hospital leaves its last round, in full runs and in trials."""

import json

import pytest

from tclearn.loading.scenario import parse
from tclearn.simulation.consensus_only.run import run_trial
from tclearn.simulation.consensus_only.trial import build_trial
from tests.support.engine import run

pytestmark = pytest.mark.slow

CORE = {"threshold": 3, "validators": [*"abcd"]}
TWO_OTHERS = [{"threshold": 2, "validators": [*"abc"]}]
FOLLOWER = {"default": CORE, "e": {"threshold": 2, "validators": [*"cd"]}}
"""Hospital e needs d, which does not need e."""
PARTNERS = {
    "default": CORE,
    "d": {"threshold": 2, "validators": ["e"], "inner_sets": TWO_OTHERS},
    "e": {"threshold": 2, "validators": ["d"], "inner_sets": TWO_OTHERS},
}
"""Hospitals d and e need each other."""
FAULTS = {
    "one silent": {"kind": "silence", "hospital": "d"},
    "both silent": {"kind": "silence", "hospital": [*"de"]},
    "firewall": {"kind": "firewall", "senders": ["d"], "receivers": [*"abce"], "drop": True},
    "partition": {"kind": "partition", "groups": [["d"], [*"abce"]], "drop": True},
    "delay": {"kind": "delay", "hospital": "d", "extra": "600 min"},
}


def make_keys(quorum_sets, fault, number):
    return {
        "hospitals": [*"abcde"],
        "rounds": 3,
        "protocol": {"quorum_sets": quorum_sets},
        "faults": [FAULTS[fault] | {"from_round": number, "until_round": number}],
    }


def judge_trial(keys):
    scenario = parse(json.dumps({"scenario": "trial", **keys}), "trial.yaml")
    return run_trial(build_trial(scenario)).findings["termination"].status


@pytest.mark.parametrize("number", [2, 3])
@pytest.mark.parametrize("fault", FAULTS)
def test_hospitals_that_need_each_other_catch_up(tmp_path, fault, number):
    found = run(tmp_path, **make_keys(PARTNERS, fault, number))
    assert found.verdicts["termination"] == "held"
    assert all(row.ended for row in found.outcome.instances)


@pytest.mark.parametrize("number", [2, 3])
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("quorum_sets", [FOLLOWER, PARTNERS], ids=["follower", "partners"])
def test_a_trial_does_not_halt_after_a_fault_has_ended(quorum_sets, fault, number):
    keys = make_keys(quorum_sets, fault, number)
    if fault == "delay":  # under TCP, a delayed message also holds up those of later rounds
        keys["network"] = {"tcp": False}
    assert judge_trial(keys) == "held"


def test_a_silence_that_leaves_no_quorum_never_ends():
    keys = make_keys(PARTNERS, "one silent", 3)
    keys["faults"][0]["hospital"] = [*"ad"]
    assert judge_trial(keys) != "held"
