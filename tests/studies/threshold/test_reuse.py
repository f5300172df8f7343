"""The foundings and runs that a measurement shares, against runs that share nothing."""

import json
from dataclasses import replace
from uuid import uuid4

import pytest

from tclearn.studies.execution.cell import replications
from tclearn.studies.threshold import coalition_cache
from tclearn.studies.threshold.attack_runs import replicate
from tclearn.studies.threshold.attacks import NO_ATTACK, AttackPlan, Role
from tclearn.studies.threshold.coalition_cache import set_up_cached_coalition
from tests.support.thresholds import scorer_of

pytestmark = pytest.mark.slow

FEDAVG = "training.scheme=fedavg"


def test_shared_foundings_give_the_rows_of_fresh_ones():
    measurement = uuid4()
    names = "label-flip", "within", "stale-model", "sign-flip x20"
    plans = [AttackPlan.with_same_role(Role(name), ["hospital-2"]) for name in names]
    guide = FEDAVG, "proof.guide=root", "data.root_fraction=5 %"
    for settings in (), (FEDAVG, "selection={}"), guide:
        control = scorer_of("hospitals=4", "rounds=3", "training.steps=2", *settings).control.task
        for plan in (*plans, NO_ATTACK):
            task = plan.apply_to(control)
            assert replicate(task, 0, 2, measurement) == replications(task, 0, 2)


@pytest.mark.parametrize(("limit", "value"), [("count_max", 1), ("bytes_max", 100_000)])
def test_a_founding_is_kept_for_its_measurement_until_room_runs_out(limit, value, monkeypatch):
    monkeypatch.setattr(coalition_cache._COALITIONS, limit, value)
    scenario = scorer_of("rounds=1").scenario
    measurement = uuid4()
    first = set_up_cached_coalition(scenario, measurement)
    assert set_up_cached_coalition(scenario, measurement) is first
    assert set_up_cached_coalition(scenario, uuid4()) is not first
    assert set_up_cached_coalition(scenario, measurement) is not first


def test_a_study_of_another_name_gets_the_runs_of_the_search():
    scorer = scorer_of("rounds=1")
    task = scorer.control.task
    ((run,),) = scorer.engine.run(task, [NO_ATTACK], [0], is_screen=False)
    renamed = replace(task, scenario=task.scenario.model_copy(update={"name": "votes"}))
    assert scorer.engine.submit(replications, renamed, 0, 1).result() is run.batch


@pytest.mark.parametrize(
    ("attack", "settings", "cause"),
    [
        ("silence", ("selection={}",), None),
        ("nan", ("privacy={epsilon: 8}", "selection={}", "protocol.quarantine_after=1"), "privacy"),
    ],
)
def test_the_search_takes_a_full_run_exactly_if_a_study_does(attack, settings, cause):
    small = "hospitals=4", "rounds=3", "training.steps=2", "signature=Ed25519"
    control = scorer_of(FEDAVG, *small, *settings).control.task
    task = AttackPlan.with_same_role(Role(attack), ["hospital-3"]).apply_to(control)
    batch = replicate(task, 0, 1, uuid4())
    assert batch == replications(task, 0, 1)
    assert json.loads(batch.lines[0]).get("untimely_setting") == cause
