"""Free text and the categories of very few patients are pooled, and no export names them."""

import base64
import json
import pickle
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch

import tclearn
from tclearn.loading.data import fit_scenario_preprocessing
from tclearn.loading.scenario import load
from tests.support.old_rules import old_rules_allowed
from tests.support.program import called

COUNT = 200
SCENARIO = """scenario: notes
rounds: 1
hospitals: 2
signature: Ed25519
model: logistic
training: {baselines: none}
data:
  source: visits.csv
  label: ill
  patient: id
  missing: {values: ['', -9]}
  columns: {categories: [note, name, ward, code]}
"""
FEDERATED = "data.prepare={fit: federated, impute: mean}"


@pytest.fixture
def visits(tmp_path, monkeypatch):
    """Each text that has `SECRET` is one patient's; the last ten patients have eight visits."""
    monkeypatch.chdir(tmp_path)
    ids = [*range(120), *np.repeat(range(120, 130), 8).tolist()]
    frame = pd.DataFrame(
        {
            "id": ids,
            "note": [f"SECRET {each} has a cough" for each in ids],
            "name": [f"SECRET{each}" for each in ids],
            "ward": [["other", "surgery", "", f"SECRET-{each}"][each % 4] for each in ids],
            "code": [[-1, 7, -9, 7, 1000 + each][each % 5] for each in ids],
            "ill": [each % 2 for each in ids],
        }
    )
    frame.to_csv("visits.csv", index=False)
    Path("a.yaml").write_text(SCENARIO)
    return frame


def feature_names(column, *settings):
    names = fit_scenario_preprocessing(load("a.yaml", settings)).names
    return [name for name in names if name.startswith(column)]


def succeed(line):
    status, out, err = called(*line.split())
    assert status == 0, err
    return out, err


def read_card(model):
    return base64.b64decode(json.loads(Path(f"{model}.card.json").read_text())["payload"])


@pytest.mark.parametrize("settings", [[], [FEDERATED]])
def test_only_categories_of_several_patients_are_named(visits, settings):
    assert feature_names("", *settings) == [
        *("note other", "name other", "ward=other", "ward=surgery", "ward other"),
        *("code=-1", "code=7", "code other"),
    ]


def test_repeated_notes_are_pooled_even_without_ids_of_patients(visits):
    Path("a.yaml").write_text(SCENARIO.replace("  patient: id\n", ""))
    assert feature_names("note", FEDERATED) == ["note other"]


def test_the_hospitals_patients_count_unless_their_data_need_noise(visits):
    visits.assign(id=range(COUNT), ward=np.arange(COUNT) % 10).to_csv("visits.csv", index=False)
    assert "ward other" not in feature_names("ward")
    assert "ward other" in feature_names("ward", "privacy={epsilon: 3}")


@pytest.mark.slow
def test_exports_name_no_patients_value_and_score_as_the_run_does(visits, capfd):
    run = tclearn.run("a.yaml", "run", settings=[FEDERATED])
    assert "note, name, ward, code: free text" in capfd.readouterr().err
    model = run.model()
    features = fit_scenario_preprocessing(load("a.yaml", [FEDERATED])).features(np.arange(COUNT))
    expected = model.model(torch.tensor(features)).detach()
    measured = model.tensor(visits)
    np.testing.assert_allclose(model(measured).detach(), expected, atol=1e-5)
    with pytest.warns(UserWarning, match='so "other"'):
        assert model.tensor(visits[:1].assign(note="a new note")).equal(measured[:1])

    tclearn.share(run, "public")
    printed = succeed("export-model run --onnx --json --out public/model.safetensors")
    succeed("vault new public/cloud --key key")
    succeed("vault model run --for public/cloud/public.key --out public/encrypted")
    visits[:5].drop(columns=["id", "ill"]).to_csv("own.csv", index=False)
    succeed("vault add public/cloud own.csv --key key --model public/encrypted")
    files = [path.read_bytes() for path in Path("public").rglob("*") if path.is_file()]
    card = read_card("public/model.safetensors")
    assert b"surgery" in card
    for content in (*files, card, pickle.dumps(model), str(printed).encode()):
        assert b"SECRET" not in content

    succeed("vault screen public/cloud public/encrypted --out result")
    opened = json.loads(succeed("vault open result --key key --json")[0])
    percents = [each["percent"] for each in opened["visits"]]
    np.testing.assert_allclose(percents, 100 * expected[:5].softmax(1)[:, 1], atol=0.6)

    session = pytest.importorskip("onnxruntime").InferenceSession("public/model.onnx")
    measured[:, -1] = torch.tensor(visits.code.tolist())  # numbers are their own codes
    (scores,) = session.run(None, {"features": measured.float().numpy()})
    np.testing.assert_allclose(scores, expected, atol=1e-4)


def test_an_export_of_an_older_run_warns_by_column(visits):
    visits.assign(code=visits.id // 2 % 2).to_csv("visits.csv", index=False)
    with old_rules_allowed():
        assert "pooled" not in succeed("run a.yaml --out run --set data.semantics=4")[1]
    _, said = succeed("export-model run")
    assert [name for name in visits if f"column {name!r}" in said] == ["note", "name", "ward"]
    assert b"SECRET" in read_card("run.safetensors")


@pytest.mark.parametrize("column", ["note", "name", "stage"])
def test_only_words_that_repeat_are_advised_to_be_categories(visits, column):
    visits["stage"] = [f"stage {chr(65 + each % 15)}" for each in range(COUNT)]
    visits[["id", column, "ill"]].to_csv("visits.csv", index=False)
    with pytest.raises(tclearn.DataError, match=r"data\.columns\.drop") as refusal:
        feature_names("", "data.columns.categories=[]")
    assert ("categories" in str(refusal.value).partition(";")[2]) == (column == "stage")
