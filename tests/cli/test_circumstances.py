"""The machine, account and tools of an auditor, or of whoever resumes a run, change no verdict."""

import errno
import json
import os
import shutil
from dataclasses import replace
from itertools import count
from unittest.mock import patch

import pytest

import tclearn
from tclearn.config.provenance import provenance
from tclearn.crypto.keys.providers import liboqs
from tclearn.ledger.audit import audit_run, replica
from tclearn.ledger.errors import MachineError, StoreError
from tclearn.loading.scenario import parse
from tclearn.simulation.runs.reading import anchoring, inputs
from tclearn.simulation.runs.stored.walk import walk
from tclearn.simulation.runs.writing import measuring, running
from tests.support import program
from tests.support.auditors import audit, denied, list_private
from tests.support.interruption import resume, run_with_copy
from tests.support.program import called, summary

pytestmark = pytest.mark.slow

SMALL = """
scenario: small
rounds: 3
hospitals: 4
model: logistic
signature: Ed25519
training: {epochs: 1, baselines: none}
"""
SHORT = ("rounds=1",)


@pytest.fixture(scope="module")
def honest(tmp_path_factory):
    return tclearn.run(SMALL, tmp_path_factory.mktemp("honest") / "run", settings=SHORT).path


def fail_once(name, number):
    """Let one call of a function of `os` find no free file handle."""
    function = getattr(os, name)
    calls = count()

    def failing(path, *arguments, **options):
        if next(calls) == number:
            raise OSError(errno.EMFILE, os.strerror(errno.EMFILE), str(path))
        return function(path, *arguments, **options)

    return patch.object(os, name, failing)


@pytest.mark.parametrize("name", ["open", "listdir", "scandir"])
def test_a_lack_of_file_handles_is_no_finding_at_any_moment(honest, name):
    with patch.object(os, name, wraps=getattr(os, name)) as counted:
        audit_run(honest)
    for number in range(counted.call_count):
        try:
            with fail_once(name, number):
                outcome = audit_run(honest).findings
        except (MachineError, StoreError, OSError) as error:
            outcome = str(error)
        assert outcome == () or os.strerror(errno.EMFILE) in outcome, number


def test_a_closed_file_of_the_auditor_is_no_damage(honest, tmp_path):
    error = PermissionError(errno.EACCES, "closed", str(tmp_path))
    with patch.object(replica, "check_note", side_effect=error):
        assert called("audit", str(honest))[0] == 2


def test_a_closed_home_folder_holds_no_library(tmp_path):
    without_folder = liboqs._is_installed(tmp_path / "_oqs")
    with denied([tmp_path]):
        assert liboqs._is_installed(tmp_path / "_oqs") == without_folder


def test_a_silent_hospital_leaves_the_audit_of_another_account_complete(tmp_path):
    silence = "faults=[{kind: silence, hospital: last}]"
    run = tclearn.run(SMALL, tmp_path / "run", settings=[*SHORT, silence]).path
    with denied(list_private(run)):
        assert audit(run)[0] == 0


def test_a_conflict_copy_is_passed_over_only_beside_its_original(honest, tmp_path):
    run = shutil.copytree(honest, tmp_path / "run")
    shutil.copytree(run / "ledger/hospital-2", run / "ledger/hospital-2-laptop")
    report = tclearn.audit(run, level="L5", anchor=honest.with_suffix(".anchor.json"))
    assert (report.exit_status, report.passed_over) == (0, ("ledger/hospital-2-laptop",))
    shutil.rmtree(run / "ledger/hospital-2")
    report = tclearn.audit(run, level="L5", anchor=honest.with_suffix(".anchor.json"))
    assert (report.exit_status, report.renamed) == (0, {"hospital-2-laptop": "hospital-2"})
    assert tclearn.replay(run).exit_status == 0


def test_a_hospital_may_be_named_like_a_conflict_copy(tmp_path):
    names = "hospitals=[lyon, lyon-sud, nice, metz]"
    report = audit_run(tclearn.run(SMALL, tmp_path / "run", settings=[*SHORT, names]).path)
    assert (report.exit_status, len(report.replicas)) == (0, 4)


@pytest.mark.parametrize("flags", [(), ("--quiet",), ("--json",)])
def test_a_run_that_cannot_write_its_anchor_says_why(tmp_path, flags):
    (tmp_path / "small.yaml").write_text(SMALL)
    (tmp_path / "anchors").write_text("a file in the place of the folder")
    done = program.tclearn("run", "small.yaml", "--set", "rounds=1", *flags, cwd=tmp_path)
    assert done.returncode == 0
    assert f"no anchor was written: anchors: {os.strerror(errno.EEXIST)}" in done.stderr


def test_a_run_from_python_says_that_all_names_for_its_anchor_are_taken(tmp_path, capfd):
    (tmp_path / "run.anchor.json").write_text("of an earlier run")
    with patch.object(anchoring, "ANCHORS_MAX", 1):
        result = tclearn.run(SMALL, tmp_path / "run", settings=SHORT)
    assert result.anchor is None
    assert result.anchor_warning in capfd.readouterr().err


def test_a_whole_run_tells_git_to_keep_its_line_ends(honest):
    assert "* -text" in (honest / ".gitattributes").read_text().splitlines()


def test_the_anchor_of_a_shared_copy_survives_a_resumption_after_the_end_block(tmp_path):
    run, copy, anchor = (str(tmp_path / name) for name in ("run", "copy", "anchor.json"))
    failure = patch.object(measuring, "write_results", side_effect=StoreError("the disk is full"))
    with failure, pytest.raises(StoreError):
        tclearn.run(SMALL, run)
    called("share", run, "--out", copy)
    assert called("anchor", copy, "--out", anchor)[0] == 0
    resume(tmp_path / "run")
    assert audit(run, "--anchor", anchor)[0] == 0


def resume_elsewhere(folder, *settings):
    run_with_copy(parse(SMALL, "small.yaml", None, settings), folder / "whole", folder / "cut", 4)
    there = replace(provenance(), environment={**provenance().environment, "processor": "other"})
    with (
        patch.object(inputs, "provenance", lambda: there),
        patch.object(running, "provenance", lambda: there),
    ):
        return resume(folder / "cut")


def list_other_environment(run):
    return inputs.rebuild(run, next(walk(run / "ledger/hospital-1")).block, None).other_environment


def test_a_portable_run_resumes_elsewhere_and_records_it(tmp_path):
    resumed = resume_elsewhere(tmp_path)
    assert resumed.facts.chain_head == summary(tmp_path / "whole")["chain_head"]
    assert [environment["processor"] for environment in resumed.facts.resumed_in] == ["other"]
    assert len(list_other_environment(resumed.path)) == 1
    assert audit(resumed.path, "--level", "L5")[0] == 0


def test_a_run_in_float32_neither_resumes_elsewhere_nor_can_claim_it(tmp_path):
    with pytest.raises(StoreError, match="ENVIRONMENT_DIFFERS"):
        resume_elsewhere(tmp_path, "training.precision=float32")
    run = tmp_path / "whole"
    (run / "run.json").write_text(json.dumps(summary(run) | {"resumed_in": [{"torch": "0"}]}))
    assert list_other_environment(run) == ()
