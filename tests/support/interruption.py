"""Interrupts a run after a number of blocks, and resumes it."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tclearn.config.scenario import Scenario
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.writing.resuming import open_resumable
from tclearn.simulation.runs.writing.running import resume_from, run


class After:
    """Reports SIGTERM after a number of simulation events."""

    def __init__(self, events: int) -> None:
        self._left = events

    def signal(self) -> int | None:
        self._left -= 1
        return 15 if self._left < 0 else None


def stopped_after(out: Path, scenario: Scenario, events: int) -> RunResult:
    @contextmanager
    def stopping() -> Iterator[After]:
        yield After(events)

    return run(scenario, out, stopping=stopping)


class AtBarrier:
    """Stops a run as soon as it has written a barrier (a resume point)."""

    def __init__(self, out):
        self._file = out / "barrier.json"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        return None

    def signal(self):
        return 15 if self._file.exists() else None


def stop_at_barrier(scenario, out):
    run(scenario, out, stopping=lambda: AtBarrier(out))
    return out


def run_with_copy(scenario: Scenario, out: Path, copy: Path, height: int) -> RunResult:
    """Run to the end; `copy` is what a kill would have left when a height was first recorded."""

    def progress(row) -> None:
        if row.height == height:
            shutil.copytree(out, copy)

    return run(scenario, out, progress)


def resume(out: Path, *arguments: Any, data: Path | None = None, **options: Any) -> RunResult:
    """Lock a stopped run and resume it, as `tclearn run --resume` does."""
    with open_resumable(out, data) as resumable:
        return resume_from(resumable, *arguments, **options)
