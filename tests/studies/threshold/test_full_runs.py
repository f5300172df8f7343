"""The search in a scenario that needs full runs, which screens its plans on a stand-in."""

import pytest

from tclearn.studies.threshold import effort, search
from tclearn.studies.threshold.attacks import AttackPlan, Role
from tclearn.studies.threshold.scoring import mean_score
from tests.support.thresholds import only_poison, scorer_of


@pytest.mark.slow
def test_later_generations_turn_a_harmless_attack_into_a_harmful_one(monkeypatch):
    harmless = Role("sign-flip", 0.01)
    monkeypatch.setattr(search, "list_roles", lambda _: (harmless,))
    monkeypatch.setattr(search, "COLLAPSE", 1)  # all generations run
    monkeypatch.setattr(effort, "_WIDE", effort._BRIEF)
    only_poison(monkeypatch)
    training = "training={scheme: fedavg, steps: 5}"
    scorer = scorer_of(training, "hospitals=4", "rounds=1", "recall={}", "signature=Ed25519")
    assert scorer.control.task.fidelity == "full"
    choice = search.WorstAttackSearch(scorer, 1).choose(1)
    assert choice.is_complete
    plans = AttackPlan.with_same_role(harmless, choice.attack.hospitals), choice.attack
    listed, found = map(mean_score, scorer.attacked(plans, range(1)))
    assert found < listed - scorer.margin
