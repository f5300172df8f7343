"""Whether attackers blocked the training or got poison accepted."""

import pytest

from tclearn.studies.execution.replication import full_outcome
from tclearn.studies.threshold.attacks import AttackPlan, Role
from tclearn.studies.threshold.break_scenarios import design_attacked_run
from tclearn.studies.threshold.drops import find_mechanism, measure_drop
from tclearn.studies.threshold.search import AttackChoice
from tests.support.thresholds import scorer_of

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("role", "setting", "kind", "poisoned_count"),
    [
        (Role("sign-flip", 100), "selection=none", "blocked", 0),
        (Role("sign-flip", 100), "validation=none", "poisoned", 3),
        (Role("sign-flip", 100), "selection={}", "neither", 0),
        (Role("sign-flip", 100, first_round=3), "selection=none", "blocked", 0),
    ],
)
def test_the_mechanism_counts_the_blocks_of_a_full_run(role, setting, kind, poisoned_count):
    scorer = scorer_of("rounds=3", "training.scheme=fedavg", "signature=Ed25519", setting)
    plan = AttackPlan.with_same_role(role, ["hospital-5"])
    mechanism = measure_drop(scorer, AttackChoice(plan, plan, 1), 1).mechanism
    assert (mechanism.kind, mechanism.accepted_poisoned) == (kind, poisoned_count)

    accepted_count = full_outcome(design_attacked_run(scorer, plan, 0, "a")).accepted_count
    assert (mechanism.rounds, mechanism.accepted_without_attackers) == (3, 3)
    assert (mechanism.accepted, mechanism.untrained_runs) == (accepted_count, not accepted_count)


@pytest.mark.parametrize(("accepted_count", "kind"), [(19, "poisoned"), (18, "both")])
def test_a_few_lost_rounds_do_not_count_beside_accepted_poison(accepted_count, kind):
    attacked = {"accepted": accepted_count, "adopted_models": 5}
    assert find_mechanism([{"accepted": 20}], [attacked], 20).kind == kind
