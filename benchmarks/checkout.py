"""Runs commands with the sources of a checkout, and measures what they use."""

import argparse
import io
import json
import os
import random
import subprocess
import sys
import tarfile
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

ROOT: Final = Path(__file__).resolve().parents[1]
_RSS_UNIT_BYTES: Final = 1 if sys.platform == "darwin" else 1024


@dataclass(frozen=True, slots=True)
class Usage:
    """What a command and its child processes used."""

    cpu_s: float
    """User and system time."""
    wall_s: float
    """Real time; it means little unless the machine is idle."""
    peak_mb: float
    """Resident memory of the largest process."""
    output: str
    """Its stdout."""


def import_path(checkout: Path) -> str:
    """The `PYTHONPATH` under which a checkout's own `tclearn` and `benchmarks` are imported.

    Up to 0.2.0, `tclearn` lay at the root of the checkout instead of in `src`.
    """
    if not any((checkout / name).exists() for name in ("src/tclearn", "tclearn", "tclearn.py")):
        sys.exit(f"{checkout} is no checkout of tclearn")  # the installed one would be measured
    return os.pathsep.join([str(checkout / "src"), str(checkout)])


def python(checkout: Path, *words: str | Path) -> Usage:
    """Run Python in an empty folder, with cached bytecode as an installation has it.

    Any exit status but 0 ends the benchmark.
    """
    variables = {**os.environ, "PYTHONPATH": import_path(checkout), "PYTHONDONTWRITEBYTECODE": ""}
    start_s = time.monotonic()
    with (
        TemporaryDirectory() as folder,
        subprocess.Popen(
            [sys.executable, *words], cwd=folder, env=variables, stdout=subprocess.PIPE, text=True
        ) as process,
    ):
        assert process.stdout is not None
        output = process.stdout.read()
        _, status, used = os.wait4(process.pid, 0)
    if os.waitstatus_to_exitcode(status) != 0:
        sys.exit(f"{output}\n{checkout}: failed: python {' '.join(map(str, words))}")
    return Usage(
        cpu_s=used.ru_utime + used.ru_stime,
        wall_s=time.monotonic() - start_s,
        peak_mb=used.ru_maxrss * _RSS_UNIT_BYTES / 1e6,
        output=output,
    )


def tclearn(checkout: Path, *words: str | Path) -> Usage:
    """Run a command of tclearn."""
    return python(checkout, "-c", "import tclearn; tclearn.main()", *words)


@contextmanager
def checked_out(revision: str) -> Iterator[Path | None]:
    """The sources of a revision, in a temporary folder. A folder stays as it is; `none` is None."""
    if revision == "none":
        yield None
        return
    if Path(revision).is_dir():
        yield Path(revision).resolve()
        return
    words = ["git", "-C", str(ROOT), "archive", "--end-of-options", revision]
    done = subprocess.run(words, capture_output=True, check=False)
    if done.returncode:
        sys.exit(f"{revision} is no folder and no revision of this clone; try --baseline none")
    with TemporaryDirectory() as parent, tarfile.open(fileobj=io.BytesIO(done.stdout)) as archive:
        folder = Path(parent, revision.replace("/", "-"))
        archive.extractall(folder, filter="data")
        yield folder


def write_scenario(folder: Path, keys: Mapping[str, object], rows: int = 6_000) -> Path:
    """Write a scenario with a synthetic table of 30 features, enough for 100 hospitals."""
    rng, table = random.Random(0), folder / "table.csv"  # noqa: S311 (synthetic data)
    with table.open("w") as file:
        print(*(f"x{column}" for column in range(30)), "outcome", "id", sep=",", file=file)
        for row in range(rows):
            values = (f"{rng.gauss(row % 2, 2):.2f}" for _ in range(30))
            print(*values, row % 2, f"P{row}", sep=",", file=file)
    scenario = {
        "scenario": "speed",
        # A column of ids suits every revision that is compared, and `each-row` does not.
        "data": {"source": table.name, "label": "outcome", "patient": "id"},
        "model": {"kind": "logistic"},
        "protocol": {"name": "majority"},
        **keys,
    }
    path = folder / "speed.yaml"
    path.write_text(json.dumps(scenario))
    return path


def existing_folder(text: str) -> Path:
    """Read a folder from the command line."""
    if not Path(text).is_dir():
        raise argparse.ArgumentTypeError(f"{text} is not a folder")
    return Path(text).resolve()


def megabytes(folder: Path) -> float:
    """The size of all files in a folder."""
    return sum(path.stat().st_size for path in folder.rglob("*") if path.is_file()) / 1e6
