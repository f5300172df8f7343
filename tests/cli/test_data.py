"""`tclearn data`: what is in the data and who gets which, before anything runs."""

import json
from pathlib import Path

import pytest

from tests.support.places import needs
from tests.support.program import called
from tests.support.tables import HEART, SITES, clinics, written


def scenario(folder: Path, *data: str, hospitals: str = "by-site") -> Path:
    lines = ["scenario: mine", f"hospitals: {hospitals}", "data:", *(f"  {each}" for each in data)]
    return written(folder, lines, "mine.yaml")


@needs(HEART)
def test_the_hospitals_of_heart_disease_take_four_lines_of_yaml(tmp_path: Path) -> None:
    files = (f"  {site}: {HEART}/processed.{site}.data" for site in SITES)
    path = scenario(tmp_path, "test_fraction: 20 %", "source:", *files)
    status, out, err = called("data", "check", path, "--json")
    assert (status, err) == (0, "")
    sites = json.loads(out)["sites"]
    assert sites["switzerland"]["classes"] == [8, 115]
    assert sites["switzerland"]["columns"]["chol"] == 123
    status, out, _ = called("data", "split", path)
    assert status == 0
    assert "cleveland, trains on" in out
    assert "No row is in two sets. The data name no patients" in out


def test_a_table_of_centres_with_gaps_runs(tmp_path: Path) -> None:
    sites = ("east", "north", "south", "west") * 60
    rows = (
        f"{site},{30 + row * 7 % 53},{row * 31 % 241 / 10 if row % 9 else ''},{int(row % 3 == 0)}"
        for row, site in enumerate(sites)
    )
    written(tmp_path, ["site,age,dose,status", *rows], "centres.csv")
    source = ("source: centres.csv", "label: status", "site: site", "patient: each-row")
    status, _, err = called("data", "check", scenario(tmp_path, *source))
    assert status == 2
    assert 'the cell is empty; add "" to data.missing.values to have it imputed' in err
    path = scenario(tmp_path, *source, 'missing: {values: [""]}')
    path.write_text(path.read_text() + "rounds: 1\nsignature: Ed25519\n")
    status, out, _ = called("run", path, "--out", tmp_path / "run", "--json")
    assert status == 0
    assert json.loads(out)["replicas"].keys() == {"east", "north", "south", "west"}


def test_a_realistic_table_is_divided_by_patient(tmp_path: Path) -> None:
    written(tmp_path, clinics())
    path = scenario(
        tmp_path,
        "source: clinics.csv",
        "label: {column: outcome, positive: [2]}",
        "site: hospital",
        "patient: patient_id",
        "columns: {categories: [pain]}",
        "global_fraction: 10 %",
        hospitals="2",
    )
    status, _, err = called("data", "split", path, "--json")
    assert status == 2
    assert "hospitals: expected at most 1 (clinics has 14 patients outside G and T" in err
    status, out, err = called("data", "split", path, "--set", "hospitals=1", "--json")
    assert (status, len(err.splitlines()), "hospitals: by-site" in err) == (0, 1, True)
    assert [each["patients"] for each in json.loads(out)["sets"].values()] == [2, 4, 9, 5]


@pytest.mark.parametrize(
    ("data", "problem"),
    [
        (("source: breast-cancer",), "the data have no site column; name the col"),
        (("source: absent.csv", "label: x"), "data.source: expected a file, found none at"),
        (("source: clinics.csv",), "data.label: missing; name the label column of the file"),
        (("source: {a: b.rds}",), "expected a file that ends in .csv, .tsv, .tab, .txt, .xlsx"),
        (("site: x",), "data.site: applies to a table (.csv, .xlsx, .parquet) only; remove it"),
        (("wards: 2",), "data.wards: requires partition 'by-site', found 'iid'"),
        (("prepare: {fit: federated}",), "cannot compute a median from per-hospital sums"),
    ],
)
def test_what_a_scenario_says_wrongly_of_its_data_is_a_sentence(
    tmp_path: Path, data: tuple[str, ...], problem: str
) -> None:
    written(tmp_path, clinics())
    hospitals = "by-site" if "source" in data[0] else "2"
    status, _, err = called("data", "check", scenario(tmp_path, *data, hospitals=hospitals))
    assert status == 2
    assert problem in err


def test_a_split_warns_if_the_patients_of_all_sites_are_mixed(tmp_path):
    rows = [f"{row * 37 % 101},{'ab'[row % 2]},{row // 2 % 2}" for row in range(200)]
    (tmp_path / "rows.csv").write_text("\n".join(["x,site,y", *rows]), "utf-8")
    data = "{source: rows.csv, label: y, site: site, patient: each-row}"
    (tmp_path / "mixed.yaml").write_text(f"scenario: s\nhospitals: [a, b]\ndata: {data}", "utf-8")
    status, _, errors = called("data", "split", tmp_path / "mixed.yaml")
    assert (status, "hospitals: by-site" in errors) == (0, True)
