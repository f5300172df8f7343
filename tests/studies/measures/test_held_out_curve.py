"""The metric `test_best`, against runs that end after each round."""

import pytest

from tclearn.loading.scenario import parse
from tclearn.studies.execution import watching
from tclearn.studies.execution.cell import build_scenario
from tclearn.studies.execution.replication import run_replication
from tclearn.studies.execution.task import replication_seed
from tclearn.studies.measures import CURVE, TEST_CURVE
from tests.support.studies import Here, learning_row, planned, run

pytestmark = pytest.mark.slow

STUDY = """
study: spoiled
scenario:
  hospitals: 4
  rounds: 4
  model: logistic
  signature: Ed25519
  training: {scheme: fedavg, steps: 1, baselines: none}
  validation: {checks: [], report: auroc}
  faults: [{kind: poison, hospital: 4, attack: sign-flip, factor: 50, from_round: 3}]
question: {kind: mean, of: test_best}
replications: 1
"""


@pytest.mark.parametrize("fidelity", ["learning", "full"])
def test_the_best_score_is_that_of_the_best_shorter_run(fidelity, tmp_path):
    study = planned(STUDY, f"fidelity={fidelity}")
    task = study.families[0].task
    scenario = build_scenario(task, replication_seed(task.seed, 0))
    rows = [learning_row(scenario.model_copy(update={"rounds": count})) for count in range(1, 5)]
    scores = [row["test_score"] for row in rows]
    (cell,) = run(study, Here(), tmp_path)["cells"]
    assert cell["measures"]["test_best"]["mean"] == max(scores) > scores[-1]
    assert cell["measures"]["test_score"]["mean"] == scores[-1]
    assert rows[-1]["test_best"] is None  # nobody asked


def test_the_scores_on_g_follow_the_model_in_force():
    scenario = planned(STUDY).families[0].task.scenario
    row = learning_row(scenario)
    first, *later = row[CURVE]
    assert (first, later[-1]) == (row["first_score"], row["final_score"])
    assert row["best_score"] == max(later) > first
    assert row["mean_score"] == sum(later) // 4


def test_every_round_is_scored_and_no_model_twice(monkeypatch):
    scored = []
    score = watching.score_on_test
    monkeypatch.setattr(watching, "score_on_test", lambda *given: scored.append(1) or score(*given))
    scenario = planned(STUDY, "rounds=25", "validation.checks=[global]").families[0].task.scenario
    row = run_replication(scenario, "learning", scores_test_set=True).row
    assert list(row[TEST_CURVE]) == [str(number) for number in range(26)]
    assert len(scored) == 1 + row["accepted"] < 25


@pytest.mark.parametrize(
    ("setting", "is_scored"),
    [("data.test_fraction=0 %", False), ("faults=[{kind: silence, hospital: 1}]", True)],
)
def test_a_score_needs_t_but_no_accepted_first_round(setting, is_scored):
    text = "{scenario: few, hospitals: 4, rounds: 2, model: logistic, training: {baselines: none}}"
    row = run_replication(
        parse(text, "few", overrides=[setting]), "learning", scores_test_set=True
    ).row
    assert (row["test_best"] is not None) == is_scored
