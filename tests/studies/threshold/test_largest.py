"""If each seed draws the sizes of the hospitals, the largest of each seed attack."""

import pytest

from tclearn.loading.data import split_cohort
from tclearn.reports.threshold.model import describe_attack
from tclearn.studies.running import run_study
from tclearn.studies.threshold import search
from tclearn.studies.threshold.attacks import AttackPlan, Role, give_to_largest
from tclearn.studies.threshold.break_scenarios import design_attacked_run
from tclearn.studies.threshold.designs import design_model_study, plan_study
from tclearn.studies.threshold.model_threshold import find_model_threshold
from tests.support.studies import Here
from tests.support.thresholds import keep_attacks, only_poison, scorer_of

UNEQUAL = "data={partition: quantity, alpha: 0.5}", "rounds=1"
AVERAGED = "training={scheme: fedavg, epochs: 1}"
FLIP = AttackPlan.with_same_role(Role("label-flip"), ["hospital-1"])


@pytest.mark.parametrize("settings", [UNEQUAL, (AVERAGED,)], ids=["in turn", "equal sizes"])
def test_names_stay_if_no_seed_draws_weights(settings):
    assert give_to_largest(FLIP, scorer_of(*settings).scenario) == FLIP


@pytest.mark.slow
def test_the_largest_do_more_harm_than_the_winner_and_the_study_repeats_it(tmp_path, monkeypatch):
    keep_attacks(monkeypatch, "label-flip")
    monkeypatch.setattr(search, "_QUICK_ATTACKS", ["label-flip"])
    only_poison(monkeypatch)
    scorer = scorer_of(*UNEQUAL, AVERAGED)
    model = find_model_threshold(scorer, 4, quick=True)
    (plan,), (drop,) = model.attacks, model.scores.drops
    assert describe_attack(drop) == "flipped labels by the largest hospital"

    attackers = set()
    for index in range(4):
        scenario = design_attacked_run(scorer, plan, index, "")
        sizes = [len(share.train) for share in split_cohort(scenario).shares]
        assert scenario.faults[0].hospital == scenario.hospitals[sizes.index(max(sizes))]
        attackers.add(scenario.faults[0].hospital)
    assert len(attackers) > 1

    study = plan_study(design_model_study(scorer.scenario, [plan], "3 %", 4))
    (threshold,) = run_study(study, tmp_path / "model", engine=Here()).facts.thresholds
    assert threshold.probes[-1]["drop"]["value"] / 1e6 == pytest.approx(drop.value)


@pytest.mark.slow
def test_a_resized_plan_names_the_largest_of_the_scenarios_own_seed():
    scorer = scorer_of(*UNEQUAL, AVERAGED, "seed=7")
    plan = search.WorstAttackSearch(scorer, 1).resize(give_to_largest(FLIP, scorer.scenario), 2)
    assert plan == give_to_largest(plan, scorer.scenario)
