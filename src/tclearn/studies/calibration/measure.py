"""Runs a scenario many times, in processes of this machine, and counts the verdicts.

The seed of a run derives from the scenario's seed and the run's number. The number and the timing
of processes do not affect the result.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import wait
from concurrent.futures.process import BrokenProcessPool
from contextlib import closing
from functools import partial
from itertools import takewhile
from typing import Final

from tclearn.config.faults import (
    Gaussian,
    LabelFlip,
    NotANumber,
    Poison,
    Scaling,
    SignFlip,
    hospital_of,
)
from tclearn.config.inputs.pinning import Pins, pinned_inputs
from tclearn.config.rng import stream_seed
from tclearn.config.scenario import Scenario
from tclearn.config.schema.units import format_fraction
from tclearn.config.user_code.permission import code_read
from tclearn.consensus.statements import REASON_DEADLINE
from tclearn.loading.pinned_files import pin_files
from tclearn.loading.scenario import read_plugin_sources, scenario_digest
from tclearn.osutil.workers import POLL_S, WorkerPool
from tclearn.simulation.adversaries import expand_faults, lying_hospitals
from tclearn.simulation.coalition.outcome import Outcome
from tclearn.system import WORKERS_MAX

from ..errors import StudyError
from ..execution.cell import versions
from ..execution.replication import full_outcome
from .result import Calibration, estimate_acceptance

RUNS_MAX: Final = 100_000
"""The most runs of one calibration."""


CONFIDENCE: Final = 0.95
"""The confidence level of the acceptance rates' intervals."""


GOOD = "good"
"""The name of a candidate that is not poisoned."""

Counts = Mapping[str, tuple[int, int]]
"""The numbers of accepting verdicts and of all verdicts, by the attack on the candidate."""


def calibrate(
    scenario: Scenario,
    runs: int,
    workers: int = 1,
    progress: Callable[[int], None] = lambda _: None,
    stopped: Callable[[], bool] = lambda: False,
) -> Calibration | None:
    """Measure how often honest hospitals accept candidates. One worker means this process.

    Returns:
        What was measured; None if it was stopped.

    Raises:
        StudyError: A number is out of range, no unpoisoned candidate was judged, or a worker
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
    for counts in _count_runs(replications, min(workers, runs), stopped):
        counted.append(counts)
        progress(len(counted))
    return None if len(counted) < runs or stopped() else _summarise(scenario, seeds, counted)


def _count_runs(
    scenarios: Sequence[Scenario], workers: int, stopped: Callable[[], bool]
) -> Iterator[Counts]:
    """Yield the counts of each scenario in order, until stopped."""
    code = read_plugin_sources(scenarios[0])
    count = partial(_count_on_inputs, code, pin_files(scenarios[0], code))
    if workers == 1:
        yield from map(count, takewhile(lambda _: not stopped(), scenarios))
        return
    try:
        with closing(WorkerPool(workers)) as pool:
            for future in [pool.submit(count, scenario) for scenario in scenarios]:
                while not wait([future], POLL_S).done and not stopped():
                    pass
                if stopped():
                    return
                yield future.result()
    except BrokenProcessPool:
        raise StudyError(
            "a worker process died, perhaps out of memory; use fewer with --workers"
        ) from None


def _count_on_inputs(code: Mapping[str, bytes], pins: Pins, scenario: Scenario) -> Counts:
    """Run a scenario and count its verdicts, with input files pinned at the calibration's start."""
    code_read().update(code)
    with pinned_inputs(dict(pins)):
        return counted_verdicts(scenario)


def counted_verdicts(scenario: Scenario) -> Counts:
    """Run a scenario and count its verdicts."""
    return tally(scenario, full_outcome(scenario))


def _summarise(
    scenario: Scenario, seeds: tuple[int, ...], counted: Sequence[Counts]
) -> Calibration:
    names = sorted({name for counts in counted for name in counts} - {GOOD})
    if not any(GOOD in counts for counts in counted):
        raise StudyError(
            "expected a clean candidate, found none that an honest hospital judged; "
            "let some hospitals be honest in some rounds"
        )

    return Calibration(
        scenario=scenario.name,
        scenario_digest=scenario_digest(scenario).hex(),
        confidence=CONFIDENCE,
        seeds=seeds,
        environment=versions("full"),
        good=estimate_acceptance(*_group_by_run(counted, [GOOD]), CONFIDENCE),
        poisoned=estimate_acceptance(*_group_by_run(counted, names), CONFIDENCE) if names else None,
        attacks={
            name: estimate_acceptance(*_group_by_run(counted, [name]), CONFIDENCE) for name in names
        },
    )


def _group_by_run(counted: Sequence[Counts], names: Sequence[str]) -> tuple[list[int], list[int]]:
    """Count, for each run, the accepting verdicts and all verdicts on the named candidates."""
    runs = [[counts.get(name, (0, 0)) for name in names] for counts in counted]
    return (
        [sum(accepted for accepted, _ in run) for run in runs],
        [sum(count for _, count in run) for run in runs],
    )


def tally(scenario: Scenario, outcome: Outcome) -> Counts:
    """Count the verdicts of one run, by the attack on the candidate.

    A verdict counts if its hospital is honest and judged a recorded model, accepted or not. A
    candidate that combines several updates is poisoned if one of them is.
    """
    scenario = expand_faults(scenario)
    poisons = [fault for fault in scenario.faults if isinstance(fault, Poison)]
    attackers = {*lying_hospitals(scenario.faults), *(fault.hospital for fault in poisons)}
    ended_counts = {row.height: row.round_count for row in outcome.rounds}
    candidates = {
        row.height: _name_candidate(poisons, row.authors, ended_counts.get(row.height - 1, 0) + 1)
        for row in outcome.rounds
        if row.global_score is not None  # a collection of masked updates has no model to judge
    }
    counts: dict[str, tuple[int, int]] = {}
    for verdict in outcome.verdicts:
        attack_name = candidates.get(verdict.slot)
        if attack_name is None or hospital_of(verdict.instance) in attackers:
            continue
        if verdict.reason == REASON_DEADLINE:
            continue  # it saw no candidate
        accepted, count = counts.get(attack_name, (0, 0))
        counts[attack_name] = (accepted + verdict.accept, count + 1)
    return dict(sorted(counts.items()))


def _name_candidate(poisons: Iterable[Poison], authors: Iterable[str], round_number: int) -> str:
    """Name a candidate after the attacks on its updates; `GOOD` if there are none."""
    attacks = {
        _name_attack(fault)
        for fault in poisons
        if fault.hospital in authors and fault.active(round_number)
    }
    return " and ".join(sorted(attacks)) or GOOD


def _name_attack(fault: Poison) -> str:
    match fault:
        case LabelFlip(fraction_ppm=fraction):
            return f"label-flip {format_fraction(fraction)}"
        case SignFlip(factor=factor):
            return f"sign-flip {factor:g}"
        case Scaling(factor=factor):
            return f"scaling {factor:g}"
        case Gaussian(sigma=sigma):
            return f"gaussian {sigma:g}"
        case NotANumber():
            return "nan"
        case _:
            return "poison"
