"""Patients, sites, later facts and missing values, as the exports of real studies have them."""

import re

import numpy as np
import pandas as pd
import pytest

import tclearn
from tclearn.config.schema.data_section import DATA_SETS, DataSection
from tclearn.fl.data.advice.dictionary import build_dictionary
from tclearn.fl.data.advice.role_names import find_patient_columns, find_site_columns
from tclearn.fl.errors import DataError
from tclearn.loading.data import read_data
from tclearn.loading.data_check import inspect_data_file
from tclearn.reports.data.dictionary import collect_remarks
from tests.support.program import called

pytestmark = pytest.mark.slow

WHO = np.repeat(np.arange(120), 5)


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def visits(whose=WHO, **columns):
    rng = np.random.default_rng(0)
    traits = {
        "age": rng.integers(30, 90, 600)[whose],
        "sex": rng.choice(["f", "m"], 600)[whose],
        "pulse": rng.normal(80, 9, len(whose)).round(),
        "outcome": rng.integers(0, 2, 600)[whose],
    }
    return pd.DataFrame(columns | traits)


def check(frame, *settings):
    frame.to_csv("data.csv", index=False)
    return inspect_data_file("data.csv", settings)


def remarks(frame, *settings):
    return "\n".join(collect_remarks(check(frame, *settings)))


@pytest.mark.parametrize(
    "name",
    ["patientid", "USUBJID", "SUBJID", "uniquepid", "PATIENT_VISIT_IDENTIFIER", "id_paciente"],
)
def test_patients_are_found_by_name_beside_an_id_of_the_rows(name):
    found = check(visits(id=np.arange(600), **{name: 1001 + 3 * WHO}))
    np.testing.assert_array_equal(found.dataset.patients, WHO)


@pytest.mark.parametrize("name", ["hospitalid", "SITEID", "redcap_data_access_group"])
def test_sites_are_found_by_name(name):
    assert check(visits(**{name: WHO % 3})).dataset.site_names == ("0", "1", "2")


WARD = WHO // 10
SITE_HINT = "may name the sites"
GAPS = {"chol": np.where(WHO < 40, np.nan, WHO % 7), "thal": np.where(WHO < 80, WHO % 9, np.nan)}


@pytest.mark.parametrize(
    ("columns", "sign"),
    [
        ({"kurum": [f"Hospital {each % 3}" for each in WHO]}, "it has values such as 'Hospital 0'"),
        ({"kurum": WHO // 40, **GAPS}, "its values come in blocks of rows, some of which lack"),
        ({"kurum": WARD, "region": WARD % 4, "beds": WARD % 3}, "large groups of rows"),
    ],
)
def test_sites_are_found_by_their_values(columns, sign):
    assert f"'kurum' {SITE_HINT}, because {sign}" in remarks(visits(**columns))


@pytest.mark.parametrize(
    "columns",
    [
        {"care": np.array(["clinic", "hospital"])[WHO % 2]},
        {"sent_to": np.array(["home", "other hospital", "nursing facility"])[WHO % 3]},
        {"pid": np.arange(600) % 200, "visit": WHO // 40, **GAPS},
        {"code": WARD, "meaning": 5 * WARD % 12, "chapter": WARD % 3},
        {"code": WARD, **{f"is_{each}": np.equal(WARD, each) for each in range(12)}},
        {"site": WHO % 2, "kurum": WHO // 40, **GAPS},
    ],
)
def test_other_groups_are_not_taken_for_sites(columns):
    assert SITE_HINT not in remarks(visits(**columns))


def test_measurements_are_not_taken_for_ids():
    names = ["lipid", "opioid", "patient_age", "patient_visit_no", "hospdead", "tumour_site"]
    assert find_patient_columns(names) + find_site_columns(names) == []


@pytest.mark.parametrize(
    "columns",
    [
        {"hasta": 7 * WHO},
        {"hasta": [f"K-{each}" for each in WHO]},
        {"hasta": WHO % 40, "site": WHO // 40},
    ],
)
def test_patients_are_found_by_their_values_in_any_order(columns):
    shuffled = visits(**columns).sample(frac=1, random_state=0)
    assert "'hasta' identifies the patients" in remarks(shuffled)


def test_columns_that_follow_from_the_age_do_not_make_it_an_id():
    frame = visits(np.arange(600))
    age = frame.age
    frame = frame.assign(born=2020 - age, square=age**2, decade=age // 10, retired=age > 65)
    assert "identify" not in remarks(frame)


def test_measurements_that_are_mostly_zero_together_are_no_ids():
    smoking = np.random.default_rng(0).integers(1, 200, (3, 600)) * (WHO < 15)
    frame = visits(np.arange(600), packs=smoking[0], years=smoking[1], daily=smoking[2])
    assert "identify" not in remarks(frame)


def test_a_trait_of_patients_with_many_rows_is_no_site():
    assert SITE_HINT not in remarks(visits(np.arange(6000) // 30))


def test_ids_may_restart_at_each_site():
    found = check(visits(SUBJID=WHO % 40, SITEID=WHO // 40))
    np.testing.assert_array_equal(pd.factorize(found.dataset.patients)[0], WHO)
    assert "seem to restart at each site" in found.dataset.remarks[0]


def test_patients_who_visit_several_sites_are_not_taken_apart():
    with pytest.raises(DataError, match="patient 0 appears at 0 and 1"):
        check(visits(pid=WHO, site=np.arange(600) % 3), "data.patient=pid")


@pytest.mark.parametrize("setting", ["data.targets=[time,death]", "data.label=death"])
def test_a_flag_that_always_implies_the_outcome_gets_a_remark(setting):
    frame = visits(np.arange(600), time=WHO + 1).rename(columns={"outcome": "death"})
    frame["hospdead"] = frame.death * (WHO < 40)
    frame["risky"] = frame.hospdead | (WHO == 50) | (WHO == 51)
    said = remarks(frame, setting)
    assert f"hospdead: all {frame.hospdead.sum()} rows with 1 have the" in said
    assert "risky" not in said


@pytest.mark.parametrize("name", sorted(DATA_SETS))
def test_built_in_data_have_no_later_fact(name):
    entries = build_dictionary(read_data(DataSection(source=name))).entries
    assert not [each for entry in entries for each in entry.remarks if "only later" in each]


@pytest.mark.parametrize("keys", [{"targets": ["time", "status"], "event": 2}, {"label": "status"}])
def test_lettered_missing_values_are_no_outcomes_except_in_stored_runs(keys):
    status = np.tile(["1", "2", "1", "2", ".a", ".U"], 100)
    frame = visits(time=WHO + 1, status=status).drop(columns=["sex", "outcome"])
    settings = [f"data.{key}={value}" for key, value in keys.items()]
    assert len(check(frame, *settings).dataset) == 400
    with pytest.raises(DataError, match=r"'\.a'"):
        read_data(DataSection(source="data.csv", **keys))
    assert len(read_data(DataSection(source="data.csv", semantics=3, **keys))) == 600


def run_on(frame, **settings):
    settings |= {"rounds": 1, "hospitals": 4, "training.baselines": "none"}
    return tclearn.run("fedavg", "out", data=frame, label="outcome", settings=settings)


def test_a_frame_keeps_its_test_fold_and_gets_the_remarks_of_a_file(capfd):
    frame = visits(fold=np.where(WHO < 30, "test", "train"), patientid=WHO)
    frame.loc[:9, "pulse"] = -999
    with pytest.raises(tclearn.ScenarioError, match="give patient='patientid'"):
        run_on(frame)
    run = run_on(frame, **{"data.patient": "patientid"})
    said = capfd.readouterr().err
    assert sorted(run.predictions.row) == list(range(1, 151))
    assert "fold" not in run.model().columns
    assert "pulse: is -999 in 10 rows" in said
    assert called("audit", "out", "--level", "L5")[0] == 0


def test_a_frame_whose_folds_are_not_used_says_so(capfd):
    frame = visits(fold=np.where(WHO < 30, "test", "train"), cv_fold=WHO % 5)
    run_on(frame, **{"data.test_fraction": "10 %"})
    said = capfd.readouterr().err
    assert "'fold' is a feature, but seems to mark the test rows" in said
    assert re.search(r"features here, but tclearn.check leaves them out: ('\w+', )*'cv_fold'", said)
