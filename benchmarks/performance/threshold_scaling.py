"""How much of a threshold's work could run in parallel, from the CPU times of its tasks.

    python -m benchmarks.performance.threshold_scaling [--scenario FILE] [--quick] [--wall]

All tasks run in this process. Those that the coordinator submits before it reads any of their
results form a *wave*. The estimate spreads each wave over the workers, lets it end before the next
begins, and adds the coordinator's own time. It leaves out the start of the workers, the cost of
passing tasks on, and the data that each worker has to prepare for itself.

With --wall, the real command is timed instead, with one worker and with two. That needs idle cores.
"""

import argparse
import heapq
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from contextlib import nullcontext
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time
from typing import Any, Final
from unittest.mock import patch

import tclearn
from benchmarks.checkout import ROOT, python
from tclearn.studies.threshold import measuring, run_cache

SCENARIO: Final = """
scenario: selection
hospitals: 7
rounds: 6
data: {source: breast-cancer}
model: {kind: logistic}
training: {scheme: fedavg, steps: 3, batch_size: 32, learning_rate: 0.1}
selection: {}
"""
SEEDS: Final = 20
WORKER_COUNTS: Final = (2, 8, 64, 1024)


class TimingEngine:
    """Computes each task at once, and records its CPU time in the current wave."""

    capacity = 1  # so that no study computes replications that it may not need
    backlog = 10**6

    def __init__(self) -> None:
        self.waves: list[list[float]] = [[]]

    def submit(self, function: Callable[..., Any], *arguments: Any) -> Future[Any]:
        """Compute a task; reading its result ends the wave."""
        waves = self.waves

        class Done(Future[Any]):
            def result(self, timeout: float | None = None) -> Any:
                if waves[-1]:
                    waves.append([])
                return super().result(timeout)

        start_s = process_time()
        future = Done()
        future.set_result(function(*arguments))
        waves[-1].append(process_time() - start_s)
        return future


def time_wave(tasks_s: Sequence[float], worker_count: int) -> float:
    """The seconds until a wave ends, if each task goes to the worker that is free first."""
    free_at_s = [0.0] * worker_count
    for task_s in tasks_s:
        heapq.heapreplace(free_at_s, free_at_s[0] + task_s)
    return max(free_at_s)


def estimate(scenario: Path, out: Path, options: dict[str, Any]) -> None:
    """Print the share of the work that is in tasks, and the speed-ups that their times allow."""
    engine = TimingEngine()
    with (
        patch.object(measuring, "open_engine", lambda *_: nullcontext(engine)),
        patch.object(run_cache, "_COST_PER_CALL", 0),  # one run in each task, as on a large cluster
    ):
        tclearn.threshold(scenario, out, **options)
    total_s = process_time()
    tasks_s = sum(map(sum, engine.waves))
    task_count = sum(map(len, engine.waves))
    print(
        f"{total_s:.0f} s of CPU time, {100 * tasks_s / total_s:.1f} % of it in {task_count} "
        f"tasks, in {len(engine.waves)} waves"
    )
    print("| workers | estimated speed-up |\n|---|---|")
    for count in WORKER_COUNTS:
        parallel_s = total_s - tasks_s + sum(time_wave(wave, count) for wave in engine.waves)
        print(f"| {count} | {total_s / parallel_s:.1f} |")


def compare_wall_times(scenario: Path, out: Path, options: dict[str, Any]) -> None:
    """Print the real times with one worker and with two."""
    program = "import sys, tclearn; tclearn.threshold(*sys.argv[1:], workers={}, **{})"
    one, two = (python(ROOT, "-c", program.format(n, options), scenario, out) for n in (1, 2))
    print(
        f"one worker: {one.wall_s:.0f} s ({one.cpu_s:.0f} s of CPU time); two: {two.wall_s:.0f} s "
        f"({two.cpu_s:.0f} s); ratio {two.wall_s / one.wall_s:.2f}"
    )


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scenario", type=Path, help="by default, seven hospitals with selection")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--wall", action="store_true")
    arguments = parser.parse_args()
    options = {"quick": True} if arguments.quick else {"seeds": SEEDS}
    with TemporaryDirectory() as folder:
        scenario = Path(folder, "selection.yaml")
        scenario.write_text(SCENARIO, "utf-8")
        measure = compare_wall_times if arguments.wall else estimate
        measure((arguments.scenario or scenario).resolve(), Path(folder, "out"), options)


if __name__ == "__main__":
    main()
