"""Runs a study: sends batches to an engine and stores their results.

A *source* is a single cell or a threshold search, and supplies one *job* (the work on one cell)
after another. Idle workers also compute batches *ahead*, which a stopping rule may turn out not to
need.

The engine limits the batches in flight, and only the cells in progress are held in memory. ``work``
makes all decisions; this module only schedules.
"""

from collections.abc import Callable
from concurrent.futures import FIRST_COMPLETED, Future, wait
from contextlib import suppress
from dataclasses import dataclass
from typing import TypeAlias

from tclearn.config.errors import InputChangedError
from tclearn.osutil.engines.engine import Engine, EngineError, has_failed, naming_lost_call, vet
from tclearn.osutil.workers import POLL_S

from ..definition.axes import name_cell
from ..definition.family import Cell
from ..definition.plan import StudyPlan
from ..errors import StudyError
from ..estimation.estimates import Rows
from ..execution.cell import BatchResult, replications, software_versions
from ..results_schema import StudyFacts
from ..storage.kernels import KernelRecord
from ..storage.store import StudyDirectory
from .job import Batch, Job
from .work import Source, list_sources, start_job

OnRows: TypeAlias = Callable[[Cell, Rows], None]
"""Receives the replications of a cell in order, as soon as they are certain to be in its result."""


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
class _ActiveSource:
    """A cell or a threshold search that is in progress."""

    source: Source
    """The cell or search that supplies the jobs."""
    job: Job
    """The source's current job."""


@dataclass(frozen=True, slots=True)
class _Submission:
    """A batch that is being computed."""

    owner: _ActiveSource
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
    on_rows: OnRows | None = None,
) -> bool:
    """Compute the missing replications in a locked directory, until done or stopped.

    With `runs_max` it is an early pass (`passes`), whose cells stay unfinished.

    Returns:
        True if all replications were computed, and False if `stop` ended the work.

    Raises:
        StudyError: Workers were lost, have other versions, or could not compute a replication.
        StoreError: A file of the study cannot be written or read.
    """
    return _Coordinator(plan, directory, identity, progress, runs_max, on_rows).run(engine, stop)


class _Coordinator:
    """Schedules a study: submits batches to the engine, and stores the results as they arrive."""

    def __init__(
        self,
        plan: StudyPlan,
        directory: StudyDirectory,
        identity: str,
        progress: Progress,
        runs_max: int | None,
        on_rows: OnRows | None,
    ) -> None:
        self._plan = plan
        self._directory = directory
        self._identity = identity
        self._progress = progress
        self._kernels = KernelRecord(software_versions(plan.study.fidelity), directory)
        self._runs_max = runs_max
        self._on_rows = on_rows
        self._sources = list_sources(plan.families, early=runs_max is not None)
        self._active_sources: list[_ActiveSource] = []
        self._submissions: dict[Future[BatchResult], _Submission] = {}

    def run(self, engine: Engine, stop: Callable[[], bool]) -> bool:
        while True:
            if stop():
                self._keep_finished()
                return False
            self._fill(engine)
            if not self._submissions:
                return True
            try:
                self._gather(engine, POLL_S)
            except EngineError, InputChangedError:
                self._keep_finished()  # save the results of the other workers
                raise

    def _fill(self, engine: Engine) -> None:
        """Keep the workers busy, first with batches that are needed, then with speculative ones."""
        for ahead, limit in ((False, engine.backlog), (True, engine.capacity)):
            while len(self._submissions) < limit:
                next_batch = self._next_batch(ahead=ahead)
                if next_batch is None:
                    break
                self._launch(engine, *next_batch)

    def _launch(self, engine: Engine, owner: _ActiveSource, batch: Batch) -> None:
        future = _submit(engine, owner.job.cell, batch)
        self._submissions[future] = _Submission(owner, owner.job, batch)

    def _next_batch(self, *, ahead: bool) -> tuple[_ActiveSource, Batch] | None:
        """Return the next batch of a job in progress, or else of a new source; None if all wait."""
        for owner in self._active_sources:
            batch = owner.job.next_batch(ahead=ahead)
            if batch is not None:
                return owner, batch
        for source in self._sources:
            new_owner = self._start_source(source)
            if new_owner is None:
                continue
            batch = new_owner.job.next_batch(ahead=True)
            if batch is not None:
                return new_owner, batch
        return None

    def _start_source(self, source: Source) -> _ActiveSource | None:
        """Activate a cell or search with its first job; None if stored results complete it."""
        job = self._next_job(source)
        if job is None:
            return None
        owner = _ActiveSource(source, job)
        self._active_sources.append(owner)
        return owner

    def _next_job(self, source: Source) -> Job | None:
        """Return a source's next job that needs computing, after replaying its stored cells."""
        while (cell := source.next()) is not None:
            job = start_job(source, cell, self._plan.study.batch, self._runs_max)
            cell_lines = self._directory.read_cell(cell, self._identity)
            if cell_lines is None:
                stored_lines = self._directory.read_part(cell, self._identity)
            else:
                stored_lines = dict(enumerate(cell_lines))
            recovered_count = job.recover(stored_lines)
            self._progress.replications(cell, recovered_count)
            self._report_rows(job, 0)
            if not job.done:
                return job
            self._finish(source, job, written=cell_lines is not None)
        self._progress.source(source)
        return None

    def _report_rows(self, job: Job, first: int) -> None:
        if self._on_rows is not None:
            self._on_rows(job.cell, job.rows(first))

    def _finish(self, source: Source, job: Job, *, written: bool) -> None:
        if not written and self._runs_max is None:
            self._directory.finish(job.cell, self._identity, job.lines())
        source.record_result(job)
        self._progress.cell(job)

    def _gather(self, engine: Engine, timeout_s: float) -> None:
        """Wait up to `timeout_s` for a batch to finish, and process all that have."""
        wait(self._submissions, timeout_s, FIRST_COMPLETED)
        # `wait` never reports a call that was cancelled with its pool, so ask each future.
        # They are taken in the order of their launch, so that progress reads well.
        for done in [future for future in self._submissions if future.done()]:
            submission = self._submissions.pop(done)
            future = vet(done, self._kernels.check)
            if has_failed(future):
                self._handle_failure(engine, future, submission)
            elif not submission.job.done:
                self._accept_result(submission, future.result())

    def _keep_finished(self) -> None:
        """Save the batches that have finished, before the study stops."""
        for future, submission in self._submissions.items():
            if future.done() and not has_failed(future):
                with suppress(EngineError):  # it is computed again when the study resumes
                    self._store(submission.job.cell, future.result())

    def _store(self, cell: Cell, result: BatchResult) -> None:
        self._kernels.admit(result, self._directory)  # a worker may have joined just now
        self._directory.keep(cell, self._identity, result.lines)

    def _accept_result(self, submission: _Submission, result: BatchResult) -> None:
        """Store a batch, and move on to its source's next cell if this one is done."""
        job = submission.job
        self._store(job.cell, result)
        self._progress.replications(job.cell, submission.batch.count)
        examined_count = job.count
        job.add_result(submission.batch.number, result.lines)
        self._report_rows(job, examined_count)
        if not job.done:
            return
        self._finish(submission.owner.source, job, written=False)
        next_job = self._next_job(submission.owner.source)
        if next_job is None:
            self._active_sources.remove(submission.owner)
        else:
            submission.owner.job = next_job

    def _handle_failure(
        self, engine: Engine, future: "Future[BatchResult]", submission: _Submission
    ) -> None:
        """Submit a failed batch again if the engine can recover; otherwise raise its error."""
        if submission.job.done:
            return  # it was computed ahead, and is not needed
        cell = submission.job.cell
        axes = f" ({name_cell(cell.axes)})" if cell.axes else ""
        place = f"cell {cell.id}{axes}, replications from {submission.batch.first} on"
        with naming_lost_call(place):
            if engine.survives(future):
                self._submissions[_submit(engine, cell, submission.batch)] = submission
                return
        error = future.exception() or StudyError("a batch was cancelled")
        error.add_note(f"in {place}")
        raise error


def _submit(engine: Engine, cell: Cell, batch: Batch) -> "Future[BatchResult]":
    first_index = batch.first + batch.stored_count
    return engine.submit(replications, cell.task, first_index, batch.count - batch.stored_count)
