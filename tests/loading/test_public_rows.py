"""`data.global` names the only rows that become public."""

import numpy as np
import pytest

from tclearn.config.errors import DataMismatchError, ScenarioError
from tclearn.fl.errors import DataError
from tclearn.loading.data import split_cohort
from tclearn.loading.scenario import load
from tclearn.studies.definition.plan import plan
from tclearn.studies.definition.source import parse
from tests.support.roles import check_with_roles
from tests.support.sites import SITES, make_sites

pytestmark = pytest.mark.slow

SCENARIO = """
scenario: public
hospitals: by-site
data: {source: sites.csv, label: outcome, site: site, global: {site: north}}
"""


@pytest.fixture(autouse=True)
def frame(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    frame = make_sites(100).assign(fold=np.arange(400) % 4, pair=np.arange(400) // 2)
    frame.to_csv("sites.csv", index=False)
    (tmp_path / "public.yaml").write_text(SCENARIO)
    return frame


def split(*settings):
    return split_cohort(load("public.yaml", settings))


def test_a_public_site_is_no_hospital_and_gives_the_root_set_too(frame):
    hospitals = load("public.yaml").hospitals
    assert hospitals == ("east", "south", "west")
    cohort = split("data.root_fraction=10 %")
    public = [*cohort.global_set.source_rows, *cohort.root_set.source_rows]
    assert sorted(public) == list(range(100, 200))
    assert (len(cohort.root_set), len(cohort.test_set)) == (40, 60)
    for hospital, share in zip(hospitals, cohort.shares, strict=True):
        assert set(frame["site"][share.train.source_rows]) == {hospital}


def test_one_of_several_files_can_be_public(frame):
    for site, rows in frame.groupby("site"):
        rows.drop(columns="site").to_csv(f"{site}.csv", index=False)
    files = ", ".join(f"{site}: {site}.csv" for site in SITES)
    cohort = split(f"data={{source: {{{files}}}, label: outcome, global: {{site: west}}}}")
    assert cohort.global_set.source_rows.tolist() == list(range(300, 400))
    assert len(cohort.shares) == 3


def test_the_column_is_no_feature_and_partly_public_sites_stay_hospitals(frame):
    cohort = split("data.global={fold: 1}")
    assert set(frame["fold"][cohort.global_set.source_rows]) == {1}
    assert "fold" not in cohort.feature_names
    assert len(cohort.shares) == 4


def test_the_test_fold_of_a_public_site_is_public():
    cohort = split("data.test={fold: 0}")
    assert (len(cohort.global_set), len(cohort.test_set), len(cohort.shares)) == (100, 75, 3)


@pytest.mark.parametrize(
    ("settings", "words"),
    [
        (["data.global={site: mars}"], "no row has the value"),
        (["data.global={origin: a}"], "origin"),
        (["data.global={site: []}"], "missing"),
        (["data.global={fold: [0, 1, 2, 3]}"], "every row"),
        (["data.global={outcome: 1}"], "two classes"),
        (["data.global={fold: 1}", "data.patient=pair"], "inside and outside"),
        (["data.test={site: north}"], "T is empty"),
        (["data.test={site: [east, south, west]}"], "no row to train on"),
        (["data.root_fraction=30 %"], "too few for G"),
        (["data={source: low-dose, global: {site: a}}"], "applies to a table"),
    ],
)
def test_a_choice_that_cannot_work_is_refused(settings, words):
    with pytest.raises((DataError, DataMismatchError, ScenarioError), match=words):
        split(*settings)


@pytest.mark.parametrize("public_value", ["male", "?"])
def test_a_column_that_public_rows_lack_or_code_otherwise_is_not_lost_silently(frame, public_value):
    sex = np.where(frame["site"] == "north", public_value, np.where(frame["x0"] > 0, "F", "M"))
    frame.assign(sex=sex).to_csv("sites.csv", index=False)
    settings = "data.columns.categories=[sex]", "data.missing.values=['?']"
    with pytest.raises(DataError, match=r"'sex'.*fit: federated"):
        split(*settings)
    assert "sex=F" in split(*settings, "data.prepare={fit: federated, impute: mean}").feature_names


def test_the_starter_names_the_share_of_public_patients_or_their_column():
    assert "global_fraction: 20 %" in check_with_roles("sites.csv").first_scenario
    settings = ["data.global={site: north}", "data.site=site"]
    starter = check_with_roles("sites.csv", settings).first_scenario
    assert "global_fraction" not in starter
    assert "north" in starter
    assert "hospitals: by-site" in starter


@pytest.mark.parametrize(
    ("change", "hospitals"),
    [
        ("sweep: {data.global.site: [west]}", ("east", "north", "south")),
        ("sweep: {g: {drawn: {data.global: {}}}}", SITES),
        ("scenario: {data.merge: {rest: [south, west]}}", ("east", "rest")),
    ],
)
def test_a_study_that_regroups_the_sites_of_its_base_gets_their_hospitals(
    tmp_path, change, hospitals
):
    fault = "faults: [{kind: poison, hospital: last, attack: sign-flip}]"
    (tmp_path / "public.yaml").write_text(SCENARIO + fault)
    study = f"study: s\nbase: public.yaml\nquestion: {{kind: mean, of: site_gain}}\n{change}"
    (family,) = plan(parse(study, "study.yaml")).families
    assert family.task.scenario.hospitals == hospitals
    assert family.task.scenario.faults[0].hospital == hospitals[-1]
