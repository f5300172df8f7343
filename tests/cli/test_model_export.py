"""An exported model takes patients as measured, and is traced after others saved it again."""

import io
import json
from base64 import b64decode
from pickle import UnpicklingError

import numpy as np
import pandas as pd
import pytest
import torch
from hypothesis import given, settings
from hypothesis import strategies as st
from safetensors.torch import load_file, save

import tclearn
from tclearn.datasets.arrays import read_npz
from tclearn.datasets.prediction.pipeline import PreprocessingModel
from tclearn.demonstrations.watermarks.suspects import import_weights
from tclearn.fl.data.preprocessing import DEFAULT_PREPARATION, fit_preprocessing
from tclearn.fl.errors import WeightsError
from tclearn.fl.models.model import ModelSpec, flatten, initial_weights, scores
from tclearn.fl.models.model_files import from_bytes, read_model_spec
from tclearn.loading.data import fit_scenario_preprocessing
from tclearn.loading.scenario import load
from tests.support.program import called, one_object

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: mine
hospitals: 3
rounds: 2
signature: Ed25519
model: {kind: mlp, hidden: [64]}
training: {baselines: none}
data:
  source: clinic.csv
  label: {column: outcome, positive: well}
  confirmed: [chol]
  patient: each-row
  missing: {values: [""], where: {chol: 0}}
  columns: {categories: [ward, stage]}
"""


@pytest.fixture(scope="module")
def place(tmp_path_factory):
    folder, random = tmp_path_factory.mktemp("export"), np.random.default_rng(1)
    table = pd.DataFrame({"chol": random.integers(120, 320, 300)})
    table["ward"] = random.choice(["Liège", "Surgery", None], 300)
    table["stage"] = random.choice([2, 5, 9, None], 300)
    table["weight"] = random.normal(80, 9, 300).round(1)
    table["outcome"] = np.where(table["chol"] > 220, "ill", "well")
    table.loc[::9, "chol"] = 0
    table.to_csv(folder / "clinic.csv", index=False)
    (folder / "mine.yaml").write_text(SCENARIO)
    assert called("run", folder / "mine.yaml", "--out", folder / "run", "-q")[0] == 0
    options = ("--for", "hospital-2", "--onnx", "--out", folder / "copy.safetensors")
    status, _, err = called("export-model", folder / "run", *options)
    assert status == 0, err
    return folder


def prepared_in_the_run(place):
    scenario = load(place / "mine.yaml")
    fit = fit_scenario_preprocessing(scenario)
    return torch.tensor(fit.features(np.arange(300)))


def test_onnx_scores_measured_patients_as_the_run_scores_prepared_ones(place):
    onnxruntime = pytest.importorskip("onnxruntime")
    session = onnxruntime.InferenceSession(place / "copy.onnx")
    metadata = {k: json.loads(v) for k, v in session.get_modelmeta().custom_metadata_map.items()}
    assert metadata["classes"] == ["ill", "well"]
    table = pd.read_csv(place / "clinic.csv")[[each["name"] for each in metadata["columns"]]]
    table["ward"] = table["ward"].map(metadata["columns"][1]["categories"])
    file = (place / "copy.safetensors").read_bytes()
    expected = scores(
        read_model_spec(file), from_bytes(read_model_spec(file), file), prepared_in_the_run(place)
    )
    for count in (300, 1):
        (found,) = session.run(None, {"features": table.to_numpy("f4")[:count]})
        np.testing.assert_allclose(found, expected[:count], atol=1e-4)
    card = json.loads((place / "copy.safetensors.card.json").read_text())
    signed = json.loads(b64decode(card["payload"]))["predicate"]["preprocessing"]
    assert metadata == {"input": "measured", **signed}
    genesis = place / "run" / "ledger" / "hospital-1" / "00000000.seg"
    assert called("check-model", place / "copy.onnx", "--genesis", genesis)[0] == 3


def test_the_model_of_a_run_reads_a_frame_like_its_training_data(place):
    model, table = tclearn.load_run(place / "run").model(), pd.read_csv(place / "clinic.csv")
    table["ward"] = table["ward"].str.normalize("NFD")
    torch.testing.assert_close(model(model.tensor(table)), model.model(prepared_in_the_run(place)))
    assert model(model.tensor(table.assign(weight=None))).isfinite().all()


def checkpoint(value, **options):
    file = io.BytesIO()
    torch.save(value, file, **options)
    return file.getvalue()


def renamed(weights, *names):
    return {f"{names[int(key[7:9])]}{key[9:]}": value for key, value in weights.items()}


RESAVED = {
    "half": lambda w: save({name: each.half() for name, each in w.items()}),
    "bfloat16": lambda w: save({name: each.bfloat16() for name, each in w.items()}),
    "double": lambda w: save({name: each.double() for name, each in w.items()}),
    "metadata": lambda w: save(w, {"format": "pt"}),
    "renamed": lambda w: save(renamed(w, "hidden", "classifier")),
    "pt": checkpoint,
    "nested": lambda w: checkpoint({"epoch": 3, "state_dict": renamed(w, "fc1", "fc2")}),
}


def test_a_checkpoint_of_the_old_format_is_traced_only_if_torch_loads_it_safely(place):
    weights, leaked = load_file(place / "copy.safetensors"), place / "old.pt"
    leaked.write_bytes(checkpoint(weights, _use_new_zipfile_serialization=False))
    status, out, err = called("watermark", "trace", leaked, "--run", place / "run", "--json")
    try:
        torch.load(leaked, weights_only=True)
    except UnpicklingError:
        assert (status, "1.6" in err) == (2, True)
    else:
        assert one_object(out)["named"] == ["hospital-2"]


@pytest.mark.parametrize("form", [*RESAVED, "onnx"])
def test_a_copy_is_traced_however_it_was_saved(place, form):
    leaked = place / f"copy.{form}"
    if form in RESAVED:
        leaked.write_bytes(RESAVED[form](load_file(place / "copy.safetensors")))
    status, out, err = called("watermark", "trace", leaked, "--run", place / "run", "--json")
    assert status == 0, err
    assert one_object(out)["named"] == ["hospital-2"]


@pytest.mark.parametrize("names", [("0", "2", "10", "12"), ("input", "h1", "h2", "classifier")])
def test_layers_are_ordered_by_shape_and_then_by_name(names):
    weights = initial_weights(ModelSpec("mlp", 5, 2, (8, 8, 8)), 1)
    assert flatten(import_weights(save(renamed(weights, *names)))).equal(flatten(weights))


def test_python_objects_in_a_checkpoint_are_not_loaded():
    with pytest.raises(WeightsError, match="contains Python objects"):
        import_weights(checkpoint(torch.nn.Linear(2, 2)))


@settings(max_examples=60, deadline=None)
@given(st.sampled_from(["half", "pt"]), st.integers(0, 400), st.binary(max_size=3))
def test_a_damaged_model_is_read_or_refused_in_one_line(form, at, damage):
    data = RESAVED[form](dict(initial_weights(ModelSpec("mlp", 3, 2, (4,)), 1)))
    try:
        said = str(sorted(import_weights(data[:at] + damage + data[at + 2 :])))
    except WeightsError as error:
        said = str(error)
    assert "\n" not in said


NETS = """from torch import nn

class Model(nn.Linear):
    def __init__(self, inputs, num_classes, rows_max=1000):
        super().__init__(inputs, num_classes)
        self.rows_max = rows_max

    def forward(self, x):
        assert not self.training or len(x) <= self.rows_max, "too many"
        return super().forward(x if x.abs().sum() >= 0 else -x)
"""


def test_errors_of_a_users_module_name_its_line(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "nets.py").write_text(NETS)
    (tmp_path / "x.yaml").write_text("scenario: x\nhospitals: 3\nrounds: 1\nmodel: {kind: nets.py}")
    status, _, err = called("run", "x.yaml", "--allow-code", "--set", "model.arguments.rows_max=2")
    assert status == 2
    assert "nets.py:9: AssertionError: too many, for input float32[" in err
    assert called("run", "x.yaml", "--allow-code", "--out", "run")[0] == 0
    status, _, err = called("export-model", "run", "--onnx", "--allow-code")
    assert (status, err.count("\n")) == (2, 1), err
    assert "nets.py:10: the model cannot be written as ONNX: it branches on the value" in err
    assert called("export-model", "run")[0] == 0
    genesis = "run/ledger/hospital-1/00000000.seg"
    assert called("check-model", "run.safetensors", "--genesis", genesis)[0] == 0


def test_images_may_have_their_colours_first_or_last(tmp_path):
    images = np.random.default_rng(0).integers(0, 256, (20, 5, 6, 3), np.uint8)
    np.savez(tmp_path / "x.npz", train_images=images, train_labels=np.arange(20) % 2)
    fit = fit_preprocessing(
        read_npz({"": tmp_path / "x.npz"}, "x"), [np.arange(20)], DEFAULT_PREPARATION
    )
    model, pixels = PreprocessingModel(fit, torch.nn.Identity()), torch.tensor(images)
    for batch in (pixels, pixels.movedim(-1, 1)):
        np.testing.assert_allclose(model(batch), fit.features(np.arange(20)))
