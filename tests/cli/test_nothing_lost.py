"""No command destroys work: results are locked, and files of one name stay apart."""

import shlex
import shutil
import stat

import pytest

from tclearn.ledger.errors import StoreError
from tclearn.loading.scenario import parse
from tclearn.osutil.directories import ResultDirectory
from tclearn.reports.charts.chart import ChartAxis, Line, LineChart
from tclearn.reports.drawing import write_figures
from tclearn.simulation.runs.writing.running import run
from tests.support.interruption import resume
from tests.support.program import one_object, tclearn
from tests.support.recorded import SMALL, recorded
from tests.support.systems import needs_modes

pytestmark = pytest.mark.slow

LIAR = "faults=[{kind: bias, hospital: 2, verdict: reject}]", "training.baselines=none"


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.fixture(scope="module")
def lied(tmp_path_factory):
    return recorded(tmp_path_factory.mktemp("lied"), *LIAR)


def test_a_live_run_is_not_resumed_and_leaves_no_lock(tmp_path):
    scenario = parse(SMALL, "small.yaml")
    folder, refusals = tmp_path / "run", []

    def try_to_resume(row):
        if row.height == 4:
            with pytest.raises(StoreError, match="being written by another process") as refusal:
                resume(folder)
            refusals.append(refusal)

    assert run(scenario, folder, try_to_resume).status == "finished"
    assert refusals
    assert not (folder / "lock").exists()
    assert tclearn("audit", folder).returncode == 0


def test_resuming_does_not_empty_a_backup_among_the_replicas(tmp_path):
    scenario = parse(SMALL, "small.yaml")
    folder = tmp_path / "run"

    def stop(row):
        if row.height == 4:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        run(scenario, folder, stop)
    backup = shutil.copytree(folder / "ledger/hospital-1", folder / "ledger/backup")
    before = contents(backup)
    with pytest.raises(StoreError, match="move that away"):
        resume(folder)
    assert contents(backup) == before


def test_the_lock_comes_before_the_status_and_before_the_register(lied, tmp_path):
    folder = shutil.copytree(lied, tmp_path / "run")
    with ResultDirectory(folder) as held:
        held.lock()
        for line in ("run run --resume", "export-model run --for hospital-1"):
            done = tclearn(*line.split(), cwd=tmp_path)
            assert (done.returncode, "another process" in done.stderr) == (2, True)
    assert list(tmp_path.iterdir()) == [folder]


def test_the_lock_of_a_killed_writer_is_in_nobodys_way(tmp_path):
    (tmp_path / "lock").touch()
    with ResultDirectory(tmp_path) as directory:
        directory.check_free()
        directory.lock()
        directory.write("result", b"")
    assert list(tmp_path.iterdir()) == [tmp_path / "result"]


def test_evidence_of_another_run_gets_other_names_and_its_own_commands(lied, tmp_path):
    other = recorded(tmp_path / "other", *LIAR, "seed=8")

    def audit(run):
        words = "audit", run, "--evidence", "evidence", "--json"
        return one_object(tclearn(*words, cwd=tmp_path).stdout)

    first = audit(lied)
    kept = contents(tmp_path / "evidence")
    second = audit(other)
    both = contents(tmp_path / "evidence")
    assert kept.items() < both.items()
    assert len(both) == len(first["evidence"]) + len(second["evidence"])
    for report in (first, second):
        _, *words = shlex.split(report["culprits"][0]["check"])
        assert tclearn(*words, cwd=tmp_path).returncode == 0
    assert audit(other)["evidence"] == second["evidence"]
    assert contents(tmp_path / "evidence") == both


def test_figures_replace_only_unedited_figures(tmp_path):

    def draw(value):
        line = Line("a", (0, 1), (0, value), "accepted", "line")
        chart = LineChart("roc", "ROC", "", ChartAxis("x"), ChartAxis("y"), (line,))
        (file,) = write_figures([chart], tmp_path, "svg")
        return file.name

    assert [draw(1), draw(2)] == ["roc.svg"] * 2
    (tmp_path / "roc.svg").write_text("mine")
    assert [draw(3), draw(4)] == ["roc-2.svg"] * 2
    assert (tmp_path / "roc.svg").read_text() == "mine"


@needs_modes
def test_the_archive_of_a_copy_with_patients_is_private(tmp_path):
    withdrawal = "withdraw=[{patients: ['8'], hospital: hospital-2, from_round: 2}]"
    recorded(tmp_path, "rounds=2", "faults=[]", "training.baselines=none", withdrawal)
    for line in ("share run --consent --out private", "share run --out public"):
        assert tclearn(*line.split(), cwd=tmp_path).returncode == 0
    modes = {}
    for name in ("private", "public"):
        tclearn("pack", name, cwd=tmp_path)
        modes[name] = stat.S_IMODE((tmp_path / f"{name}.tar.zst").stat().st_mode)
    assert modes == {
        "private": 0o600,
        "public": stat.S_IMODE((tmp_path / "small.yaml").stat().st_mode),
    }


def test_an_audit_with_a_copy_can_be_repeated_and_resumed(tmp_path):
    run = recorded(tmp_path, "training.baselines=none")
    shutil.copytree(run / "ledger/hospital-2", tmp_path / "kept/hospital-2")
    words = ["audit", "run", "--anchor", "run.anchor.json", "--replica", "kept/hospital-2"]
    assert f"\ntclearn {' '.join(words)}\n" in tclearn(*words, "--verbose", cwd=tmp_path).stdout
    (tmp_path / "report.json").write_text(tclearn(*words, "--json", cwd=tmp_path).stdout)
    assert tclearn("audit", "run", "--resume-from", "report.json", cwd=tmp_path).returncode == 0
