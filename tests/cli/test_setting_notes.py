"""A setting acts, or the run, the study and their stored results say that it does not."""

import re
import shutil
from pathlib import Path
from textwrap import dedent

import numpy as np
import pandas as pd
import pytest

import tclearn
from tclearn.analysis.replay.comparison import compare
from tclearn.datasets.semantics import CURRENT_SEMANTICS
from tclearn.reports.run.report import run_page
from tclearn.studies.definition.plan import plan
from tclearn.studies.presentation.headline import describe_finding
from tclearn.studies.running import run_study
from tests.support.old_rules import old_rules_allowed
from tests.support.program import called
from tests.support.roles import ROLES
from tests.support.studies import Here
from tests.support.study_files import load

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def among_cases(tmp_path, monkeypatch):
    shutil.copytree(Path(__file__).parents[1] / "cases" / "settings", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


def studied(case, *settings):
    return run_study(plan(load(f"{case}.yaml", settings)), engine=Here()).facts


def test_a_note_comes_first_and_stays_with_a_run_that_passes_its_audit():
    status, out, err = called("run", "expectation-unchecked.yaml", "--out", "out", "--workers", "1")
    result = tclearn.load_run("out")
    (note,) = result.facts.notes
    assert status == 0
    assert note.startswith("expect.confidentiality is unchecked")
    assert "is unchecked" not in out
    for text in (err, str(result), run_page(result).description):
        assert note in " ".join(text.split())
    assert called("audit", "out", "--level", "L5")[0] == 0


def test_a_study_tells_its_notes_first_and_stores_them_but_refuses_an_idle_axis():
    words = "study", "fidelity-leaves-out.yaml", "--out", "out", "--workers", "1", "--quiet"
    assert called(*words)[0] == 2
    status, _, err = called(*words, "--set", "sweep={}", "--set", "protection.transport=hybrid")
    notes = tclearn.load_study("out").facts.notes
    assert status == 0
    assert notes[-1].startswith("protection")
    assert all(note in err for note in notes)


@pytest.mark.parametrize("fidelity", ["learning", "full"])
def test_identical_cells_are_not_called_too_close_to_tell(fidelity):
    facts = studied("setting-ignored", f"fidelity={fidelity}", "rounds=1", "signature=Ed25519")
    (effect,) = facts.notes
    assert "validation.epsilon_global changed nothing" in effect
    assert "identical" in describe_finding(facts)


def test_an_axis_that_acts_beside_one_value_of_another_has_changed_something():
    axes = "sweep.network.retransmit=[100 ms, 1 s]", "replications=2"
    assert studied("override-lost", *axes, "sweep.network.loss=[0 %, 20 %]").notes == []
    (note,) = studied("override-lost", *axes).notes
    assert "network.retransmit changed nothing" in note


@pytest.mark.parametrize(
    ("settings", "is_noted"),
    [
        (["faults=[SILENCE, {kind: crash, hospital: 4, at: 198 ms}]"], True),
        (["faults=[SILENCE]", "faulty={fault: {kind: crash, at: 198 ms}, count: 1}"], True),
        (["faults=[SILENCE, {kind: crash, hospital: 4, at: 0 s}]"], False),
        (["faults=[SILENCE, {kind: crash, hospital: 4, at: 198 ms}]", "fidelity=full"], False),
    ],
)
def test_a_protocol_study_notes_a_timed_outage_with_an_outage_in_rounds(settings, is_noted):
    silence = "{kind: silence, hospital: 2, until_round: 1}"
    settings = [setting.replace("SILENCE", silence) for setting in settings]
    notes = plan(load("override-lost.yaml", settings)).notes
    assert any("timed outage" in note for note in notes) == is_noted


def test_a_written_timeout_holds_and_auto_grows():
    def timeout_us(value):
        settings = {"protocol.proposal_timeout": value, "rounds": 1}
        result = tclearn.run("written-timeout-grows.yaml", settings=settings, workers=1)
        return result.facts.accounts.proposal_timeout_us

    assert timeout_us("5 s") == 5_000_000 < timeout_us("auto")


@pytest.fixture
def frame():
    rng = np.random.default_rng(1)
    ill = rng.integers(0, 2, 300)
    columns = {"marker": rng.normal(0.6 * ill), "ward_days": rng.normal(9 + 4.5 * ill, 2)}
    return pd.DataFrame({**columns, "outcome": ill}).round(2)


def test_a_frame_does_not_learn_from_a_dropped_column(frame):
    result = tclearn.run(
        "frame-drops-data.yaml", data=frame, label="outcome", patient="each-row", workers=1
    )
    assert result.scenario.data.columns.drop == ("ward_days",)
    assert result.facts.test_score["coalition"] < 750_000


def tiny(**data):
    training = {"scheme": "fedavg", "epochs": 1, "baselines": "none"}
    return {"hospitals": 3, "rounds": 1, "model": "logistic", "training": training, "data": data}


def test_a_frame_gives_the_model_of_its_file(frame):
    frame["seen"] = pd.Timestamp("2020-01-01")
    frame["id"] = [f"p{row // 2}" for row in frame.index]
    frame["grade"] = frame.index % 3
    frame["pulse"] = ["refused" if row % 7 == 0 else str(60 + row / 10) for row in frame.index]
    frame.to_csv("table.csv", index=False, encoding="utf-16")
    scenario = tiny(
        source="table.csv",
        encoding="utf-16",
        label={"column": "outcome", "positive": [0]},
        patient="id",
        columns={"drop": ["seen"], "categories": ["grade"]},
        missing={"values": ["refused"]},
        partition="dirichlet",
        alpha=2.0,
    )
    of_frame = tclearn.run(scenario, data=frame, label="outcome", workers=1).facts
    assert of_frame.global_loss == tclearn.run(scenario, workers=1).facts.global_loss
    assert of_frame.notes is None


@pytest.mark.parametrize("settings", [{"data.partition": "iid"}, {"data": {"partition": "iid"}}])
def test_a_frame_names_the_keys_that_do_not_apply_to_it(frame, settings):
    scenario = tiny(source="gone.csv", label="y", site="clinic", partition="dirichlet", alpha=2.0)
    result = tclearn.run(
        scenario, data=frame, label="outcome", patient="each-row", settings=settings, workers=1
    )
    (note,) = result.facts.notes
    assert note.startswith("the frame drops data.site;")


def test_a_frame_names_a_dropped_column_that_it_spells_otherwise(frame):
    scenario = tiny(source="gone.csv", label="outcome", columns={"drop": ["ward_day"]})
    (note,) = tclearn.run(
        scenario, data=frame, label="outcome", patient="each-row", workers=1
    ).facts.notes
    assert note.startswith("data.columns.drop has no effect on 'ward_day'")
    assert "'ward_days'" in note


def test_a_comparison_knows_which_lengths_meant_auto():
    with old_rules_allowed():
        tclearn.run(tiny(semantics=5), "earlier", workers=1)
    stored = Path("earlier/scenario.yaml")
    text = stored.read_text()
    for key, length in ("vote_timeout", "5 s"), ("time_limit", "1 h"):  # as 0.6.0 stored them
        assert f"{key}: auto" in text
        text = text.replace(f"{key}: auto", f"{key}: {length}")
    stored.write_text(text)

    later = tclearn.run(tiny(), settings={"time_limit": "1 h"}, workers=1)
    rows = compare([tclearn.load_run("earlier"), later]).sections["scenario"]
    assert [row.values for row in rows] == [("5", str(CURRENT_SEMANTICS.number)), ("auto", "1 h")]


def test_the_starter_of_a_table_has_no_notes():
    printed = called("data", "check", "ward.csv", *ROLES)[1]
    starter = dedent(re.search(r"(?m)^ *scenario: .*(\n.+)+", printed)[0])
    assert tclearn.run(starter, settings={"rounds": 1}, workers=1).facts.notes is None


def test_a_threshold_tells_its_notes_before_any_work():
    settings = "--set", "training.steps=2", "--set", "training.epochs=5"
    status, _, err = called("threshold", "base.yaml", *settings, "--seeds", "0")
    assert status == 2
    assert "training.epochs has no effect" in err
