"""A table means what it says: the outcome, the positive class, and the fate of every row."""

import json

import numpy as np
import openpyxl
import pandas as pd
import pytest

import tclearn
from tclearn.demonstrations.screening.vault.volunteering import age_columns
from tests.support.places import ROOT
from tests.support.program import called
from tests.support.roles import ROLES
from tests.support.tables import written

pytestmark = pytest.mark.slow

CASES = ROOT / "tests" / "cases" / "tables"
COUNT = 120


def check(*words):
    options = () if words[0].suffix == ".yaml" else ROLES
    status, out, err = called("data", "check", *options, *map(str, words), "--json")
    assert status == 0, err
    return json.loads(out)


def roles(dictionary):
    return {each["name"]: each["role"] for each in dictionary["columns"]}


def table(folder, **columns):
    rng = np.random.default_rng(0)
    frame = pd.DataFrame({"crp": rng.normal(5, 1, COUNT).round(2)})
    for name, values in columns.items():
        frame[name] = np.resize(values, COUNT)
    frame.to_csv(folder / "visits.csv", index=False)
    return folder / "visits.csv"


def test_a_named_label_with_a_very_rare_class_gets_a_scenario():
    file = CASES / "label-not-found-though-named" / "visits.csv"
    _, out, _ = called("data", "check", str(file), *ROLES, "--set", "data.label=grade")
    assert "\nscenario:" in out


def test_folds_are_no_features(tmp_path):
    rng = np.random.default_rng(1)
    file = table(
        tmp_path,
        platelets=rng.integers(150_000, 450_000, COUNT),
        owns_phone=[0, 1, 1],
        stroke=[0, 1],
        subset=["Train", "Train", "Test"],
    )
    proposed = roles(check(file, "--set", "data.label=stroke"))
    features = [name for name, role in proposed.items() if role == "feature"]
    assert (features, proposed["stroke"]) == (["crp", "platelets", "owns_phone"], "outcome")


def test_a_run_and_its_screening_name_the_positive_class(tmp_path):
    scenario, run = CASES / "ill-class-by-alphabet" / "scenario.yaml", str(tmp_path / "run")
    status, _, err = called("run", str(scenario), "-q", "--out", run)
    assert (status, "'ckd' or 'notckd'" in err) == (2, True)
    assert called("run", str(scenario), "--out", run, "--set=data.label.positive=notckd")[0] == 0
    _, out, _ = called("screen", run)
    assert "of 15 patients of class notckd missed" in out
    assert "of 4 patients of class ckd flagged" in out


def test_rows_that_never_arrive_are_counted_and_their_placeholder_is_named(tmp_path):
    scenario = CASES / "rows-never-arrive" / "scenario.yaml"
    undated = int((pd.read_csv(scenario.with_name("visits.csv")).seen == "1900-01-01").sum())
    counts = {"read": 400, "dropped": 0, "never_arrived": 400 - undated, "withdrawn": 0}
    dictionary = check(scenario)
    assert dictionary["row_counts"] == counts | {"used": undated}
    assert roles(dictionary)["seen"] == "arrival"
    status, out, err = called("run", str(scenario), "--out", str(tmp_path / "run"))
    assert status == 0
    assert f"'1900-01-01' in {undated} rows" in err
    assert f"{400 - undated} of 400 rows never arrive" in err
    assert f"400 read: 0 dropped, {400 - undated} never arrived, 0 withdrawn, {undated} used" in out
    advice = "data.missing={where: {seen: 1900-01-01}, drop_rows: [seen]}"
    repaired = check(scenario, "--set", advice)["row_counts"]
    assert (repaired["dropped"], repaired["used"]) == (undated, 400 - undated)
    fewer = check(scenario, "--set", advice, "--set", "rounds=2")
    assert "need 5 rounds, and the run has 2" in str(fewer["remarks"])


def workbook(path, **sheets):
    book = openpyxl.Workbook()
    for title, rows in sheets.items():
        sheet = book.create_sheet(title)
        for row in rows:
            sheet.append(row)
    book.save(path)
    return path


def test_a_sheet_is_chosen_by_its_name(tmp_path):
    rows = [["crp", "outcome"], *([row / 4, row % 2] for row in range(COUNT))]
    file = workbook(tmp_path / "a.xlsx", Pilot=rows[:61], **{"2024": rows})
    assert "choose one with data.sheet" in called("data", "check", str(file))[2]
    assert check(file, "--set", "data.sheet=pilot")["rows"] == 60
    (tmp_path / "a.yaml").write_text(check(file, "--set", "data.sheet=2024")["scenario"])
    assert check(tmp_path / "a.yaml")["rows"] == COUNT
    _, _, err = called("data", "check", str(file), "--set", "data.sheet=Main")
    assert "there is no sheet 'Main'; set data.sheet to one of 'Sheet', 'Pilot', '2024'" in err


def test_a_title_above_a_spanning_header_is_skipped(tmp_path):
    head = [
        ["Blood pressure study"],
        ["age", "before", None, "after", None, "outcome"],
        [None, "sys", "dia", "sys", "dia"],
    ]
    rows = [[40 + n % 31, 120 + n % 17, 80 + n % 7, 110 + n % 19, 70, n % 2] for n in range(COUNT)]
    dictionary = check(workbook(tmp_path / "a.xlsx", data=head + rows))
    names = ["age", "before sys", "before dia", "after sys", "after dia", "outcome"]
    assert list(roles(dictionary)) == names


def test_a_repeating_redcap_form_is_named(tmp_path):
    lines = ["record_id,redcap_repeat_instrument,redcap_repeat_instance,age,crp,outcome"]
    for record in range(COUNT):
        lines += [f"{record},,,{40 + record % 31},,{record % 2}", f"{record},labs,1,,4.{record},"]
    file = written(tmp_path, lines)
    assert "120 rows are instances of the repeating REDCap form 'labs'" in check(file)["remarks"][0]
    data = "{source: clinics.csv, label: outcome, missing: {values: ['']}, columns: {drop: [%s]}}"
    (tmp_path / "a.yaml").write_text(f"scenario: a\ndata: {data % 'redcap_repeat_instrument'}")
    with pytest.raises(tclearn.DataError, match="a row of the repeating REDCap form 'labs'"):
        tclearn.check(tmp_path / "a.yaml")


def test_ages_are_found_however_their_column_is_named():
    ages = ["Age", "AgeAtVisit", "Âge", "age_years", "AGEYRS", "PTAGE", "MRIAge", "Alter", "年齢"]
    assert age_columns([*ages, "stage", "Dosage", "agent", "AVERAGE", "MMSE"]) == ages


def test_a_vault_releases_no_exact_age_and_lists_what_it_releases(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    called("vault", "new", "cloud", "--key", "key")
    called("vault", "add", "cloud", str(CASES / "age-released-exactly/visits.csv"), "--key", "key")
    words = "volunteer cloud --key key --study a --columns AgeAtVisit,MMSE --out a.csv --json"
    facts = json.loads(called("vault", *words.split())[1])
    assert (facts["in_decades"], facts["released_exactly"]) == (["AgeAtVisit"], ["MMSE"])
    assert pd.read_csv("a.csv").AgeAtVisit.tolist() == [90, 90]
