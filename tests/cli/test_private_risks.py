"""A private model's mean risk is corrected by an offset, which every use of the model shares."""

import json
import shutil

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit, logit

import tclearn
from tclearn.loading.scenario import load
from tclearn.simulation.engine.directory import RunDirectory
from tclearn.simulation.runs.reading.cohort import split_as_recorded
from tclearn.simulation.runs.reading.models import recorded_model
from tclearn.simulation.runs.stored.preprocessing_file import (
    read_preprocessing,
    write_preprocessing,
)
from tests.support.program import called, summary
from tests.support.rare_outcomes import draw_patients, write_starter
from tests.support.studies import learning_row

pytestmark = pytest.mark.slow

SETTINGS = ("privacy.epsilon=8", "signature=Ed25519", "training.baselines=none")
PATIENTS = draw_patients(22_000, names=(0, 1))
KNOWN, NEW = PATIENTS[:2000], PATIENTS[2000:]


def run(starter, folder, *settings):
    return tclearn.run(starter, folder / "run", settings=[*SETTINGS, *settings], workers=1)


def predict(result, frame):
    return result.model().predict(frame)[:, 1].double().numpy()


def compute_raw_log_odds(result, frame):
    model = result.model()
    outputs = model(model.tensor(frame)).detach().double().numpy()
    return outputs[:, 1] - outputs[:, 0]


@pytest.fixture(scope="module")
def starter(tmp_path_factory):
    return write_starter(tmp_path_factory.mktemp("private"), KNOWN)


@pytest.fixture(scope="module")
def private(starter):
    return run(starter, starter.parent, "secrets=seed", "validation.report=accuracy")


def test_new_patients_get_their_rate_as_the_mean_risk(private):
    shared = split_as_recorded(private.scenario, private.reference.state.genesis).global_set
    assert predict(private, KNOWN.iloc[shared.source_rows]).mean() == pytest.approx(
        shared.labels.mean(), abs=1e-5
    )
    rate = NEW.outcome.mean()
    error = np.sqrt(rate * (1 - rate) * (1 / len(shared) + 1 / len(NEW)))
    assert abs(predict(private, NEW).mean() - rate) < 2 * error
    assert expit(compute_raw_log_odds(private, NEW)).mean() < rate - 2 * error


def test_the_test_results_are_those_of_predict(private):
    performance = private.facts.performance
    tested = KNOWN.iloc[pd.read_csv(private.path / "test-set/predictions.csv").row - 1]
    risks, is_ill = predict(private, tested), tested.outcome.to_numpy() == 1
    scores = {entry.metric: entry.score / 1e6 for entry in performance.scores if not entry.site}
    assert performance.mean_risk == pytest.approx(risks.mean(), abs=1e-6)
    assert scores["accuracy"] == pytest.approx(((risks > 0.5) == is_ill).mean(), abs=1e-6)
    assert scores["sensitivity"] == pytest.approx((risks[is_ill] > 0.5).mean(), abs=1e-6)
    found = (risks[is_ill] > performance.cut_off).mean()
    assert scores["sensitivity at cut-off"] == pytest.approx(found, abs=1e-6)


@pytest.mark.parametrize("options", [(), ("--height", "3")], ids=["final", "earlier"])
def test_the_card_has_the_offset_of_the_raw_weights(private, tmp_path, options):
    file = tmp_path / "model.safetensors"
    export = "export-model", private.path, "--out", file, "--force", "--json", *options
    cut_off = json.loads(called(*export)[1])["cut_off"]
    offset = cut_off["risk_offset"]
    assert (offset == private.model().risk_offset) == (not options)
    assert offset == private.model(*map(int, options[1:])).risk_offset
    assert logit(cut_off["probability"]) == pytest.approx(cut_off["log_odds"] + offset)
    replica = min((private.path / "ledger").iterdir())
    assert called("check-model", file, "--genesis", replica)[0] == 0


def test_an_audit_recomputes_the_offset(starter, private, tmp_path):
    copy = shutil.copytree(private.path, tmp_path / "run")
    audit = "audit", copy, "--anchor", f"{private.path}.anchor.json"
    audit += "--data", starter.with_name("patients.csv")
    assert called(*audit, "--level", "L5")[0] == 0
    stated = summary(copy)
    stated["performance"]["risk_offset"] += 0.1
    (copy / "run.json").write_text(json.dumps(stated), "utf-8")
    status, printed, _ = called(*audit, "--level", "L4")
    assert status != 0
    assert "performance.risk_offset" in printed


def test_a_run_that_stored_no_offset_keeps_its_raw_predictions(private, tmp_path):
    copy = shutil.copytree(private.path, tmp_path / "run")
    genesis = private.reference.state.genesis
    cut_offs = {recorded_model(private.reference).file: 0.0}
    write_preprocessing(RunDirectory(copy), read_preprocessing(copy, genesis), genesis, cut_offs)
    raw = expit(compute_raw_log_odds(private, NEW[:20]))
    assert predict(tclearn.load_run(copy), NEW[:20]) == pytest.approx(raw, abs=1e-6)


def test_a_run_without_its_stored_preprocessing_fits_the_offset_on_the_data(private):
    copy = shutil.copytree(private.path, private.path.with_name("copy"))
    (copy / "preprocessing.json").unlink()
    assert tclearn.load_run(copy).model().risk_offset == private.model().risk_offset


def test_the_validation_arrays_of_a_file_give_no_offset(tmp_path):
    parts = {"train": KNOWN[:1200], "val": KNOWN[1200:1600], "test": KNOWN[1600:]}
    arrays = {f"x_{name}": part.filter(like="lab") for name, part in parts.items()}
    arrays |= {f"y_{name}": part.outcome for name, part in parts.items()}
    np.savez(tmp_path / "t.npz", **arrays)
    scenario = tmp_path / "s.yaml"
    scenario.write_text("scenario: s\nhospitals: 2\nrounds: 1\ndata: {source: t.npz}", "utf-8")
    assert run(scenario, tmp_path).model().risk_offset == 0


def test_a_run_without_a_test_set_stores_its_offset(starter, tmp_path):
    result = run(starter, tmp_path, "secrets=seed", "data.test_fraction=0")
    assert predict(result, NEW).mean() == pytest.approx(NEW.outcome.mean(), rel=0.2)


@pytest.mark.parametrize(
    "setting",
    [
        "privacy=none",
        "privacy={epsilon: 8, level: hospital}; training.class_weights=balanced",
        "data.global={clinic: d}",
    ],
    ids=["not private", "class weights", "public rows"],
)
def test_other_runs_get_no_offset(starter, tmp_path, setting):
    result = run(starter, tmp_path, "rounds=2", *setting.split("; "))
    assert result.facts.performance.risk_offset is None
    assert result.model().risk_offset == 0


def test_a_study_measures_the_scores_of_a_run(starter, private):
    scenario = load(starter, [*SETTINGS, "secrets=seed", "validation.report=accuracy"])
    assert learning_row(scenario)["test_score"] == private.facts.test_score["coalition"]
