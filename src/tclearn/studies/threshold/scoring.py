"""Trains a scenario under attacks, each seed once, and compares the scores on T in pairs."""

import json
from collections.abc import Callable, Sequence
from concurrent.futures import Future, wait
from dataclasses import dataclass
from functools import partial
from statistics import fmean
from typing import Any, Final, TypeVar, cast
from weakref import WeakSet

from tclearn.config.scenario import Scenario
from tclearn.config.units import PPM
from tclearn.crypto.digest import sha256
from tclearn.osutil.engines.engine import Engine
from tclearn.osutil.workers import POLL_S

from ..definition.family import Cell
from ..estimation.means import Rows, estimate_difference
from ..execution.cell import BatchResult, build_scenario, replications
from ..execution.task import Task
from ..faults.idle_faults import is_untested
from ..running import StudyInterruptedError
from ..statistics import Interval
from .attacks import NO_ATTACK, Attack
from .probes import Probe, probe_attacks
from .progress import WorkMeter

SCORE: Final = "test_score"
QUARANTINED: Final = "quarantined_honest"
CONFIDENCE: Final = 0.95
"""The confidence level of the intervals that are printed, and the default of a study."""
COLLAPSE: Final = 0.3
"""A drop that exceeds the margin by this much in every seed needs no interval."""
_FULL_RUN_COST: Final = 10
"""About how many plain runs the messages and proofs of a full run add."""
_SCREENS_PER_CALL: Final = 20
_PROBES_PER_CALL: Final = 3
"""The plans that share one founding of the coalition, whatever the number of workers."""

_Result = TypeVar("_Result")


@dataclass(frozen=True, slots=True)
class _Call:
    """Work for an engine."""

    begin: Callable[[], Future[Any]]
    """Submits the work, and is called again if workers were lost."""
    cost: float
    """The rough duration of the work, in plain runs."""


class RememberingEngine:
    """An engine that computes no run twice, for the search and then for the model's study."""

    def __init__(self, engine: Engine, stopped: Callable[[], bool], meter: WorkMeter) -> None:
        self.meter = meter
        self._counted: WeakSet[Future[Any]] = WeakSet()
        self._engine = engine
        self._stopped = stopped
        self._runs: dict[tuple[bytes, int, int], Future[BatchResult]] = {}

    @property
    def capacity(self) -> int:
        """How many tasks are worth being in flight at once."""
        return self._engine.capacity

    def submit(self, function: Callable[..., Any], *arguments: Any) -> Future[Any]:
        """Begin to compute something, unless it is replications that were computed before."""
        if function is not replications:
            return self._engine.submit(function, *arguments)
        task, first, count = arguments
        # Tasks that name their attackers differently can be the same runs.
        runs = sha256(build_scenario(task, task.seed).model_dump_json().encode())
        known = self._runs.get((runs, first, count))
        if known is None or (known.done() and known.exception() is not None):
            known = self._engine.submit(function, *arguments)
            self._runs[runs, first, count] = known
        return known

    def survives(self, failed: "Future[BatchResult]") -> bool:
        """Whether a task failed because workers were lost, and may be submitted again."""
        return self._engine.survives(failed)

    def close(self) -> None:
        """End, at once."""
        self._engine.close()

    def call(self, function: Callable[..., _Result], *arguments: Any) -> _Result:
        """Return the result of a function in a worker; raises as `gather`."""
        (result,) = self.gather([_Call(partial(self.submit, function, *arguments), cost=1)])
        return cast("_Result", result)

    def gather(self, calls: Sequence[_Call]) -> list[Any]:
        """Make some calls side by side, and return their results in order.

        Raises:
            StudyInterruptedError: The user has asked to stop.
            WorkersLost: Workers were lost too often.
        """
        futures = [each.begin() for each in calls]
        return [self._await(*each) for each in zip(calls, futures, strict=True)]

    def _await(self, call: _Call, future: Future[Any]) -> Any:
        while not self._stopped():
            if not wait([future], POLL_S).done:
                continue
            if future.exception() is not None and self.survives(future):
                future = call.begin()
                continue
            if future not in self._counted:
                self._counted.add(future)
                self.meter.advance(call.cost)
            return future.result()
        raise StudyInterruptedError(
            "stopped while attacking the model; only the ledger's study is kept"
        )


@dataclass(frozen=True, slots=True)
class Scorer:
    """The runs of one scenario."""

    control: Cell
    """The cell of the scenario's study that has no attackers."""
    engine: RememberingEngine

    @property
    def scenario(self) -> Scenario:
        """The scenario without attackers, with the seed of its study."""
        return build_scenario(self.control.task, self.control.task.seed)

    @property
    def margin(self) -> float:
        """The tolerated drop of the score on T, as a fraction."""
        return (self.control.question.margin_ppm or 0) / PPM

    @property
    def meter(self) -> WorkMeter:
        """The progress to which these runs count."""
        return self.engine.meter

    def honest(self, seeds: range) -> Rows:
        """The runs without attackers."""
        (rows,) = self.attacked([NO_ATTACK], seeds)
        return rows

    def attacked(self, attacks: Sequence[Attack], seeds: range) -> list[Rows]:
        """The runs under each attack, for the replications with these indices."""
        task = self.control.task
        submit = partial(self.engine.submit, replications)
        calls = [
            _Call(partial(submit, each.apply_to(task), index, 1), each.cost + overhead_of(task))
            for each in attacks
            for index in seeds
        ]
        rows = (json.loads(batch.lines[0]) for batch in self.engine.gather(calls))
        return [[next(rows) for _ in seeds] for _ in attacks]

    def is_untested(self, attack: Attack, seeds: range) -> bool:
        """Whether an attack stays within the margin only in runs in which attackers were idle."""
        (rows,) = self.attacked([attack], seeds)
        return is_untested(list_drops(self.honest(seeds), rows), rows, self.margin)

    def probe(
        self, attacks: Sequence[Attack], seed: int, *, is_screen: bool = False
    ) -> list[Probe]:
        """Play attacks on one seed, at learning fidelity; a screen ends after the first round."""
        task = self.control.task
        size = _SCREENS_PER_CALL if is_screen else _PROBES_PER_CALL
        share = 1 / task.scenario.rounds if is_screen else 1
        submit = partial(self.engine.submit, probe_attacks, task, seed)
        batches = (attacks[first : first + size] for first in range(0, len(attacks), size))
        calls = [
            _Call(partial(submit, batch, is_screen), share * sum(each.cost for each in batch))
            for batch in batches
        ]
        return [probe for probes in self.engine.gather(calls) for probe in probes]


def overhead_of(task: Task) -> int:
    """The rough time that a run of a task spends on other things than learning, in plain runs."""
    return _FULL_RUN_COST if task.fidelity == "full" else 0


@dataclass(frozen=True, slots=True)
class Difference:
    """The mean difference of paired scores on T, as a fraction, with the intervals of `Mean`."""

    value: float
    low: float | None
    """The lower end for other patients; None with one seed, or if all give the same difference."""
    high: float | None
    low_here: float | None
    """The lower end for these patients; also None if each seed generates new ones."""
    high_here: float | None


def compare_scores(rows: Rows, others: Rows, confidence: float = CONFIDENCE) -> Difference:
    """The score of some runs minus that of others, with the intervals that a study states."""
    mean = estimate_difference(SCORE, rows, others, confidence)
    assert mean.value is not None  # noqa: S101 (a scenario without T is not attacked)
    return Difference(mean.value / PPM, *to_fractions(mean.interval), *to_fractions(mean.here))


def to_fractions(interval: Interval | None) -> tuple[float | None, float | None]:
    """The ends of an interval of millionths, within what two scores can differ by."""
    if interval is None:
        return None, None
    return max(-1.0, interval.low / PPM), min(1.0, interval.high / PPM)


def mean_score(rows: Rows) -> float:
    """The mean score on T, as a fraction."""
    return fmean(row[SCORE] for row in rows) / PPM


def list_drops(honest: Rows, attacked: Rows) -> list[float]:
    """The loss of score on T in each seed, as a fraction."""
    pairs = zip(honest, attacked, strict=True)
    return [(before[SCORE] - after[SCORE]) / PPM for before, after in pairs]


def least_drop(honest: Rows, attacked: Rows) -> float:
    """The smallest loss of score on T in any seed, as a fraction."""
    return min(list_drops(honest, attacked))


def count_quarantines(rows: Rows) -> int:
    """The number of runs in which an honest hospital was quarantined."""
    return sum(row[QUARANTINED] > 0 for row in rows)
