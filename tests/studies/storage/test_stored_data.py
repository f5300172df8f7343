"""A stored study needs neither its base nor its original place."""

import json

import pytest
import yaml

from tclearn.studies.definition.plan import plan
from tclearn.studies.running import run_study
from tests.support.studies import Here
from tests.support.study_files import load, resolved_yaml

BASE = "scenario: b\nrounds: 1\nhospitals: by-site\n"
BASE += "data: {source: t.csv, label: ill, patient: each-row, site: site}"
ORDERS = [["berlin", "paris", "site-1", "site-2"], ["site-2", "site-1", "paris", "berlin"]]
SILENCE = {"faults": [{"kind": "silence", "hospital": "Πάτρα"}]}


@pytest.fixture
def project(tmp_path):
    folder = tmp_path / "project"
    folder.mkdir()
    sites = "Αθήνα", "Πάτρα", "Berlin", "Paris"
    rows = "".join(f"{row},{row // 4 % 2},{sites[row % 4]}\n" for row in range(400))
    for name in "t.csv", "u.csv":
        (folder / name).write_text("x,ill,site\n" + rows, "utf-8")
    (folder / "base.yaml").write_text(BASE, "utf-8")
    return folder


def write_study(folder, scenario, sweep):
    question = {"kind": "mean", "of": "messages"}
    tree = {"study": "s", "base": "base.yaml", "question": question, "replications": 2}
    (folder / "s.yaml").write_text(json.dumps(tree | {"scenario": scenario, "sweep": sweep}))
    return folder / "s.yaml"


def list_cells(study):
    scenarios = [family.task.scenario for family in study.families]
    return study.axes, [(each.hospitals, each.faults, each.network) for each in scenarios]


@pytest.mark.parametrize(
    ("scenario", "sweep"),
    [
        (SILENCE, {}),
        (SILENCE, {"faults.0.hospital": ["Πάτρα", "Berlin"]}),
        ({}, {"a": {"b": SILENCE, "c": {"network.uplinks.Αθήνα": "1 Mbit/s"}}}),
    ],
)
def test_a_site_in_another_script_is_stored_by_the_name_of_its_hospital(project, scenario, sweep):
    study = plan(load(write_study(project, scenario, {"hospitals": ORDERS, **sweep})))
    (project / "base.yaml").unlink()
    (project / "study.yaml").write_text(resolved_yaml(study.file), "utf-8")
    assert list_cells(plan(load(project / "study.yaml"))) == list_cells(study)


def test_a_study_that_stored_the_spelling_of_a_site_loads(project):
    study = plan(load(write_study(project, SILENCE, {"hospitals": ORDERS})))
    tree = yaml.safe_load(resolved_yaml(study.file))
    tree["scenario"] |= SILENCE
    tree["scenario"]["data"]["semantics"] = 13
    (project / "study.yaml").write_text(json.dumps(tree), "utf-8")
    families = plan(load(project / "study.yaml")).families
    assert [family.task.scenario.faults[0].hospital for family in families] == ["site-2"] * 2


def test_a_study_and_its_former_version_move_with_their_data(project, tmp_path):
    for sweep in (
        {"rounds": [1]},
        {"rounds": [1, 2], "t": {"a": {}, "b": {"data": "u.csv", "hospitals": 3}}},
    ):
        study = plan(load(write_study(project, {}, sweep)))
        run_study(study, project / "out", resume=True, engine=Here())
    moved = project.rename(tmp_path / "moved")
    for file, names in ("study.yaml", {"t.csv", "u.csv"}), ("earlier/1/study.yaml", {"t.csv"}):
        assert tmp_path.name not in (moved / "out" / file).read_text("utf-8")
        families = plan(load(moved / "out" / file)).families
        sources = {
            path.resolve() for each in families for path in each.task.scenario.data.files.values()
        }
        assert sources == {(moved / name).resolve() for name in names}
