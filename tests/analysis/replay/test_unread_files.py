"""A file that cannot be read counts neither as checked nor as absent."""

import errno
import json
import os
import shutil
from pathlib import Path
from unittest.mock import patch

import pytest

import tclearn
from tclearn.ledger.errors import StoreError
from tclearn.ledger.storage.blobs import BLOB_SIZE_MAX
from tclearn.ledger.storage.segments import CHECKPOINTS_FOLDER, GUARD_FILES
from tclearn.simulation.runs.summary_parts.performance import PREDICTIONS_FILE, SCORES_FILE
from tests.support.auditors import denied
from tests.support.damage import remove_checkpoints
from tests.support.places import ROOT
from tests.support.program import summary
from tests.support.systems import needs_links

pytestmark = pytest.mark.slow

SCENARIO = ROOT / "tests/cases/audit/unread-table-called-checked.yaml"


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    return tclearn.run(SCENARIO, tmp_path_factory.mktemp("unread") / "run", workers=1).path


@pytest.fixture
def run(original, tmp_path):
    return shutil.copytree(original, tmp_path / "run")


def pad(file):
    os.truncate(file, BLOB_SIZE_MAX + 1)


def replace_by_folder(file):
    file.unlink()
    file.mkdir()


@pytest.mark.parametrize(
    ("name", "spoil", "verdict"),
    [
        (PREDICTIONS_FILE, pad, "INCOMPLETE"),
        (SCORES_FILE, replace_by_folder, "INCOMPLETE"),
        (PREDICTIONS_FILE, Path.unlink, "VALID"),
    ],
)
def test_an_unread_table_is_not_called_checked(run, name, spoil, verdict):
    spoil(run / name)
    report = tclearn.audit(run, level="L4")
    assert report.judgement == verdict
    assert "test scores and predictions" not in " ".join(report.not_ruled_out)


def test_unreadable_scores_in_the_summary_leave_the_audit_incomplete(run):
    (run / "run.json").write_text(json.dumps(summary(run) | {"performance": "perfect"}))
    assert tclearn.audit(run, level="L4").judgement == "INCOMPLETE"


def test_a_copy_does_not_leave_out_unreadable_evidence(run, tmp_path):
    (run / "evidence" / "fault.cbor").mkdir(parents=True)
    with pytest.raises(StoreError, match=r"fault\.cbor"):
        tclearn.share(run, tmp_path / "copy")


def replace_by_link(path):
    path.symlink_to("nowhere")


@needs_links
@pytest.mark.parametrize(
    ("name", "spoil", "level", "verdict"),
    [
        ("run.json", replace_by_link, "L3", "INVALID"),
        (SCORES_FILE, replace_by_link, "L4", "INCOMPLETE"),
        (Path(SCORES_FILE).parts[0], replace_by_link, "L4", "INCOMPLETE"),
        ("evidence", replace_by_link, "L3", "INCOMPLETE"),
        ("evidence", Path.touch, "L3", "INCOMPLETE"),
        (f"ledger/hospital-1/{CHECKPOINTS_FOLDER}", Path.touch, "L3", "INVALID"),
        (f"ledger/hospital-1/{GUARD_FILES[0]}", replace_by_link, "L3", "INVALID"),
    ],
)
def test_something_else_under_a_name_is_not_absent(run, tmp_path, name, spoil, level, verdict):
    if (run / name).exists():
        (run / name).rename(tmp_path / "aside")
    spoil(run / name)
    assert tclearn.audit(run, level=level).judgement == verdict


def empty(folder):
    shutil.rmtree(folder)
    folder.mkdir()


@pytest.mark.parametrize(("spoil", "status"), [(empty, 1), (remove_checkpoints, 3)])
def test_a_replay_misses_the_files_of_a_replica(run, spoil, status):
    spoil(run / "ledger/hospital-1")
    assert tclearn.replay(run).exit_status == status


def test_a_replay_misses_single_updates(tmp_path):
    scenario = SCENARIO.read_text("utf-8") + "combination: {rules: [median]}\n"
    run = tclearn.run(scenario, tmp_path / "run").path
    tclearn.share(run, tmp_path / "public")
    (run / "blobs").rename(tmp_path / "aside")
    (tmp_path / "public/blobs").rename(run / "blobs")
    assert tclearn.replay(run).exit_status == 3


def test_a_replay_finds_that_an_interrupted_run_has_scored_an_unknown_head(run):
    edits = {"status": "interrupted", "performance": None, "chain_head": "00" * 32}
    (run / "run.json").write_text(json.dumps(summary(run) | edits))
    assert tclearn.replay(run).exit_status == 1


@pytest.mark.parametrize("name", ["blobs", "trace.jsonl"])
def test_a_missing_permission_does_not_end_a_recomputation(run, name):
    with denied([run / name]):
        assert tclearn.audit(run, level="L5").exit_status == 3
        assert tclearn.replay(run).exit_status == 3


def test_a_copy_does_not_leave_out_closed_models(run, tmp_path):
    with denied([run / "blobs"]), pytest.raises(StoreError):
        tclearn.share(run, tmp_path / "copy")


@needs_links
def test_a_replica_behind_a_closed_folder_is_not_missing(run, tmp_path):
    replica, closed = run / "ledger/hospital-1", tmp_path / "closed"
    closed.mkdir()
    replica.symlink_to(replica.rename(closed / replica.name))
    stat = os.stat

    def follow(path, **options):
        if path == replica or path == str(replica):
            raise PermissionError(errno.EACCES, os.strerror(errno.EACCES), str(path))
        return stat(path, **options)

    with patch("os.stat", follow), pytest.raises(StoreError):
        tclearn.audit(run)
