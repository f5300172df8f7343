"""The shares of lost and adopted models that `tclearn threshold` reports."""

import json
from dataclasses import replace

import pytest

from tclearn.consensus.quorums.sets import two_thirds_of
from tclearn.ledger.format.block import RecordType
from tclearn.loading.scenario import parse
from tclearn.studies.execution.replication import full_outcome
from tclearn.studies.execution.task import replication_seed
from tclearn.studies.running import run_study
from tclearn.studies.threshold.attacks import AttackPlan, Role
from tclearn.studies.threshold.designs import plan_control, plan_study
from tclearn.studies.threshold.rejecters import choose_rejecters
from tclearn.studies.threshold.result import FaultTolerance, Tolerance
from tclearn.studies.threshold.votes import VoteStudy
from tests.support.studies import Here, learning_row
from tests.support.thresholds import scorer_of

pytestmark = pytest.mark.slow

STRICT = """
scenario: strict
hospitals: 5
rounds: 8
model: logistic
signature: Ed25519
data: {source: low-dose, partition: dirichlet, alpha: 0.5}
training: {steps: 5, learning_rate: 0.03, baselines: none}
validation: {epsilon_local: 5 %}
"""


def study_of(scenario, folder, seeds=1, worst=(), **breaks):
    rows = {
        name: Tolerance(tolerated=count - 1, breaks=count, hospitals=scenario.hospitals[:count])
        for name, count in breaks.items()
    }
    scorer = replace(scorer_of(), control=plan_control(scenario))
    result = FaultTolerance(scenario=scenario, path=folder, thresholds=rows)
    return VoteStudy(result, scorer, seeds, worst)


def test_a_hospital_that_dissents_anyway_is_not_chosen_to_lie():
    sets = dict.fromkeys("abcdefg", two_thirds_of("abcdefg"))
    votes = [set("bcdefg"), set("acdefg"), set("abcdefg")]
    assert choose_rejecters(votes, sets, 2) == ("c", "d")


def test_a_tolerated_liar_blocks_models_with_an_honest_dissenter_as_in_a_full_run(tmp_path):
    scenario = parse(STRICT, "strict")
    study = study_of(scenario, tmp_path, reject=2, accept=4)
    votes = study.read(run_study(plan_study(study.design()), tmp_path / "votes", engine=Here()))
    nobody, one, two = votes.lost
    assert nobody.share < one.share < two.share == 1
    assert votes.adopted[0].share < votes.adopted[-1].share == 1

    def list_rounds(share):
        settings = [f"faults={json.dumps(share.faults)}"]
        settings += [f"seed={replication_seed(scenario.seed, 0)}"]
        rows = full_outcome(parse(STRICT, "strict", overrides=settings)).rounds
        return [row for row in rows if row.authors]

    blocks = [row.type for row in list_rounds(one)]
    assert (one.count, one.models) == (blocks.count(RecordType.REJECTED), len(blocks))
    three = votes.adopted[2]
    blocks = [row.type for row in list_rounds(three) if row.proposer in scenario.hospitals[:3]]
    assert (three.count, three.models) == (blocks.count(RecordType.ACCEPTED), len(blocks))


def test_the_worst_attack_may_be_the_label_flip_of_the_votes(tmp_path):
    scenario = parse(STRICT, "strict", overrides=["rounds=1"])
    flip = AttackPlan.with_same_role(Role("label-flip"), scenario.hospitals[:1])
    study = study_of(scenario, tmp_path, worst=[flip], reject=1, accept=1)
    votes = study.read(run_study(plan_study(study.design()), tmp_path / "votes", engine=Here()))
    assert votes.adopted_worst == votes.adopted
    assert votes.adopted[0].models == 1


def test_a_model_that_splits_the_vote_is_lost():
    faults = "[{kind: bias, hospital: 1, verdict: reject}, {kind: crash, hospital: 4, at: 0 s}]"
    row = learning_row(
        parse(STRICT, "s", overrides=["hospitals=4", "rounds=2", f"faults={faults}"])
    )
    assert (row["honest_models"], row["lost_rate"], row["adopted_rate"]) == (2, 1, None)


def test_a_poisoned_update_that_is_left_out_of_an_accepted_model_is_not_adopted():
    fault = "{kind: poison, hospital: 5, attack: sign-flip, factor: 20, from_round: 2}"
    settings = ["training.scheme=fedavg", "selection={}", "rounds=2", "data.partition=iid"]
    text = STRICT.replace(", alpha: 0.5", "")
    row = learning_row(parse(text, "s", overrides=[*settings, f"faults=[{fault}]"]))
    assert (row["accepted"], row["honest_models"]) == (2, 1)
    assert (row["poisoned_models"], row["adopted_models"]) == (1, 0)


def test_a_large_coalition_gets_few_numbers_of_liars_with_those_at_each_threshold(tmp_path):
    scenario = parse(STRICT, "strict", overrides=["hospitals=31", "rounds=1"])
    cells = study_of(scenario, tmp_path, reject=11, accept=21).design()["sweep"]["liars"]
    counts = {len(each["faults"]) for each in cells.values()}
    assert {0, 1, 10, 11, 20, 21} <= counts
    assert len(counts) <= 12
