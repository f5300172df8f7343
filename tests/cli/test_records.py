"""Dates of arrival and ids of patients in a user's own table; the ledger at a point in time."""

import json
import shutil

import numpy as np
import pytest

from tclearn.loading.data import load_timeline
from tclearn.loading.scenario import load, scenario_digest
from tests.support.program import tclearn

pytestmark = pytest.mark.slow

SCENARIO = """scenario: visits
rounds: 4
hospitals: by-site
signature: Ed25519
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1}
data:
  source: visits.csv
  label: ill
  site: site
  patient: id
  columns: {dates: {seen: day-first}}
  arrivals: {column: seen, rounds_per_year: 2, first: 30 %}
withdraw: {hospital: north, patients: north/requests.csv, from_round: 3}
"""
GONE = [f"PAT-{number:04}" for number in range(0, 30, 3)]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder, rng = tmp_path_factory.mktemp("visits"), np.random.default_rng(1)
    rows = [
        f"PAT-{n:04},{('north', 'south', 'west')[n % 3]},"
        f"01.03.{year},{rng.normal(n % 2):.3f},{n % 2}"
        for n in range(150)
        for year in (2021, 2022, 2023)
    ]
    (folder / "visits.csv").write_text("\n".join(["id,site,seen,value,ill", *rows]))
    (folder / "north").mkdir()
    saved = "".join(f"{each} \r\n" for each in ("ID", *GONE, ""))
    (folder / "north" / "requests.csv").write_bytes(saved.encode("utf-16"))
    (folder / "visits.yaml").write_text(SCENARIO)
    typed = f"withdraw.patients=[{', '.join(GONE)}]"
    done = tclearn("run", "visits.yaml", "--set", typed, "--out", "run", cwd=folder)
    assert done.returncode == 0, done.stderr
    (folder / "run" / "printed.txt").write_text(done.stdout + done.stderr)
    return folder


def test_dates_make_the_blocks_and_a_file_withdraws_every_visit_of_its_patients(folder):
    timeline = load_timeline(load(folder / "visits.yaml"), 1)
    sets = (*timeline.train, *timeline.local, timeline.global_set, timeline.test_set)
    assert timeline.first.feature_names == ("value",)
    assert np.bincount(np.concatenate([each.blocks for each in sets])).tolist() == [150] * 3
    assert sorted(p for each in sets for p in each.ids[each.withdrawn_from == 3]) == sorted(
        GONE * 3
    )


def test_ids_are_only_in_the_hospitals_own_folders(folder):
    assert tclearn("report", "run", "--out", "run/page.html", cwd=folder).returncode == 0
    assert "Test score over the years" in (folder / "run" / "page.html").read_text("utf-8")
    files = [each for each in (folder / "run").rglob("*") if each.is_file()]
    with_ids = [each for each in files if b"PAT-0" in each.read_bytes()]
    assert {each.parent.parent.name for each in with_ids} == {"hospitals"}
    assert {each.stat().st_mode & 0o077 for each in with_ids} == {0}
    other = load(folder / "visits.yaml", ["withdraw.patients=[PAT-0033]"])
    assert scenario_digest(other) == scenario_digest(load(folder / "visits.yaml"))


def test_an_audit_with_the_data_needs_the_true_list_of_patients(folder):
    run = shutil.copytree(folder / "run", folder / "copy")
    done = tclearn("audit", run, "--level", "L5")
    assert done.returncode == 0
    assert "withdrawn patients in committed training sets: 0" in done.stdout
    (run / "hospitals" / "north" / "withdraw-1.txt").write_text(GONE[0])
    assert "WITHDRAWALS_DIFFER" in tclearn("audit", run, "--level", "L5").stdout
    shutil.rmtree(run / "hospitals")
    assert tclearn("audit", run, "--level", "L5").returncode == 3


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("withdraw.patients=[PAT-0000, PAT-9999]", "entry 2 names no patient of the data"),
        ("withdraw.patients=[PAT-0001]", "names no patient of this hospital's site"),
        ("withdraw.patients=PAT-0000", "expected a percentage"),
        ("withdraw={hospital: north, patients: PAT-0000}", "expected a percentage"),
        ("withdraw.patients=[]", "the list has no id"),
        ("withdraw.patients=5", "expected a percentage"),
        ("withdraw.patients=absent.txt", "absent.txt"),
        ("withdraw.patients=100 %", "would lose every patient"),
        ("withdraw={patients: [PAT-0000]}", "name the hospital"),
        ("withdraw.from_round=9", "expected a round of the run"),
        ("data.arrivals.column=sen", "'seen'"),
        ("data.arrivals.rate=5 %", "either a rate or a column"),
        ("data.arrivals.blocks_per_year=366", "over the limit of 512"),
        ("training.pipeline=true", "needs a round that is known in advance"),
    ],
)
def test_a_mistake_is_named_without_the_id_of_a_patient(folder, setting, message):
    done = tclearn("run", "visits.yaml", "--set", setting, cwd=folder)
    assert done.returncode == 2
    assert message in done.stderr
    assert "PAT-" not in done.stderr


def test_the_ledger_shows_model_members_and_data_of_a_year(folder):
    def at(command, when):
        return json.loads(tclearn("ledger", command, "run", when, "--json", cwd=folder).stdout)

    assert at("model-at", "year 1") == at("model-at", "round 2") == at("model-at", "2")
    assert [len(at("data-at", f"year {year}")["blocks"]["west"]) for year in (1, 2)] == [1, 2]
    assert [each["hospital"] for each in at("members-at", "0")["members"]] == [
        "north",
        "south",
        "west",
    ]
    assert "ends at year 2" in tclearn("ledger", "data-at", "run", "year 3", cwd=folder).stderr
