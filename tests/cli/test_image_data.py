"""Image files from `data check` to a run, its audit and its model."""

import json
import shutil

import numpy as np
import pytest
import torch
from PIL import Image

import tclearn
from tclearn.loading.data import read_data, split_cohort
from tclearn.loading.scenario import load, scenario_digest
from tests.support.image_files import class_folders, decathlon, save_picture
from tests.support.program import called
from tests.support.roles import ROLES

pytestmark = pytest.mark.slow

QUICK = [
    word
    for each in ("rounds=1", "signature=Ed25519", "training.baselines=none", "training.epochs=1")
    for word in ("--set", each)
]


def pictures(folder):
    return class_folders(folder / "scans", ["north", "south"], suffix="jpg")


def bit_depths(folder):
    """The site in the south saves 12 bits."""
    for file in sorted(pictures(folder).glob("south/*/*")):
        save_picture(file.with_suffix(".tif"), 16 * np.array(Image.open(file), np.uint16))
        file.unlink()
    return folder / "scans"


def table(folder):
    files = sorted(pictures(folder).glob("*/*/*"))
    rows = [f"{file.relative_to(folder)},{file.parts[-3]},{file.parts[-2]},61" for file in files]
    (folder / "cases.csv").write_text("\n".join(["file,hospital,diagnosis,age", *rows]))
    return folder / "cases.csv"


def volumes(folder):
    return decathlon(folder / "Task04.v2", count=30)


def table_of_volumes(folder):
    names = sorted(each.name for each in (volumes(folder) / "labelsTr").iterdir())
    rows = [f"Task04.v2/labelsTr/{name},Task04.v2/imagesTr/{name}" for name in names]
    (folder / "cases.csv").write_text("\n".join(["label,image", *rows]))
    return folder / "cases.csv"


def propose(source):
    settings = ["data.patient=each-row"]
    if source.name == "scans":
        settings.append("data.label.positive=ill")
    elif source.suffix == ".csv" and source.read_text().startswith("file"):
        settings.append("data={label: {column: diagnosis, positive: ill}, site: hospital}")
    elif source.suffix == ".csv":
        settings.append("data.mask=label")
    status, out, err = called(
        "data", "check", source.name, "--json", *(f"--set={s}" for s in settings)
    )
    assert (status, err) == (0, "")
    path = source.parent / "mine.yaml"
    path.write_text(json.loads(out)["scenario"])
    return path


@pytest.mark.parametrize(
    ("write", "task", "hospitals"),
    [
        (pictures, "classification", ("north", "south")),
        (bit_depths, "classification", ("north", "south")),
        (table, "classification", ("north", "south")),
        (volumes, "segmentation", None),
        (table_of_volumes, "segmentation", None),
    ],
)
def test_the_proposed_scenario_runs_and_is_audited_after_the_data_moved(
    tmp_path, monkeypatch, write, task, hospitals
):
    (tmp_path / "here").mkdir()
    monkeypatch.chdir(tmp_path / "here")
    source = write(tmp_path / "here")
    scenario = load(propose(source))
    assert scenario.task == task
    assert hospitals in (None, scenario.hospitals)
    status, _, err = called("run", "mine.yaml", "--out", tmp_path / "run", *QUICK)
    assert status == 0, err

    model, cohort = tclearn.load_run(tmp_path / "run").model(), split_cohort(scenario)
    dataset = read_data(scenario.data)
    measured = torch.tensor(dataset.measurements).unflatten(1, dataset.image_shape)
    outputs = model(measured).flatten(1)
    expected = model.model(torch.tensor(cohort.test_set.features)).flatten(1)
    assert (expected[:, None] - outputs).abs().amax(2).amin(1).max() < 1e-4
    assert (scenario.data.prepare.normalise == "bit-depth") == (write is bit_depths)
    if write in (pictures, bit_depths, volumes):  # each has its own scaling
        assert called("export-model", tmp_path / "run", "--onnx")[0] == 0
        inputs = {"features": measured.flatten(1).float().numpy()}
        onnxruntime = pytest.importorskip("onnxruntime")
        (served,) = onnxruntime.InferenceSession("run.onnx").run(None, inputs)
        torch.testing.assert_close(torch.tensor(served).flatten(1), outputs, atol=1e-4, rtol=1e-4)

    monkeypatch.chdir(tmp_path)
    moved = shutil.move(tmp_path / "here", tmp_path / "there") / source.name
    status, out, err = called("audit", "run", "--level", "L5", "--data", moved)
    assert (status, "VALID" in out) == (0, True), out + err


@pytest.mark.parametrize("write", [pictures, table])
def test_a_scenario_is_identified_by_its_images_and_not_by_strays(tmp_path, monkeypatch, write):
    monkeypatch.chdir(tmp_path)
    path = propose(write(tmp_path))
    before = scenario_digest(load(path)), read_data(load(path).data).measurements
    (tmp_path / "scans" / "notes.txt").write_text("stray")
    assert scenario_digest(load(path)) == before[0]
    save_picture(tmp_path / "scans/north/ill/1.jpg", np.zeros((12, 10), np.uint8))
    assert scenario_digest(load(path)) != before[0]
    assert (read_data(load(path).data).measurements != before[1]).any()


def test_large_pictures_get_a_smaller_size_proposed(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for number in range(40):
        pixels = np.full((300, 600), number, np.uint8)
        save_picture(tmp_path / "scans" / ("ill", "well")[number % 2] / f"{number}.png", pixels)
    assert load(propose(tmp_path / "scans")).data.image_size == (128, 256)


def test_a_table_of_measurements_may_name_images_that_are_not_there(tmp_path):
    rows = [f"{row}.png,{row * 7 % 53},{row % 2}" for row in range(100)]
    (tmp_path / "x.csv").write_text("\n".join(["file,volume,outcome", *rows]))
    status, out, _ = called("data", "check", tmp_path / "x.csv", *ROLES, "--json")
    assert (status, json.loads(out)["features"]) == (0, 1)
    assert "the images are not used: " in json.loads(out)["remarks"][-1]


@pytest.mark.parametrize(
    ("data", "problem"),
    [
        ("{source: absent/}", "data.source: expected a folder, found none at"),
        ("{source: my/scans}", "expected a data file or a folder of images, found neither"),
        ("{source: scans/north/ill/1.jpg}", "expected a folder of images, found the single image"),
        ("{source: scans, label: x}", "data.label: applies to a table only"),
        ("{source: {a: scans, b: cases.csv}}", "expected a folder, as at the other sites"),
        ("{source: cases.csv, mask: file}", "data.image: missing"),
        ("{source: cases.csv, image: fle, label: diagnosis, patient: age}", "did you mean 'file'?"),
        (
            "{source: cases.csv, image: age, label: diagnosis, patient: file}",
            "expected a path that ends in",
        ),
        ("{source: scanners, image_size: [8, 8]}", "data.image_size: applies to a folder"),
        ("{prepare: {normalise: image}}", "breast-cancer has no images"),
        (f"{{source: scans, sha256: {'a' * 64}}}", "data.sha256: expected aaa"),
    ],
)
def test_keys_that_do_not_fit_the_source_are_refused(tmp_path, data, problem):
    table(tmp_path)
    (tmp_path / "mine.yaml").write_text(f"scenario: mine\nhospitals: 2\ndata: {data}\n")
    status, _, err = called("run", tmp_path / "mine.yaml", "--out", tmp_path / "run")
    assert status == 2
    assert problem in " ".join(err.split())
