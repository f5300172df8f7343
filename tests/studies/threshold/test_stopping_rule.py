"""How often the looks of `threshold` end with a false verdict, on drawn drops."""

from collections import Counter
from random import Random
from types import SimpleNamespace

import pytest

from tclearn.studies.threshold.attacks import AttackPlan, Role
from tclearn.studies.threshold.climb import SEED_STEPS, Climb
from tclearn.studies.threshold.scoring import Scorer
from tclearn.studies.threshold.search import AttackChoice
from tests.support.campaign import tries
from tests.support.thresholds import row_losing, scorer_of

pytestmark = pytest.mark.slow

TRIALS = tries(200, 2000)


def share_verdicts(draw_points):
    """The share of each verdict at the margin of three points."""
    real = scorer_of("hospitals=2")
    plan = AttackPlan.with_same_role(Role("nan"), ["hospital-1"])
    choice = AttackChoice(plan, plan, 1)
    search = SimpleNamespace(effort=SimpleNamespace(cost=1), choose=lambda _: choice)
    honest_rows = [row_losing(0)] * SEED_STEPS[-1]
    rows = []

    class Drawn(Scorer):
        def attacked(self, attacks, seeds):
            return [(rows if attack.roles else honest_rows)[: len(seeds)] for attack in attacks]

    rng = Random(0)
    verdicts = Counter()
    for _ in range(TRIALS):
        rows[:] = [row_losing(draw_points(rng)) for _ in honest_rows]
        climb = Climb(Drawn(real.control, real.engine), search, SEED_STEPS, 1, quick=False)
        list(climb.reach_margin())
        (drop,) = climb.drops
        side = "breaks" if drop.value > real.margin else "tolerated"
        verdicts[side if drop.decided else "undecided"] += 1 / TRIALS
    return verdicts


@pytest.mark.parametrize(
    ("draw_points", "truth", "power"),
    [
        (lambda rng: rng.gauss(2, 2.5), "tolerated", 0.85),
        (lambda rng: rng.gauss(4, 2.5), "breaks", 0.85),
        (lambda rng: rng.expovariate(1 / 4), "breaks", 0.5),
        (lambda rng: rng.gauss(0, 1) + 20 * (rng.random() < 0.2), "breaks", 0.1),
    ],
    ids=["a point below", "a point above", "skewed", "ruins 20 % of the runs"],
)
@pytest.mark.campaign
def test_a_point_from_the_margin_few_verdicts_are_false(draw_points, truth, power):
    verdicts = share_verdicts(draw_points)
    assert verdicts["breaks" if truth == "tolerated" else "tolerated"] <= 0.05
    assert verdicts[truth] >= power
