"""Runs a scenario many times, in processes of this machine, and counts the verdicts.

The seed of a run follows from the scenario's and from its number: how many processes there are, and
which of them is first, changes nothing.
"""

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import wait
from concurrent.futures.process import BrokenProcessPool
from contextlib import closing
from itertools import takewhile
from typing import Final

from ...scenario.load import scenario_digest
from ...scenario.scenario import Scenario
from ...scenario.streams import stream_seed
from ...system.workers import POLL_S, WORKERS_MAX, WorkerPool
from ..cell import versions
from ..errors import StudyError
from ..replication import full_outcome
from .result import Calibration, chance_of
from .tally import GOOD, Counts, tally

RUNS_MAX: Final = 100_000
"""The most runs."""


CONFIDENCE: Final = 0.95
"""Of the intervals."""


def calibrate(
    scenario: Scenario,
    runs: int,
    workers: int = 1,
    progress: Callable[[int], None] = lambda _: None,
    stopped: Callable[[], bool] = lambda: False,
) -> Calibration | None:
    """Measure how likely honest hospitals accept the candidates of a scenario.

    Args:
        scenario: What is run.
        runs: How often.
        workers: In how many processes; with one, in this one.
        progress: Told how far it is.
        stopped: Asked between runs whether to stop.

    Returns:
        What was measured; None if it was stopped.

    Raises:
        StudyError: The numbers are none; no candidate was judged that nobody poisoned; a worker
            process ended.
        ScenarioError: The scenario cannot be run.
    """
    if not 1 <= runs <= RUNS_MAX:
        raise StudyError(f"expected 1 to {RUNS_MAX} runs, found {runs}")
    if not 1 <= workers <= WORKERS_MAX:
        raise StudyError(f"expected 1 to {WORKERS_MAX} workers, found {workers}")
    seeds = tuple(stream_seed(scenario.seed, "calibration", number) for number in range(runs))
    replications = [scenario.model_copy(update={"seed": seed}) for seed in seeds]
    counted = []
    for counts in _counted(replications, min(workers, runs), stopped):
        counted.append(counts)
        progress(len(counted))
    return None if len(counted) < runs or stopped() else _summary(scenario, seeds, counted)


def _counted(
    scenarios: Sequence[Scenario], workers: int, stopped: Callable[[], bool]
) -> Iterator[Counts]:
    """Yield the counts of each scenario in order, until stopped."""
    if workers == 1:
        yield from map(counted_verdicts, takewhile(lambda _: not stopped(), scenarios))
        return
    try:
        with closing(WorkerPool(workers)) as pool:
            for future in [pool.submit(counted_verdicts, each) for each in scenarios]:
                while not wait([future], POLL_S).done and not stopped():
                    pass
                if stopped():
                    return
                yield future.result()
    except BrokenProcessPool:
        raise StudyError(
            "a worker process died, perhaps out of memory; use fewer with --workers"
        ) from None


def counted_verdicts(scenario: Scenario) -> Counts:
    """Run a scenario and count its verdicts."""
    return tally(scenario, full_outcome(scenario))


def _summary(scenario: Scenario, seeds: tuple[int, ...], counted: Sequence[Counts]) -> Calibration:
    names = sorted({name for counts in counted for name in counts} - {GOOD})
    if not any(GOOD in counts for counts in counted):
        raise StudyError(
            "expected a candidate that nobody poisoned, found none that an honest hospital judged; "
            "let some hospitals be honest in some rounds"
        )

    return Calibration(
        scenario.name,
        scenario_digest(scenario).hex(),
        CONFIDENCE,
        seeds,
        versions("full"),
        chance_of(*_by_run(counted, [GOOD]), CONFIDENCE),
        chance_of(*_by_run(counted, names), CONFIDENCE) if names else None,
        {name: chance_of(*_by_run(counted, [name]), CONFIDENCE) for name in names},
    )


def _by_run(counted: Sequence[Counts], names: Sequence[str]) -> tuple[list[int], list[int]]:
    """Verdicts that accept, and verdicts, of each run."""
    kept = [[counts.get(name, (0, 0)) for name in names] for counts in counted]
    return (
        [sum(accepted for accepted, _ in each) for each in kept],
        [sum(count for _, count in each) for each in kept],
    )
