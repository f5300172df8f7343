"""Yesterday's run is not taken for today's."""

import json
from pathlib import Path

import pytest

from tests.support.program import one_object, tclearn

pytestmark = pytest.mark.slow

SMALL = ("--set", "rounds=1", "--set", "faults=[]", "--set", "signature=Ed25519")
QUICK = ("run", "quickstart", *SMALL, "--set", "model={kind: logistic}", "--quiet")

TAKEN = "tclearn: using the newest run: runs/quickstart-2\n"


@pytest.fixture(scope="module")
def place(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Where the quickstart has run twice, and something is that is no run."""
    folder = tmp_path_factory.mktemp("place")
    first, second = (tclearn(*QUICK, "--seed", seed, cwd=folder) for seed in "78")
    assert (first.returncode, first.stdout, first.stderr) == (0, "", "")
    assert (second.returncode, second.stdout) == (0, "")
    assert second.stderr == "tclearn: runs/quickstart is another run; this is runs/quickstart-2\n"
    (folder / "runs" / "zzz").mkdir()
    return folder


def test_an_audit_of_an_older_run_names_the_newer(place: Path) -> None:
    older = tclearn("audit", "runs/quickstart", "--json", cwd=place)
    assert older.stderr == (
        "tclearn: this was an older run; the newest of its name is runs/quickstart-2\n"
    )
    newest = tclearn("audit", "runs/quickstart-2", "--json", cwd=place)
    assert newest.stderr == ""
    assert older.returncode == newest.returncode == 0
    assert one_object(older.stdout)["replicas"] != one_object(newest.stdout)["replicas"]
    assert tclearn("audit", ".", cwd=place / "runs" / "quickstart").stderr.endswith(
        " is ../quickstart-2\n"
    )


def test_an_export_of_an_older_run_names_the_newer(place: Path, tmp_path: Path) -> None:
    done = tclearn("export-model", place / "runs/quickstart", cwd=tmp_path)
    assert done.returncode == 0
    assert "this was an older run" in done.stderr
    assert done.stderr.endswith("runs/quickstart-2\n")


@pytest.mark.parametrize("command", ["audit", "replay", "principles", "sees"])
def test_a_command_without_a_directory_takes_the_newest_run_and_says_which(
    place: Path, command: str
) -> None:
    done = tclearn(command, "--json", cwd=place)
    assert (done.returncode, done.stderr) == (0, TAKEN)
    assert json.loads(done.stdout)


def test_so_does_a_report(place: Path) -> None:
    """One that is refused, which spares its charts."""
    assert tclearn("report", "--format", "svg", cwd=place).stderr.startswith(TAKEN)


def test_a_comparison_is_filled_up_with_the_newest_runs(place: Path) -> None:
    both = tclearn("compare", "--json", cwd=place)
    assert both.stderr == "tclearn: using the newest runs: runs/quickstart runs/quickstart-2\n"
    assert one_object(both.stdout)["runs"] == ["runs/quickstart", "runs/quickstart-2"]
    other = tclearn("compare", "runs/quickstart-2", "--json", cwd=place)
    assert one_object(other.stdout)["runs"] == ["runs/quickstart-2", "runs/quickstart"]


def test_without_a_run_a_sentence_says_how_to_make_one(tmp_path: Path) -> None:
    done = tclearn("audit", cwd=tmp_path)
    assert (done.returncode, done.stdout) == (2, "")
    assert "runs contains no run; give the directory of a run, or create one" in done.stderr
