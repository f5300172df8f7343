"""Studies and thresholds take a data frame as a run does."""

from contextlib import nullcontext
from pathlib import Path

import numpy as np
import pandas as pd
import pyarrow as pa
import pytest

import tclearn
from tclearn.studies.threshold import measuring
from tests.support.studies import Here
from tests.support.study_files import load

pytestmark = pytest.mark.slow

SCENARIO = {"rounds": 1, "hospitals": 4, "model": "logistic", "signature": "Ed25519"}
SCENARIO |= {"data": {"source": "replaced.csv", "label": "ill", "test": {"split": ["test"]}}}
STUDY = {"scenario": SCENARIO, "question": {"kind": "mean", "of": "test_score"}, "replications": 1}


@pytest.fixture
def frame(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(measuring, "open_engine", lambda *_: nullcontext(Here()))
    monkeypatch.setattr("tclearn.studies.running.open_engine", lambda *_: nullcontext(Here()))
    marker, noise = np.random.default_rng(1).normal(size=(2, 300))
    columns = {"clinic": ["east", "west"] * 150, "split": ["train"] * 230 + ["test"] * 70}
    return pd.DataFrame({"marker": marker, "ill": marker + noise > 0, **columns})


def test_a_threshold_has_the_sites_and_the_test_set_of_the_frame(frame):
    result = tclearn.threshold(
        SCENARIO, data=frame, label="ill", patient="each-row", site="clinic", quick=True
    )
    assert result.scenario.hospitals == ("east", "west")
    assert (result.scores.test_set.origin, result.scores.test_set.patients) == ("given", 70)


def test_the_base_of_a_study_gets_the_sites_and_the_test_set_of_the_frame(frame):
    Path("base.yaml").write_text(
        "scenario: a\nfaults: [{kind: poison, hospital: last, attack: nan}]"
    )
    study = {**STUDY, "base": "base.yaml"}
    results = tclearn.study(
        study, "out", data=frame, label="ill", patient="each-row", site="clinic"
    )
    assert len(results.replications) == 1
    data = load("out/study.yaml").scenario["data"]
    assert (data["partition"], data["test"]) == ("by-site", {"split": ["test"]})


def test_settings_overrule_what_the_frame_implies(frame):
    settings = {"hospitals": 3, "data.partition": "iid"}
    tclearn.study(
        STUDY, "out", data=frame, label="ill", patient="each-row", site="clinic", settings=settings
    )
    assert load("out/study.yaml").scenario["data"]["partition"] == "iid"


@pytest.mark.parametrize(
    "keys",
    [
        {"columns": {"categories": ["grade"]}, "partition": "iid"},
        {"missing": {"values": [-9]}},
        {"patient": "mrn"},
    ],
)
def test_a_mapping_of_data_settings_acts_like_its_dotted_keys(frame, keys):
    rows = frame.index
    ids = pd.Index([f"P{row}" for row in rows // 2], name="mrn")
    frame = frame.assign(grade=np.where(rows % 9, rows % 3, np.nan)).set_axis(ids)
    dotted = {f"data.{key}": value for key, value in keys.items()}
    first, second = (
        tclearn.run(
            SCENARIO, data=frame, label="ill", patient="each-row", settings=settings
        ).scenario.data
        for settings in ({"data": keys}, dotted)
    )
    assert first.model_dump(exclude={"source"}) == second.model_dump(exclude={"source"})
    assert "clinic" in first.columns.categories


def test_a_study_resumes_only_with_its_frame_and_overwrites_no_table(frame):
    Path("out.csv").write_text("mine")
    for _ in range(2):
        tclearn.study(STUDY, "out", data=frame, label="ill", patient="each-row")
    tables = {file.name: file.read_bytes() for file in Path().glob("*.csv")}
    assert (tables.keys(), tables["out.csv"]) == ({"out.csv", "out-2.csv"}, b"mine")
    with pytest.raises(tclearn.Error, match="another study") as refusal:
        tclearn.study(STUDY, "out", data=frame[1:], label="ill", patient="each-row")
    assert "study.yaml" not in str(refusal.value), "that file names the earlier frame"
    assert Path("out-2.csv").read_bytes() == tables["out-2.csv"]


@pytest.mark.parametrize("study", ["two-thirds", {**STUDY, "sweep": {"data": ["digits"]}}])
def test_a_study_that_would_ignore_the_frame_is_refused(study, frame):
    with pytest.raises(tclearn.Error, match="omit 'data'"):
        tclearn.study(study, data=frame, label="ill", patient="each-row")


def test_a_label_without_a_frame_is_not_ignored_silently(tmp_path, capfd):
    settings = {"rounds": 1, "signature": "Ed25519", "training.baselines": "none"}
    tclearn.run("honest", tmp_path / "run", settings=settings, label="died")
    assert "data.label" in capfd.readouterr().err


def test_a_column_of_arrow_string_views_is_read_like_other_text(tmp_path):
    texts = pa.array(["x", "y", None, "z"] * 50, pa.string_view())
    frame = pd.DataFrame({"a": np.arange(200) % 37 / 3, "outcome": [0, 0, 1, 1, 1] * 40})
    checks = [
        tclearn.check(frame.assign(ward=ward), label="outcome", patient="each-row")
        for ward in (pd.arrays.ArrowExtensionArray(texts), texts.to_pylist())
    ]
    assert repr(checks[0]) == repr(checks[1])
