"""What a power failure leaves of a run, and what the audit says about it."""

import json
import os
import shutil
from pathlib import Path

import pytest

from tclearn import system
from tclearn.ledger.audit import AuditOptions, Judgement, audit_run
from tclearn.ledger.storage import segments
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.state import replica
from tclearn.simulation.engine import resume_point
from tclearn.simulation.runs.reading.anchoring import build_anchor
from tclearn.simulation.runs.writing.running import run
from tests.support.interruption import resume, run_with_copy

pytestmark = pytest.mark.slow

SMALL = ("hospitals=4", "signature=Ed25519", "model={kind: logistic}", "training.epochs=1")


def small(*settings):
    return load("fedavg", [*SMALL, "training.baselines=none", *settings])


@pytest.mark.skipif(not Path("/proc/self/fd").is_dir(), reason="names descriptors through /proc")
@pytest.mark.parametrize("promise", ["barrier.json", "run.json"])
def test_every_file_is_on_the_disk_before_a_run_says_so(tmp_path, monkeypatch, promise):
    flushed, unflushed, folder = set(), [], tmp_path / "run"

    def version(status):
        return status.st_ino, status.st_size, status.st_mtime_ns

    def fsync(descriptor):
        name = Path(f"/proc/self/fd/{descriptor}").readlink().name
        flushed.add(version(os.fstat(descriptor)))
        if name == f"{promise}.tmp":
            # A barrier has its own copy of the files beside the segments.
            needed = (
                path
                for path in folder.rglob("*")
                if path.is_file() and path.stat().st_size
                if promise == "run.json" or path.parent.parent.name != "ledger"
            )
            unflushed.append([path for path in needed if version(path.stat()) not in flushed])

    monkeypatch.setattr(system, "flush", fsync)
    monkeypatch.setattr(system, "flush_data", fsync)
    withdraw = "withdraw=[{patients: 5 %, from_round: 2}]"
    run(small("rounds=4", "ledger.barrier_every=3", withdraw), folder)
    assert len([*folder.glob("hospitals/*/records.json"), *folder.glob("metrics/*.csv")]) == 10
    assert unflushed[-1] == []


@pytest.fixture(scope="module")
def killed(tmp_path_factory):
    """A whole run, and its files as they were at height 7, three blocks after a barrier."""
    folder = tmp_path_factory.mktemp("killed")
    scenario = small("rounds=7", "ledger={barrier_every: 4, checkpoint_every: 1}")
    return run_with_copy(scenario, folder / "whole", folder / "cut", height=7), folder / "cut"


@pytest.fixture
def cut(killed, tmp_path):
    return shutil.copytree(killed[1], tmp_path / "cut")


def lose_blocks(cut, more_bytes=0):
    for name, size in json.loads((cut / "barrier.json").read_bytes())["segments"].items():
        os.truncate(cut / "ledger" / name, size - more_bytes)


def codes(report):
    return {each.code for each in report.findings}


def test_the_audit_names_the_remedy_for_blocks_lost_after_the_barrier(killed, cut):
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


def test_a_barrier_excuses_nothing_that_was_flushed(cut):
    lose_blocks(cut, more_bytes=1)
    assert "ROLLED_BACK" in codes(audit_run(cut))


def test_a_barrier_excuses_no_damage_before_it(cut):
    segment = cut / "ledger/hospital-1/00000000.seg"
    content = bytearray(segment.read_bytes())
    content[
        json.loads((cut / "barrier.json").read_bytes())["segments"]["hospital-1/00000000.seg"] - 9
    ] ^= 1
    segment.write_bytes(content)
    assert codes(audit_run(cut)) == {"BAD_CRC"}


def test_a_barrier_excuses_no_checkpoint_before_it(cut):
    (cut / "ledger/hospital-1/checkpoints/00000005.note").write_bytes(b"")
    assert codes(audit_run(cut)) == {"CHECKPOINT_MALFORMED"}


def test_a_barrier_excuses_nothing_against_an_anchor(killed, cut):
    lose_blocks(cut)
    report = audit_run(cut, AuditOptions(anchor=build_anchor(killed[0].path)))
    assert {each.level for each in report.findings if each.code == "ROLLED_BACK"} == {"L1", "LA"}


def test_a_barrier_excuses_nothing_in_a_finished_run(killed, cut):
    lose_blocks(cut)
    shutil.copy(killed[0].path / "run.json", cut)
    assert "ROLLED_BACK" in codes(audit_run(cut))


def test_without_a_barrier_the_audit_says_to_run_again(cut):
    lose_blocks(cut)
    (cut / "barrier.json").unlink()
    report = audit_run(cut)
    assert codes(report) == {"ROLLED_BACK"}
    assert any("run it again" in each for each in report.not_ruled_out)


def test_a_barrier_reads_and_writes_as_much_at_every_height(tmp_path, monkeypatch):
    work = [0]

    def count(module, name):
        function = getattr(module, name)

        def counted(*arguments, **keywords):
            work[-1] += 1
            return function(*arguments, **keywords)

        monkeypatch.setattr(module, name, counted)

    count(replica, "decode_block")
    count(resume_point, "replace_file")
    for name in ("read_frames", "_is_checkpoint"):
        count(segments, name)
    scenario = small(
        "rounds=12",
        "ledger={barrier_every: 2, checkpoint_every: 1}",
        "notices=[{kind: rotate, hospital: hospital-2, from_round: 2}]",
    )
    run(scenario, tmp_path, lambda row: work.append(0) if row.height % 2 else None)
    assert work[3] == work[6] > 0, work
