"""What a researcher types in a notebook: however a scenario is given, whatever is run twice."""

import threading
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest
import torch

import tclearn
from tclearn.ledger.audit import Judgement
from tclearn.loading.data import split_cohort
from tclearn.simulation.runs.reading.results import RunResult

pytestmark = pytest.mark.slow

SMALL: dict[str, Any] = {
    "scenario": "small",
    "rounds": 1,
    "hospitals": 4,
    "model": {"kind": "logistic"},
    "training": {"epochs": 1, "learning_rate": 1e-05},
    "signature": "Ed25519",
}
TEXT = "scenario: small\nrounds: 1\nhospitals: 4\nmodel: {kind: logistic}\nsignature: Ed25519\n"


@pytest.fixture(autouse=True)
def _folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def test_a_scenario_is_given_as_keys_text_or_a_file_and_a_cell_runs_twice() -> None:
    Path("mine.yaml").write_text(TEXT)
    found = [tclearn.run(source) for source in (SMALL, TEXT, "mine.yaml", Path("mine.yaml"))]
    assert [run.path.as_posix() for run in found] == [
        "runs/small",
        "runs/small-2",
        "runs/small-3",
        "runs/small-4",
    ]
    assert found[0].scenario.training.learning_rate == 1e-05
    assert found[1].facts.chain_head == found[2].facts.chain_head


def test_a_taken_folder_stays_and_the_next_is_named(capfd: pytest.CaptureFixture[str]) -> None:
    first = tclearn.run(SMALL, "kept")
    second = tclearn.run(SMALL, "kept", settings={"rounds": np.int64(2)})
    assert capfd.readouterr().err == "tclearn: kept already exists; this run is in kept-2\n"
    assert (first.facts.accepted, second.facts.accepted) == (1, 2)
    assert tclearn.load_run("kept").summary == first.summary


def test_settings_are_keys_and_values_or_words() -> None:
    by_key = tclearn.run(SMALL, settings={"training.epochs": 2, "faults": []}, seed=3)
    by_word = tclearn.run(SMALL, settings=["training.epochs=2", "faults=[]"], seed=3)
    assert by_key.scenario.training.epochs == 2
    assert by_key.facts.chain_head == by_word.facts.chain_head


def test_a_frame_is_learned_from_and_kept_beside_its_run() -> None:
    marker = np.linspace(-1, 1, 200)
    frame = pd.DataFrame({"marker": marker, "ill": marker + np.resize([-0.5, 0.5], 200) > 0})
    for name in ("runs/small", "runs/small-2"):
        run = tclearn.run(SMALL, data=frame, label="ill", patient="each-row")
        assert (run.path.as_posix(), Path(f"{name}.csv").is_file()) == (name, True)
    assert run.summary["repeat"] == "tclearn run scenario.yaml"


def test_scores_are_fractions_and_times_seconds_beside_the_columns_that_were_there() -> None:
    rounds = tclearn.run(SMALL).rounds
    assert rounds["global_score_fraction"][0] == rounds["global_score"][0] / 1_000_000
    assert rounds["decided_s"][0] == rounds["decided_us"][0] / 1_000_000
    assert rounds["global_score_fraction"].isna().tolist() == [False, True]


def test_the_test_score_is_a_fraction_or_none():
    run = tclearn.run(SMALL)
    is_right = run.predictions["label"] == run.predictions["predicted"]
    assert run.test_score_fraction == pytest.approx(is_right.mean(), abs=1e-6)
    assert RunResult(run.path, {}, replace(run.facts, test_score=None)).test_score_fraction is None


def test_results_print_a_table_in_which_text_stays_text() -> None:
    run = tclearn.run(SMALL)
    assert "agreement       held" in repr(run)
    odd = RunResult(run.path, {}, replace(run.facts, reason="<b>$x$</b>\x1b[2J"))
    assert "&lt;b&gt;&#36;x&#36;&lt;/b&gt;\\x1b[2J" in odd._repr_html_()
    assert "\x1b" not in repr(odd)
    audit, other = tclearn.audit(run), tclearn.run(SMALL)
    assert repr(audit).startswith("Audit, level L3: VALID")
    assert "models accepted" in repr(tclearn.compare(run, other.path))
    assert '<table id="table-design">' in tclearn.compare(run, other)._repr_html_()
    assert "quorum" in repr(tclearn.quorums(SMALL))


def test_an_audit_and_a_replay_are_true_only_if_they_pass() -> None:
    run = tclearn.run(SMALL)
    assert tclearn.audit(run)
    assert tclearn.replay(run)
    segment = run.path / "ledger" / "hospital-1" / "00000000.seg"
    whole = segment.read_bytes()
    segment.write_bytes(whole[:200] + bytes([whole[200] ^ 1]) + whole[201:])
    damaged = tclearn.audit(run)
    assert (damaged.exit_status, bool(damaged)) == (1, False)
    assert not tclearn.replay(run)
    assert not replace(damaged, judgement=Judgement.INCOMPLETE)


def test_what_a_user_can_mend_is_a_tclearn_error() -> None:
    for source in ("no-such", {"rounds": 0}, "scenario: x\nround: 3\n", {"rounds": object()}):
        with pytest.raises(tclearn.Error):
            tclearn.run(source)  # type: ignore[arg-type]
    with pytest.raises(tclearn.StoreError):
        tclearn.audit("nowhere")
    assert issubclass(tclearn.DataError, tclearn.Error)
    assert tclearn.__version__


def test_a_run_can_be_started_from_any_thread() -> None:
    found: list[str] = []
    thread = threading.Thread(target=lambda: found.append(tclearn.run(SMALL).status))
    thread.start()
    thread.join()
    assert found == ["finished"]


def test_the_trained_model_takes_patients_as_they_were_measured() -> None:
    rng = np.random.default_rng(1)
    marker = rng.normal(50, 10, 400)
    frame = pd.DataFrame(
        {
            "marker": np.where(rng.random(400) < 0.1, np.nan, marker),
            "pain": np.where(marker > 55, "strong", "mild"),
            "smoker": rng.random(400) < 0.5,
            "ill": np.where(marker > 50, "yes", "no"),
        }
    )
    settings = {"rounds": 3, "data.test_fraction": "20 %", "training.learning_rate": 0.1}
    settings["data.confirmed"] = "marker"
    run = tclearn.run(SMALL, data=frame, label="ill", patient="each-row", settings=settings)
    model = run.model()
    assert isinstance(model, torch.nn.Module)
    found = model(model.tensor(frame)).argmax(1).numpy()
    assert torch.equal(model.predict(frame.iloc[:, ::-1]), model.predict(model.tensor(frame)))
    told = np.array(model.classes)[found]
    assert (told == frame["ill"]).mean() > 0.75
    cohort = split_cohort(run.scenario)
    ready = model.model(torch.tensor(cohort.test_set.features)).argmax(1).numpy()
    assert (ready == cohort.test_set.labels).mean() == pytest.approx(
        run.summary["test_score"]["coalition"] / 1e6, abs=1e-6
    )
    with pytest.raises(tclearn.DataError, match="no column 'marker'"):
        model.tensor(frame.drop(columns="marker"))


def test_a_packed_run_is_audited_replayed_and_reported_as_by_the_commands() -> None:
    run = tclearn.run(SMALL)
    archive = tclearn.pack(run).path
    audit = tclearn.audit(archive, level="L5", anchor=run.anchor, tolerance=0.001)
    assert "VALID within a tolerance of 0.1 %" in str(audit)
    assert audit.replayed["trainings"] == 1
    assert str(tclearn.replay(archive)).splitlines()[-1].startswith("same: ")
    assert "Audit: VALID" in tclearn.report(archive).read_text("utf-8")
    with pytest.raises(tclearn.Error, match="expected one of L0"):
        tclearn.audit(run, level=5)


def test_the_blocks_are_a_data_frame() -> None:
    run = tclearn.run(SMALL)
    assert list(run.blocks["type"]) == ["genesis", "accepted", "end"]
    assert run.blocks["core_hash"].iloc[-1] == run.facts.chain_head
