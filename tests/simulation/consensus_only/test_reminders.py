"""In a trial, a hospital whose slot is overdue asks its peers, and a true halt is still shown."""

import json
from dataclasses import replace

import pytest

from tclearn.loading.scenario import parse
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.run import run_trial
from tclearn.simulation.consensus_only.trial import build_trial
from tclearn.simulation.engine.findings import Status


def cut(*groups, start="50 ms", heal="never"):
    return {"kind": "partition", "groups": groups, "start": start, "heal": heal}


MISSED_VOTES = [
    {"kind": "crash", "hospital": 5, "at": "0 s", "recover": "20 s"},
    {"kind": "crash", "hospital": 4, "at": "750 ms", "recover": "3 s"},
    {"kind": "crash", "hospital": [6, 7], "at": "2 s"},
    cut([1, 2, 3], [6, 7], start="750 ms", heal="15 s"),
]
CHAIN_OF_THREE = [cut([8], [*range(1, 7)]), cut([9], [*range(1, 8)]), cut([10], [*range(1, 9)])]


def make_trial(protocol, count, faults):
    network = {"latency": {"distribution": "constant", "value": "100 ms"}}
    keys = {"protocol": protocol, "hospitals": count, "network": network, "faults": faults}
    return build_trial(parse(json.dumps({"scenario": "late", "rounds": 1, **keys}), "late.yaml"))


def judge(trial):
    return run_trial(trial).findings[Property.TERMINATION].status


@pytest.mark.parametrize(
    ("protocol", "count", "faults"),
    [("scp", 7, MISSED_VOTES), ("scp", 4, [cut([4], [1, 2])]), ("majority", 10, CHAIN_OF_THREE)],
)
def test_an_overdue_hospital_gets_the_decision_from_a_peer(protocol, count, faults):
    trial = make_trial(protocol, count, faults)
    assert judge(replace(trial, semantics=9)) is not Status.HELD
    assert judge(trial) is Status.HELD


def test_a_halt_is_shown_once_all_have_asked_in_vain():
    assert judge(make_trial("majority", 4, [cut([1, 2], [3, 4])])) is Status.VIOLATED


def test_nobody_asks_about_hospitals_that_never_spoke():
    trial = make_trial("majority", 4, [{"kind": "silence", "hospital": [3, 4]}])
    assert run_trial(trial) == run_trial(replace(trial, semantics=9))
