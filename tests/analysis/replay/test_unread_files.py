"""A file that cannot be read counts neither as checked nor as absent."""

import json
import os
import shutil
from pathlib import Path

import pytest

import tclearn
from tclearn.ledger.errors import StoreError
from tclearn.ledger.storage.blobs import BLOB_SIZE_MAX
from tclearn.ledger.storage.segments import CHECKPOINTS_FOLDER, GUARD_FILES
from tclearn.simulation.runs.summary_parts.performance import PREDICTIONS_FILE, SCORES_FILE
from tests.support.places import ROOT
from tests.support.systems import needs_links

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    scenario = ROOT / "tests/cases/audit/unread-table-called-checked.yaml"
    return tclearn.run(scenario, tmp_path_factory.mktemp("unread") / "run", workers=1).path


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
    summary = json.loads((run / "run.json").read_bytes())
    (run / "run.json").write_text(json.dumps(summary | {"performance": "perfect"}))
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
