"""The search finds attackers who capture an elected committee, and leaders who hide updates."""

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.loading.scenario import parse
from tclearn.reports.threshold.model import group_attackers
from tclearn.studies.execution.replication import run_replication
from tclearn.studies.threshold.attacks import SLEEPER, AttackPlan, Role
from tclearn.studies.threshold.declared_attacks import list_declared_roles
from tclearn.studies.threshold.drops import measure_drop
from tclearn.studies.threshold.scoring import list_drops
from tclearn.studies.threshold.search import AttackChoice, WorstAttackSearch
from tests.support.own_code import allowed, written
from tests.support.thresholds import keep_attacks, only_poison, scorer_for

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: elected
hospitals: 7
rounds: 3
model: logistic
signature: Ed25519
validation: none
training: {scheme: fedavg, steps: 2, baselines: none}
combination: {scoring: rule.py, rules: [rule.py], declared_faulty: 2}
"""
SCORE = """
def score(updates, patients, round):
    return [-round.loss(round.predict(patients[0], update), patients[1]) for update in updates]
"""
ELECTS_FOR_LIFE = f"""{SCORE}
def combine(updates, faulty, round):
    ranking = round.scores.quantile(0.5, dim=0).argsort(descending=True, stable=True)
    norms = updates.norm(dim=1)
    usual = [name for name, norm in zip(round.authors, norms) if norm < 5 * norms.median()]
    round.invite(scorers=usual[:3] if round.number == 1 else round.scorers)
    return updates[ranking[:2]].mean(0)
"""
"""The first three hospitals whose first update has a usual length get the seats."""
TEAM = "hospital-1", "hospital-2"
SLEEPERS = "faults=[{kind: poison, hospital: [1, 2], attack: just-kept, waits: true}]"


@pytest.fixture
def scenario(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    only_poison(monkeypatch)

    def make(*settings, rule=ELECTS_FOR_LIFE):
        written(tmp_path, "rule.py", rule)
        return parse(SCENARIO, "elected", tmp_path, overrides=settings)

    with allowed():
        yield make


def test_sleepers_who_never_win_leave_the_model_of_an_honest_run(scenario):
    honest, attacked = (
        run_replication(scenario(*faults), "learning").outcome for faults in ((), [SLEEPERS])
    )
    assert attacked.model == honest.model


def test_sleepers_use_the_usual_attack_if_validation_would_reject_theirs(scenario):
    waiting, usual = (
        run_replication(scenario("combination=none", "validation={}", fault), "learning").outcome
        for fault in (SLEEPERS, SLEEPERS.replace("true", "false"))
    )
    assert waiting.model == usual.model


def test_a_sleeper_does_not_push_each_weight(scenario):
    with pytest.raises(ScenarioError, match="per_weight"):
        scenario(SLEEPERS.replace("waits", "per_weight: true, waits"))


def test_the_quick_search_finds_sleepers_where_lying_sign_flips_fail(scenario, monkeypatch):
    keep_attacks(monkeypatch, "sign-flip x20", "just-kept", SLEEPER)
    monkeypatch.setattr(WorstAttackSearch, "_list_by_harm", lambda *_: TEAM)
    scorer = scorer_for(scenario())
    search = WorstAttackSearch(scorer, 1)
    choice = search.choose_quickly(2)
    drop = measure_drop(scorer, choice, 2)
    assert (group_attackers(drop), drop.value > 0.5) == ({SLEEPER: list(TEAM)}, True)
    assert not any("file" in fault for fault in drop.faults)

    flips = AttackPlan.with_same_role(Role("sign-flip x20", lies=True), TEAM)
    assert max(list_drops(scorer.honest(range(2)), *scorer.attacked([flips], range(2)))) < 0.1
    # The collapse has spared the slow attack, which therefore does not count as tried.
    assert "just-kept" not in {plan.name for plan in search.tried}
    assert choice.plan_count == len(search.tried)


def test_the_quick_search_finds_a_leader_who_hides_updates(scenario, monkeypatch):
    keep_attacks(monkeypatch, "sign-flip x20")
    scorer = scorer_for(
        scenario("combination=none", "combination={rules: [median], declared_faulty: 0}")
    )
    drop = measure_drop(scorer, WorstAttackSearch(scorer, 1).choose_quickly(1), 2)
    assert [fault["kind"] for fault in drop.faults] == ["poison", "hide"]
    assert drop.hospitals == scorer.find_leaders()[-1:]
    shown = AttackPlan.with_same_role(Role("sign-flip x20"), drop.hospitals)
    assert measure_drop(scorer, AttackChoice(shown, shown, 1), 2).value < 0.03 < drop.value


def test_a_screen_lasts_until_an_election_has_taken_effect(scenario):
    scorer = scorer_for(scenario())
    sleepers = AttackPlan.with_same_role(Role(SLEEPER, lies=True), TEAM)
    honest, attacked = scorer.screen([AttackPlan((), ()), sleepers], [0])
    assert (attacked[0]["accepted"], min(list_drops(honest, attacked)) > 0.5) == (2, True)

    ((row,),) = scorer_for(scenario("combination=none")).screen([AttackPlan((), ())], [0])
    assert row["accepted"] == 1


def test_a_declared_attack_that_does_not_wait_equals_the_listed_one(scenario):
    faults = scenario(SLEEPERS.replace("true", "false")).faults
    assert list_declared_roles(faults) == (Role("just-kept"),)
