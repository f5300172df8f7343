"""A study keeps copies of its input files, and opens without the originals."""

import shutil
import tarfile

import pytest

from tests.support.places import ROOT
from tests.support.program import tclearn

pytestmark = pytest.mark.slow

RELEASE = ROOT / "tests" / "releases" / "v0.5.0" / "files.tar.xz"
STUDY = """
study: small
scenario: {rounds: 1, hospitals: 4, costs: costs.yaml}
calibration: calibration.yaml
sweep:
  machine: {usual: {rounds: 2}, other: {costs: other/Costs.yaml}}
question: {kind: mean, of: latency_us}
replications: 2
"""


def study(folder, *words, status=0):
    done = tclearn("study", *words, cwd=folder)
    assert done.returncode == status, done.stderr
    return done


@pytest.fixture
def project(tmp_path, without_workers):
    if not RELEASE.exists():
        pytest.skip("a source distribution has no records")
    folder = tmp_path / "project"
    (folder / "other").mkdir(parents=True)
    with tarfile.open(RELEASE) as archive:
        for member in archive:
            if member.name.removeprefix("./") in ("costs.yaml", "calibration.yaml"):
                (folder / member.name).write_bytes(archive.extractfile(member).read())
    slower = (folder / "costs.yaml").read_text("utf-8").replace("sign_ns: ", "sign_ns: 1")
    (folder / "other" / "Costs.yaml").write_text(slower, "utf-8")
    (folder / "study.yaml").write_text(STUDY, "utf-8")
    study(folder, "study.yaml", "--out", "S", "--workers", "1")
    return folder


def read_cells(folder):
    return {file.stem: file.read_bytes() for file in (folder / "cells").iterdir()}


def test_a_moved_study_is_shown_repeated_and_revised_without_the_originals(project, tmp_path):
    moved = (project / "S").rename(tmp_path / "S")
    shutil.rmtree(project)
    assert len({file.name.lower() for file in (moved / "inputs").iterdir()}) == 3
    cells = read_cells(moved)
    study(tmp_path, "S", "--show", max(cells), "0")
    repeat = "S/study.yaml", "--workers", "1"
    study(tmp_path, *repeat, "--out", "again")
    assert read_cells(tmp_path / "again") == cells
    study(tmp_path, *repeat, "--out", "S", "--resume", "--set", "replications=3")
    for folder in ("S", "S/earlier/1"):
        study(tmp_path, folder, "--show", max(cells), "0")


def test_the_path_of_a_copy_is_no_difference_between_two_studies(project):
    (project / "calibration.yaml").write_text(
        (project / "calibration.yaml").read_text("utf-8").replace("500000", "400000"), "utf-8"
    )
    refused = study(project, "study.yaml", "--out", "S", "--resume", "--workers", "1", status=2)
    assert "one of its input files differs" in refused.stderr
