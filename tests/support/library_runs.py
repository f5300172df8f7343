"""One run of each scenario of the library, which all tests and xdist workers of a session share.

    def test_something(library_run, tmp_path):
        reference = library_run("quickstart")  # only to be read
        own = shutil.copytree(reference.path, tmp_path / "run")

Ask for the run before patching the program: the first test that asks makes it for all.
"""

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

import pytest
from filelock import FileLock

from tests.support.program import tclearn

_ZKFL_PQ = ("rounds=3", "faults.0.from_round=2", "model.hidden=[16]", "training.baselines=none")
SHORT_FORMS = {
    "dose-planning": (
        *("rounds=5", "training.epochs=2", "training.baselines=none"),
        *("faults.0.from_round=3", "faults.0.until_round=4"),
    ),
    "scanners": ("rounds=2", "training.baselines=none"),
    # Every withdrawal, notice and fault of the ten years remains, and so does the recall.
    "ten-years": (
        *("rounds=20", "data.arrivals.rounds_per_year=2", "data.arrivals.blocks_per_year=1"),
        *("recall.every=5", "ledger={checkpoint_every: 10}"),
        *(f"withdraw.{index}.from_round={at}" for index, at in enumerate((3, 7, 19))),
        *(f"notices.{index}.from_round={at}" for index, at in enumerate((2, 4, 6, 7, 9, 18))),
        *(f"faults.{index}.from_round={at}" for index, at in enumerate((5, 12, 20), 1)),
        *(f"faults.{index}.until_round={at}" for index, at in enumerate((5, 15, 20), 1)),
        *("faults.0.at=1 s", "faults.0.recover=2 s"),
        "training.baselines=none",
    ),
    "zkfl-pq": _ZKFL_PQ,
    "zkfl-pq-he": _ZKFL_PQ,
}
"""Settings for the scenarios that take a quarter of a minute or more. None changes `expect`."""


@dataclass(frozen=True, slots=True)
class LibraryRun:
    """The folder and output of ``tclearn run NAME --out r --json``."""

    path: Path
    """The folder ``r``. Its anchor lies beside it."""
    status: int
    stdout: str
    stderr: str


def run_once(name: str, folder: Path, settings: Sequence[str] = ()) -> LibraryRun:
    """Run a scenario in a folder, unless some process has done so."""
    folder.mkdir(parents=True, exist_ok=True)
    output = folder / "output.json"
    with FileLock(folder / "lock"):
        if not output.exists():
            options = [f"--set={setting}" for setting in settings]
            done = tclearn("run", name, *options, "--out", "r", "--json", cwd=folder)
            output.write_text(json.dumps([done.returncode, done.stdout, done.stderr]))
    return LibraryRun(folder / "r", *json.loads(output.read_text()))


@pytest.fixture(scope="session")
def library_run(
    pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory
) -> Callable[[str], LibraryRun]:
    """Gives the run of a scenario as it is shipped, or in its short form if it has one."""
    session = tmp_path_factory.getbasetemp()
    if hasattr(pytestconfig, "workerinput"):  # an xdist worker has a subfolder
        session = session.parent
    return lambda name: run_once(name, session / "library" / name, SHORT_FORMS.get(name, ()))
