"""`hospitals.csv` agrees with the ledger, with single runs, and with scores computed by hand."""

import numpy as np
import pandas as pd
import pytest

from tclearn import load_run
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.reports.chain.blocks import read_blocks
from tclearn.simulation.runs.writing.running import run
from tclearn.studies.execution.cell import build_scenario
from tclearn.studies.running import run_study
from tests.support.studies import Here, planned

pytestmark = pytest.mark.slow

STUDY = """
study: each
scenario:
  hospitals: 5
  rounds: 3
  model: logistic
  signature: Ed25519
  training: {scheme: fedavg, steps: 2, baselines: none}
  validation: none
question: {kind: mean, of: test_score}
replications: 1
"""
SCORES = ["site_score_fraction", "local_test_score_fraction", "local_site_score_fraction"]


def study_hospitals(folder, *settings):
    study = planned(STUDY, *settings)
    return study, run_study(study, folder / "study", engine=Here()).hospitals


def run_again(folder, study, hospitals):
    run(build_scenario(study.families[0].task, int(hospitals["seed"].iloc[0])), folder / "run")
    return folder / "run"


@pytest.mark.parametrize("fidelity", ["learning", "full"])
def test_updates_are_counted_for_the_hospital_that_sent_them(tmp_path, fidelity):
    _, table = study_hospitals(
        tmp_path,
        f"fidelity={fidelity}",
        "faults=[{kind: poison, hospital: 2, attack: sign-flip, factor: 50},"
        " {kind: poison, hospital: 4, attack: nan, from_round: 3}]",
        "hospitals=6",
        "combination={rules: [multi-krum], declared_faulty: 1}",
    )
    assert table["hospital"].tolist() == [f"hospital-{number}" for number in range(1, 7)]
    assert table["updates_sent"].tolist() == [3] * 6
    assert table["updates_poisoned"].tolist() == [0, 3, 0, 1, 0, 0]
    assert table["updates_dropped"].tolist() == [0, 3, 0, 0, 0, 0]
    assert table["updates_left_out"].tolist() == [0, 0, 0, 1, 0, 0]
    assert table[SCORES].isna().all(axis=None)


@pytest.mark.parametrize(
    "settings",
    [
        "data={partition: quantity, alpha: 1}",
        "data={source: low-dose, arrivals: {rounds_per_year: 1, first: 30 %}}",
        "notices=[{kind: withdraw, hospital: 2, fraction: 40 %, from_round: 2}]",
        "withdraw=[{patients: 5 %, from_round: 2}]; privacy={epsilon: 3}",
        "rounds=1; proof={norm_bound: 1}; protection={aggregation: masking}",
    ],
)
def test_rows_are_those_of_the_ledger(tmp_path, settings):
    study, table = study_hospitals(tmp_path, *settings.split("; "))
    blocks = read_blocks(run_again(tmp_path, study, table) / "ledger" / "hospital-1")
    bodies = (stored.block.core.body for stored in blocks)
    stated = {
        entry.author: entry.sample_count
        for body in bodies
        if isinstance(body, ModelCandidate)
        for entry in body.updates
    }
    assert dict(zip(table["hospital"], table["rows"], strict=True)) == stated


def test_each_site_has_the_scores_of_its_own_model_on_its_own_patients(tmp_path):
    # The south labels its patients the other way round, and the west has no test patients.
    sites = np.repeat(["north", "south", "west"], [200, 100, 100])
    rng = np.random.default_rng(0)
    x = rng.choice([-1, 1], 400) * rng.uniform(1, 2, 400)
    is_test = (np.arange(400) % 2 == 0) & (sites != "west")
    frame = pd.DataFrame({"x": x, "site": sites, "ill": ((x > 0) != (sites == "south")) * 1})
    frame.assign(part=np.where(is_test, "test", "train")).to_csv(tmp_path / "t.csv", index=False)
    study, table = study_hospitals(
        tmp_path,
        "hospitals=by-site",
        f"data={{source: '{tmp_path / 't.csv'}', label: ill, site: site, test: {{part: test}}}}",
        "data.patient=each-row",
        "training={scheme: fedavg, steps: 20, learning_rate: 0.5, baselines: all}",
        "sweep={combination: {plain: {}, median: {combination.rules: [median]}}}",
    )
    expected = [[1, 2 / 3, 1], [0, 1 / 3, 1], [np.nan, 2 / 3, np.nan]]
    # The second cell takes its baselines from the cache.
    np.testing.assert_allclose(table[SCORES], expected * 2, atol=1e-6)
    np.testing.assert_allclose(table["test_score_fraction"], 2 / 3, atol=1e-6)

    gain = load_run(run_again(tmp_path, study, table)).facts.gain
    assert [site.scores["own"] for site in gain.sites][:2] == [10**6, 10**6]


def test_only_hospitals_that_trained_alone_have_local_scores(tmp_path):
    settings = "hospitals=34", "data.source=low-dose", "rounds=1", "training.baselines=all"
    _, table = study_hospitals(tmp_path, *settings)
    assert table["local_test_score_fraction"].notna().tolist() == [True, False] * 17
    (mean,) = pd.read_csv(tmp_path / "study" / "results.csv")["test_local_fraction"]
    assert table["local_test_score_fraction"].mean() == pytest.approx(mean, abs=1e-6)
