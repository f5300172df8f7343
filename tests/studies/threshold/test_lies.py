"""The search tries false scores wherever hospitals score each other's updates."""

import pytest

from tclearn.loading.scenario import parse
from tclearn.reports.threshold.model import describe_attack
from tclearn.studies.threshold.attacks import AttackPlan, Role, fits, vary_lies
from tclearn.studies.threshold.declared_attacks import list_declared_roles
from tclearn.studies.threshold.drops import measure_drop
from tclearn.studies.threshold.search import WorstAttackSearch
from tests.support.own_code import allowed, written
from tests.support.thresholds import (
    TURNS,
    keep_attacks,
    only_poison,
    scorer_for,
    shorten_search,
)

pytestmark = pytest.mark.slow

SETTINGS = ("training={scheme: fedavg, steps: 2}", "rounds=2", "validation=none")
SCORING = "combination={scoring: rule.py, rules: [rule.py]}"
TRUSTS_LIARS = """
def score(updates, patients, round):
    return [-round.loss(round.predict(patients[0], update), patients[1]) for update in updates]

def combine(updates, faulty, round):
    return updates[round.scores.mean(0).argmax()]
"""
FAILS_WITHOUT_LIES = TRUSTS_LIARS.replace("argmax", "argmin")


@pytest.fixture
def scenario(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def make(rule, *settings):
        written(tmp_path, "rule.py", rule)
        return parse(TURNS, "turns", tmp_path, overrides=(*SETTINGS, *settings))

    with allowed():
        yield make


@pytest.mark.parametrize("method", ["choose", "choose_quickly"])
@pytest.mark.parametrize("lies", [True, False])
def test_attackers_lie_if_that_does_more_harm(scenario, monkeypatch, method, lies):
    keep_attacks(monkeypatch, "sign-flip x20")
    only_poison(monkeypatch)
    shorten_search(monkeypatch)
    scorer = scorer_for(scenario(TRUSTS_LIARS if lies else FAILS_WITHOUT_LIES, SCORING))
    drop = measure_drop(scorer, getattr(WorstAttackSearch(scorer, 2), method)(1), 2)
    assert drop.value > 0.3
    assert drop.faults[0].get("false_scores", False) == lies
    assert ("false scores" in describe_attack(drop)) == lies


def test_a_declared_lie_is_dropped_for_a_defence_without_scores(scenario):
    fault = "faults=[{kind: poison, hospital: 2, attack: label-flip, false_scores: true}]"
    (role,) = list_declared_roles(scenario(TRUSTS_LIARS, SCORING, fault).faults)
    assert role.lies
    plan = AttackPlan.assign(("hospital-1", "hospital-2"), (role, Role("silence")))
    unscored = scenario("")
    (varied,) = vary_lies([plan], unscored)
    assert fits(varied, unscored)
    assert not any(role.lies for role in varied.roles)
