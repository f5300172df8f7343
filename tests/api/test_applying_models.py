"""A trained model reads cells as its run did: from a frame, through ONNX, and in a vault."""

import json

import numpy as np
import pandas as pd
import pytest
import torch

import tclearn
from tclearn.datasets.prediction import pipeline
from tclearn.datasets.prediction.pipeline import PreprocessingModel
from tclearn.loading.data import fit_scenario_preprocessing
from tclearn.loading.scenario import load
from tests.support.places import ROOT
from tests.support.program import called

pytestmark = pytest.mark.slow

COUNT, VISITS = 200, 6
SCENARIO = """scenario: visits
rounds: 2
hospitals: 2
signature: Ed25519
model: {kind: logistic}
training: {learning_rate: 0.1}
data:
  source: visits.csv
  label: ill
  patient: each-row
  missing: {values: ['', -9], where: {chol: 0, ward: unknown}}
  columns: {categories: [smoker, icd, snomed, ward], units: {weight: kg}, limits: [crp]}
"""
CELLS = {
    "smoker": ["TRUE", "FALSE", ""],
    "icd": ["042", "0042", "250.0", "250.00", "-9"],
    "snomed": ["386661006", "386661007"],
    "ward": ["Surgery", "None", "unknown"],
    "chol": ["0", "180", "220.5", "260", "-9"],
    "weight": ["73.5 kg", "90 kg", "61", ""],
    "crp": ["<0.1", "4.25", "8.5"],
}


def write_visits(folder, seed):
    rng = np.random.default_rng(seed)
    frame = pd.DataFrame({name: rng.choice(cells, COUNT) for name, cells in CELLS.items()})
    frame["ill"] = ((frame.smoker == "TRUE") ^ (rng.random(COUNT) < 0.2)).astype(int)
    frame.to_csv(folder / "visits.csv", index=False)
    (folder / "a.yaml").write_text(SCENARIO)
    return frame


def vault(line):
    status, out, err = called("vault", *line.split(), "--json")
    assert status == 0, err
    return json.loads(out)


def onnx_input(frame, columns):
    """Read cells by the metadata alone, as a program in another language would."""

    def number(cell, column):
        if cell in column["missing_texts"]:
            return np.nan
        if "categories" in column:
            return column["categories"][cell]
        return float(cell.removesuffix(column.get("unit", "")).lstrip("<" * ("limits" in column)))

    cells = [[number(cell, column) for cell in frame[column["name"]]] for column in columns]
    return np.array(cells, np.float32).T


@pytest.mark.parametrize("seed", [1, 2])
def test_a_row_gets_one_prediction_from_file_frame_onnx_and_vault(tmp_path, monkeypatch, seed):
    monkeypatch.chdir(tmp_path)
    texts = write_visits(tmp_path, seed)
    model = tclearn.run("a.yaml", "run", seed=seed).model()
    features = fit_scenario_preprocessing(load("a.yaml", [f"seed={seed}"])).features(
        np.arange(COUNT)
    )
    expected = model.model(torch.tensor(features)).detach()
    typed = pd.read_csv(
        "visits.csv", dtype={"icd": str}, keep_default_na=False, na_values={"smoker": [""]}
    )
    for frame in (texts, typed):
        np.testing.assert_allclose(model(model.tensor(frame)).detach(), expected, atol=1e-5)

    assert called("export-model", "run", "--onnx")[0] == 0
    onnxruntime = pytest.importorskip("onnxruntime")
    session = onnxruntime.InferenceSession("run.onnx")
    columns = json.loads(session.get_modelmeta().custom_metadata_map["columns"])
    (scores,) = session.run(None, {"features": onnx_input(texts, columns)})
    np.testing.assert_allclose(scores, expected, atol=1e-4)

    texts[:VISITS].drop(columns="ill").to_csv("own.csv", index=False)
    vault("new cloud --key key")
    vault("model run --for cloud/public.key --out model")
    vault("add cloud own.csv --key key --model model")
    vault("screen cloud model --out result")
    percents = [each["percent"] for each in vault("open result --key key")["visits"]]
    np.testing.assert_allclose(percents, 100 * expected[:VISITS].softmax(1)[:, 1], atol=0.6)


def test_a_visit_stored_before_the_model_is_read_by_it_or_gets_no_score(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    frame = write_visits(tmp_path, 3)[["smoker", "chol", "ill"]]
    frame.to_csv("visits.csv", index=False)
    data = "{source: visits.csv, label: ill, patient: each-row, missing: {values: ['', -9]}}"
    model = tclearn.run(
        "a.yaml", "run", settings=["data={}", f"data={data}", "data.columns.categories=[smoker]"]
    ).model()
    own = pd.DataFrame({"smoker": ["yes", "no"], "chol": [180, -9]})
    own.to_csv("own.csv", index=False)
    vault("new cloud --key key")
    vault("add cloud own.csv --key key --category smoker=yes,no")
    vault("screen cloud run --out result")
    opened = vault("open result --key key")
    risk = 100 * model(model.tensor(own)).softmax(1)[0, 1].item()
    assert [each["percent"] for each in opened["visits"]] == [pytest.approx(risk, abs=0.6), None]
    assert "its number in chol as a missing value" in opened["remarks"][0]


def untrained(scenario):
    return PreprocessingModel(fit_scenario_preprocessing(load(scenario)), torch.nn.Identity())


def test_predict_gives_the_scores_of_the_model_in_any_number_of_blocks(tmp_path, monkeypatch):
    write_visits(tmp_path, 1)
    model = untrained(tmp_path / "a.yaml")
    expected = model(model.tensor(tmp_path / "visits.csv")).softmax(1)
    monkeypatch.setattr(pipeline, "_BLOCK_SIZE", 100)
    assert model.predict(tmp_path / "visits.csv").equal(expected)


def test_predict_ignores_the_default_type_of_torch(tmp_path):
    write_visits(tmp_path, 1)
    model = untrained(tmp_path / "a.yaml")
    torch.set_default_dtype(torch.float64)
    try:
        assert model.predict(tmp_path / "visits.csv").dtype == torch.float32
    finally:
        torch.set_default_dtype(torch.float32)


def test_truths_are_read_however_a_frame_holds_them():
    case = ROOT / "tests" / "cases" / "tables" / "applied-differently"
    model, frame = untrained(case / "scenario.yaml"), pd.read_csv(case / "visits.csv")
    expected = model.tensor(pd.read_csv(case / "visits.csv", dtype=str))
    assert not expected.isnan().any()
    words = frame.smoker.map({True: "true", False: "False"})
    for cells in (frame.smoker, frame.smoker.astype(float), frame.smoker.astype("boolean"), words):
        assert model.tensor(frame.assign(smoker=cells)).equal(expected)


@pytest.mark.parametrize(
    ("cells", "message"),
    [
        ({"ward": "Chirurgie"}, "column 'ward': no value is a category"),
        ({"icd": 42}, "column 'icd': '42' may be any of '0042', '042'"),
        ({"ward": np.nan}, "column 'ward': NaN may be the category 'None'"),
    ],
)
def test_a_column_that_cannot_be_matched_is_refused(tmp_path, cells, message):
    frame = write_visits(tmp_path, 4)
    with pytest.raises(tclearn.DataError, match=message):
        untrained(tmp_path / "a.yaml").tensor(frame.assign(**cells))


def test_a_new_category_is_missing_with_a_warning(tmp_path):
    frame = write_visits(tmp_path, 4)[:3].assign(ward=["SURGERY", "unknown", "Oncology"])
    with pytest.warns(UserWarning, match="'ward': 'Oncology': not in the training data"):
        codes = untrained(tmp_path / "a.yaml").tensor(frame)[:, 3]
    assert codes.isnan().tolist() == [False, True, True]
