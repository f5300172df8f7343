"""The small form of `benchmarks.learning.starter`: an untuned starter matches scikit-learn."""

import pytest

from benchmarks.learning.starter.coverage import try_table
from benchmarks.learning.starter.running import (
    TABLE_FILE,
    learn_starter,
    run_starter,
    write_starter,
)
from benchmarks.learning.starter.tables import GENERATED_TABLES, GeneratedTable
from benchmarks.learning.starter.trial import judge_run
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.learning.validation.first_model import find_floor

pytestmark = pytest.mark.slow


def run_trial(table, folder, **options):
    run = run_starter(write_starter(table, ["outcome"], "site", folder), seed=1)
    return judge_run(run, folder / TABLE_FILE, **options)


@pytest.mark.parametrize("name", ["correlated", "number"])
def test_the_starter_and_its_baselines_are_within_a_point_of_scikit_learn(name, tmp_path):
    table = GENERATED_TABLES[name].draw(row_count=8000, seed=1)
    trial = run_trial(table, tmp_path, compares_own_models=True)
    assert trial.hospital_count == 4
    models = ("coalition", "pooled", "own", "own_with_global")
    assert trial.leads == pytest.approx(dict.fromkeys(models, 0), abs=1)
    assert not trial.is_false_gain
    assert not trial.says_pooling_is_better
    if trial.metric == "auroc":
        assert trial.mean_risk == pytest.approx(trial.observed_rate, rel=0.2)


def test_a_real_gain_is_found_and_its_interval_holds_on_new_patients(tmp_path):
    kind = GeneratedTable(site_count=12, columns=24, informative_columns=24, log_odds=-2)
    trial = try_table(kind, 3600, 1, tmp_path)
    assert trial.says_gains
    assert trial.is_covered


def test_the_starter_learns_from_more_columns_than_rows(tmp_path):
    kind = GeneratedTable(columns=400, informative_columns=400, correlation=0.5, log_odds=-1)
    trial = run_trial(kind.draw(300, seed=1), tmp_path)
    assert trial.rejected_count == 0
    assert trial.leads["coalition"] > -5


def test_the_first_candidate_of_a_small_wide_table_is_not_so_overfitted_that_it_fails(tmp_path):
    kind = GeneratedTable(columns=150, informative_columns=5, correlation=0.2, log_odds=-0.1)
    starter = write_starter(kind.draw(160, seed=1), ["outcome"], "site", tmp_path)
    outcome, score_ppm = learn_starter(starter, 16036)
    assert outcome.accepted_count == 50
    assert score_ppm > 650_000
    long_rounds = "training.steps=10", "training.momentum=0.8", "rounds=2"
    outcome, _ = learn_starter(starter, 16036, settings=long_rounds)
    assert outcome.accepted_count == 0


@pytest.mark.parametrize(("seed", "from_zero"), [(67025, "false"), (67002, "true")])
def test_the_short_rounds_of_a_wide_table_do_not_overshoot_along_correlated_columns(
    tmp_path, seed, from_zero
):
    kind = GeneratedTable(columns=100, informative_columns=5, correlation=0.3)
    starter = write_starter(kind.draw(150, seed=67001), ["outcome"], "site", tmp_path)
    for settings, accepted_count in (([], 1), (["training.momentum=0.8"], 0)):
        start = f"model.from_zero={from_zero}"
        outcome, _ = learn_starter(starter, seed, settings=["rounds=1", start, *settings])
        assert outcome.accepted_count == accepted_count


def test_intercepts_at_the_class_frequencies_do_not_raise_the_floor_of_the_first_vote(tmp_path):
    kind = GeneratedTable(columns=5, informative_columns=5, log_odds=-2.4)
    starter = write_starter(kind.draw(400, seed=1), ["outcome"], "site", tmp_path)
    floors = []
    for start in ("true", "weights"):
        coalition = bootstrap(load(starter, [f"model.from_zero={start}"]))
        floors.append(find_floor(coalition.plan, coalition.first_model.file))
    assert floors[0] == floors[1] < coalition.plan.score_file(coalition.first_model.file).global_ppm


def test_the_risks_from_a_small_table_are_no_worse_than_a_constant(tmp_path):
    kind = GeneratedTable(columns=48, informative_columns=48, log_odds=-2.4)
    trial = run_trial(kind.draw(400, seed=1), tmp_path)
    assert trial.brier_skill > -2
    assert trial.mean_risk == pytest.approx(trial.observed_rate, rel=0.3)
