"""The simulated speed-up of the study `non-iid` on many workers.

    python -m benchmarks.performance.study_scaling [--workers 16 64 256] [--set KEY=VALUE]

The real coordinator runs against a virtual clock. Measured CPU times move that clock: of one
replication of each cell, of a task in Dask, and of the coordinator itself. A single worker reuses
the baselines that cells share, and many workers are taken never to do so.

The workers are warm and equal, and the network has no delay. The check of the cells and the
summary are left out. For comparison, the study is also sent in the batches that its file states.
"""

import argparse
import heapq
import json
import logging
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from dataclasses import replace
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time
from typing import Any, Final, NamedTuple
from unittest.mock import patch

from tclearn.config.source import open_document
from tclearn.osutil.engines.cluster import QUEUED_MAX
from tclearn.osutil.engines.engine import CALLS_PER_WORKER
from tclearn.studies.definition.family import Cell
from tclearn.studies.definition.plan import StudyPlan, plan
from tclearn.studies.definition.source import study_from
from tclearn.studies.estimation.stopping import choose_stopping_rule
from tclearn.studies.execution.cell import BatchResult, encode_row, replications
from tclearn.studies.execution.task import CellTask
from tclearn.studies.scheduling import scheduler
from tclearn.studies.scheduling.job import Job
from tclearn.studies.scheduling.work import Source
from tclearn.studies.storage.store import StudyDirectory

DASK_TASKS: Final = 100
"""The tasks over which Dask's cost is averaged."""


class Sample(NamedTuple):
    """One real replication of a cell."""

    result: BatchResult
    cpu_s: float


class VirtualEngine:
    """Workers that answer with copies of a sample, after its time on a virtual clock."""

    def __init__(self, workers: int, samples: Mapping[str, Sample], task_s: float) -> None:
        self.capacity = workers * CALLS_PER_WORKER
        self.backlog = self.capacity + QUEUED_MAX
        self.now_s = 0.0
        self._samples = samples
        self._task_s = task_s
        self._free_at_s = [0.0] * workers
        self._running: dict[Future[Any], tuple[float, BatchResult]] = {}
        self._counted_cpu_s = process_time()

    def submit(self, function: Callable[..., Any], *arguments: Any) -> Future[Any]:
        """Give a batch to the worker that is free first."""
        task, first, count = arguments
        sample = self._samples[repr(task)]
        row = json.loads(sample.result.lines[0])
        lines = tuple(encode_row({**row, "replication": first + each}) for each in range(count))

        self.count_coordinator()
        self.now_s += self._task_s
        end_s = max(self.now_s, self._free_at_s[0]) + count * sample.cpu_s
        heapq.heapreplace(self._free_at_s, end_s)
        future: Future[Any] = Future()
        self._running[future] = end_s, replace(sample.result, lines=lines)
        return future

    def wait(self, *_: object) -> None:
        """Move the clock to the end of the next batch, and deliver it."""
        self.count_coordinator()
        future = min(self._running, key=lambda each: self._running[each][0])
        end_s, result = self._running.pop(future)
        self.now_s = max(self.now_s, end_s)
        future.set_result(result)

    def count_coordinator(self) -> None:
        """Add the CPU time since the last call to the clock."""
        cpu_s = process_time()
        self.now_s += cpu_s - self._counted_cpu_s
        self._counted_cpu_s = cpu_s

    def survives(self, failed: Future[Any]) -> bool:
        """No worker is ever lost."""
        return False

    def close(self) -> None:
        """There is nothing to end."""


def measure_replication(task: CellTask, index: int) -> Sample:
    """Compute one replication in this process."""
    start_s = process_time()
    result = replications(task, index, 1)
    return Sample(result, process_time() - start_s)


def measure_dask(task: CellTask) -> float:
    """The CPU seconds that Dask's client, scheduler and worker spend on passing one task on."""
    distributed = import_module("distributed")
    loopback = {"protocol": "tcp://", "host": "127.0.0.1", "dashboard_address": "127.0.0.1:0"}
    quiet = {"silence_logs": logging.ERROR, "scheduler_kwargs": {"dashboard": False}}
    with distributed.Client(processes=False, **loopback, **quiet) as client:
        start_s = process_time()
        client.gather([client.submit(bool, task, pure=False) for _ in range(DASK_TASKS)])
        return (process_time() - start_s) / DASK_TASKS


def simulate(study: StudyPlan, engine: VirtualEngine) -> float:
    """Return the virtual seconds that a study takes."""
    with (
        TemporaryDirectory() as folder,
        StudyDirectory(Path(folder)) as directory,
        patch.object(scheduler, "wait", engine.wait),
    ):
        directory.lock()
        scheduler.execute_plan(study, directory, "", engine, scheduler.Progress(), lambda: False)
        engine.count_coordinator()
    return engine.now_s


def start_in_batches(source: Source, cell: Cell, size: int, _runs_max: int | None) -> Job:
    """Begin a cell whose replications are sent in whole batches."""
    return Job(cell, choose_stopping_rule(source.family, cell), size)


def main() -> None:
    """Print the measured costs, and a Markdown table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--workers", nargs="+", type=int, default=[16, 64, 256])
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE")
    options = parser.parse_args()
    study = plan(study_from(open_document("non-iid", "study"), options.set))
    tasks = [cell.task for family in study.families for cell in family.cells()]

    # Cells share baselines only under the same seed.
    replications(tasks[0], 0, 1)  # loads the libraries
    sharing = {repr(task): measure_replication(task, 1) for task in tasks}
    apart = {repr(task): measure_replication(task, index) for index, task in enumerate(tasks, 2)}
    task_s = measure_dask(tasks[0])
    alone_s = simulate(study, VirtualEngine(1, sharing, task_s))
    print("seconds of a replication:", *(f"{each.cpu_s:.2f}" for each in apart.values()))
    print(f"a task in Dask: {1000 * task_s:.1f} ms; the study with one worker: {alone_s:.0f} s")

    print("| workers | simulated speed-up | in whole batches |")
    print("|---" * 3 + "|")
    for count in options.workers:
        single_s = simulate(study, VirtualEngine(count, apart, task_s))
        with patch.object(scheduler, "start_job", start_in_batches):
            batched_s = simulate(study, VirtualEngine(count, apart, task_s))
        print(f"| {count} | {alone_s / single_s:.1f} | {alone_s / batched_s:.1f} |")


if __name__ == "__main__":
    main()
