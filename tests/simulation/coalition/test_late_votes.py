"""Under SCP, a decision reaches every intact hospital, whomever it trusts."""

import json
from dataclasses import replace

import pytest

from tclearn.config.notes.catching_up import note_catching_up
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.hospital import state_sync
from tclearn.simulation.coalition.wire.messages import MissedAnswer
from tclearn.simulation.consensus_only.run import run_trial
from tclearn.simulation.consensus_only.trial import build_trial
from tclearn.simulation.engine.payload import Work
from tests.support.engine import check_harmless, run
from tests.support.storms.trust import of

pytestmark = pytest.mark.slow

CORE = dict.fromkeys("abcd", of(3, "abcd"))
SELF_AND_TWO = {name: of(2, name, of(2, set("abcd") - {name})) for name in "abcd"}
PAIR = CORE | dict.fromkeys("ef", of(3, "ef", of(3, "abcd")))
CHAIN = CORE | {"e": of(2, "abcd"), "f": of(1, "e")}


def away(*names):
    return {"kind": "crash", "hospital": names, "at": "50 ms", "recover": "3 s"}


def keys_of(sets, faults, **more):
    return {
        "hospitals": list(sets),
        "rounds": 2,
        "protocol": {"name": "scp", "quorum_sets": sets},
        "training": {"steps": 1, "baselines": "none"},
        "faults": faults,
        **more,
    }


def ended(played):
    return {line["at"] for line in played.lines("append") if line["type"] == "end"}


LATE = {
    "it needs its own vote": keys_of(SELF_AND_TWO, [away("d")]),
    "two need each other": keys_of(PAIR, [away("e", "f")]),
    "another needs its vote": keys_of(CHAIN, [away("e")]),
}


@pytest.mark.parametrize("keys", LATE.values(), ids=LATE)
def test_hospitals_that_were_away_reach_the_end(tmp_path, keys):
    played = run(tmp_path, **keys)
    assert ended(played) == set(keys["hospitals"])
    check_harmless(played)


@pytest.mark.parametrize("keys", LATE.values(), ids=LATE)
def test_hospitals_that_were_away_decide_every_slot_of_a_trial(keys):
    trial = build_trial(parse(json.dumps({"scenario": "late", **keys}), "late.yaml"))
    assert set(map(len, run_trial(trial).decisions.values())) == {2}


def test_a_hospital_does_not_work_for_the_slots_that_it_has_fetched(tmp_path):
    spent = {}

    def watch(host, sender, message):
        spent[host.instance] = host.processor.spent
        return [message]

    training = {"scheme": "fedavg", "baselines": "none"}
    keys = keys_of(
        SELF_AND_TWO, [away("d") | {"at": "0 s", "recover": "20 s"}], training=training, rounds=3
    )
    assert "d" in ended(run(tmp_path, change=watch, **keys))
    # It trains in the slot in which it wakes, and its peers in all three.
    assert 2 * spent["d"][Work.TRAIN] < spent["a"][Work.TRAIN]


@pytest.mark.parametrize("trusted", ["cd", "d"])
def test_a_misled_hospital_copies_the_block_and_never_contradicts_itself(tmp_path, trusted):
    sets = CORE | {"e": of(len(trusted), trusted)}
    played = run(tmp_path, **keys_of(sets, [{"kind": "equivocate", "hospital": "d"}], rounds=3))
    assert ended(played) >= set("abce")
    assert set(played.outcome.accused) <= {"d"}


def test_a_lie_cannot_keep_a_hospital_from_the_vote_that_another_needs(tmp_path):
    """Hospital e first hears a false vote of d, whose true one is part of every certificate."""

    def hide_from_e(host, sender, message):
        is_heard = sender == ("a" if isinstance(message, MissedAnswer) else "d")
        return [message] if host.instance != "e" or sender == "f" or is_heard else []

    faults = [{"kind": "crash", "hospital": "c"}, {"kind": "equivocate", "hospital": "d"}]
    played = run(tmp_path, change=hide_from_e, **keys_of(CHAIN, faults, rounds=1))
    assert ended(played) >= set("abef")


@pytest.mark.parametrize("network", [{}, {"uplink": "100 Mbit/s"}], ids=["asks", "retransmits"])
def test_a_hospital_that_waits_for_a_vote_stops_fetching_the_block(tmp_path, network):
    senders = []

    def watch(host, sender, message):
        if host.instance == "e" and isinstance(message, MissedAnswer) and message.blocks:
            senders.append(sender)
        return [message]

    faults = [away("e"), away("f") | {"recover": "1 min"}]
    assert ended(run(tmp_path, change=watch, **keys_of(PAIR, faults, network=network))) == set(PAIR)
    assert set(senders) == set("abcd")
    # The statements that it repeats on waking fetch a copy each; a minute has 30 intervals.
    assert max(map(senders.count, "abcd")) <= (4 if network else 1)


def test_a_late_voter_asks_for_further_blocks_at_once(tmp_path, monkeypatch):
    monkeypatch.setattr(state_sync, "BLOCKS_MAX", 1)
    first, *_, last = run(tmp_path, **keys_of(SELF_AND_TWO, [away("d")])).lines("append", "d")
    assert last["type"] == "end"
    assert last["time_us"] - first["time_us"] < 1_000_000


@pytest.mark.parametrize(("loser", "stranded"), [("e", "f"), ("d", "")])
def test_a_note_foretells_whom_a_lost_key_leaves_behind(tmp_path, loser, stranded):
    keys = keys_of(CHAIN, [], notices=[{"kind": "replace", "hospital": loser, "from_round": 2}])
    notes = note_catching_up(parse(json.dumps({"scenario": "late", **keys}), "late.yaml"))
    assert [note.split()[0] for note in notes] == [*stranded]
    assert CHAIN.keys() - ended(run(tmp_path, **keys)) == set(stranded)


def test_a_block_with_a_false_file_gets_no_late_vote(tmp_path):
    def spoil(host, sender, message):
        if isinstance(message, MissedAnswer) and sender == "a":
            blocks = tuple((payload, (b"false",)) for payload, _ in message.blocks)
            return [replace(message, blocks=blocks)]
        return [message]

    played = run(tmp_path, change=spoil, **keys_of(SELF_AND_TWO, [away("d")]))
    assert {line["from"] for line in played.lines("refuse", "d")} == {"a"}
    assert "d" in ended(played)
    check_harmless(played)
