"""A column's name matches in any letter case, if only one column fits."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import tclearn
from tclearn.fl.data.dataset import FOR_G
from tclearn.fl.errors import DataError
from tests.support.formats import FORMATS, save_table
from tests.support.site_tables import ROWS, SPEC, model_of, patients, read, start

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def cohort():
    columns = {
        "site": ["a", "b"],
        "id": [*range(ROWS)],
        "note": ["n"],
        "sex": [1, 1, 2],
        "x": [9, 1],
    }
    return patients(**columns)


@pytest.mark.parametrize("suffix", FORMATS)
def test_every_role_finds_its_column(suffix):
    roles = {"site": "site", "patient": "id", "drop": ("note",), "categories": ("sex",)}
    spec = replace(SPEC, **roles, missing_where={"x": ("9",)})
    expected = read(save_table(cohort(), "a.csv"), spec=spec)
    path = save_table(cohort().rename(columns=str.upper), f"b.{suffix}")
    found = read(path, spec=spec)
    for name in ("measurements", "labels", "sites", "patients"):
        np.testing.assert_array_equal(getattr(found, name), getattr(expected, name))
    assert found.remarks == expected.remarks
    assert model_of(found).tensor(path).shape == (ROWS, 3)


def test_the_generated_scenario_reads_what_the_check_found():
    save_table(patients(x=[1, 2, 4]).rename(columns={"outcome": "DISEASE"}), "a.csv")
    _, scenario = start("a.csv", "data.label=disease")
    assert scenario.data.label_column == "disease"


def test_of_two_spellings_only_the_exact_one_matches():
    frame = patients(OUTCOME=[0, 1])
    path = save_table(frame, "a.csv")
    assert read(path).feature_names == ("OUTCOME", "crp")
    with pytest.raises(DataError, match="no label column 'Outcome'"):
        read(path, spec=replace(SPEC, label="Outcome"))


def test_sites_may_each_have_another_spelling():
    frame = patients(x=[1, 2])
    upper = save_table(frame.rename(columns=str.upper), "a.csv")
    title = save_table(frame.rename(columns=str.title), "b.csv")
    assert read(upper, title).labels.tolist() == 2 * frame["outcome"].tolist()


def test_the_label_finds_the_header_even_if_a_class_has_its_name():
    frame = patients(x=[1, 2]).drop(columns="outcome").assign(Disease=["disease", "none"] * 20)
    Path("a.csv").write_text(f"made,by,us\n{frame.to_csv(index=False)}", "utf-8")
    dataset = read("a.csv", spec=replace(SPEC, label="disease"))
    assert (len(dataset), dataset.class_names) == (ROWS, ("disease", "none"))


def test_the_label_finds_the_sheet():
    frame = patients(x=[1, 2]).rename(columns=str.upper)
    with pd.ExcelWriter("a.xlsx", engine="openpyxl") as book:
        frame[["X"]].to_excel(book, sheet_name="other", index=False)
        frame.to_excel(book, sheet_name="patients", index=False)
    assert read("a.xlsx").feature_names == ("X", "CRP")


def test_an_index_and_a_column_of_lists_can_be_named_too():
    frame = patients(ID=[f"p{row // 2}" for row in range(ROWS)], TAGS=[[1, 2]])
    frame.set_index("ID").to_parquet("a.parquet")
    dataset = read("a.parquet", spec=replace(SPEC, patient="id", drop=("tags",)))
    assert (dataset.feature_names, len(set(dataset.patients))) == (("crp",), ROWS // 2)


def test_a_column_does_not_take_over_the_key_that_names_the_files():
    paths = [save_table(patients(seed, SITE=[1, 2]), f"{seed}.csv") for seed in (1, 2)]
    dataset = read(*paths, spec=replace(SPEC, public={"site": ("1.csv",)}))
    assert (dataset.reserved == FOR_G).tolist() == [True] * ROWS + [False] * ROWS


def test_the_columns_of_a_frame_match_too():
    frame = pd.concat([patients(seed, site=["a", "b"], note=["n", "m"]) for seed in range(4)])
    frame = frame.rename(columns=str.upper).set_index("SITE")
    roles = {"label": "outcome", "site": "site", "patient": "each-row"}
    assert "label='outcome'" in tclearn.check(frame, **roles).scenario
    settings = ["rounds=1", "signature=Ed25519", "training.baselines=none"]
    settings.append("data.columns.drop=[note]")
    run = tclearn.run("fedavg", "run", data=frame, **roles, settings=settings)
    assert list(run.model().columns) == ["CRP"]
