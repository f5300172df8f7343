"""What a power failure leaves of a run, and what the audit says about it."""

import os
import random
import shutil
from pathlib import Path

import pytest

from tclearn import system
from tclearn.ledger.audit import AuditOptions, Judgement, audit_run
from tclearn.ledger.storage import segments
from tclearn.loading.scenario import load
from tclearn.simulation.runs.reading.anchoring import build_anchor
from tclearn.simulation.runs.reading.sharing import share_run
from tclearn.simulation.runs.writing.running import run
from tests.support.campaign import CAMPAIGN
from tests.support.interruption import resume, run_with_copy

pytestmark = pytest.mark.slow

SMALL = ("hospitals=4", "signature=Ed25519", "model={kind: logistic}", "training.epochs=1")


def small(*settings):
    return load("fedavg", [*SMALL, "training.baselines=none", *settings])


@pytest.mark.skipif(not Path("/proc/self/fd").is_dir(), reason="names descriptors through /proc")
@pytest.mark.parametrize("promise", ["genesis", "run.json"])
def test_every_file_is_on_the_disk_before_a_run_says_so(tmp_path, monkeypatch, promise):
    flushed, unflushed, folder = set(), [], tmp_path / "run"

    def version(status):
        return status.st_ino, status.st_size, status.st_mtime_ns

    def fsync(descriptor):
        name = Path(f"/proc/self/fd/{descriptor}").readlink().name
        flushed.add(version(os.fstat(descriptor)))
        if name == f"{promise}.tmp":
            needed = (
                path
                for path in folder.rglob("*")
                if path.is_file() and path.stat().st_size
                if "unfinished" not in path.parts or path.name == "genesis"
            )
            unflushed.append([path for path in needed if version(path.stat()) not in flushed])

    monkeypatch.setattr(system, "flush", fsync)
    monkeypatch.setattr(system, "flush_data", fsync)
    withdraw = "withdraw=[{patients: 5 %, from_round: 2}]"
    run(small("rounds=4", withdraw), folder)
    assert len([*folder.glob("hospitals/*/records.json"), *folder.glob("metrics/*.csv")]) == 10
    assert unflushed[-1] == []


@pytest.fixture(scope="module")
def killed(tmp_path_factory):
    """A whole run, and its files as they were at height 7."""
    folder = tmp_path_factory.mktemp("killed")
    scenario = small("rounds=7", "ledger={checkpoint_every: 1}")
    return run_with_copy(scenario, folder / "whole", folder / "cut", height=7), folder / "cut"


@pytest.fixture
def cut(killed, tmp_path):
    return shutil.copytree(killed[1], tmp_path / "cut")


def lose_blocks(cut):
    for segment in cut.glob("ledger/*/*.seg"):
        os.truncate(segment, [*segments.read_records(segment.parent)][5].offset)


def codes(report):
    return {each.code for each in report.findings}


def test_the_audit_names_the_remedy_for_lost_blocks(killed, cut):
    lose_blocks(cut)
    (cut / "ledger/hospital-2/checkpoint").write_bytes(b"")
    (cut / "ledger/hospital-3/signstate").write_bytes(bytes(200))
    report = audit_run(cut)
    assert (report.judgement, report.findings) == (Judgement.INCOMPLETE, ())
    assert any("--resume` repairs" in each for each in report.not_ruled_out)
    assert resume(cut).facts.chain_head == killed[0].facts.chain_head
    assert audit_run(cut).judgement is Judgement.VALID
    names = [
        sorted(path.relative_to(each) for path in each.rglob("*.note"))
        for each in (cut, killed[0].path)
    ]
    assert names[0] == names[1]


@pytest.mark.parametrize(
    "vouch",
    [build_anchor, lambda run: share_run(run, run.with_name("copy"))],
    ids=["anchor", "share"],
)
def test_anchored_and_shared_blocks_cannot_be_lost(cut, monkeypatch, vouch):
    flushed = set()
    monkeypatch.setattr(
        system, "flush", lambda descriptor: flushed.add(os.fstat(descriptor).st_ino)
    )
    vouch(cut)
    assert [path.stat().st_ino in flushed for path in cut.glob("ledger/*/*.seg")] == [True] * 4


def test_nothing_is_excused_against_an_anchor(killed, cut):
    lose_blocks(cut)
    report = audit_run(cut, AuditOptions(anchor=build_anchor(killed[0].path)))
    assert {each.level for each in report.findings if each.code == "ROLLED_BACK"} == {"L1", "LA"}


def test_nothing_is_excused_in_a_finished_run(killed, cut):
    lose_blocks(cut)
    shutil.copy(killed[0].path / "run.json", cut)
    assert "ROLLED_BACK" in codes(audit_run(cut))


def test_for_an_older_run_without_a_resume_point_the_audit_says_to_run_again(cut):
    lose_blocks(cut)
    shutil.rmtree(cut / "unfinished")
    report = audit_run(cut)
    assert codes(report) == {"ROLLED_BACK"}
    assert any("run it again" in each for each in report.not_ruled_out)


@pytest.mark.campaign
@pytest.mark.parametrize("seed", range(40 if CAMPAIGN else 2))
def test_any_unflushed_file_may_be_cut_or_zeroed(killed, cut, seed):
    rng = random.Random(seed)
    files = [*cut.glob("ledger/**/*"), *cut.glob("unfinished/work/*"), cut / "trace.jsonl"]
    genesis_bytes = (cut / "unfinished" / "genesis").stat().st_size
    for file in sorted(filter(Path.is_file, files)):
        content = file.read_bytes()
        start = rng.randint(genesis_bytes if file.suffix == ".seg" else 0, len(content))
        hole = content[:start] + bytes(len(content[start : start + 512])) + content[start + 512 :]
        damages = (
            (b"", bytes(len(content))) if "checkpoint" in str(file) else (content[:start], hole)
        )
        file.write_bytes(rng.choice((content, *damages)))
    report = audit_run(cut)
    assert (report.exit_status, report.findings) == (3, ())
    assert resume(cut).facts.trace_digest == killed[0].facts.trace_digest
    assert audit_run(cut).judgement is Judgement.VALID
