"""Tables as sites deliver them: a file each, in any format, with typed cells and value labels."""

import sys
from dataclasses import replace
from datetime import date, time
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch
import xlwt

from tclearn.config.errors import ScenarioError
from tclearn.datasets.formats.small_tables import read_rows
from tclearn.datasets.formats.statistical import read_statistical
from tclearn.datasets.past_semantics import SEMANTICS
from tclearn.datasets.sources import read_table
from tclearn.fl.data import Preparation
from tclearn.fl.data.preprocessing import fit_preprocessing
from tclearn.fl.errors import DataError
from tclearn.loading.data import read_data
from tests.support.formats import FORMATS, save_table
from tests.support.program import called
from tests.support.roles import ROLES, check_with_roles
from tests.support.site_tables import CODED, ROWS, SPEC, model_of, patients, read, start

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_a_table_that_is_split_over_all_formats_is_read_like_the_whole():
    columns = {"dose": [0, 1.234, np.nan, 70.5], "ward": ["a", "b", "é"], "smoker": [True, False]}
    parts = [patients(seed, **columns) for seed in range(len(FORMATS))]
    paths = []
    for number, (part, suffix) in enumerate(zip(parts, FORMATS, strict=True)):
        options = {"sep": ";", "decimal": ","} if suffix == "csv" else {}
        delivered = part.rename(columns=str.upper).iloc[:, ::-1] if suffix == "xpt" else part
        paths.append(save_table(delivered, f"sites/s{number}.{suffix}", **options))
    Path("sites/README.txt").write_text("One file for each site.")
    save_table(patients(), "sites/runs/a/b/c/d/e/scores.csv")
    save_table(patients(), "sites/runs/a/scores.csv")
    Path("sites/Trial_DataDictionary.csv").write_text("variable,meaning\ndose,in mg\n")
    remarks, scenario = start("sites")
    assert scenario.hospitals == tuple(path.stem for path in paths)
    assert "'DOSE'" in remarks
    assert "README" in remarks
    whole = pd.concat(parts)
    truth = whole.assign(ward=whole.ward.factorize()[0]).to_numpy(float)
    dataset = read_data(scenario.data)
    np.testing.assert_allclose(np.column_stack([dataset.measurements, dataset.labels]), truth)
    np.testing.assert_allclose(torch.cat([*map(model_of(dataset).tensor, paths)]), truth[:, :-1])


def test_each_file_is_a_hospital_and_unshared_columns_are_named():
    ids = list(range(ROWS // 2))
    save_table(patients(1, id=ids, weight=[60, 70], note=[1, 2]), "north.csv")
    save_table(patients(2, id=ids, weight_kg=[60, 70]), "south.xlsx")
    keys = "data.patient=id", "data.confirmed=site-ids"
    remarks, scenario = start(["north.csv", "south.xlsx"], *keys)
    assert (scenario.hospitals, scenario.data.patient) == (("north", "south"), "id")
    assert set(scenario.data.columns.drop) == {"weight", "weight_kg", "note"}
    assert "south.xlsx lacks it, and may call it 'weight_kg'" in remarks
    source = "data.source={north: north.csv, south: south.xlsx}"
    assert start("north.csv", source, *keys)[1] == scenario
    status, out, _ = called("data", "check", "north.csv", "south.xlsx", *ROLES)
    assert status == 0
    assert "south: south.xlsx" in out


def test_files_of_one_name_are_sites_by_their_folders_and_one_may_be_public():
    for seed, site in enumerate("abc"):
        save_table(patients(seed), f"all/{site}/export.csv")
    assert start("all", "data.global={site: b}")[1].hospitals == ("a", "c")
    with pytest.raises(ScenarioError, match="same name"):
        start(["all/a/export.csv"] * 2)


@pytest.mark.parametrize("settings", [(), ("data.label=outcome",)])
def test_an_outcome_that_one_file_spells_otherwise_is_refused(settings):
    save_table(patients(x=[0, 1]), "a.csv")
    save_table(patients(x=[0, 1]).rename(columns={"outcome": "outcom"}), "b.csv")
    with pytest.raises(DataError, match=r"b\.csv.*'outcom'"):
        start(["a.csv", "b.csv"], *settings)


@pytest.mark.parametrize("suffix", ["dta", "sav"])
def test_value_labels_make_categories_unless_a_number_has_none(suffix):
    labels = {"x": {1: "low", 2: "high", 3: "high"}, "age": {90: "90 or older", 99: "Unknown"}}
    frame = patients(x=[1, 2, 3], age=[90, 99, 41])
    dataset = read(save_table(frame, f"a.{suffix}", variable_value_labels=labels))
    assert dataset.categories == {0: ("high", "low")}
    assert "also for '90 or older', because" in dataset.remarks[0]
    np.testing.assert_equal(dataset.measurements[:3, :2], [[1, 90], [0, np.nan], [0, 41]])
    new = save_table(frame[:2], f"new.{suffix}", variable_value_labels=labels)
    np.testing.assert_array_equal(model_of(dataset).tensor(new), dataset.measurements[:2])
    assert read_rows(new, b"", lambda _: 1)[1].cells[0] == "low"
    beside_codes = read(f"a.{suffix}", save_table(frame, "b.csv"), spec=CODED)
    assert beside_codes.categories == {0: ("1", "2", "3")}
    assert model_of(beside_codes).tensor(new)[:, 0].tolist() == [1, 2]


@pytest.mark.parametrize(
    ("name", "gap", "options"),
    [
        ("a.sav", 98, {"missing_ranges": {"x": [{"lo": 97, "hi": 99}]}}),
        ("a.dta", "a", {"missing_user_values": {"x": ["a"]}}),
        ("a.xpt", np.nan, {"file_format_version": 5}),
    ],
)
def test_declared_missing_values_are_missing_and_zero_is_zero(name, gap, options):
    dataset = read(save_table(patients(x=[0.0, gap, 2.5]), name, **options))
    np.testing.assert_equal(dataset.measurements[:3, 0], [0, np.nan, 2.5])


@pytest.mark.parametrize("suffix", ["dta", "sav", "zsav", "xpt", "xls"])
def test_damage_and_size_each_get_one_sentence(suffix):
    path = save_table(patients(), f"a.{suffix}")
    if suffix != "xls":
        assert len(read_statistical(path, rows_max=ROWS)) == ROWS
        with pytest.raises(DataError, match="over the limit"):
            read_statistical(path, rows_max=ROWS - 1)
    content = path.read_bytes()
    for damaged in (b"", b"x,y\n1,2\n", content[: 3 * len(content) // 4 + 1]):
        path.write_bytes(damaged)
        with pytest.raises(DataError, match=r"\Aa\.\w+: not a readable .*\Z"):
            read(path)


def test_an_old_workbook_names_the_extra_that_it_needs(monkeypatch):
    path = save_table(patients(), "a.xls")
    monkeypatch.setitem(sys.modules, "xlrd", None)
    with pytest.raises(DataError, match=r"tclearn\[formats\]"):
        read(path)


def test_an_old_workbook_has_merged_cells_and_hidden_sheets():
    book = xlwt.Workbook()
    for visibility in (1, 0):
        sheet = book.add_sheet(f"s{visibility}")
        sheet.visibility = visibility
        sheet.write(0, 0, "site")
        sheet.write_merge(1, 2, 0, 0, "north")
        for row, value in enumerate(["outcome", 0, 1, 1]):
            sheet.write(row, 1, value)
    book.save("a.xls")
    assert read_table(Path("a.xls"), SPEC).cells("site").to_pylist() == ["north", "north", ""]


@pytest.mark.parametrize("name", ["a.xlsx", "a.xls"])
def test_a_cell_that_shows_40_percent_is_40(name):
    frame = patients(x=[0.4, "<20%", 0.07, 0.12345])
    save_table(frame, name, first_format="0%")
    data = start(name)[1].data
    dataset = read_data(data)
    assert dataset.measurements[:4, 0].tolist() == [40, 20, 7, 12.345]
    np.testing.assert_array_equal(model_of(dataset).tensor(name), dataset.measurements)
    with pytest.warns(UserWarning, match="at most 1"):
        model_of(dataset).tensor(frame)
    assert read_data(data.model_copy(update={"semantics": 8})).measurements[0, 0] == 0.4
    save_table(frame, name, first_format='0.0"%"')
    assert read_data(data).measurements[0, 0] == 0.4


def test_booleans_and_dates_have_one_spelling_in_all_formats():
    for cells in ([True, False], [date(2020, 1, 1), date(2021, 1, 1)]):
        frame = patients(x=cells)
        frame.to_excel("a.xlsx", index=False)
        files = ("a.xlsx", save_table(frame, "b.csv"), save_table(frame, "c.parquet"))
        assert len(read(*files, spec=CODED).categories[0]) == 2
        assert len(read(*files, spec=replace(CODED, semantics=SEMANTICS[8])).categories[0]) == 4


@pytest.mark.parametrize("semantics", [8, 9])
@pytest.mark.parametrize(
    "cells",
    [
        [np.float32(1.1), np.float32(2.2)],
        [1234567890123456.0, np.nan, 1234567890123457.0],
        [pd.Timestamp("2020-01-01"), pd.NaT, pd.Timestamp("2020-01-01 08:30:10.5")],
        [time(8, 30), time(0, 0)],
        [True, None, False],
    ],
)
def test_a_model_knows_the_typed_categories_of_its_own_table(cells, semantics):
    frame = patients(x=cells)
    spec = replace(CODED, semantics=SEMANTICS[semantics])
    dataset = read(save_table(frame, "a.parquet"), spec=spec)
    rows = np.arange(ROWS)
    features = fit_preprocessing(dataset, [rows], Preparation()).features(rows)
    model = model_of(dataset)
    for given in ("a.parquet", frame, frame.to_dict("list")):
        np.testing.assert_allclose(model(model.tensor(given)), features, atol=1e-6)


def test_the_row_numbers_of_a_nested_mapping_are_no_measurements():
    model = model_of(read(save_table(patients(), "a.csv")))
    with pytest.raises(DataError, match="found a dict"):
        model.tensor(patients().to_dict())


@pytest.mark.parametrize("suffix", ["csv", "xlsx", "xls"])
def test_a_patient_without_any_value_keeps_the_others_in_their_places(suffix):
    model = model_of(read(save_table(patients(x=[1, 2]), "a.csv")))
    new = pd.DataFrame({"x": [np.nan, 1, np.nan, 2], "crp": [np.nan, 4, np.nan, 5]})
    with pytest.warns(UserWarning, match="empty rows"):
        np.testing.assert_array_equal(model.tensor(save_table(new, f"new.{suffix}")), new)


def test_a_scenario_may_name_a_labelled_class_by_its_number():
    frame = patients()
    save_table(frame, "a.dta", variable_value_labels={"outcome": {0: "well", 1: "ill"}})
    for positive in ("ill", "1"):
        dataset = read("a.dta", spec=replace(SPEC, positive=(positive,)))
        assert dataset.labels.tolist() == frame.outcome.tolist()


def test_sites_that_code_their_labels_differently_are_joined_by_the_labels():
    save_table(patients(x=[1, 2, 9]), "a.dta", variable_value_labels={"x": {1: "f", 2: "m"}})
    save_table(patients(x=[2, 1]), "b.sav", variable_value_labels={"x": {2: "f", 1: "m"}})
    codes = read("a.dta", "b.sav").measurements[:, 0]
    assert codes[0] == codes[ROWS] != codes[1]


def test_a_file_without_any_outcome_is_named():
    save_table(patients(), "a.csv")
    for frame in (patients()[:0], patients().assign(outcome=None)):
        save_table(frame, "b.csv")
        with pytest.raises(DataError, match=r"b\.csv: no row"):
            start(["a.csv", "b.csv"])


@pytest.mark.parametrize(
    ("name", "shown", "number"),
    [
        ("a.dta", "%tdnn/dd/CCYY", 20_000.0),
        ("a.dta", "%dM_d,_CY", 20_000.0),
        ("a.dta", "%tcDDmonCCYY_HH:MM", 20_000 * 86_400_000.0),
        ("a.xpt", "YYMMDDN8.", 20_000.0),
    ],
)
def test_a_date_is_no_number_however_it_is_shown(name, shown, number):
    path = save_table(patients(x=[number, np.nan]), name, variable_format={"x": shown})
    assert str(read_table(path, SPEC).cells("x")[0]).startswith("2014-10-04")


@pytest.mark.parametrize("name", ["a.xlsx", "a.xls"])
def test_a_date_beyond_the_calendar_spoils_only_its_cell(name):
    path = save_table(patients(x=[40_000, 20_240_131]), name, first_format="yyyy-mm-dd")
    assert read_table(path, SPEC).cells("x").to_pylist()[:2] == ["2009-07-06 00:00:00", "#VALUE!"]


def test_the_named_patients_are_needed_in_every_file():
    save_table(patients(1, patient_id=[*range(ROWS // 2)]), "a.csv")
    save_table(patients(2), "b.csv")
    with pytest.raises(DataError, match=r"b\.csv.*'patient_id'"):
        start(["a.csv", "b.csv"], "data.patient=patient_id")


def test_a_copy_and_a_test_set_are_not_silently_taken_for_sites():
    for seed, name in ((1, "train.csv"), (2, "test.csv"), (1, "copy.dta")):
        save_table(patients(seed), name)
    assert check_with_roles(["train.csv", "copy.dta"]).stops
    assert "the same rows" in start(["train.csv", "copy.dta"], "data.confirmed=identical-rows")[0]
    assert "hold it out" in start(["train.csv", "test.csv"])[0]
    assert not start(["copy.dta", "test.csv"])[0]


def test_sites_that_code_two_classes_differently_get_a_remark():
    save_table(patients(1), "a.csv")
    save_table(patients(2).eval("outcome = outcome + 1"), "b.csv")
    assert "recode one site" in " ".join(called("data", "check", "a.csv", "b.csv")[1].split())
