"""A correct hospital can always lead, a waiting one asks, and the monitor lets the ledger end."""

import json

import pytest

from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.accounts import LEADERLESS
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.state import leadership
from tclearn.simulation.coalition.state.leadership import NEEDED_LEADER
from tclearn.simulation.engine.findings import Ending
from tclearn.simulation.runs.measurements.warnings import list_warnings
from tests.support.arbitrary.liar import COMMON
from tests.support.engine import MADE_BY, crash, run

pytestmark = pytest.mark.slow

H1, H2, H3, H4 = (f"hospital-{number}" for number in range(1, 5))
REJECTED_THREE = {"kind": "poison", "hospital": [1, 2, 3], "attack": "nan"}


def found(**keys):
    scenario = parse(json.dumps(COMMON | keys), "liveness.yaml")
    return scenario, bootstrap(scenario, MADE_BY)


def play(folder, **keys):
    return run(folder, **COMMON | keys)


@pytest.mark.parametrize(("rule", "count"), [("two-thirds", 4), ("majority", 5)])
def test_crashed_hospitals_are_not_left_as_the_only_leaders(tmp_path, rule, count):
    down = {"kind": "crash", "hospital": list(range(4, count + 1)), "at": "0 s"}
    protocol = COMMON["protocol"] | {"rule": rule}
    faults = [REJECTED_THREE, down]
    played = play(tmp_path, hospitals=count, rounds=8, protocol=protocol, faults=faults)
    assert played.verdicts["termination"] == "held"
    assert played.types.count("membership") == 2


def test_the_leave_of_a_needed_leader_is_rejected(tmp_path):
    leave = {"kind": "leave", "hospital": 4, "from_round": 8}
    faults = [REJECTED_THREE, crash("hospital-5", 0)]
    played = play(tmp_path, hospitals=5, rounds=8, notices=[leave], faults=faults)
    assert played.verdicts["termination"] == played.verdicts["requests"] == "held"
    assert NEEDED_LEADER in {verdict.reason for verdict in played.outcome.verdicts}
    assert not played.report.findings


@pytest.mark.parametrize(("keeps_leaders", "reason"), [(True, ""), (False, LEADERLESS)])
def test_learning_alone_stops_even_without_a_leader(monkeypatch, keeps_leaders, reason):
    if not keeps_leaders:
        monkeypatch.setattr(leadership, "_has_enough_leaders", lambda _: True)
    faults = [REJECTED_THREE, {"kind": "silence", "hospital": 4}]
    outcome = learn(*found(rounds=8, faults=faults), slots_max=100)
    assert outcome.reason == reason
    assert len(outcome.rounds) < 100


def test_a_run_warns_of_honest_hospitals_in_quarantine():
    training = {"epochs": 1, "learning_rate": 10, "baselines": "none"}
    world = found(rounds=8, model="mlp", training=training, validation={"checks": ["global"]})
    outcome = learn(*world)
    (warning,) = (text for text in list_warnings(*world, outcome) if "quarantined" in text)
    assert outcome.quarantined_honest
    assert all(name in warning for name in outcome.quarantined_honest)


MISSED_END = {
    "hospitals": 7,
    "rounds": 1,
    "network": {"latency": {"distribution": "constant", "value": "100 ms"}},
    "faults": [
        {"kind": "crash", "hospital": 5, "at": "0 s", "recover": "20 s"},
        {"kind": "crash", "hospital": 4, "at": "900 ms", "recover": "3 s"},
        {"kind": "crash", "hospital": [6, 7], "at": "2 s"},
        {"kind": "partition", "groups": [[1, 2, 3], [6, 7]], "start": "900 ms", "heal": "15 s"},
    ],
}
HELD_FOR_EVER = {
    "rounds": 1,
    "protocol": {"name": "scp"},
    "faults": [{"kind": "partition", "groups": [[4], [1, 2]], "start": "300 ms", "heal": "never"}],
}


@pytest.mark.parametrize("keys", [MISSED_END, HELD_FOR_EVER], ids=["missed", "held"])
def test_an_overdue_hospital_asks_although_no_fault_loses_messages(tmp_path, keys):
    assert play(tmp_path, **keys).verdicts["termination"] == "held"


def test_a_hospital_answers_once_its_silence_is_over(tmp_path):
    """From the last slot on, hospital 4 reaches only the one that was silent in round 1."""
    silence = {"kind": "silence", "hospital": 3, "until_round": 1}
    cut = {"kind": "partition", "groups": [[4], [1, 2]], "start": "3200 ms", "heal": "never"}
    keys = {"protocol": "scp", "network": MISSED_END["network"], "faults": [silence, cut]}
    assert play(tmp_path, rounds=2, **keys).verdicts["termination"] == "held"


def test_a_halt_is_found_once_all_have_asked_in_vain(tmp_path):
    played = play(tmp_path, faults=[crash(H3, 0), crash(H4, 0)], time_limit="15 s")
    assert played.outcome.ending is Ending.FINISHED
    assert played.verdicts["termination"] == "violated"


def test_the_monitor_waits_until_opposed_requests_are_given_up(tmp_path):
    leaves = [{"kind": "leave", "hospital": h, "from_round": 1, "against": [1]} for h in (2, 3)]
    played = play(tmp_path, rounds=1, notices=leaves, faults=[crash(H4, 0)])
    assert played.verdicts["termination"] == "held"
    assert "membership" not in played.types


def test_a_split_request_does_not_hold_up_the_next_one_of_its_hospital(tmp_path):
    notices = [
        {"kind": "rotate", "hospital": 2, "from_round": 1, "against": [1]},
        {"kind": "opinion", "hospital": 2, "from_round": 2},
    ]
    assert "opinion" in play(tmp_path, notices=notices, faults=[crash(H4, 0)]).types


@pytest.mark.parametrize("absent", [H1, H4])
def test_reviews_leave_a_slot_to_training_between_the_turns_of_an_absent_leader(tmp_path, absent):
    played = play(tmp_path, rounds=8, review={"every": 1}, faults=[crash(absent, 0)])
    assert played.verdicts["learning"] == "held"
    bodies = (block.core.body for block in played.blocks(H2) if block.core.type == "quality")
    assert {body.owner for body in bodies} >= {H1, H2, H3, H4} - {absent}


def test_the_failed_review_of_a_needed_leader_waits_and_costs_no_round(tmp_path):
    noise = {"kind": "poison", "hospital": 3, "attack": "scanner", "noise": 5, "from_round": 6}
    faults = [REJECTED_THREE | {"hospital": [1, 2]}, noise]
    played = play(tmp_path, rounds=10, review={"every": 7}, faults=faults)
    assert played.types.count("membership") == 2
    assert not any(row.is_empty for row in played.outcome.rounds)
    owners = [getattr(block.core.body, "owner", None) for block in played.blocks(H4)]
    assert (owners.count(H3), owners.count(H4)) == (1, 2)
