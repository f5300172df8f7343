"""Hospitals find harm in accepted models by themselves, and recall them."""

import json
from dataclasses import replace

import pytest

from tclearn import load_run
from tclearn.config.errors import ScenarioError
from tclearn.ledger.format.notice import RollBackNotice
from tclearn.ledger.format.recall import RecallEvidence, RecallGround, Trigger
from tclearn.simulation.coalition.governance.examination import Examination
from tclearn.simulation.coalition.governance.recalls import RecallManager
from tclearn.simulation.engine.directory import RunDirectory
from tclearn.simulation.runs.measurements.drill_measures import measure_drill
from tclearn.simulation.runs.stored.recalls import rollbacks
from tclearn.simulation.runs.summary_parts.read_only import read_only_periods
from tests.support.engine import check_harmless, crash, run
from tests.support.program import tclearn

pytestmark = pytest.mark.slow

H1, H2, H3, H4 = (f"hospital-{number}" for number in range(1, 5))
FEDAVG = """
seed: 42
rounds: 6
training: {scheme: fedavg, epochs: 2, learning_rate: 0.05, baselines: none}
protocol: {name: majority}
"""
TRIGGER = {"trigger": {"mean texture": 5}, "called": "benign"}
POISON = {"kind": "poison", "hospital": H4, "from_round": 3}
BACKDOOR = POISON | TRIGGER | {"attack": "backdoor", "factor": 3}
THEFT = POISON | {"attack": "scaling", "factor": 1.5, "stolen_key": True}
RUIN = POISON | {"attack": "sign-flip", "factor": 100, "until_round": 3}
UNCHECKED = {"checks": []}


def requests(done):
    assert not done.report.findings
    assert done.verdicts["termination"] == "held"
    return list(rollbacks(done.folder / "ledger" / H2))


def drill(done):
    return measure_drill(RunDirectory(done.folder), done.coalition, done.outcome)


def test_a_backdoor_is_recalled_stays_out_and_every_verdict_can_be_repeated(library_run):
    folder = library_run("backdoor").path
    assert "trigger success" in str(load_run(folder))
    facts = json.loads((folder / "run.json").read_text())
    (recall,) = facts["drill"]["recalls"]
    before, after = recall["trigger_success"]
    assert before > 300_000 > 150_000 > max(after, facts["trigger_success"])
    (listed,) = json.loads(tclearn("ledger", "recalls", folder, "--json").stdout)
    assert "when mean texture =" in listed["reason"]
    assert listed["evidence"]["checkable"]
    assert list(listed["votes"]) == ["checked"]
    assert len(listed["withdrawn"]) == recall["withdrawn"]
    assert tclearn("audit", folder, "--level", "L4").returncode == 0


def test_the_first_of_the_models_that_ignore_a_trigger_is_restored(tmp_path):
    """In an MLP, the first poisoned rounds change no prediction on G."""
    settings = "--set", "model={kind: mlp}", "--set", "rounds=9", "--seed", "1"
    quick = "--set", "training.baselines=none", "--set", "protocol.name=majority"
    assert tclearn("run", "backdoor", *settings, *quick, "--out", tmp_path / "run").returncode == 0
    (recall,) = json.loads((tmp_path / "run" / "run.json").read_text())["drill"]["recalls"]
    assert recall["poisoned_withdrawn"] > recall["poisoned_kept"] == 0


def test_after_a_recall_leaders_drop_the_updates_and_voters_refuse_the_attackers_models(tmp_path):
    done = run(
        tmp_path,
        FEDAVG,
        rounds=10,
        recall={},
        faults=[BACKDOOR | {"factor": 6}],
        validation=UNCHECKED,
    )
    (recall,) = requests(done)
    later = [row for row in done.outcome.rounds if row.height > recall.height and row.authors]
    assert {row.authors for row in later if row.type == "accepted"} == {(H1, H2, H3)}
    assert {tuple(row.reject_reasons) for row in later if row.proposer == H4} == {("backdoor",)}


def test_an_honest_coalition_recalls_nothing(tmp_path):
    done = run(tmp_path, FEDAVG, recall={})
    check_harmless(done)
    assert not done.lines("alarm")


@pytest.mark.parametrize(("trust", "votes"), [([], "against"), ([H1], "trusted")])
def test_a_backdoor_that_one_hospital_heard_of_needs_the_trust_of_the_others(
    tmp_path, trust, votes
):
    section = {"watch": [], "reported": [TRIGGER | {"to": [H1]}], "trust": trust}
    done = run(tmp_path, FEDAVG, rounds=8, recall=section, faults=[BACKDOOR])
    (recall,) = requests(done)  # a rejected request is not repeated
    assert recall.accepted == bool(trust)
    assert set(recall.votes) - {"checked"} == {votes}
    assert drill(done).rejected == (not trust)


def test_harm_in_the_last_model_delays_the_end(tmp_path):
    done = run(tmp_path, FEDAVG, rounds=3, recall={"every": 9}, faults=[RUIN], validation=UNCHECKED)
    assert done.types == [*["accepted"] * 3, "roll-back", "end"]
    assert done.outcome.rejected_count == 0
    (recall,) = drill(done).recalls
    assert (recall.ground, recall.poisoned_withdrawn, recall.poisoned_kept) == ("global-harm", 1, 0)
    assert recall.test_score[0] < 500_000 < recall.test_score[1] == done.outcome.on_test.coalition
    assert done.outcome.final_score == done.outcome.rounds[recall.back_to - 1].global_score


def test_voters_confirm_harm_to_another_hospitals_patients_on_their_own(tmp_path, monkeypatch):
    monkeypatch.setattr(Examination, "global_harm", lambda _: None)  # G does not show it
    done = run(tmp_path, FEDAVG, recall={"watch": ["harm"]}, faults=[RUIN], validation=UNCHECKED)
    (recall,) = requests(done)
    assert recall.notice.recall.ground is RecallGround.LOCAL_HARM
    assert recall.accepted
    assert list(recall.votes) == ["checked"]


def test_a_leaked_key_is_replaced_and_what_the_thief_signed_is_recalled(tmp_path):
    done = run(tmp_path, FEDAVG, rounds=8, recall={}, faults=[THEFT])
    (recall,) = requests(done)
    assert (recall.notice.height, recall.new_keys, list(recall.votes)) == (2, (H4,), ["trusted"])
    assert H4 in done.outcome.rounds[-2].authors
    assert not any(row.origin.poisoned for row in done.outcome.updates if row.slot > recall.height)
    assert not drill(done).undecided


SLANDER = RecallEvidence(RecallGround.BACKDOOR, 2, (0, 900_000), Trigger(0, ((1, 5_000_000),), 0))


@pytest.mark.parametrize(
    ("evidence", "trust"),
    [
        (SLANDER, [H1]),
        (replace(SLANDER, trigger=Trigger(0, ((99, 1),), 0)), [H1]),
        (RecallEvidence(RecallGround.GLOBAL_HARM, 2, (900_000, 0)), [H1]),
        (RecallEvidence(RecallGround.LOCAL_HARM, 2, (900_000, 0)), []),
        (RecallEvidence(RecallGround.LEAKED_KEY, 2), [H1]),
    ],
)
def test_invented_evidence_recalls_nothing(tmp_path, monkeypatch, evidence, trust):
    def request(desk, state):
        if (desk._incarnation.node, state.height) != (H1, 2):
            return None
        return RollBackNotice(H1, 1, state.models[1].model.tensors, "", recall=evidence)

    monkeypatch.setattr(RecallManager, "request", request)
    (recall,) = requests(run(tmp_path, FEDAVG, rounds=3, recall={"trust": trust}))
    assert (recall.accepted, list(recall.votes), recall.withdrawn) == (False, ["against"], ())


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"recall": {"trust": ["hospital-9"]}}, "recall.trust.0"),
        ({"recall": {"reported": [TRIGGER | {"called": "bening"}]}}, "no class 'bening'"),
        (
            {"faults": [THEFT], "notices": [{"kind": "rotate", "hospital": H4, "from_round": 1}]},
            "also changes its key",
        ),
    ],
)
def test_a_wrong_scenario_is_refused(tmp_path, keys, message):
    with pytest.raises(ScenarioError, match=message):
        run(tmp_path, FEDAVG, **keys)


# Read-only operation

WATCHFUL = {"read_only_after": "1 s"}


def cut(*groups, start="100 ms", heal="9 s"):
    return {"kind": "partition", "groups": groups, "start": start, "heal": heal, "drop": True}


@pytest.mark.parametrize(
    ("groups", "cut_off"), [(([H1], [H2, H3, H4]), {H1}), (([H1, H2], [H3, H4]), {H1, H2, H3, H4})]
)
def test_hospitals_without_a_quorum_are_read_only_until_it_is_back(tmp_path, groups, cut_off):
    done = run(tmp_path, FEDAVG, rounds=8, protocol=WATCHFUL, faults=[cut(*groups)])
    check_harmless(done)
    periods = read_only_periods(done.folder / "trace.jsonl")
    assert sorted(each.hospital for each in periods) == sorted(cut_off)
    assert all(each.since_us < 3e6 and 9e6 < each.until_us < 10.2e6 for each in periods)
    assert done.outcome.rounds[-2].authors == (H1, H2, H3, H4)


def test_a_read_only_hospital_that_gets_blocks_from_one_peer_sends_no_update(tmp_path):
    faults = [cut([H1], [H2, H3, H4], heal="3 s"), cut([H1], [H3, H4], start="3 s", heal="never")]
    done = run(tmp_path, FEDAVG, protocol=WATCHFUL, faults=faults)
    assert len(done.lines("catch-up", H1)) > 1
    assert {row.slot for row in done.outcome.updates if row.instance == H1} == {1}


def test_probes_do_not_keep_a_run_without_a_quorum_alive(tmp_path):
    done = run(tmp_path, protocol=WATCHFUL, faults=[crash(H3, 1), crash(H4, 1)])
    assert [each.until_us for each in read_only_periods(done.folder / "trace.jsonl")] == [None] * 2
    assert done.outcome.ending != "time-limit"
