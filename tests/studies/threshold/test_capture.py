"""The search finds attackers who capture an elected committee, and leaders who hide updates."""

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.loading.scenario import parse
from tclearn.reports.threshold.model import describe_mechanism, group_attackers
from tclearn.studies.execution.replication import run_replication
from tclearn.studies.measures.rows import CUSTOM_CURVES
from tclearn.studies.threshold.attacks import SLEEPER, AttackPlan, Hiding, Role
from tclearn.studies.threshold.break_scenarios import design_attacked_run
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
    scorer = scorer_for(scenario())
    search = WorstAttackSearch(scorer, 1)
    choice = search.choose_quickly(2)
    drop = measure_drop(scorer, choice, 2)
    assert (group_attackers(drop).keys(), drop.value > 0.5) == ({SLEEPER}, True)
    assert drop.mechanism.captured_scorers == 4
    assert not any("file" in fault for fault in drop.faults)

    flips = AttackPlan.with_same_role(Role("sign-flip x20", lies=True), drop.hospitals)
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


@pytest.mark.parametrize(("team", "rounds"), [(TEAM, 4), (("hospital-3", "hospital-4"), 0)])
def test_the_answer_counts_the_rounds_with_a_captured_committee(scenario, team, rounds):
    plan = AttackPlan.with_same_role(Role(SLEEPER, lies=True), team)
    drop = measure_drop(scorer_for(scenario()), AttackChoice(plan, plan, 1), 2)
    assert (drop.mechanism.captured_scorers, drop.mechanism.blocking_voters) == (rounds, 0)
    assert any("seats" in line for line in describe_mechanism(drop)) == bool(rounds)


def test_attackers_who_hide_sheets_are_not_said_to_hold_half_of_all_seats(scenario):
    rule = f"{SCORE}\ndef combine(updates, faulty):\n    return updates.mean(0)\n"
    scorer = scorer_for(scenario(rule=rule))
    plan = AttackPlan.with_same_role(Role("zeros", hiding=Hiding()), scorer.scenario.hospitals[:3])
    drop = measure_drop(scorer, AttackChoice(plan, plan, 1), 1)
    assert drop.mechanism.captured_scorers == 3  # three of seven scorers, but of five sheets
    assert "whose scores counted" in list(describe_mechanism(drop))[-1]


@pytest.mark.parametrize("size", [1, 2, 3])
def test_the_answer_counts_the_seats_among_the_elected_voters(scenario, size):
    rule = f"""{SCORE}
def combine(updates, faulty, round):
    round.invite(voters=sorted(round.hospitals)[:4])
    return updates.mean(0)

def measure(round):
    return {{"seats": len(set(round.voters) & set(round.all_attackers))}}
"""
    scorer = scorer_for(scenario("protocol.voters=4", rule=rule))
    plan = AttackPlan.with_same_role(Role("zeros"), scorer.scenario.hospitals[:size])
    mechanism = measure_drop(scorer, AttackChoice(plan, plan, 1), 1).mechanism

    attacked = design_attacked_run(scorer, plan, 0, "a")
    row = run_replication(attacked, "full", measure="rule.py").row
    seats = list(row[CUSTOM_CURVES]["seats"].values())
    assert seats[1:] == [size, size]
    assert mechanism.blocking_voters == sum(count >= 2 for count in seats)
    assert mechanism.captured_voters == sum(count >= 3 for count in seats)


def test_two_liars_of_seven_win_the_committee_and_keep_it(scenario):
    rule = f"""{SCORE}
def combine(updates, faulty, round):
    best = round.scores.quantile(0.5, dim=0).argsort(descending=True, stable=True)[:3]
    round.invite(scorers=[round.authors[row] for row in best])
    return updates[best].mean(0)
"""
    faults = SLEEPERS.replace("waits", "false_scores: true, waits")
    outcome = run_replication(scenario(faults, "rounds=8", rule=rule), "learning").outcome
    committees = [row.scorers for row in outcome.rounds if row.ends_round][1:]
    is_held = [{*TEAM} <= {*committee} for committee in committees]
    assert is_held == sorted(is_held)
    assert is_held[-3:] == [True] * 3


def test_measure_names_attackers_who_did_not_train_or_have_not_begun(scenario):
    rule = f"""{ELECTS_FOR_LIFE}
def measure(round):
    assert round.all_attackers == ("hospital-2", "hospital-5")
    return {{"now": len(round.attackers)}}
"""
    faults = (
        "faults=[{kind: poison, hospital: 5, attack: zeros, from_round: 3}, "
        "{kind: hide, hospital: 2}, {kind: silence, hospital: 7, from_round: 3}]"
    )
    row = run_replication(scenario(faults, rule=rule), "learning", measure="rule.py").row
    assert list(row[CUSTOM_CURVES]["now"].values()) == [0, 0, 1]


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
