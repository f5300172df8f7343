"""Attackers who send no update, or disturb the sum."""

import pytest

from tclearn.config.faults import TACTICS
from tclearn.config.parsing.yaml_loader import as_yaml
from tclearn.loading.scenario import load, parse, resolved_yaml
from tclearn.studies.execution.replication import full_outcome
from tclearn.studies.threshold import search, withholding
from tclearn.studies.threshold.attacks import AttackPlan, Role
from tclearn.studies.threshold.break_scenarios import design_model_break
from tclearn.studies.threshold.defences import try_defences
from tclearn.studies.threshold.designs import design_model_study, plan_study
from tclearn.studies.threshold.misfits import Misfits
from tclearn.studies.threshold.model_threshold import find_model_threshold
from tests.support.thresholds import CASES, keep_attacks, scorer_for, scorer_of, shorten_search

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("rounds", [1, 2])
def test_one_silent_hospital_leaves_multi_krum_untrained_as_in_a_full_run(rounds, monkeypatch):
    keep_attacks(monkeypatch, "sign-flip x20")
    shorten_search(monkeypatch)
    scenario = load(str(CASES / "multi-krum.yaml"), [f"rounds={rounds}"])
    scorer = scorer_for(scenario)
    model = find_model_threshold(scorer, 1)
    assert (model.tolerance.breaks, model.tolerance.attack) == (1, "silence")
    assert model.scores.poison_at_limit.attack == "sign-flip x20"

    written = resolved_yaml(design_model_break(scorer, model.attacks[0], 1))
    outcome = full_outcome(parse(written, "model"))
    assert outcome.accepted_count == 0
    assert outcome.on_test.coalition / 1e6 == pytest.approx(model.scores.attacked["silence"][1])
    study = plan_study(design_model_study(scenario, model.attacks, "3 %", 1))
    assert study.families[0].task.fault == {"kind": "silence"}


@pytest.mark.parametrize(
    ("settings", "count", "kinds"),
    [
        ([], 1, {"silence"}),
        ([], 2, set()),  # two of four halt the ledger, which is another row
        (
            ["proof.norm_bound=3", "protection.aggregation=he-threshold"],
            1,
            {"silence", "miscount", "long-randomness", "sabotage"},
        ),
    ],
)
def test_the_faults_of_the_scenarios_own_sum_are_tried(settings, count, kinds, monkeypatch):
    shorten_search(monkeypatch)
    monkeypatch.setattr(search, "list_roles", lambda _: (Role("sign-flip", 0.01),))
    small = "training={scheme: fedavg, steps: 2}", "hospitals=4", "rounds=1"
    searching = search.WorstAttackSearch(scorer_of(*small, *settings, margin="99 %"), 1)
    searching.choose(count)
    assert {plan.name for plan in searching.tried if plan.withholds} == kinds


GUIDED = "training={scheme: fedavg, steps: 2}", "hospitals=4", "proof.guide=root"


def test_each_tactic_of_sabotage_is_tried_under_masks():
    scorer = scorer_of(*GUIDED, "rounds=1", "protection.aggregation=masking")
    plans = search.WorstAttackSearch(scorer, 1).list_withholdings(1)
    assert {tactic for plan in plans for tactic in plan.fault.get("tactics", ())} == set(TACTICS)
    # A study file may have no alias, although two plans share their list of tactics.
    (role,) = next(plan.roles for plan in plans if "tactics" in plan.fault)
    teams = [AttackPlan.with_same_role(role, scorer.scenario.hospitals[:count]) for count in (1, 2)]
    assert len(plan_study(design_model_study(scorer.scenario, teams, "3 %", 1)).families) == 2
    assert "&" not in as_yaml({"faults": list(teams[1].faults)}, compact=True)


def test_no_rule_for_updates_is_tried_against_sabotage_of_encrypted_sums():
    scorer = scorer_of(*GUIDED, "rounds=2", "protection.aggregation=he-threshold")
    plan = AttackPlan.with_same_role(Role("sabotage"), ("hospital-1",))
    assert try_defences(scorer, plan, 1, Misfits()) is None


@pytest.mark.parametrize("unscreened_max", [4, 5])
def test_a_quick_search_finds_the_silence_that_stops_multi_krum(unscreened_max, monkeypatch):
    monkeypatch.setattr(withholding, "_UNSCREENED_MAX", unscreened_max)
    scorer = scorer_for(load(str(CASES / "multi-krum.yaml"), ["rounds=2"]))
    row = find_model_threshold(scorer, 1, quick=True).tolerance
    assert (row.breaks, row.attack) == (1, "silence")
