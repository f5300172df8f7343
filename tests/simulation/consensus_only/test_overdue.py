"""In a trial, a hospital whose slot is overdue asks its peers, and a true halt is still shown."""

import json
from dataclasses import replace

import pytest

from tclearn.loading.scenario import parse
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.run import run_trial
from tclearn.simulation.consensus_only.trial import build_trial
from tclearn.simulation.engine.findings import Status
from tclearn.simulation.engine.host import Host
from tclearn.simulation.engine.overdue import UNHEARD, count_attempts
from tests.support.networks import IDEAL


def cut(*groups, start="50 ms", heal="never"):
    return {"kind": "partition", "groups": groups, "start": start, "heal": heal}


MISSED_VOTES = [
    {"kind": "crash", "hospital": 5, "at": "0 s", "recover": "20 s"},
    {"kind": "crash", "hospital": 4, "at": "750 ms", "recover": "3 s"},
    {"kind": "crash", "hospital": [6, 7], "at": "2 s"},
    cut([1, 2, 3], [6, 7], start="750 ms", heal="15 s"),
]
CHAIN_OF_THREE = [cut([8], [*range(1, 7)]), cut([9], [*range(1, 8)]), cut([10], [*range(1, 9)])]


def make_trial(protocol, count, faults, **network):
    network |= {"latency": {"distribution": "constant", "value": "100 ms"}}
    keys = {"protocol": protocol, "hospitals": count, "network": IDEAL | network, "faults": faults}
    return build_trial(parse(json.dumps({"scenario": "late", "rounds": 1, **keys}), "late.yaml"))


def judge(trial):
    return run_trial(trial).findings[Property.TERMINATION].status


@pytest.mark.parametrize(
    ("protocol", "count", "faults"),
    [("scp", 7, MISSED_VOTES), ("scp", 4, [cut([4], [1, 2])]), ("majority", 10, CHAIN_OF_THREE)],
)
def test_an_overdue_hospital_gets_the_decision_from_a_peer(protocol, count, faults):
    assert judge(make_trial(protocol, count, faults)) is Status.HELD


def test_a_halt_is_shown_once_all_have_asked_in_vain():
    assert judge(make_trial("majority", 4, [cut([1, 2], [3, 4])])) is Status.VIOLATED


def test_over_sound_links_a_hospital_asks_once_about_peers_that_never_speak(monkeypatch):
    trial = make_trial("majority", 4, [{"kind": "crash", "hospital": [3, 4]}])
    asked = run_trial(trial)
    monkeypatch.setattr(Host, "_watch_slot", lambda *_: None)
    unasked = run_trial(trial)
    # Two hospitals each ask three peers, of which one answers.
    assert asked.message_count == unasked.message_count + 2 * (3 + 1)


@pytest.mark.parametrize("protocol", ["scp", "pbft", "majority"])
def test_a_hospital_asks_again_where_a_link_gives_messages_up(protocol):
    down = [{"kind": "crash", "hospital": 4}]
    trial = make_trial(protocol, 4, down, links=[[2, 3, {"loss": "95 %"}]], retransmit="1 us")
    # Late verdicts could split the single votes of `majority`, which is a true halt.
    mode = "bare" if protocol == "majority" else "judged"
    trials = [replace(trial, mode=mode, seed=seed) for seed in range(8)]
    assert set(map(judge, trials)) == {Status.HELD}


@pytest.mark.parametrize("loss", [1e-30, 0.01, 0.5, 0.99])
def test_the_attempts_are_the_fewest_that_almost_surely_get_an_answer(loss):
    unanswered = 1 - (1 - loss) ** 2
    count = count_attempts(loss)
    assert unanswered**count <= UNHEARD < unanswered ** (count - 1)
