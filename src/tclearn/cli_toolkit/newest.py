"""Finds the newest run, which commands use when no run is named."""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from tclearn import system
from tclearn.config.errors import ScenarioError
from tclearn.formatting.shell import command_line, quote_word
from tclearn.osutil.portable_names import default_path
from tclearn.osutil.signals import write_stderr
from tclearn.simulation.runs import RUNS_FOLDER

_SUMMARY_FILE: Final = "run.json"


def newest_run() -> Path:
    """Return and announce the newest run in `./runs`.

    Raises:
        ScenarioError: The folder contains no run.
    """
    (path,) = newest_runs(1)
    return path


def newest_runs(count: int, beside: Sequence[Path] = ()) -> Sequence[Path]:
    """Return and announce the newest runs in `./runs` other than `beside`, oldest first.

    Raises:
        ScenarioError: There are too few.
    """
    excluded = {path.resolve() for path in beside}
    newest = [path for path in _by_age(RUNS_FOLDER) if path.resolve() not in excluded][-count:]
    if len(newest) < count:
        shortage = "no run" if count == 1 else f"fewer than {count + len(beside)} runs"
        raise ScenarioError(
            f"{RUNS_FOLDER} contains {shortage}; give the directory of a run, or create one with: "
            "tclearn run quickstart"
        )
    runs = "run" if count == 1 else "runs"
    write_stderr(f"using the newest {runs}: {command_line(map(str, newest))}")
    return newest


def newer_run_note(run: Path) -> list[str]:
    """Return a note if a newer run has the same name apart from a number, as in ``NAME-2``."""
    run_path = run.absolute()
    stem = re.sub(r"-\d+$", "", run_path.name)
    name_pattern = re.compile(rf"{re.escape(stem)}(-\d+)?")
    namesakes = [path for path in _by_age(run_path.parent) if name_pattern.fullmatch(path.name)]
    if run_path in namesakes[:-1]:
        newest = quote_word(system.relative_path(namesakes[-1]))
        return [f"this was an older run; the newest of its name is {newest}"]
    return []


def numbered_run_note(run: Path, scenario: str) -> list[str]:
    """Return a note if a run is not in the directory named after its scenario."""
    first = default_path(RUNS_FOLDER, scenario)
    if run != first:
        other, this = (quote_word(str(path)) for path in (first, run))
        return [f"{other} is another run; this is {this}"]
    return []


def _by_age(folder: Path) -> Sequence[Path]:
    """Return the runs in a folder, oldest first, by the modification time of their summaries."""

    def ages() -> Iterator[tuple[int, Path]]:
        for path in folder.glob(f"*/{_SUMMARY_FILE}"):
            yield path.stat().st_mtime_ns, path.parent

    return [path for _, path in sorted(ages())]
