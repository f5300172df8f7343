"""What an auditor reads: the last line of an audit, a block, and a copy that has travelled."""

import os
import re
import shutil
import subprocess
import sys
from dataclasses import fields, replace
from importlib.metadata import distribution
from pathlib import Path

import pytest
from packaging.requirements import Requirement

import tclearn
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.seal import VerdictSeal
from tclearn.reports.console import genesis
from tclearn.reports.console.verdicts import tabulate_verdicts
from tclearn.reports.run_charts import learning_charts
from tclearn.simulation.runs.reading.history import entry_at
from tests.support.program import called, one_object
from tests.support.recorded import SMALL

pytestmark = pytest.mark.slow

LIAR = "faults=[{kind: poison, hospital: 4, attack: sign-flip, factor: 20, accepts: true}]"
REFERENCE = Path(__file__).parents[2] / "docs" / "reference" / "audit.md"


def make_run(folder, *settings):
    settings = ["training.baselines=none", *settings]
    return tclearn.run(SMALL, folder / "run", settings=settings, workers=1).path


@pytest.fixture(scope="module")
def lied(tmp_path_factory):
    return make_run(tmp_path_factory.mktemp("lied"), LIAR)


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    folder = tmp_path_factory.mktemp("shared")
    run = make_run(folder, "rounds=1", "faults=[]", "proof.norm_bound=1.0")
    assert called("share", run, "--out", folder / "copy")[0] == 0
    return folder / "copy"


def conclude(run):
    status, text, _ = called("audit", run)
    causes = one_object(called("audit", run, "--json")[1])["invalid_because"]
    return status, text.splitlines()[-1], causes


def show(run, *words):
    status, text, _ = called("ledger", "show", run, *words)
    assert status == 0
    return [" ".join(line.split()) for line in text.splitlines()]


def test_an_outvoted_liar_leaves_the_ledger_intact(lied):
    last_line = "INVALID: the ledger is intact, but fails to record the misconduct of hospital-4"
    assert conclude(lied) == (1, last_line, ["misconduct"])


def test_the_findings_behind_a_conviction_are_listed_only_with_verbose(lied):
    brief, full = (called("audit", lied, *flags)[1] for flags in ((), ("--verbose",)))
    assert "hospital-4 is convicted" in brief
    assert "(FALSE_VERDICT)" in brief
    assert ("00000000.seg" in brief, "00000000.seg" in full) == (False, True)


@pytest.mark.parametrize("pattern", ["ledger/hospital-2/*.seg", "blobs/sha256/*/*"])
def test_a_changed_byte_is_damage_even_beside_a_liar(lied, tmp_path, pattern):
    run = shutil.copytree(lied, tmp_path / "run")
    file = min(run.glob(pattern))
    content = bytearray(file.read_bytes())
    content[len(content) // 2] ^= 1
    file.unlink()
    file.write_bytes(content)
    status, last_line, causes = conclude(run)
    assert (status, causes[:2]) == (1, ["damage", "misconduct"])
    assert last_line.startswith("INVALID: the ledger is damaged")
    assert "intact" not in last_line


def test_a_ledger_without_one_replica_is_not_called_intact(lied, tmp_path):
    run = shutil.copytree(lied, tmp_path / "run")
    shutil.rmtree(run / "ledger" / "hospital-2")
    (run / "run.json").unlink()
    assert conclude(run)[1] == "INVALID: signatures convict hospital-4"


def test_a_block_tells_rejecting_members_from_absent_ones(tmp_path):
    faults = "[{kind: poison, hospital: 3, attack: label-flip}, {kind: silence, hospital: 7}]"
    run = make_run(tmp_path, "hospitals=7", "rounds=3", f"faults={faults}")
    block = one_object(called("ledger", "show", run, "3", "--replica", "hospital-2", "--json")[1])
    assert (block["replica"], block["absent"]) == ("hospital-2", ["hospital-7"])
    lines = show(run, "3", "--replica", "hospital-2")
    assert lines[0] == "replica hospital-2"
    assert (
        "verdicts 0 accepted, 6 rejected (the shared validation score is too low), 1 absent"
        in lines
    )
    score, needed = (
        block["verdicts"][0]["scores"][each] / 1e4 for each in ("global", "global-min")
    )
    assert f"hospital-1 no global-score {score:.1f} % {needed:.1f} % - -" in lines
    assert "hospital-7 absent - - - - -" in lines
    assert not re.search("voters|confirm|externalize", " ".join(lines))


def test_a_hospital_is_not_absent_before_it_joins(tmp_path):
    run = make_run(tmp_path, "hospitals=5", "notices=[{kind: join, hospital: 5, from_round: 3}]")
    assert not any("hospital-5" in line for line in show(run, "1"))


def test_a_narrow_miss_is_shown_with_all_its_digits(lied):
    scores = (("global", 916_666), ("global-min", 916_667))
    verdict = VerdictSeal("a", b"c" * 32, False, "global-score", scores, b"s")
    block = entry_at(lied / "ledger" / "hospital-1", 1).block
    table, *_ = tabulate_verdicts(replace(block, seal=replace(block.seal, verdicts=(verdict,))), [])
    assert table.rows[0][3:5] == ("91.6666 %", "91.6667 %")


def test_block_0_shows_the_quorum_sets_and_every_rule(lied, monkeypatch):
    lines = show(lied, "0")
    assert "quorum set every member: 3 of (hospital-1, hospital-2, hospital-3, hospital-4)" in lines
    assert any(re.fullmatch(r"step limit [\d.]+ for weights.* 4 rounds", line) for line in lines)
    assert genesis._WORDINGS.keys() <= {each.name for each in fields(Genesis)}
    monkeypatch.delitem(genesis._WORDINGS, "step_limit")  # as for a new rule
    assert any(line.startswith("step limit weights ") for line in show(lied, "0"))


def test_block_0_shows_the_guide(tmp_path):
    guided = "training.scheme=fedavg", "proof={guide: root}", "data.root_fraction=5 %"
    lines = show(make_run(tmp_path, "rounds=1", "faults=[]", *guided), "0")
    assert any(line.startswith("guide factors") for line in lines)


def test_a_block_names_whom_filtering_left_out_as_the_run_does(tmp_path):
    poison = "faults=[{kind: poison, hospital: 4, attack: sign-flip, factor: 20}]"
    lines = show(
        make_run(tmp_path, "rounds=1", poison, "training.scheme=fedavg", "selection={}"), "1"
    )
    (ranking,) = (line for line in lines if line.startswith("ranking "))
    assert ranking.split()[-2] == "hospital-4"
    assert "left out hospital-4" in lines


def test_the_chart_of_candidates_names_the_metric_of_the_vote(tmp_path):
    run = make_run(tmp_path, "rounds=1", "faults=[]", "validation.score=likelihood")
    chart, *_ = learning_charts(tclearn.load_run(run))
    assert chart.y.title == "likelihood on G"


def clone_as_on_windows(source, target):
    variables = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
    for words in (["init"], ["add", "."], ["checkout-index", "-a", f"--prefix={target}/"]):
        command = ["git", "-c", "core.autocrlf=true", *words]
        subprocess.run(command, cwd=source, env=variables, check=True, capture_output=True)
    return target


@pytest.mark.skipif(shutil.which("git") is None, reason="needs git")
def test_a_shared_copy_survives_git_and_changed_line_ends_are_named(shared, tmp_path):
    whole = shutil.copytree(shared, tmp_path / "whole")
    assert conclude(clone_as_on_windows(whole, tmp_path / "kept")) == (0, "VALID", [])
    bare = shutil.copytree(shared, tmp_path / "bare")
    (bare / ".gitattributes").unlink()
    status, last_line, causes = conclude(clone_as_on_windows(bare, tmp_path / "converted"))
    assert (status, causes) == (1, ["line-ends"])
    assert "line ends" in last_line


def list_modules(package):
    """The top-level modules that installing a package brings."""
    installed = distribution(package)
    modules = {file.parts[0].partition(".")[0] for file in installed.files}
    for each in map(Requirement, installed.requires or ()):
        if each.marker is None or each.marker.evaluate({"extra": ""}):
            modules |= list_modules(each.name)
    return modules


def test_the_libraries_that_the_manual_names_suffice_for_level_3(shared, tmp_path):
    (packages,) = re.findall(r"pip install (cryptography .*)", REFERENCE.read_text("utf-8"))
    allowed = {"tclearn"}.union(*map(list_modules, packages.split()))
    assert "torch" not in allowed
    program = f"""
import sys
from importlib.metadata import packages_distributions
for name in packages_distributions().keys() - {allowed!r} - sys.stdlib_module_names:
    sys.modules.setdefault(name, None)  # its import fails
from tclearn.cli.main import run
run()
"""
    archive = tmp_path / "copy.tar.zst"
    assert called("pack", shared, "--out", archive)[0] == 0
    for words in (
        ["audit", archive, "--report", tmp_path / "audit.html"],
        ["ledger", "show", shared, "0"],
    ):
        command = [sys.executable, "-c", program, *words]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
