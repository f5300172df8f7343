"""Whole runs with a guide: every kind of sum, real models, leaders who hide, and their audits."""

import json

import pytest
import torch

from tclearn.config.user_code.permission import code_allowed
from tclearn.fl.models.model_files import from_bytes
from tclearn.formatting.humanize import plural
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.aggregation.base import Aggregation
from tclearn.simulation.coalition.baselines import list_run_learners
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.learning import guide
from tclearn.studies.execution.replication import full_outcome
from tclearn.studies.threshold.defences import list_defences
from tclearn.studies.threshold.designs import change_scenario
from tests.support.fl_only import check_equal
from tests.support.program import summary, tclearn
from tests.support.thresholds import keep_attacks, shorten_search

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: guided
seed: 1
rounds: 2
hospitals: 4
model: logistic
training: {scheme: fedavg, epochs: 1, baselines: none}
signature: Ed25519
protocol: {name: majority}
ledger: {witnesses: 1}
proof: {guide: root}
"""
OWN_CODE = """
import torch
from torch import nn

class Model(nn.Sequential):
    def __init__(self):
        super().__init__(nn.Linear(30, 4), nn.BatchNorm1d(4), nn.ReLU(), nn.Linear(4, 2))

class NormalisedInputs(nn.Sequential):
    def __init__(self):
        super().__init__(nn.BatchNorm1d(30), nn.Linear(30, 2))

def train(model, round):
    round.state["calls"] = round.state.get("calls", torch.zeros(1)) + 1
    adam = torch.optim.Adam(model.parameters(), 0.05 / round.number)
    for rows, targets in round.batches():
        adam.zero_grad()
        round.loss(model(rows + 0.1 * torch.randn_like(rows)), targets).backward()
        adam.step()
"""
FLIP = "{kind: poison, hospital: 1, attack: sign-flip, factor: 20}"
HIDE = "{kind: hide, hospital: [1, 2]}"
SHORT = (
    "rounds=2",
    "signature=Ed25519",
    "data={}",
    "data={source: breast-cancer}",
    "training.baselines=none",
)


@pytest.fixture(autouse=True)
def inputs(tmp_path, monkeypatch):
    (tmp_path / "guided.yaml").write_text(SCENARIO)
    (tmp_path / "own.py").write_text(OWN_CODE)
    monkeypatch.chdir(tmp_path)


def run(*settings, status=0, scenario="guided.yaml"):
    words = [word for each in settings for word in ("--set", each)]
    done = tclearn("run", scenario, "--out", "run", "--workers", "1", "--allow-code", *words)
    assert done.returncode == status, done.stdout + done.stderr
    return " ".join(done.stdout.split())


def audit(level, *flags):
    done = tclearn("audit", "run", "--level", level, "--allow-code", "--json", *flags)
    return json.loads(done.stdout)


def count_authors(outcome):
    return [len(row.authors) for row in outcome.rounds if row.type == "accepted"]


@pytest.mark.parametrize(
    ("sums", "rounds"), [("clear", 2), ("masking", 2), ("he-threshold", 1), ("he-single-key", 1)]
)
def test_a_poisoned_run_learns_says_what_remains_and_is_valid(tmp_path, sums, rounds):
    settings = f"protection.aggregation={sums}", f"rounds={rounds}", f"faults=[{FLIP}]"
    text = run(*settings, "training.baselines=all")
    poisoned = plural(rounds, "poisoned update")
    assert f"bounded, but the accepted models contain {poisoned}" in text
    assert "56 public rows, whose patients have no differential privacy" in text
    assert "local_with_global" in summary(tmp_path / "run")["test_score"]
    assert "exceeded the bound" not in text
    facts = summary(tmp_path / "run")
    assert facts["test_score"]["coalition"] > 850_000
    assert facts["proofs"]["honest_clipped"] == 0
    assert [each > 0 for each in facts["guide"]["lengths"]] == [True] * rounds
    assert "certified" not in facts
    assert audit("L5")["verdict"] == "VALID"


@pytest.mark.parametrize(("error", "verdict"), [(1e-5, "VALID"), (0.1, "INCOMPLETE")])
def test_an_auditor_whose_guide_differs_convicts_nobody(monkeypatch, error, verdict):
    run()
    train = guide.train_guide
    monkeypatch.setattr(guide, "train_guide", lambda *inputs: train(*inputs) * (1 + error))
    result = audit("L4")
    assert (result["verdict"], bool(result["culprits"])) == (verdict, False)


def test_an_auditors_tolerance_covers_the_guides_length_and_statistics_that_stay(monkeypatch):
    run("model={kind: 'own.py:NormalisedInputs'}")
    renew, train = guide.recompute_statistics, guide.train_guide
    monkeypatch.setattr(guide, "recompute_statistics", lambda *inputs: renew(*inputs) * (1 + 2e-7))
    assert audit("L4")["verdict"] == "VALID"
    monkeypatch.setattr(guide, "train_guide", lambda *inputs: train(*inputs) * 1.003)
    assert audit("L5", "--tolerance", "1%")["verdict"].startswith("VALID")
    assert audit("L5", "--tolerance", "0.1%")["verdict"] == "INCOMPLETE"


def test_a_lost_round_says_how_many_updates_a_guided_sum_needs():
    silence = "faults=[{kind: silence, hospital: [4, 5]}]"
    coalition = "hospitals=5", "protocol.rule=majority", "protection.aggregation=he-single-key"
    assert "it needs 4, and 3 took part" in run(*coalition, silence, "rounds=1")


def test_statistics_are_those_of_the_root_set_under_an_own_loop():
    settings = "model={kind: 'own.py:Model'}", "training.loop=own.py", f"faults=[{FLIP}]"
    run(*settings)
    assert audit("L5")["verdict"] == "VALID"
    with code_allowed(True):
        scenario = load("guided.yaml", settings)
        coalition = bootstrap(scenario)
        weights = from_bytes(coalition.plan.model, learn(scenario, coalition).model)
    rows = torch.tensor(coalition.cohort.root_set.features[:])
    hidden = rows @ weights["0.weight"].T + weights["0.bias"]
    assert torch.allclose(weights["1.running_mean"], hidden.mean(0), atol=1e-5)
    assert torch.allclose(weights["1.running_log_var"].exp(), hidden.var(0), rtol=0.2)


@pytest.mark.parametrize(("proof", "count"), [("{guide: root}", 5), ("{norm_bound: 1}", 4)])
def test_with_nested_quorum_sets_a_hiding_leader_must_show_more_to_a_guide(proof, count):
    scenario = load(
        "whole-design", [*SHORT, "rounds=1", "proof={}", f"proof={proof}", f"faults=[{HIDE}]"]
    )
    assert count_authors(full_outcome(scenario)) == [count]


def test_the_whole_design_is_valid_although_the_ledger_reorders_its_quorum_sets():
    run(*SHORT, "rounds=1", scenario="whole-design")
    assert audit("L5")["verdict"] == "VALID"


def test_a_guided_sum_of_four_is_not_decrypted(monkeypatch):
    monkeypatch.setattr(Aggregation, "_without_hidden", lambda _, parts: parts[:4])
    assert full_outcome(load("whole-design", [*SHORT, "rounds=1"])).rounds[0].is_empty


def test_a_leader_hides_masked_updates():
    settings = (
        "protection.aggregation=masking",
        "proof={guide: none, norm_bound: 1}",
        f"faults=[{HIDE}]",
    )
    assert count_authors(full_outcome(load("guided.yaml", (*settings, "rounds=3")))) == [3, 3, 4]


def test_a_leader_who_frames_another_loses_only_its_round():
    frame = "faults=[{kind: frame, hospital: 1, victim: 2}]"
    outcome = full_outcome(load("guided.yaml", [frame, "protocol.quarantine_after=1"]))
    assert (outcome.accepted_count, outcome.quarantined_honest) == (1, ())


@pytest.mark.parametrize(
    "faults",
    [
        f"{{kind: poison, hospital: [1, 2], attack: just-kept}}, {HIDE}",
        f"{FLIP}, {{kind: hide, hospital: 1, prefers: longest}}",
    ],
)
def test_learning_alone_gives_the_models_of_an_encrypted_run(faults):
    check_equal(load("whole-design", [*SHORT, f"faults=[{faults}]"]))


def test_so_it_does_after_a_lost_round_when_hospitals_draw_half_of_their_records():
    flip = (
        "faults=[{kind: poison, hospital: [1, 2], attack: sign-flip, factor: 20, until_round: 1}]"
    )
    scenario = load("whole-design", [*SHORT, "proof={guide: none, norm_bound: 30}", flip])
    assert learn(scenario, bootstrap(scenario)).accepted_count == 1
    check_equal(scenario)


def test_a_hiding_leader_shows_as_many_updates_as_the_key_needs_openers():
    key = "protection={aggregation: he-threshold, openers: 4}"
    scenario = load("guided.yaml", [key, "rounds=1", f"faults=[{HIDE}]"])
    assert count_authors(learn(scenario, bootstrap(scenario))) == [4]
    check_equal(scenario)


def test_all_baselines_but_a_lone_hospital_get_the_root_set():
    def count_rows(*settings):
        scenario = load("guided.yaml", [*settings, "training.baselines=all"])
        return [learner.row_count for learner in list_run_learners(scenario, bootstrap(scenario))]

    pairs = zip(count_rows(), count_rows("proof=none", "data.root_fraction=10 %"), strict=True)
    assert [guided - plain for guided, plain in pairs] == [56, 56, *[0] * 4, *[56] * 4]


def test_a_run_warns_of_an_idle_guide():
    assert "in 2 rounds, training on the root set diverged" in run("training.learning_rate=1.0e-30")


def test_whoever_expects_containment_learns_that_it_fails():
    text = run(f"faults=[{FLIP}]", "expect.containment=held", "rounds=1", status=1)
    assert "--set expect.containment=violated" in text


def test_the_advice_of_threshold_tries_a_guide_with_a_root_set():
    loose = load(
        "guided.yaml", ["proof={guide: none, norm_bound: 3}", "protection.aggregation=masking"]
    )
    changed = change_scenario(loose, list_defences(loose)["a guide"])
    assert (changed.has_guide, changed.data.root_fraction_ppm) == (True, 100_000)


def test_threshold_confirms_its_last_attack_with_encryption(monkeypatch):
    shorten_search(monkeypatch)
    keep_attacks(monkeypatch, "sign-flip x20", "mimic")
    settings = "protection.aggregation=he-threshold", "protocol=scp", "rounds=1"
    words = *(f"--set={each}" for each in settings), "--seeds", "1"
    done = tclearn(
        "threshold", "--verbose", "guided.yaml", *words, "--margin", "0", "--workers", "1"
    )
    assert "with encryption gave the same score" in " ".join(done.stdout.split())
