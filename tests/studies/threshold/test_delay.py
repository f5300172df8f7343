"""Silent leaders who use up the rounds, and the poison that remains to be measured."""

from itertools import combinations

import pytest

from tclearn.studies.threshold import delay as delay_module
from tclearn.studies.threshold.attacks import AttackPlan, Role
from tclearn.studies.threshold.delay import measure_delay
from tclearn.studies.threshold.model_threshold import find_model_threshold
from tclearn.studies.threshold.scoring import Scorer
from tests.support.thresholds import keep_attacks, row_losing, scorer_of

pytestmark = pytest.mark.slow


def climb_with(poison_points, monkeypatch, *, quick):
    """Silence ruins the model from 6 of 25 hospitals on. Return the model, and who was searched."""
    keep_attacks(monkeypatch, "sign-flip x20", "label-flip")
    searched = set()

    def points_of(plan):
        count = len(plan.roles)
        if count and plan.name == "sign-flip x20":
            searched.add(count)
        if plan.withholds:
            return 50 * (count >= 6)
        return poison_points(count) if count and plan.name == "label-flip" else 0

    class ByPlan(Scorer):
        def attacked(self, attacks, seeds):
            return [[row_losing(points_of(plan)) for _ in seeds] for plan in attacks]

        screen = attacked

    real = scorer_of("hospitals=25", "rounds=8")
    return find_model_threshold(ByPlan(real.control, real.engine), 10, quick=quick), searched


@pytest.mark.parametrize("quick", [False, True])
def test_a_tolerated_poison_at_the_limit_leaves_a_bisection_of_silence(quick, monkeypatch):
    model, searched = climb_with(lambda count: count / 4, monkeypatch, quick=quick)
    row, poison = model.tolerance, model.scores.poison_at_limit
    assert (row.tolerated, row.breaks, row.attack) == (5, 6, "silence")
    assert (len(poison.hospitals), poison.attack, poison.value) == (8, "label-flip", 0.02)
    assert searched == {1, 8}


@pytest.mark.parametrize("quick", [False, True])
def test_a_poison_that_breaks_at_the_limit_is_searched_with_fewer_too(quick, monkeypatch):
    model, _ = climb_with(lambda count: count, monkeypatch, quick=quick)
    assert (model.tolerance.breaks, model.tolerance.attack) == (4, "label-flip")


@pytest.mark.parametrize("silent", ["hospital-1", "hospital-6"])
def test_the_advised_rounds_suffice_whichever_hospitals_are_silent(silent, monkeypatch):
    class Unharmed(Scorer):
        def attacked(self, attacks, seeds):
            return [[row_losing(0) for _ in seeds] for _ in attacks]

    monkeypatch.setattr(delay_module, "Scorer", Unharmed)
    real = scorer_of("hospitals=7", "rounds=6")
    silence = AttackPlan.with_same_role(Role("silence"), [silent])
    rounds = measure_delay(Unharmed(real.control, real.engine), silence, 2, 1, quick=False).rounds
    teams = combinations(range(7), 2)
    assert min(sum(turn % 7 not in team for turn in range(rounds)) for team in teams) == 6


def test_the_advised_rounds_make_up_for_all_silent_leaders_that_the_ledger_tolerates():
    scorer = scorer_of("hospitals=7", "rounds=1", "training={scheme: fedavg, epochs: 1}")
    silence = AttackPlan.with_same_role(Role("silence"), ["hospital-1"])
    delay = measure_delay(scorer, silence, 2, 2, quick=True)
    assert (delay.wasted_rounds, delay.attackers, delay.rounds) == (1, 2, 3)
    assert abs(delay.value) < 0.03
    assert measure_delay(scorer, silence, 2, 2, quick=False) == delay  # with messages
    never_leads = AttackPlan.with_same_role(Role("silence"), ["hospital-7"])
    assert measure_delay(scorer, never_leads, 2, 2, quick=True) is None
