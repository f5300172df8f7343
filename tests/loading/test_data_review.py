"""Before new training starts, split patients are refused, and warnings are told and stored."""

import json
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from PIL import Image

import tclearn
from tclearn.config.errors import DataMismatchError
from tclearn.loading import data_review
from tclearn.loading.data import read_data
from tclearn.loading.data_check import inspect_data_file
from tclearn.loading.scenario import load, parse
from tests.support.program import called

pytestmark = pytest.mark.slow

COUNT = 600
WHO = np.repeat(np.arange(120), 5)
ROWS = np.arange(COUNT)
TEXT_IDS = [f"P{number}" for number in WHO]
SMALL = "hospitals: 4\nrounds: 1\nsignature: Ed25519\ntraining: {baselines: none}\n"
COMMANDS = [("run", "s.yaml"), ("study", "study.yaml"), ("threshold", "s.yaml", "--quick")]


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def table(whose=ROWS, **columns):
    rng = np.random.default_rng(0)
    traits = {"age": rng.integers(30, 90, COUNT), "y": rng.integers(0, 2, COUNT)}
    pulse = rng.normal(80, 9, COUNT).round()
    return pd.DataFrame({name: cells[whose] for name, cells in traits.items()}).assign(
        pulse=pulse, **columns
    )


def describe(group):
    """Two columns that describe the group of each row."""
    beds, income = np.random.default_rng(1).integers(10, 900, (2, COUNT))
    return {"beds": beds[group], "income": income[group]}


def save(frame, keys=""):
    frame.to_csv("t.csv", index=False)
    text = f"scenario: s\n{SMALL}data: {{source: t.csv, label: y, {keys}}}\n"
    Path("s.yaml").write_text(text)
    Path("study.yaml").write_text(
        "study: s\nbase: s.yaml\nreplications: 2\nquestion: {of: final_score}\n"
        "sweep: {data.test_fraction: [10 %, 20 %]}\n"
    )
    return parse(text, "s.yaml")


def review(scenario):
    return data_review.review_data([scenario], lambda _: None)


@pytest.mark.parametrize(
    ("frame", "name", "keys"),
    [
        (table(mrn=WHO), "mrn", ""),
        (table(mrn=ROWS % 4 + 4 * (ROWS // 150)), "mrn", ""),
        (table(mrn=TEXT_IDS), "mrn", "columns: {drop: [mrn]}, "),
        (table(mrn=["", *TEXT_IDS[1:]]), "mrn", "columns: {drop: [mrn]}, "),
        (table(mrn=TEXT_IDS), "mrn", "columns: {categories: [mrn]}, "),
        (table(WHO, k=WHO), "k", ""),
        (table(WHO, k=TEXT_IDS), "k", "columns: {drop: [k]}, "),
    ],
)
def test_undeclared_patients_are_refused_until_the_user_decides(frame, name, keys):
    with pytest.raises(DataMismatchError, match=repr(name)):
        review(save(frame, keys))
    review(save(frame, f"{keys}confirmed: [{name}]"))
    review(save(frame, f'patient: {name}, missing: {{values: [""]}}'))
    generated = parse(inspect_data_file("t.csv", ["data.label=y"]).first_scenario, "s.yaml")
    assert generated.data.patient == name


@pytest.mark.parametrize("marker", ["NA", "unknown", "?"])
def test_an_undeclared_missing_id_hides_no_patients(marker):
    with pytest.raises(DataMismatchError, match="'mrn'"):
        review(save(table(mrn=[marker, *TEXT_IDS[1:]]), "columns: {drop: [mrn]}"))


@pytest.mark.parametrize(
    "frame",
    [
        table(mrn=TEXT_IDS, site=[1, *ROWS[1:] // 150]),
        table(ROWS % 300, mrn=ROWS % 300, site=ROWS // 150),
        table(mrn=["1.23457E+11", *TEXT_IDS[1:]], site=ROWS // 150),
        table(mrn=[f"1.{who}E+11" for who in WHO], site=ROWS // 150),
        table(case_id=ROWS, mrn=TEXT_IDS, site=[1, *ROWS[1:] // 150]),
        table(mrn=["None", *TEXT_IDS[1:]], site=ROWS // 150),
    ],
)
def test_repeated_ids_that_cannot_be_read_stop_the_check_and_the_run(frame):
    with pytest.raises(DataMismatchError, match="'mrn'"):
        review(save(frame, "site: site, columns: {drop: [mrn]}"))
    check = inspect_data_file("t.csv", ["data.label=y"])
    assert not check.first_scenario
    assert {stop.partition(":")[0] for stop in check.stops} == {"mrn"}
    confirmed = inspect_data_file("t.csv", ["data.label=y", "data.confirmed=[mrn]"])
    review(parse(confirmed.first_scenario, "s.yaml"))


def check_table(*settings, source="t.csv"):
    return inspect_data_file(source, ["data.label=y", *settings])


@pytest.mark.parametrize("others", [{}, {"id": ROWS}])
def test_the_check_declares_dropped_ids_that_group_the_rows(others):
    save(table(mrn=TEXT_IDS, **others))
    generated = parse(check_table("data.columns.drop=[mrn]").first_scenario, "s.yaml")
    assert generated.data.patient == "mrn"
    assert sorted(generated.data.columns.drop) == [*others, "mrn"]
    assert read_data(generated.data).feature_names == ("age", "pulse")
    review(generated)


def list_stops(*settings, source="t.csv"):
    return [stop.partition(":")[0] for stop in check_table(*settings, source=source).stops]


def find_patient(*settings):
    return parse(check_table(*settings).first_scenario, "s.yaml").data.patient


@pytest.mark.parametrize("subjects", [ROWS.clip(1), ROWS % (COUNT - 1)])
@pytest.mark.parametrize(("whose", "name"), [(ROWS, "mrn"), (WHO, "k")])
def test_a_duplicate_among_other_ids_hides_no_patients(subjects, whose, name):
    frame = table(whose, subject_id=subjects, **{name: TEXT_IDS})
    with pytest.raises(DataMismatchError, match=repr(name)):
        review(save(frame, f"columns: {{drop: [subject_id, {name}]}}"))
    assert list_stops() == [name]
    assert find_patient(f"data.confirmed=[{name}]") == "subject_id"
    assert find_patient("data.patient=subject_id") == "subject_id"
    assert find_patient(f"data.patient={name}") == name


def test_dropped_ids_of_stays_hide_no_patients():
    save(table(WHO, case_id=ROWS // 2, k=TEXT_IDS))
    drop = "data.columns.drop=[case_id]"
    assert list_stops(drop) == ["case_id", "k"]
    assert find_patient(drop, "data.confirmed=[case_id]") == "k"


def test_ids_of_stays_do_not_stand_in_for_dropped_or_unreadable_patient_ids():
    drop = "data.columns.drop=[mrn]"
    save(table(case_id=WHO, mrn=TEXT_IDS))
    assert find_patient(drop) == "case_id"  # both group the rows alike
    frame = table(case_id=(ROWS + 1) // 2, mrn=TEXT_IDS)
    save(frame)
    assert list_stops(drop) == ["mrn"]
    save(frame.assign(site=[1, *(ROWS[1:] - 1) // 150]))
    assert list_stops() == ["mrn"]


@pytest.mark.parametrize("name", ["study_id", "patient_name"])
@pytest.mark.parametrize("patients", [ROWS, ROWS.clip(1)])
@pytest.mark.parametrize("declared", ["patient_id", "id"])
def test_a_vague_name_is_no_rival_to_declared_ids(declared, patients, name):
    save(table(**{declared: patients, name: ROWS % 40}))
    assert find_patient(f"data.columns.drop=[{name}]") == declared


@pytest.mark.parametrize(
    ("others", "name", "stops"),
    [
        ({"hadm_id": ROWS // 2, **describe(ROWS // 2)}, "mrn", ["mrn", "hadm_id"]),
        ({"subject_id": ROWS}, "id", ["id"]),
    ],
)
def test_no_other_column_hides_unreadable_ids(others, name, stops):
    frame = table(site=[1, *ROWS[1:] // 150], **others, **{name: TEXT_IDS})
    with pytest.raises(DataMismatchError, match=repr(name)):
        review(save(frame, f"site: site, columns: {{drop: [{name}]}}"))
    assert list_stops() == stops


def test_ids_that_one_file_lacks_stop_the_check_and_the_run():
    frame = table(id=ROWS, mrn=TEXT_IDS)
    frame[:300].drop(columns="mrn").to_csv("a.csv", index=False)
    frame[300:].to_csv("b.csv", index=False)
    assert list_stops(source=["a.csv", "b.csv"]) == ["mrn"]
    data = "{source: {a: a.csv, b: b.csv}, label: y, columns: {drop: [id, mrn]}}"
    with pytest.raises(DataMismatchError, match="'mrn'"):
        review(parse(f"scenario: s\ndata: {data}\n", "s.yaml"))


@pytest.mark.parametrize("traits", [{}, describe(WHO)])
def test_a_table_of_images_lists_the_stop_for_unreadable_ids(traits):
    for row in ROWS:
        Image.new("L", (8, 8), int(row) % 256).save(f"{row}.png")
    paths = [f"{row}.png" for row in ROWS]
    save(table(image=paths, mrn=TEXT_IDS, site=[1, *ROWS[1:] // 150], **traits))
    check = check_table()
    assert check.dataset.image_shape
    assert not check.first_scenario
    assert [stop.partition(":")[0] for stop in check.stops] == ["mrn"]


def test_unreadable_ids_yield_to_a_column_that_groups_the_rows():
    names = [f"Name{who % 100}" for who in WHO]
    save(table(patient_name=names, mrn=TEXT_IDS, site=ROWS // 150))
    generated = parse(inspect_data_file("t.csv", ["data.label=y"]).first_scenario, "s.yaml")
    assert generated.data.patient == "mrn"


@pytest.mark.parametrize(
    ("frame", "keys"),
    [
        (table(), ""),
        (table(mrn=np.where(ROWS % 10, ROWS.astype(str), "NA")), "columns: {drop: [mrn]}"),
        (table(mrn=[f"1.{row}E+11" for row in ROWS]), "columns: {drop: [mrn]}"),
        (table(site=ROWS // 150, mrn=ROWS - ROWS // 150), "site: site"),
        (
            table(site=ROWS // 150, mrn=["NA", *ROWS[1:] % 150]),
            "site: site, columns: {drop: [mrn]}",
        ),
        (table(site=ROWS // 150, subject=ROWS % 3), "site: site"),
        (table(mrn=ROWS), ""),
        (table(mrn=ROWS.clip(3)), ""),
        (table(case=ROWS % 2, subject=ROWS % 7), ""),
        (table(hospital_id=WHO, **describe(WHO)), ""),
        (table(site=WHO // 4, doctor_id=WHO), "columns: {drop: [site, doctor_id]}"),
        (table(district=WHO, **describe(WHO)), "columns: {categories: [district]}"),
        (table(drug=ROWS % 25, **describe(ROWS % 25)), ""),
        (table(site=ROWS // 150, id=ROWS % 150), "site: site, columns: {drop: [id]}"),
    ],
)
def test_an_ordinary_table_is_not_refused(frame, keys):
    review(save(frame, keys))


@pytest.mark.parametrize("command", COMMANDS)
def test_every_command_that_trains_stops_before_it_writes(command):
    save(table(WHO, mrn=WHO))
    status, _, said = called(*command, "--workers", "1", "--out", "out")
    assert status == 2
    assert "data.patient" in said
    assert not Path("out").exists()
    with pytest.raises(tclearn.ScenarioError, match="'mrn'"):
        getattr(tclearn, command[0])(command[1], workers=1)
    with pytest.raises(tclearn.ScenarioError, match="patient='k'"):
        getattr(tclearn, command[0])(command[1], data=table(WHO, k=TEXT_IDS), label="y", workers=1)
    assert {path.name for path in Path().iterdir()} == {"t.csv", "s.yaml", "study.yaml"}


def test_a_stored_run_with_split_patients_is_still_audited_and_resumed(monkeypatch):
    save(table(WHO, mrn=WHO))
    with monkeypatch.context() as earlier:
        earlier.setattr(data_review, "refuse_undeclared_patients", lambda _: None)
        assert called("run", "s.yaml", "--out", "out")[0] == 0
    assert called("audit", "out", "--level", "L5")[0] == 0
    assert called("run", "s.yaml", "--out", "out", "--resume")[0] == 0


def test_a_run_stores_its_findings_without_cells():
    frame = table(ward=np.where(ROWS % 2, "Oncology", "oncology"))
    save(frame.assign(later=frame.y), "columns: {categories: [ward]}")
    run = tclearn.run("s.yaml", "out")
    assert [note.split("'")[1] for note in run.facts.notes] == ["ward", "later"]
    assert "ncology" not in Path("out/run.json").read_text()
    assert called("report", "out", "--out", "report.html")[0] == 0
    assert "it alone gives the outcome" in Path("report.html").read_text("utf-8")
    assert called("audit", "out", "--level", "L5")[0] == 0
    assert called("share", "out", "--out", "copy")[0] == 0
    assert "notes" not in json.loads(Path("copy/run.json").read_text())


def test_a_study_warns_once_for_all_cells(capfd):
    frame = table()
    save(frame.assign(later=frame.y))
    status, _, said = called("study", "study.yaml", "--workers", "1", "--out", "out")
    assert (status, said.count("later: alone predicts")) == (0, 1)
    tclearn.study("study.yaml", data=pd.read_csv("t.csv"), label="y", workers=1)
    assert capfd.readouterr().err.count("later: alone predicts") == 1


def test_a_study_warns_of_the_late_rows_of_any_cell():
    save(table(), "arrivals: {rate: 50 %}")
    told = []
    for rounds in ([30], [30, 1]):
        told.append([])
        data_review.review_data((load("s.yaml", [f"rounds={n}"]) for n in rounds), told[-1].append)
    assert told[0] == []
    (warning,) = told[1]
    assert "never arrive" in warning


def test_a_study_stores_its_findings_as_text_and_keeps_them_when_resumed():
    frame = table(ward=np.where(ROWS % 2, "Oncology", "oncology"))
    save(frame.assign(**{"<later>": frame.y}), "columns: {categories: [ward]}")
    notes = tclearn.study("study.yaml", "out", workers=1).facts.notes
    assert [note.split("'")[1] for note in notes if note.startswith("data:")] == ["ward", "<later>"]
    stored = Path("out/results.json").read_text()
    assert "ncology" not in stored
    assert called("study", "study.yaml", "--workers", "1", "--out", "out", "--resume")[0] == 0
    assert Path("out/results.json").read_text() == stored
    assert called("report", "out", "--out", "report.html")[0] == 0
    page = Path("report.html").read_text("utf-8")
    assert "&lt;later&gt;" in page
    assert "<later>" not in page


def test_a_confirmed_column_is_not_taken_for_ids_by_its_name(capfd):
    frame = table(PAT=np.random.default_rng(2).integers(180, 300, COUNT))  # pulse arrival time
    save(frame)
    check = inspect_data_file("t.csv", ["data.label=y", "data.confirmed=[pat]"])
    generated = parse(check.first_scenario, "s.yaml")
    assert (generated.data.patient, generated.data.columns.drop) == (None, ())
    review(generated)
    tclearn.run("s.yaml", data=frame, label="y", settings={"data.confirmed": ["PAT"]})
    assert "PAT" not in capfd.readouterr().err


@pytest.mark.parametrize("levels", [["mrn"], ["mrn", "visit"]])
def test_patients_in_the_index_of_a_frame_are_found_but_never_a_feature(levels):
    save(table())
    frame = table(WHO, mrn=TEXT_IDS, visit=ROWS % 5).set_index(levels)
    with pytest.raises(tclearn.ScenarioError, match="patient='mrn'"):
        tclearn.run("s.yaml", data=frame, label="y")
    assert "patient='mrn'" in tclearn.check(frame, label="y").scenario
    tclearn.run("s.yaml", "named", data=frame, label="y", patient="mrn")
    tclearn.run("s.yaml", "confirmed", data=frame, label="y", settings={"data.confirmed": "mrn"})
    for folder in ("named", "confirmed"):
        assert "mrn" not in read_data(load(Path(folder, "scenario.yaml")).data).feature_names


@pytest.mark.parametrize("confirmed", [[], ["mrn"]])
def test_an_index_that_is_confirmed_or_seldom_repeats_is_not_stored(confirmed):
    save(table())
    frame = table(mrn=WHO if confirmed else np.maximum(ROWS, 1)).set_index("mrn")
    settings = {"data.confirmed": confirmed, "data": {"columns": {"drop": []}}}
    tclearn.run("s.yaml", "out", data=frame, label="y", settings=settings)
    assert list(pd.read_csv("out.csv")) == list(frame)


def test_patients_are_found_in_an_index_that_repeats_only_among_the_labelled_rows():
    save(table())
    labelled = table(WHO, mrn=WHO)
    others = pd.concat([table()] * 30).assign(y=None, mrn=lambda rows: -1 - np.arange(len(rows)))
    frame = pd.concat([labelled.astype({"y": object}), others]).set_index("mrn")
    with pytest.raises(tclearn.ScenarioError, match="patient='mrn'"):
        tclearn.run("s.yaml", data=frame, label="y", settings={"data.missing.drop_rows": ["y"]})


def test_patients_are_found_in_the_index_that_grouping_leaves():
    save(table())
    frame = table(WHO, mrn=TEXT_IDS).set_index("mrn")
    twice = frame.set_index(frame.index, append=True)
    with pytest.raises(tclearn.ScenarioError, match="patient='mrn'"):
        tclearn.run("s.yaml", data=twice, label="y")
    two_headers = frame.set_axis(pd.MultiIndex.from_product([frame, ["max"]]), axis="columns")
    with pytest.raises(tclearn.ScenarioError, match="patient='mrn'"):
        tclearn.run("s.yaml", data=two_headers, label="('y', 'max')")
