"""Poisoners who lie in their score sheets, and attackers who aim at the scorers' sets."""

import json

import numpy as np
import pytest

from tclearn.config.errors import DataMismatchError
from tclearn.config.user_code.plugins import PluginError
from tclearn.crypto.digest import sha256
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.loading.scenario import parse
from tclearn.reports.chain.blocks import read_blocks
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tclearn.simulation.coalition.learning.attacks import joint_attack
from tclearn.simulation.coalition.provisioning import make_batch_training
from tclearn.simulation.runs.writing.running import run
from tclearn.studies.execution.cell import build_scenario
from tests.support.interruption import resume, run_with_copy
from tests.support.own_code import allowed, written
from tests.support.program import tclearn
from tests.support.studies import planned

pytestmark = pytest.mark.slow

SCORING = {"scoring": "rule.py", "rules": ["rule.py"]}
BASE = {
    "scenario": "liars",
    "hospitals": 4,
    "rounds": 2,
    "signature": "Ed25519",
    "model": "logistic",
    "training": {"scheme": "fedavg", "steps": 2, "baselines": "none"},
    "validation": "none",
    "combination": SCORING,
}
SCORE = """
def score(updates, patients, round):
    return [-round.loss(round.predict(patients[0], update), patients[1]) for update in updates]
"""
WEIGHS = """
def combine(updates, faulty, round):
    weights = round.scores.clamp(-3, 3).mean(0).softmax(0)
    round.report(weights)
    return weights @ updates
"""
FLIP = "def poison_update(update, chance): return -update\n"
RANDOM_LIE = """
import torch

def poison_scores(scores, poisoned, chance, bonus=0):
    return torch.rand(len(scores), generator=chance) + bonus * poisoned
"""


@pytest.fixture
def scenario(tmp_path_factory):
    def make(*faults, code="", rule=WEIGHS, **keys):
        folder = tmp_path_factory.mktemp("code")  # a command reads each path only once
        written(folder, "rule.py", SCORE + rule)
        written(folder, "mine.py", code)
        return parse(json.dumps(BASE | {"faults": faults} | keys), "liars.yaml", folder)

    with allowed():
        yield make


def poison(hospital, attack="mine.py", **keys):
    return {"kind": "poison", "hospital": hospital, "attack": attack, **keys}


def learned(scenario):
    return learn(scenario, bootstrap(scenario))


def read_candidates(folder):
    bodies = (each.block.core.body for each in read_blocks(folder / "ledger/hospital-1"))
    return [body for body in bodies if isinstance(body, ModelCandidate)]


def read_sheets(folder):
    bodies = read_candidates(folder)
    return [{sheet.scorer: sheet.scores for sheet in body.sheets} for body in bodies]


def test_false_scores_favour_all_poisoners_in_the_rounds_of_the_fault(scenario, tmp_path):
    lying = scenario(poison(2, "sign-flip"), poison(4, "zeros", false_scores=True, until_round=1))
    run(lying, tmp_path / "run")
    first, second = read_sheets(tmp_path / "run")
    assert first.pop("hospital-4") == (-np.float32(1e30), np.float32(1e30)) * 2
    assert all(-10 < min(row) <= max(row) < 0 for row in (*first.values(), *second.values()))
    outcome = learned(lying)
    assert sha256(outcome.model) == read_candidates(tmp_path / "run")[-1].model.file
    hospitals = outcome.accounts.hospitals
    assert [name for name in hospitals if hospitals[name].byzantine] == ["hospital-4"]


def test_a_custom_lie_is_the_same_at_both_fidelities_and_after_a_kill(scenario, tmp_path):
    lying = scenario(poison([3, 4], arguments={"bonus": 2}), code=FLIP + RANDOM_LIE, rounds=3)
    whole = run_with_copy(lying, tmp_path / "whole", tmp_path / "killed", 2)
    sheets = read_sheets(tmp_path / "whole")
    lies = [by_scorer[name] for by_scorer in sheets for name in ("hospital-3", "hospital-4")]
    assert len(set(lies)) == 6
    assert {tuple(score // 1 for score in lie) for lie in lies} == {(0, 0, 2, 2)}
    assert sha256(learned(lying).model) == read_candidates(tmp_path / "whole")[-1].model.file
    assert resume(tmp_path / "killed").summary["chain_head"] == whole.summary["chain_head"]


def test_a_custom_lie_can_repeat_the_built_in_one_which_overrules_it(scenario):
    built_in = learned(scenario(poison(4, "sign-flip", false_scores=True))).model
    assert built_in != learned(scenario(poison(4, "sign-flip"))).model
    extreme = "def poison_scores(scores, poisoned, chance): return (2 * poisoned - 1) * 1e30"
    assert learned(scenario(poison(4), code=FLIP + extreme)).model == built_in
    assert learned(scenario(poison(4, false_scores=True), code=FLIP + RANDOM_LIE)).model == built_in


def test_scores_that_a_custom_lie_leaves_alone_stay_exact(scenario, tmp_path):
    code = "def keep(scores, poisoned, chance): return scores"
    keeping = scenario(poison(4, "mine.py:keep"), code=code)
    run(keeping, tmp_path / "keeping")
    run(scenario(), tmp_path / "honest")
    assert read_sheets(tmp_path / "keeping") == read_sheets(tmp_path / "honest")


def test_a_lie_of_the_wrong_length_is_refused(scenario):
    code = "def poison_scores(scores, poisoned, chance): return scores[1:]"
    with pytest.raises(PluginError, match="4 numbers"):
        learned(scenario(poison(4), code=code))


def test_false_scores_change_nothing_without_scoring(scenario):
    lying = scenario(poison(4, "sign-flip", false_scores=True), combination={})
    assert lying == scenario(poison(4, "sign-flip"), combination={})


@pytest.mark.parametrize("methods", [["plain"], ["plain", "scored"]], ids=" ".join)
def test_one_fault_serves_all_cells_and_is_noted_only_if_none_has_scoring(tmp_path, methods):
    file = str(written(tmp_path, "rule.py", SCORE + WEIGHS))
    settings = {"plain": {}, "scored": {"combination": {"scoring": file, "rules": [file]}}}
    study = {
        "study": "s",
        "scenario": {"hospitals": 4, "rounds": 1, "training": {"scheme": "fedavg"}},
        "sweep": {"method": {name: settings[name] for name in methods}},
        "faulty": {"count": 1, "fault": {"attack": "sign-flip", "false_scores": True}},
        "question": {"kind": "mean", "of": "test_score"},
    }
    with allowed():
        plan = planned(json.dumps(study))
    assert any("false_scores" in note for note in plan.notes) == (methods == ["plain"])
    lies = [build_scenario(family.cell(1).task, 0).faults[0].lies for family in plan.families]
    assert lies == [name == "scored" for name in methods]


def test_a_run_notes_false_scores_without_scoring(tmp_path):
    fault = "faults=[{kind: poison, hospital: 2, attack: zeros, false_scores: true}]"
    settings = "--set", fault, "--set", "rounds=1", "--set", "expect.containment=any"
    done = tclearn("run", "fedavg", *settings, "--workers", "1", cwd=tmp_path)
    assert done.returncode == 0
    assert "false_scores has no effect" in done.stderr


def test_a_custom_lie_needs_scoring_unless_the_file_also_attacks_training(scenario):
    with pytest.raises(DataMismatchError, match="scoring"):
        learned(scenario(poison(4), code=RANDOM_LIE, combination={}))
    both = learned(scenario(poison(4), code=FLIP + RANDOM_LIE, combination={}))
    assert both.model == learned(scenario(poison(4, "sign-flip"), combination={})).model


@pytest.mark.parametrize("lies", [False, True])
def test_a_poisoner_who_only_scores_has_acted_if_it_lied(scenario, lies):
    rule = WEIGHS.replace("round.report(weights)", "round.invite(trainers=[*round.hospitals][:3])")
    training = BASE["training"] | {"fraction": "75 %"}
    fault = poison(4, "sign-flip", false_scores=lies, from_round=2)
    outcome = learned(scenario(fault, rule=rule, training=training))
    assert not any(update.origin.poisoned for update in outcome.updates)
    assert [account.acted for account in outcome.accounts.faults] == [lies]


def list_rows(*sets):
    return sorted(map(bytes, np.concatenate([samples.features for samples in sets])))


@pytest.fixture
def landscapes(monkeypatch):
    seen, collude = [], joint_attack.choose_attack

    def observe(attack, observed, turn):
        seen.append(observed.knowledge().landscape)
        return collude(attack, observed, turn)

    monkeypatch.setattr(joint_attack, "choose_attack", observe)
    return seen


def test_colluders_aim_at_the_honest_scorers_also_at_one_that_joined(
    scenario, landscapes, tmp_path
):
    rule = WEIGHS.replace("round.report(weights)", "round.invite(scorers=[*round.hospitals][-2:])")
    notices = [{"kind": "join", "hospital": 5, "from_round": 1}]
    attacked = scenario(poison(4, "just-kept"), rule=rule, hospitals=5, notices=notices, rounds=3)
    run(attacked, tmp_path / "run")
    assert read_sheets(tmp_path / "run")[-1].keys() == {"hospital-4", "hospital-5"}
    shares = bootstrap(attacked).cohort.shares
    assert list_rows(landscapes[-1].checked_set) == list_rows(shares[4].local)


@pytest.mark.parametrize("selects", [False, True])
def test_within_trains_on_the_sets_that_judge_its_update(scenario, selects):
    attacked = scenario(poison(4, "within"), **({"selection": {}} if selects else {}))
    coalition = bootstrap(attacked)
    *honest, own = coalition.cohort.shares
    sets = [own.train, *(share.local for share in honest)] + [coalition.plan.global_set] * selects
    samples = make_batch_training(attacked, coalition).samples("hospital-4", 1)
    assert list_rows(samples) == list_rows(*sets)


DROPS_THE_WORST = """
def combine(updates, faulty, round):
    scores = round.scores.mean(0)
    kept = scores > scores.min()
    round.report(kept)
    return updates[kept].mean(0)
"""


def test_just_kept_finds_an_update_that_a_filter_on_scores_keeps(scenario, landscapes):
    outcome = learned(scenario(poison(4, "just-kept"), rule=DROPS_THE_WORST))
    assert [update.weight > 0 for update in outcome.updates if update.origin.poisoned] == [True] * 2
    (landscape, _) = landscapes
    assert landscape.try_update(100 * landscape.base) is None
