"""Decimals of Parquet files are read exactly, and earlier runs keep their reading of all data."""

import json
import shutil
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

import numpy as np
import pandas as pd
import pyarrow as arrow
import pytest
from pyarrow import parquet
from torch import nn

import tclearn
from tclearn.datasets.formats.parquet import read_parquet
from tclearn.datasets.prediction.pipeline import PreprocessingModel
from tclearn.simulation.runs.reading.cohort import split_as_recorded
from tclearn.simulation.runs.stored.preprocessing_file import read_preprocessing
from tests.support.places import ROOT

pytestmark = pytest.mark.slow

STORED = ROOT / "tests/cases/earlier-reading"
"""Two runs of commit b906c79dc, with their data. The sites of `wards` have the same ids, and its
wards are decimals; `copies` has each row three times."""


@pytest.fixture(autouse=True)
def _in_a_copy(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(STORED, tmp_path / "case"))


@pytest.mark.parametrize(("precision", "scale", "step"), [(38, 9, 1), (5, 1, 10), (50, 20, 100)])
def test_a_decimal_is_the_nearest_float(tmp_path, precision, scale, step):
    values = [Decimal(number) / step for number in range(-100, 10_000)]
    kind = (arrow.decimal128 if precision <= 38 else arrow.decimal256)(precision, scale)
    parquet.write_table(
        arrow.table({"x": arrow.array([*values, None], kind)}), tmp_path / "t.parquet"
    )
    assert read_parquet(tmp_path / "t.parquet").cells("x").to_pylist() == [
        *map(float, values),
        None,
    ]


@pytest.mark.parametrize("name", ["wards", "copies"])
def test_an_earlier_run_keeps_its_split_but_new_work_is_asked(name):
    run = tclearn.load_run(name)
    cohort = split_as_recorded(run.scenario, run.reference.state.genesis)  # it compares digests
    assert len(cohort.test_set) == {"wards": 32, "copies": 30}[name]
    with pytest.raises(tclearn.ScenarioError, match=r"site-ids|identical-rows"):
        tclearn.run(f"{name}/scenario.yaml", "again", workers=1)


def test_an_earlier_model_keeps_its_predictions_on_decimals():
    expected = json.loads((STORED / "predicted.json").read_text())
    predicted = tclearn.load_run("wards").model().predict("wards.parquet")
    assert predicted[:12, 1].tolist() == pytest.approx(expected, abs=1e-6)


def test_only_a_new_model_tells_long_decimal_codes_apart():
    rows = np.arange(400)
    codes = arrow.array([Decimal(10**17 + int(row % 2)) for row in rows], arrow.decimal128(38, 0))
    columns = {"code": codes, "x": np.sin(rows), "ill": 1 * (rows % 2 + np.cos(rows) > 0.5)}
    parquet.write_table(arrow.table(columns), "codes.parquet")
    data = "{source: codes.parquet, label: ill, patient: each-row, columns: {categories: [code]}}"
    Path("s.yaml").write_text(f"scenario: s\nhospitals: 2\nrounds: 1\ndata: {data}", "utf-8")
    run = tclearn.run("s.yaml", "codes", settings=["training.baselines=none"], workers=1)
    assert run.model().tensor("codes.parquet")[:2, 0].tolist() == [0, 1]

    inputs = read_preprocessing(run.path, run.reference.state.genesis)
    earlier = PreprocessingModel(replace(inputs, file_options={"decimals": "exact"}), nn.Identity())
    assert earlier.tensor("codes.parquet")[:2, 0].tolist() == [0, 0]


def test_a_new_model_predicts_decimals_as_it_does_their_texts():
    pd.read_parquet("wards.parquet").astype({"ward": int}).to_csv("wards.csv", index=False)
    settings = {"data.confirmed": "site-ids"}
    model = tclearn.run("wards/scenario.yaml", "again", settings=settings, workers=1).model()
    assert model.predict("wards.parquet").equal(model.predict("wards.csv"))
