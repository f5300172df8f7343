"""Caches all runs of `tclearn threshold`, in front of the engine that computes them.

The search compares the same plans on the same seeds many times, and the studies that store the
results need those runs again. `RememberingEngine` wraps a study engine so that each is computed
once.
"""

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from functools import partial
from typing import Any, Final, TypeVar, cast
from uuid import uuid4

from tclearn.crypto.digest import Digest, sha256
from tclearn.osutil.engines.engine import Engine, await_result

from ..execution.cell import BatchResult, build_scenario, replications
from ..execution.task import CellTask
from ..running import StudyInterruptedError
from .attack_runs import Run, replicate, run_plans
from .attacks import FULL_RUN_COST, AttackPlan
from .progress import WorkMeter

_COST_PER_CALL: Final = 12
"""The target cost of one worker call, in runs without attackers. It does not depend on the number
of workers."""

_Result = TypeVar("_Result")


class RememberingEngine:
    """An engine that runs no plan twice: the studies that follow the search reuse its runs."""

    def __init__(self, engine: Engine, stopped: Callable[[], bool], meter: WorkMeter) -> None:
        self.meter = meter
        self._engine = engine
        self._stopped = stopped
        self.measurement = uuid4()
        """An id for this measurement. Worker calls that pass it share the coalitions that the
        worker has set up."""
        self._runs: dict[tuple[Digest, int, bool], Run] = {}
        """The cached runs, by the digest of the attacked scenario, the replication, and whether the
        run is a screen."""

    @property
    def capacity(self) -> int:
        """How many tasks keep the workers busy."""
        return self._engine.capacity

    @property
    def backlog(self) -> int:
        """The number of needed tasks to keep submitted at a time."""
        return self._engine.backlog

    def submit(self, function: Callable[..., Any], *arguments: Any) -> Future[Any]:
        """Begin to compute something, unless it is one replication that has run before."""
        if function is replications:
            task, first, count = arguments
            known = self._runs.get((_identify(task), first, False))
            if known is not None and count == 1:
                finished: Future[BatchResult] = Future()
                finished.set_result(known.batch)
                return finished
            if task.fidelity == "learning":
                return self._engine.submit(replicate, *arguments, self.measurement)
        return self._engine.submit(function, *arguments)

    def survives(self, failed: "Future[BatchResult]") -> bool:
        """Whether a task failed because workers were lost, and may be submitted again."""
        return self._engine.survives(failed)

    def close(self) -> None:
        """Shut the underlying engine down immediately."""
        self._engine.close()

    def call(self, function: Callable[..., _Result], *arguments: Any) -> _Result:
        """Return the result of a function in a worker; raises as `run`."""
        (result,) = self._map(function, [arguments])
        return cast("_Result", result)

    def run(
        self,
        control: CellTask,
        plans: Sequence[AttackPlan],
        seeds: Sequence[int],
        *,
        is_screen: bool,
    ) -> list[list[Run]]:
        """For each plan, its runs in some replications; the missing ones run side by side.

        Raises:
            StudyInterruptedError: The user has asked to stop.
            WorkersLost: Workers were lost too often.
        """
        tasks = {plan: plan.apply_to(control) for plan in plans}
        digests = {plan: _identify(task) for plan, task in tasks.items()}
        distinct = {digest: plan for plan, digest in digests.items()}
        share = 1 / control.scenario.rounds if is_screen else 1

        def cost_of(batch: Sequence[AttackPlan]) -> float:
            return share * sum(plan.cost + overhead_of(control) for plan in batch)

        batches = []
        for seed in seeds:
            missing = [p for key, p in distinct.items() if (key, seed, is_screen) not in self._runs]
            batches += [(batch, seed) for batch in _divide(missing, cost_of)]
        calls = [
            ([tasks[plan] for plan in batch], seed, is_screen, self.measurement)
            for batch, seed in batches
        ]
        for (batch, seed), runs in zip(batches, self._map(run_plans, calls), strict=True):
            for plan, run in zip(batch, runs, strict=True):
                self._runs[digests[plan], seed, is_screen] = run
            self.meter.advance(cost_of(batch))
        return [[self._runs[digests[plan], seed, is_screen] for seed in seeds] for plan in plans]

    def _map(self, function: Callable[..., Any], calls: Sequence[Sequence[Any]]) -> Iterator[Any]:
        """Call a function with each list of arguments, and yield the results in order."""
        futures = [self._engine.submit(function, *arguments) for arguments in calls]
        for arguments, future in zip(calls, futures, strict=True):
            self._raise_if_stopped()
            resubmit = partial(self._engine.submit, function, *arguments)
            yield await_result(self._engine, future, resubmit, self._raise_if_stopped)

    def _raise_if_stopped(self) -> None:
        if self._stopped():
            raise StudyInterruptedError("stopped while attacking the model")


def overhead_of(task: CellTask) -> int:
    """The rough time that a run of a task spends on other things than learning, in plain runs."""
    return FULL_RUN_COST if task.fidelity == "full" else 0


def _identify(task: CellTask) -> Digest:
    # Tasks that name their attackers or their study differently can be the same runs.
    scenario = build_scenario(task, task.seed).model_dump_json(exclude={"name"})
    # The largest hospitals under this seed may be others under the next.
    is_by_size = task.faulty > 0 and task.placement == "largest"
    return sha256(f"{task.fidelity} {is_by_size} {scenario}".encode())


def _divide(
    plans: Sequence[AttackPlan], cost_of: Callable[[Sequence[AttackPlan]], float]
) -> list[list[AttackPlan]]:
    """Divide plans into batches that each cost about `_COST_PER_CALL`."""
    batches: list[list[AttackPlan]] = []
    for plan in plans:
        if not batches or cost_of(batches[-1]) >= _COST_PER_CALL:
            batches.append([])
        batches[-1].append(plan)
    return batches
