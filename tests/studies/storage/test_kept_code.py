"""The folder of a study reproduces it, and results of custom code are reused only on request."""

import os
import shutil
from functools import partial
from pathlib import Path

import numpy as np
import pytest
import torch

import tclearn
from tclearn.studies.errors import StudyError
from tests.support import program
from tests.support.studies import files

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("without_workers")]

STUDY = """
study: kept
scenario:
  hospitals: 4
  rounds: 2
  data: {source: ../data/a.csv, label: y, patient: id}
  model: logistic
  training: {scheme: fedavg, steps: 2, baselines: none}
  validation: none
  combination: {rules: [replaced.py], declared_faulty: 0}
  signature: Ed25519
sweep:
  combination.rules: [rule.py, other/rule.py:second]
faulty: {count: [1], fault: {kind: poison, attack: attack.py}}
measure: measure.py
question: {kind: mean, of: [test_score, size]}
replications: 1
"""
RULE = """
from pathlib import Path
import torch
from helpers.factors import FACTOR

SCALE = torch.load(Path(__file__).parent / "weights" / "scale.pt")

def {name}(updates, faulty):
    return FACTOR * SCALE * updates.mean(0)
"""


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, "utf-8")


@pytest.fixture
def project(tmp_path):
    folder = tmp_path / "author" / "code"
    for place, name, factor in ((folder, "combine", 1), (folder / "other", "second", 3)):
        write(place / "rule.py", RULE.format(name=name))
        write(place / "helpers" / "factors.py", f"FACTOR = {factor}")
        (place / "weights").mkdir()
        torch.save(torch.tensor(factor / 2), place / "weights" / "scale.pt")
    write(folder / "replaced.py", "def combine(updates, faulty): return updates[0]")
    write(folder / "attack.py", "def poison_update(update, chance): return -update")
    write(folder / "measure.py", "def measure(round): return {'size': round.weights.norm()}")
    write(folder / "study.yaml", STUDY)
    rng = torch.Generator().manual_seed(0)
    for name in "ab":
        rows = enumerate(torch.randn(200, 3, generator=rng).tolist())
        lines = [f"p{row},{a:.3f},{b:.3f},{int(a + noise > 0)}" for row, (a, b, noise) in rows]
        write(folder.parent / "data" / f"{name}.csv", "\n".join(["id,a,b,y", *lines]))
    write(folder.parent / "data" / "left.csv", "id\np3\np4\n")
    return folder


def study(folder, *words, status=0):
    done = program.tclearn("study", *words, "--allow-code", cwd=folder)
    assert done.returncode == status, done.stderr
    return done


@pytest.mark.parametrize(
    "setting",
    [
        "fidelity=learning",
        "fidelity=full",
        "sweep={data.source: [../data/a.csv, ../data/b.csv]}",
        "withdraw=[{hospital: 1, from_round: 2, patients: ../data/left.csv}]",
    ],
)
def test_a_copy_of_the_folder_gives_the_same_results_without_the_original(project, setting):
    study(project, "study.yaml", "--out", "../kept", "--set", setting)
    author = project.parent
    assert not any(str(author).encode() in content for content in files(author / "kept").values())
    assert not list((author / "kept" / "inputs").rglob("*.csv"))
    reviewer = author.with_name("reviewer")
    for name in ("kept", "data"):
        shutil.copytree(author / name, reviewer / name)
    ignored = shutil.ignore_patterns("*.py", "*.yaml")
    shutil.copytree(project, reviewer / "code", ignore=ignored)  # the checkpoints alone
    shutil.rmtree(author)
    assert not list((reviewer / "kept").rglob("*.pt"))

    study(reviewer, "kept/study.yaml", "--out", "again")
    for name in ("results.csv", "curves.csv"):
        assert (reviewer / "again" / name).read_bytes() == (reviewer / "kept" / name).read_bytes()
    assert tclearn.load_study(reviewer / "again").replications["size"].nunique() == 2

    with (reviewer / "data" / "a.csv").open("a", encoding="utf-8") as file:
        file.write("\nnew,0,0,1")
    assert "data.sha256" in study(reviewer, "kept/study.yaml", status=2).stderr


def test_a_custom_adversary_runs_from_its_copy(tmp_path):
    write(tmp_path / "author" / "liar.py", "def lie(statement, receiver, values): return statement")
    question = "{kind: threshold, of: agreement, adversaries: [liar.py], budget: 1}"
    text = f"{{study: lies, scenario: {{hospitals: 4, rounds: 1}}, question: {question}}}"
    write(tmp_path / "author" / "lies.yaml", text)
    study(tmp_path, "author/lies.yaml", "--out", "kept", "--set", "faulty.count=[1]")
    shutil.rmtree(tmp_path / "author")
    study(tmp_path, "kept/study.yaml", "--out", "again")
    assert files(tmp_path / "again") == files(tmp_path / "kept")


def test_python_reuses_the_cells_of_custom_code_only_when_asked_to_resume(project):
    # Only the original code finds this file.
    reading = "from pathlib import Path\nSIZE = int(Path(__file__).with_name('size').read_text())\n"
    write(project / "measure.py", reading + "def measure(round): return {'size': SIZE}")
    write(project / "size", "1")

    def run(**options):
        return tclearn.study(project / "study.yaml", project / "S", allow_code=True, **options)

    run()
    stored = files(project / "S", but=())
    write(project / "size", "2")
    with pytest.raises(StudyError, match="resume=True"):
        run()
    assert files(project / "S", but=()) == stored
    extended = run(resume=True, settings={"replications": 2})
    assert extended.replications["size"].tolist() == [1, 2, 1, 2]


def test_a_refusal_to_resume_names_the_change_and_no_default_that_follows_from_it(project):
    merged = "sweep={size: {a: {data.local_fraction: 5 %}, b: {data.local_fraction: 9 %}}}"
    study(project, "study.yaml", "--out", "S", "--set", "sweep={rounds: [1, 2]}")
    words = "--out", "S", "--resume", "--set", merged, "--set", "question.of=test_best"
    refusal = study(project, "study.yaml", *words, status=2).stderr
    assert "question.of is" in refusal
    assert "scenario." not in refusal


def test_a_resume_keeps_the_record_of_the_checkpoints_that_gave_the_results(project):
    with (project / "attack.py").open("a", encoding="utf-8") as file:
        file.write("\ndef log(): open('log', 'w')")  # so that checkpoints are not compared
    assert "scale.pt" in study(project, "study.yaml", "--out", "S").stderr
    kept = files(project / "S" / "inputs")
    torch.save(torch.tensor(9.0), project / "weights" / "scale.pt")
    study(project, "study.yaml", "--out", "S", "--resume")
    assert files(project / "S" / "inputs") == kept


def test_a_study_that_was_moved_and_resumed_still_finds_its_checkpoints(project):
    study(project, "study.yaml", "--out", "S")
    (project / "deeper").mkdir()
    (project / "S").rename(project / "deeper/S")
    study(project, "study.yaml", "--out", "deeper/S", "--resume")
    study(project, "deeper/S/study.yaml", "--out", "again")
    assert files(project / "again" / "cells") == files(project / "deeper/S/cells")


def test_a_rerun_names_every_checkpoint_that_is_missing_or_differs(project):
    np.save(project.parent / "above.npy", np.ones(3))
    np.save(project / "working.npy", np.ones(3))
    load = "import numpy, pathlib\nS = numpy.load(pathlib.Path(__file__).parent / '../above.npy')\n"
    write(project / "measure.py", load + "def measure(round): return {'size': S.sum()}")
    attack = "import numpy\nS = float(numpy.load('working.npy')[0])\n"
    write(project / "attack.py", attack + "def poison_update(update, chance): return S * update")
    study(project, "study.yaml", "--out", "S")
    study(project, "S/study.yaml", "--out", "again")
    assert files(project / "again" / "cells") == files(project / "S" / "cells")

    for path in "../above.npy", "working.npy", "weights/scale.pt":
        content = (project / path).read_bytes()
        for spoil in partial(Path.write_bytes, data=content + b" "), Path.unlink:
            spoil(project / path)
            refusal = study(project, "S/study.yaml", "--out", "refused", status=2).stderr
            assert f"{Path(path)} " in refusal
        (project / path).write_bytes(content)
    write(project / "S/inputs/measure.py.checkpoints.json", '{"home": 1}')
    assert "damaged" in study(project, "S/study.yaml", "--out", "refused", status=2).stderr
    assert not (project / "refused").exists()


@pytest.mark.parametrize("has_record", [True, False], ids=["this release", "earlier releases"])
def test_checkpoints_beside_the_copy_are_used(project, has_record):
    study(project, "study.yaml", "--out", "../S", "--set", "sweep={combination.rules: [rule.py]}")
    folder = project.parent
    (project / "weights").rename(folder / "S/inputs/weights")
    if not has_record:
        (folder / "S/inputs/rule.py.checkpoints.json").unlink()
    shutil.rmtree(project)
    study(folder, "S/study.yaml", "--out", "again")
    study(folder, "again/study.yaml", "--out", "third")
    assert len({(folder / name / "results.csv").read_bytes() for name in ("S", "third")}) == 1
    assert not list((folder / "again").rglob("*.pt"))

    study(folder, "S/study.yaml", "--out", "S", "--resume", "--set", "replications=2")
    study(folder, "S/earlier/1/study.yaml", "--out", "fourth")
    assert files(folder / "fourth" / "cells") == files(folder / "third" / "cells")


@pytest.mark.skipif(os.name == "nt", reason="links need a privilege")
def test_a_correction_keeps_a_link_to_the_checkpoints_and_copies_none(project):
    study(project, "study.yaml", "--out", "S", "--set", "sweep={combination.rules: [rule.py]}")
    link = project / "S/inputs/weights"
    link.symlink_to("../../weights")
    study(project, "S/study.yaml", "--out", "S", "--resume", "--set", "replications=2")
    assert link.readlink() == Path("../../weights")


@pytest.mark.skipif(os.name == "nt", reason="links need a privilege")
def test_a_correction_keeps_the_target_of_a_link_within_the_inputs(project):
    study(project, "study.yaml", "--out", "S", "--set", "sweep={combination.rules: [rule.py]}")
    inputs = project / "S/inputs"
    (project / "weights").rename(inputs / "second")
    (inputs / "weights").symlink_to("second")
    study(project, "S/study.yaml", "--out", "S", "--resume", "--set", "replications=2")
    assert (inputs / "weights").readlink() == Path("second")
    assert (inputs / "weights/scale.pt").is_file()


def test_the_record_serves_a_resume_an_earlier_version_and_a_run_of_one_replication(project):
    study(project, "study.yaml", "--out", "S")
    first = (project / "S/results.csv").read_bytes()
    study(project, "S/study.yaml", "--out", "S", "--resume")
    assert not (project / "S/earlier").exists()
    study(project, "S/study.yaml", "--out", "S", "--resume", "--set", "replications=2")
    study(project, "S/earlier/1/study.yaml", "--out", "again")
    assert (project / "again/results.csv").read_bytes() == first

    write(project / "one.yaml", study(project, "S", "--show", "0001-f001", "0").stdout)
    done = program.tclearn("run", "one.yaml", "--out", "run", "--allow-code", cwd=project)
    assert done.returncode != 2, done.stderr
    assert [file.name for file in (project / "run").rglob("*.pt")] == ["scale.pt"]
