"""A custom rule that fails under an attack loses its round, or the error names the attack."""

import json

import pytest

from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.studies.execution.replication import run_replication
from tests.support.own_code import allowed, written
from tests.support.program import called

pytestmark = pytest.mark.slow

SCORE = """
def score(updates, patients, round):
    features, labels = patients
    return [(round.predict(features, u).argmax(1) == labels).float().mean() for u in updates]
"""
WEIGHTED = """
def combine(updates, faulty, round):
    weights = round.scores.mean(0).clamp(min=0) * (round.scores.min() >= 0)
    return weights @ updates / weights.sum()
"""
LIAR = {"kind": "poison", "hospital": 4, "attack": "sign-flip", "false_scores": True}
BASE = {
    "hospitals": 4,
    "rounds": 3,
    "model": "logistic",
    "signature": "Ed25519",
    "validation": "none",
    "training": {"scheme": "fedavg", "steps": 2, "baselines": "none"},
    "combination": {"scoring": "mine.py", "rules": ["mine.py"], "declared_faulty": 0},
}


@pytest.fixture
def call(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def call(command, rule, keys, *options):
        (tmp_path / "mine.py").write_text(SCORE + rule, "utf-8")
        (tmp_path / "s.yaml").write_text(json.dumps(keys), "utf-8")
        words = command, "s.yaml", "--allow-code", "--out", "out", "--workers", "1", *options
        status, out, err = called(*words)
        return status, " ".join((out + err).split())

    return call


def scenario(**keys):
    return {"scenario": "s"} | BASE | keys


def list_types(tmp_path):
    header, *lines = (tmp_path / "out/metrics/rounds.csv").read_text("utf-8").splitlines()
    return [line.split(",")[header.split(",").index("type")] for line in lines][:3]


def test_a_lie_that_makes_a_result_nan_loses_its_rounds_and_the_run_names_the_rule(call, tmp_path):
    status, text = call("run", WEIGHTED, scenario(faults=[LIAR | {"until_round": 2}]))
    assert status in (0, 1)
    assert list_types(tmp_path) == ["rejected", "rejected", "accepted"]
    assert text.count("mine.py returned NaN") == 1
    assert "2 rounds" in text


@pytest.mark.parametrize("fidelity", ["learning", "full"])
def test_a_study_names_the_rule_once_with_the_cells_that_lost_a_round(call, fidelity):
    sweep = {"liar": {"without": {}, "with": {"faults": [LIAR | {"until_round": 1}]}}}
    question = {"kind": "mean", "of": "accepted"}
    keys = {"study": "s", "scenario": BASE, "sweep": sweep, "question": question}
    status, text = call("study", WEIGHTED, keys | {"replications": 2, "fidelity": fidelity})
    assert status == 0
    assert text.count("NaN") == text.count("mine.py lost rounds to NaN or infinity with liar") == 1


def test_a_later_rule_neither_sees_nor_hides_a_result_that_is_not_finite(call, tmp_path):
    rule = "def mix(updates, faulty, round):\n updates[0] /= round.number != 2\n return updates"
    combination = {"rules": ["mine.py", "median"], "declared_faulty": 1}
    assert call("run", rule, scenario(combination=combination))[0] == 0
    assert list_types(tmp_path) == ["accepted", "rejected", "accepted"]


def test_a_rule_that_is_not_finite_for_honest_updates_is_refused_before_the_run(call, tmp_path):
    status, text = call("run", "def combine(updates, faulty): return updates[0] / 0", scenario())
    assert (status, "mine.py:5" in text, "finite" in text) == (2, True, True)
    assert not (tmp_path / "out/ledger").exists()


def test_a_rule_that_fails_only_on_made_up_scores_is_not_refused(call, tmp_path):
    rule = """
def combine(updates, faulty, round):
    weights = (round.scores != 0.5).sum(0).float()
    return weights @ updates / weights.sum()
"""
    assert call("run", rule, scenario())[0] == 0
    assert list_types(tmp_path) == ["accepted"] * 3


def test_an_adaptive_attacker_does_not_call_a_rule_with_too_few_sheets(call, tmp_path):
    rule = """
def combine(updates, faulty, round):
    round.invite(scorers=sorted(round.hospitals)[-3:])
    return updates[round.scores.topk(3, dim=0).values[2].argmax()]
"""
    faults = [
        {"kind": "poison", "hospital": 4, "attack": "just-kept", "from_round": 2, "until_round": 2},
        {"kind": "silence", "hospital": 7},
    ]
    assert call("run", rule, scenario(hospitals=7, faults=faults))[0] in (0, 1)
    assert list_types(tmp_path) == ["accepted", "rejected", "accepted"]


def test_an_adaptive_attacker_does_not_call_a_rule_with_too_few_updates(call, tmp_path):
    rule = """
def combine(updates, faulty, round):
    round.invite(trainers=sorted(round.hospitals)[-3:])
    return updates.topk(3, dim=0).values[2]
"""
    faults = [
        {"kind": "poison", "hospital": 5, "attack": "just-kept", "from_round": 2, "until_round": 2},
        {"kind": "silence", "hospital": 7},
    ]
    combination = {"rules": ["mine.py"], "declared_faulty": 1}
    status, _ = call("run", rule, scenario(hospitals=7, faults=faults, combination=combination))
    assert status in (0, 1)
    assert list_types(tmp_path) == ["accepted", "rejected", "accepted"]


def test_threshold_names_the_attack_behind_an_exception(call):
    rule = (
        "def combine(updates, faulty, round):\n assert round.scores.min() >= 0\n return updates[0]"
    )
    status, text = call("threshold", rule, scenario(rounds=2), "--quick")
    assert status == 2
    assert "mine.py:6" in text
    assert '"false_scores": true' in text


INVITING = WEIGHTED.replace(
    "    return", "    round.invite(trainers=round.authors[1:3])\n    return"
)


@pytest.mark.parametrize(
    ("keys", "author_counts"),
    [
        ({"faults": [LIAR | {"from_round": 2, "until_round": 2}], "rounds": 4}, [4, 2, 4, 2]),
        (
            {"combination": {"rules": ["mean"]}, "data": {"partition": "quantity", "alpha": 1}},
            [4, 4, 4],
        ),
    ],
)
def test_learning_gives_the_model_of_a_full_run(tmp_path, keys, author_counts):
    written(tmp_path, "mine.py", SCORE + INVITING)
    with allowed():
        made = parse(json.dumps(scenario(**keys)), "s.yaml", tmp_path)
        full = run_replication(made, "full").outcome
        learned = learn(made, bootstrap(made))
    assert learned.model == full.model
    assert [len(row.authors) for row in full.rounds if row.ends_round] == author_counts
