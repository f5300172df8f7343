"""A run that was stopped goes on and says in the end what it would have said without the stop."""

import json
import shutil
from contextlib import nullcontext
from pathlib import Path
from typing import Any

import pytest

import tclearn
from tclearn.config.errors import ScenarioError
from tclearn.fl.validation import validate
from tclearn.ledger.audit import AuditOptions, Judgement, audit_run
from tclearn.ledger.errors import StoreError
from tclearn.loading.scenario import library, load
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary import read_summary
from tclearn.simulation.runs.writing.running import run
from tests.support.campaign import CAMPAIGN
from tests.support.interruption import After, resume, run_with_copy, stopped_after
from tests.support.library_runs import SHORT_FORMS

pytestmark = pytest.mark.slow

CHEAPER = ("signature=Ed25519", "training.baselines=none")
"""Signatures and baselines are resumed alike in all scenarios, so only a few keep their own."""
LATE_BARRIER = ("rounds=6", *CHEAPER, "ledger={barrier_every: 4, checkpoint_every: 1}")
SETTINGS = ("rounds=4", "screening.patients=10", "signature=Ed25519", "ledger.barrier_every=2")
OF_CHANCE = frozenset({"worst_error", "costs"})
"""What encryption makes of chance, and processor time."""


def said(result: RunResult) -> dict[str, Any]:
    """What is to be equal; when it was started and stopped is not."""
    found = {**result.summary}
    screening = {key: each for key, each in found["screening"].items() if key not in OF_CHANCE}
    screening["arithmetic"] = screening["arithmetic"] | {"precision_bits": None}  # of worst_error
    return {**found, "screening": screening, "started": None, "resumed_at": None}


def test_a_resumed_screening_says_what_an_unbroken_one_says(tmp_path: Path) -> None:
    scenario = load("screening", SETTINGS)
    whole = run(scenario, tmp_path / "whole")
    stopped = stopped_after(tmp_path / "cut", scenario, events=700)
    assert (stopped.status, stopped.stopped_by, stopped.facts.screening) == (
        "interrupted",
        15,
        None,
    )
    resumed = resume(tmp_path / "cut")
    assert said(resumed) == said(whole)
    assert read_summary(tmp_path / "cut") == resumed.facts
    assert resumed.facts.resumed_at == (2,)


def read_files(folder: Path) -> dict[Path, bytes]:
    return {each: each.read_bytes() for each in folder.rglob("*") if each.is_file()}


@pytest.fixture(scope="module")
def selecting(tmp_path_factory) -> Path:
    """A run with selection in `whole`, and in `cut` what a kill after its poisoning would leave."""
    folder = tmp_path_factory.mktemp("selecting")
    settings = (
        *("rounds=5", "hospitals=4", "signature=Ed25519", "ledger.barrier_every=2"),
        *("model={kind: logistic}", "training.baselines=none", "selection={}"),
        "faults=[{kind: poison, hospital: last, attack: sign-flip, factor: 3, until_round: 2}]",
    )
    run_with_copy(load("fedavg", settings), folder / "whole", folder / "cut", height=5)
    return folder


def test_a_resumed_run_counts_the_updates_of_all_its_rounds(selecting, tmp_path):
    cut = shutil.copytree(selecting / "cut", tmp_path / "cut")
    (cut / "metrics").mkdir()
    (cut / "metrics" / "mine.csv").touch()
    resumed, whole = resume(cut), tclearn.load_run(selecting / "whole")
    assert resumed.facts.resumed_at == (4,)
    assert resumed.facts.selection == whole.facts.selection
    assert resumed.updates.equals(whole.updates)
    assert (cut / "metrics" / "mine.csv").exists()
    assert tclearn.replay(cut).exit_status == 0


def test_a_signal_while_blocks_are_repeated_changes_nothing(selecting, tmp_path):
    cut = shutil.copytree(selecting / "cut", tmp_path / "cut")
    files = read_files(cut)
    stopped = resume(cut, stopping=lambda: nullcontext(After(3)))
    assert (stopped.status, stopped.stopped_by) == ("interrupted", 15)
    assert read_files(cut) == files


@pytest.mark.parametrize("name", ["trace.jsonl", "barrier/updates-2.json"])
def test_a_resumption_that_lacks_a_file_changes_nothing(selecting, tmp_path, name):
    cut = shutil.copytree(selecting / "cut", tmp_path / "cut")
    (cut / name).write_bytes(b"")
    files = read_files(cut)
    with pytest.raises(StoreError, match="the run is unchanged"):
        resume(cut)
    assert read_files(cut) == files


@pytest.fixture(scope="module")
def past_barrier(tmp_path_factory) -> Path:
    """A run that was stopped after it had written beyond its barrier at height 4."""
    folder = tmp_path_factory.mktemp("past-barrier")
    return stopped_after(folder / "cut", load("honest", LATE_BARRIER), events=2400).path


def test_a_resumed_run_stops_before_it_contradicts_a_discarded_block(
    past_barrier, tmp_path, monkeypatch
):
    """Somebody may hold a copy of the discarded block."""
    cut = shutil.copytree(past_barrier, tmp_path / "cut")
    kept = shutil.copytree(cut / "ledger" / "hospital-1", tmp_path / "kept" / "hospital-1")
    files = read_files(cut)
    with monkeypatch.context() as patch:  # as an upgrade might
        patch.setattr(validate, "min_global_score", lambda *_: 1)
        for _ in range(2):
            with pytest.raises(StoreError, match="computes a different block at height 5"):
                resume(cut)
    assert read_files(cut) == files
    assert resume(cut).status == "finished"
    assert audit_run(cut, AuditOptions(copies=(kept,))).findings == ()
    assert not (cut / "barrier").exists()


def test_a_run_is_resumed_after_a_power_failure_that_spoiled_its_last_writes(
    past_barrier: Path, tmp_path: Path
) -> None:
    whole = run(load("honest", LATE_BARRIER), tmp_path / "whole")
    shutil.copytree(past_barrier, tmp_path / "cut")
    flushed = json.loads((tmp_path / "cut" / "barrier.json").read_bytes())["segments"]
    for name, size in flushed.items():
        segment = tmp_path / "cut" / "ledger" / name
        content = segment.read_bytes()
        assert len(content) > size + 100
        segment.write_bytes(content[:size] + bytes(100) + content[size + 100 :])
        for note in ("checkpoint", "checkpoints/00000006.note"):
            (segment.parent / note).write_bytes(b"")
    resumed = resume(tmp_path / "cut").facts
    assert (resumed.chain_head, resumed.trace_digest) == (
        whole.facts.chain_head,
        whole.facts.trace_digest,
    )
    assert tclearn.audit(tmp_path / "cut").judgement is Judgement.VALID


def test_a_resume_that_fails_says_so_and_can_be_tried_again(tmp_path: Path) -> None:
    settings = ("rounds=4", "faults=[]", *CHEAPER, "ledger.barrier_every=2")
    stopped_after(tmp_path, load("quickstart", settings), events=900)
    metrics = tmp_path / "metrics"
    for table in metrics.iterdir():
        table.unlink()
    metrics.rmdir()
    metrics.write_text("in the way")
    with pytest.raises(StoreError, match="cannot write the tables"):
        resume(tmp_path)
    failed = read_summary(tmp_path)
    assert (failed.status, failed.reason is not None) == ("failed", True)
    metrics.unlink()
    assert resume(tmp_path).status == "finished"


def test_a_run_that_was_stopped_before_its_first_barrier_has_to_begin_anew(tmp_path, monkeypatch):
    settings = ("rounds=4", "faults=[]", *CHEAPER, "ledger.barrier_every=2")
    stopped_after(tmp_path, load("quickstart", settings), events=100)
    # Installing the version that began it would not help, so that must not be the advice.
    monkeypatch.setattr("tclearn.simulation.runs.writing.resuming.written_by", lambda *_: False)
    with pytest.raises(StoreError, match="stopped before its first resume point; run it again"):
        resume(tmp_path)
    assert read_summary(tmp_path).status == "interrupted"


QUICK = ("masked-round", "masked-cheat", "consent-withdrawn", "selection")
REPETITIVE = (
    *("fedavg", "honest", "masked-colluders", "private", "scp-hierarchical", "scp-honest"),
    *("screening", "segmentation", "selection", "survival", "member-leaves", "norm-proof"),
)
"""Scenarios that schedule nothing after their third round."""
SHORTER = {
    **dict.fromkeys(REPETITIVE, ("rounds=3", *CHEAPER)),
    **SHORT_FORMS,
    "arrivals": ("rounds=7", *CHEAPER),
    "consent-withdrawn": (
        *("rounds=4", "training.epochs=1"),
        *("notices.0.from_round=1", "notices.1.from_round=3"),
    ),
    "masked-cheat": ("rounds=2", "faults.0.from_round=1", *CHEAPER),
    "masked-round": ("rounds=2", *CHEAPER),
    "one-stops-all": ("rounds=6", *CHEAPER),
    "scanners": ("rounds=3", *CHEAPER),
}
"""Barriers change a run's times and hashes, so a scenario's shared run is no reference here."""


@pytest.mark.campaign
@pytest.mark.parametrize("name", [each.name for each in library()] if CAMPAIGN else QUICK)
def test_a_scenario_of_the_library_is_resumed_to_the_same_end(tmp_path: Path, name: str) -> None:
    try:
        scenario = load(name, [*SHORTER.get(name, CHEAPER), "ledger.barrier_every=2"])
    except ScenarioError as error:
        if "cannot have resume points" not in str(error):
            raise
        pytest.skip("it cannot have barriers")
    whole = run_with_copy(scenario, tmp_path / "whole", tmp_path / "cut", height=3).facts
    if not (tmp_path / "cut" / "barrier.json").exists():
        pytest.skip("it stops before its first barrier")
    resumed = resume(tmp_path / "cut").facts
    assert resumed.resumed_at == (2,)
    assert (resumed.replicas, resumed.trace_digest) == (whole.replicas, whole.trace_digest)
    verdicts = [
        {key: one.verdict for key, one in each.verdicts.items()} for each in (resumed, whole)
    ]
    assert verdicts[0] == verdicts[1]
    assert tclearn.replay(tmp_path / "cut").differences == ()


def test_a_run_with_downlinks_and_tcp_resumes_with_the_same_trace(tmp_path):
    settings = (
        *("rounds=5", "hospitals=4", "model=logistic", "ledger.barrier_every=2", *CHEAPER),
        "network={uplink: 2 Mbit/s, downlink: 1 Mbit/s, tcp: true}",
        "faults=[{kind: crash, hospital: 4, at: 300 ms, recover: 2 s}]",
    )
    whole, cut = tmp_path / "whole", tmp_path / "cut"
    run_with_copy(load("fedavg", settings), whole, cut, height=3)
    assert resume(cut).facts.resumed_at == (2,)
    assert (cut / "trace.jsonl").read_bytes() == (whole / "trace.jsonl").read_bytes()
