"""Runs a study: sends batches to an engine and stores their results.

A few batches per worker are in flight, and only the cells in progress are held in memory. ``work``
makes all decisions; this module only schedules.
"""

from collections.abc import Callable
from concurrent.futures import FIRST_COMPLETED, Future, wait
from dataclasses import dataclass

from tclearn.osutil.engines.engine import Engine
from tclearn.osutil.engines.versions import check_versions
from tclearn.osutil.workers import POLL_S

from ..definition.axes import name_cell
from ..definition.family import Cell
from ..definition.plan import StudyPlan
from ..errors import StudyError
from ..results_schema import StudyFacts
from ..storage.store import StudyDirectory
from .cell import BatchResult, replications, versions
from .job import Batch, Job
from .work import Source, list_sources, start_job


class Progress:
    """Receives the progress of a study. This base class ignores it."""

    def begin_pass(self, runs_max: int | None) -> None:
        """Note that a pass over all cells begins; `runs_max` is None for the last pass."""

    def replications(self, cell: Cell, count: int) -> None:
        """Note that `count` replications of a cell were computed, or found in the directory."""

    def cell(self, job: Job) -> None:
        """Note that the cell of a job has enough replications."""

    def source(self, source: Source) -> None:
        """Note that a search for a threshold has ended, or that a single cell is done."""

    def provisional(self, facts: StudyFacts) -> None:
        """Receive the provisional results of an early pass."""


@dataclass(slots=True)
class _Open:
    """A cell or a threshold search that is in progress."""

    source: Source
    """The cell or search that supplies the jobs."""
    job: Job
    """The source's current job."""


@dataclass(frozen=True, slots=True)
class _Flight:
    """A batch that is being computed."""

    owner: _Open
    """The cell or search in progress to which the batch belongs."""
    job: Job
    """The job that issued the batch."""
    batch: Batch


def execute_plan(
    plan: StudyPlan,
    directory: StudyDirectory,
    identity: str,
    engine: Engine,
    progress: Progress,
    stop: Callable[[], bool],
    runs_max: int | None = None,
) -> bool:
    """Compute the missing replications in a locked directory, until done or stopped.

    With `runs_max` it is an early pass (`passes`), whose cells stay unfinished.

    Returns:
        True if all replications were computed, and False if `stop` ended the work.

    Raises:
        StudyError: Workers were lost, have other versions, or could not compute a replication.
        StoreError: A file of the study cannot be written or read.
    """
    return _Coordinator(plan, directory, identity, progress, runs_max).run(engine, stop)


class _Coordinator:
    """The open cells, and the batches in flight."""

    def __init__(
        self,
        plan: StudyPlan,
        directory: StudyDirectory,
        identity: str,
        progress: Progress,
        runs_max: int | None,
    ) -> None:
        self._plan = plan
        self._directory = directory
        self._identity = identity
        self._progress = progress
        self._versions = versions(plan.study.fidelity)
        self._runs_max = runs_max
        self._sources = list_sources(plan.families, early=runs_max is not None)
        self._open: list[_Open] = []
        self._flights: dict[Future[BatchResult], _Flight] = {}

    def run(self, engine: Engine, stop: Callable[[], bool]) -> bool:
        while True:
            if stop():
                self._keep_finished()
                return False
            self._fill(engine)
            if not self._flights:
                return True
            self._gather(engine, POLL_S)

    def _fill(self, engine: Engine) -> None:
        """Keep the workers busy, first with batches that are needed, then with speculative ones."""
        capacity = engine.capacity
        for ahead in (False, True):
            while len(self._flights) < capacity:
                next_batch = self._next(ahead=ahead)
                if next_batch is None:
                    break
                self._launch(engine, *next_batch)

    def _launch(self, engine: Engine, owner: _Open, batch: Batch) -> None:
        future = _submit(engine, owner.job.cell, batch)
        self._flights[future] = _Flight(owner, owner.job, batch)

    def _next(self, *, ahead: bool) -> tuple[_Open, Batch] | None:
        """Return the next batch of a job in progress, or else of a new source; None if all wait."""
        for owner in self._open:
            batch = owner.job.take(ahead=ahead)
            if batch is not None:
                return owner, batch
        for source in self._sources:
            opened = self._opened(source)
            batch = None if opened is None else opened.job.take(ahead=True)
            if opened is not None and batch is not None:
                return opened, batch
        return None

    def _opened(self, source: Source) -> _Open | None:
        """Start on a source; None if the stored replications already complete it."""
        job = self._next_job(source)
        if job is None:
            return None
        owner = _Open(source, job)
        self._open.append(owner)
        return owner

    def _next_job(self, source: Source) -> Job | None:
        """Return a source's next job that needs computing, after replaying its stored cells."""
        while (cell := source.next()) is not None:
            job = start_job(source, cell, self._plan.study.batch, self._runs_max)
            done = self._directory.done(cell, self._identity)
            stored = (
                dict(enumerate(done))
                if done is not None
                else self._directory.part(cell, self._identity)
            )
            self._progress.replications(cell, job.recover(stored))
            if not job.done:
                return job
            self._finish(source, job, written=done is not None)
        self._progress.source(source)
        return None

    def _finish(self, source: Source, job: Job, *, written: bool) -> None:
        if not written and self._runs_max is None:
            self._directory.finish(job.cell, self._identity, job.lines())
        source.learn(job)
        self._progress.cell(job)

    def _gather(self, engine: Engine, timeout_s: float) -> None:
        """Wait up to `timeout_s` for a batch to finish, and process all that have."""
        done, _ = wait(self._flights, timeout_s, FIRST_COMPLETED)
        # In the order in which they were launched, so that progress reads well.
        for future in [each for each in self._flights if each in done]:
            flight = self._flights.pop(future)
            if future.cancelled() or future.exception() is not None:
                self._failed(engine, future, flight)
            elif not flight.job.done:
                self._take(flight, future.result())

    def _keep_finished(self) -> None:
        """Save the batches that have finished, before the study stops."""
        for future, flight in self._flights.items():
            if future.done() and not future.cancelled() and future.exception() is None:
                self._directory.keep(flight.job.cell, self._identity, future.result().lines)

    def _take(self, flight: _Flight, answer: BatchResult) -> None:
        job = flight.job
        # A worker may have joined a cluster just now.
        check_versions("a worker", answer.versions, self._versions)
        self._directory.keep(job.cell, self._identity, answer.lines)
        self._progress.replications(job.cell, flight.batch.count)
        job.give(flight.batch.number, answer.lines)
        if not job.done:
            return
        self._finish(flight.owner.source, job, written=False)
        following = self._next_job(flight.owner.source)
        if following is None:
            self._open.remove(flight.owner)
        else:
            flight.owner.job = following

    def _failed(self, engine: Engine, future: "Future[BatchResult]", flight: _Flight) -> None:
        if engine.survives(future):
            if not flight.job.done:
                self._flights[_submit(engine, flight.job.cell, flight.batch)] = flight
            return
        if flight.job.done:
            return  # it was computed ahead, and is not needed
        error = future.exception() or StudyError("a batch was cancelled")
        cell = f"cell {flight.job.cell.id}"
        if flight.job.cell.axes:
            cell += f" ({name_cell(flight.job.cell.axes)})"
        error.add_note(f"in {cell}, replications from {flight.batch.first} on")
        raise error


def _submit(engine: Engine, cell: Cell, batch: Batch) -> "Future[BatchResult]":
    skipped = batch.stored_count
    return engine.submit(replications, cell.task, batch.first + skipped, batch.count - skipped)
