"""A guess never overrules what a scenario declares, and exact names win."""

import numpy as np
import pandas as pd
import pytest

from tclearn.config.errors import DataMismatchError
from tclearn.datasets.sources import read_table
from tclearn.datasets.tables.patient_ids import ids_in_list
from tclearn.datasets.tables.spec import TableSpec
from tclearn.fl.errors import DataError
from tclearn.loading.data import read_data, split_cohort
from tclearn.loading.data_check import inspect_scenario_data
from tclearn.loading.scenario import parse
from tests.support.old_rules import old_rules_allowed
from tests.support.roles import check_with_roles, list_remarks

pytestmark = pytest.mark.slow

COUNT = 240
OLD = "semantics: 7, "


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def patients(**columns):
    rng = np.random.default_rng(3)
    cycled = {name: np.resize(cells, COUNT) for name, cells in columns.items()}
    basics = {"x": rng.normal(size=COUNT).round(2), "y": rng.integers(0, 2, COUNT)}
    return pd.DataFrame(basics | cycled)


def scenario(keys, hospitals="2", source="t.csv"):
    text = f"scenario: s\nhospitals: {hospitals}\ndata: {{{keys}source: {source}, label: y}}"
    with old_rules_allowed():
        return parse(text, "s.yaml")


def read(keys, **other):
    return read_data(scenario(keys, **other).data)


def test_a_stray_point_contradicts_a_declared_comma():
    patients(weight=["3.25", *["2.606", "839"] * COUNT]).to_csv("t.csv", index=False)
    with pytest.raises(DataError, match=r"'weight'.*contradict data\.decimal.*'3\.25' in line 2"):
        read('decimal: ",", ')
    assert read(f'{OLD}decimal: ",", ').measurements[1, 1] == 2.606


@pytest.mark.parametrize("name", ["1.1", "1.10", "007", "7"])
def test_a_name_selects_only_its_own_site(name):
    frame = patients(site=["1.1", "1.10", "007", "7", "2.5"])
    frame.to_csv("t.csv", index=False)
    own = (frame.site == name).tolist()
    for key in ("global", "test"):
        assert (read(f"{key}: {{site: {name}}}, ").reserved > 0).tolist() == own
    assert (read(f"{OLD}test: {{site: {name}}}, ").reserved > 0).sum() == 2 * sum(own)
    merged = read(f"site: site, merge: {{west: [{name}]}}, ")
    assert (merged.sites == merged.site_names.index("west")).tolist() == own


def test_a_name_that_may_be_two_sites_is_refused():
    patients(site=["1.1", "1.10", "2"]).to_csv("t.csv", index=False)
    with pytest.raises(DataError, match="may be any of"):
        read("global: {site: 1.100}, ")


def test_folders_of_images_keep_their_names(tmp_path):
    image = pytest.importorskip("PIL.Image")
    for number in range(24):
        folder = tmp_path / "scans" / ("1.1", "1.10")[number % 2] / "ab"[number // 12]
        folder.mkdir(parents=True, exist_ok=True)
        pixels = np.random.default_rng(number).integers(0, 255, (8, 8), np.uint8)
        image.fromarray(pixels).save(folder / f"{number}.png")
    data = parse("scenario: s\ndata: {source: scans}", "s.yaml").data
    assert read_data(data).site_names == ("1.1", "1.10")


@pytest.mark.parametrize(("keys", "first"), [("", "Namur"), (OLD, "CHU Liège")])
def test_a_hospital_gets_the_site_of_its_name(keys, first):
    patients(site=["Ghent", "CHU Liège", "Namur"]).to_csv("t.csv", index=False)
    chosen = scenario(f"{keys}site: site, partition: by-site, ", "[namur, ghent, liege]")
    cohort = split_cohort(chosen)
    (site,) = set(cohort.sites[cohort.shares[0].train.source_rows])
    assert cohort.site_names[site] == first
    assert inspect_scenario_data(chosen).hospitals[first] == "namur"


@pytest.mark.parametrize(
    "heading", ["consent_cancelled", "no_consent", "not_withdrawn", "excluded"]
)
def test_yes_and_no_under_an_unclear_heading_are_refused(tmp_path, heading):
    (tmp_path / "ids.csv").write_text(f"id,{heading}\n1,yes\n2,no\n3,no\n")
    with pytest.raises(DataError, match=f"column '{heading}': the heading"):
        ids_in_list(tmp_path / "ids.csv", "id")


def test_merged_cells_hold_for_all_their_rows():
    frame = patients(site=np.repeat(["north", "south"], 120), id=np.repeat(range(60), 4))
    frame["visit"] = np.resize(range(4), COUNT)
    frame.set_index(["site", "id", "visit"]).to_excel("t.xlsx")
    dataset = read("site: site, patient: id, ", source="t.xlsx")
    assert np.bincount(dataset.sites).tolist() == [120, 120]
    assert np.bincount(dataset.patients).tolist() == [4] * 60
    with pytest.raises(DataError, match="the cell is empty"):
        read(f"{OLD}site: site, patient: id, ", source="t.xlsx")


def test_merged_notes_and_totals_are_no_patients(tmp_path):
    with pd.ExcelWriter("t.xlsx") as writer:
        frame = patients(a=["p", "q"], b=["r", "s", "t"], n=[1, 5, 2])[["a", "b", "n", "x", "y"]]
        frame.to_excel(writer, index=False, sheet_name="data")
        sheet = writer.sheets["data"]
        sheet.append(["Total", None, int(frame.n.sum()), frame.x.sum(), int(frame.y.sum())])
        sheet.merge_cells(f"A{COUNT + 2}:B{COUNT + 2}")
        sheet.append(["Source: the registry"])
        sheet.merge_cells(f"A{COUNT + 3}:E{COUNT + 3}")
    assert len(read_table(tmp_path / "t.xlsx", TableSpec("y"))) == COUNT


def test_commas_in_a_cell_do_not_choose_the_separator(tmp_path):
    patients(history=["HTN, DM, COPD, CKD", "none"]).to_csv("t.csv", index=False, sep=";")
    assert read_table(tmp_path / "t.csv", TableSpec("")).names == ("x", "y", "history")


def test_rows_cannot_be_dropped_by_a_column_that_one_file_lacks():
    patients(note=["a"]).to_csv("a.csv", index=False)
    patients().to_csv("b.csv", index=False)
    with pytest.raises(DataError, match=r"b\.csv.*'note'"):
        read(
            "columns: {drop: [note]}, missing: {drop_rows: [note]}, ", source="{a: a.csv, b: b.csv}"
        )


def test_a_starter_can_name_a_column_by_a_whole_question():
    question = "How often did you, " * 15 + "smoke?"
    patients(**{question: ["never", "daily"]}).to_csv("t.csv", index=False)
    starter = check_with_roles("t.csv", ["data.label=y"]).first_scenario
    assert parse(starter, "s.yaml").data.columns.categories == (question,)


def test_ids_that_restart_stay_apart_when_their_sites_are_merged():
    patients(site=np.repeat([*"abcd"], 60), id=range(60)).to_csv("t.csv", index=False)
    keys = "site: site, patient: id, merge: {west: [a, b], east: [c, d]}, "
    assert len(set(read(keys).patients)) == COUNT
    assert len(set(read(OLD + keys).patients)) == COUNT / 2


def test_a_run_repeats_the_leaks_that_the_check_finds():
    frame = patients(y=["control", "benign", "cancer"], stage=["I", "II"], size=[1.5, 2.5, 4, 7])
    frame["stage"] = frame.stage.where(frame.y == "cancer")
    frame["size"] = frame["size"].where((frame.y == "benign") & (frame.index < COUNT / 2))
    frame["fluid"] = frame.x + 20 * (frame.y == "control")
    frame.to_csv("t.csv", index=False)
    chosen = scenario(
        'patient: each-row, missing: {values: [""]}, columns: {categories: [stage]}, '
    )
    entries = inspect_scenario_data(chosen).dictionary.entries
    found = {each.name: each.remarks for each in entries if each.remarks}
    assert found.keys() == {"stage", "size"}
    with pytest.raises(DataMismatchError, match="- stage: alone predicts"):
        list_remarks(chosen)


@pytest.mark.parametrize(("spelling", "name"), [("{}.0", "1"), ("00{}", "001")])
def test_sites_lose_their_decimal_zero_before_a_merge(spelling, name):
    sites = [spelling.format(number) for number in (1, 2, 3)]
    patients(site=sites).to_csv("t.csv", index=False)
    assert read("site: site, ").site_names == ("1", "2", "3")
    keys = f"site: site, merge: {{west: [2, '{sites[2]}']}}, "
    assert read(keys).site_names == (name, "west")
    assert read(OLD + keys).site_names == (sites[0], "west")


@pytest.mark.parametrize(("keys", "classes"), [("", ("1.1", "1.10", "2")), (OLD, ("1.1", "2"))])
def test_the_labels_of_arrays_are_codes(keys, classes):
    np.savez("t.npz", features=np.eye(30), labels=np.resize(["1.1", "1.10", "2"], 30))
    with old_rules_allowed():
        data = parse(f"scenario: s\ndata: {{{keys}source: t.npz}}", "s.yaml").data
    assert read_data(data).class_names == classes


def test_a_merged_status_withdraws_all_its_patients(tmp_path):
    with pd.ExcelWriter("ids.xlsx") as writer:
        register = pd.DataFrame({"id": range(1, 6), "withdrawn": [None, "x", None, None, None]})
        register.to_excel(writer, index=False, startrow=1, startcol=1, sheet_name="ids")
        sheet = writer.sheets["ids"]
        sheet["B1"] = "Register"
        sheet.merge_cells("B1:C1")
        sheet.merge_cells("C4:C6")
    assert [*ids_in_list(tmp_path / "ids.xlsx", "id")] == [(4, "2"), (5, "3"), (6, "4")]
