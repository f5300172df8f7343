"""Early passes of a threshold study, which use few runs per cell for a provisional result.

A pass computes the study's own replications and keeps them, so the last pass repeats none. It
changes nothing in the final result.
"""

from collections.abc import Callable
from typing import Final

from tclearn.osutil.engines.engine import Engine

from ..definition.family import Cell
from ..definition.plan import StudyPlan
from ..estimation.estimates import Rows
from ..estimation.stopping import choose_stopping_rule
from ..estimation.summary import summarise_rows
from ..results_schema import StudyFacts
from ..storage.store import StudyDirectory
from .job import Job
from .scheduler import Progress, execute_plan
from .work import Source

QUICK_PASSES: Final = (1, 2)
"""The maximum runs per probed cell in each pass of a quick study."""
PASSES: Final = (*QUICK_PASSES, 16)
"""The maximum runs per probed cell in each early pass of a complete study."""


def list_passes(plan: StudyPlan, *, quick: bool) -> tuple[int, ...]:
    """Return the maximum runs per probed cell for each early pass of a study."""
    if quick:
        return QUICK_PASSES
    most = max(choose_stopping_rule(family).most for family in plan.families)
    return tuple(runs for runs in PASSES if plan.searches and 2 * runs < most)


def run_pass(
    plan: StudyPlan,
    directory: StudyDirectory,
    identity: str,
    engine: Engine,
    progress: Progress,
    stop: Callable[[], bool],
    runs_max: int,
) -> StudyFacts | None:
    """Locate every threshold with at most `runs_max` runs of a probe; None if it was stopped."""
    progress.begin_pass(runs_max)
    collector = _Collector(progress)
    if not execute_plan(plan, directory, identity, engine, collector, stop, runs_max):
        return None
    return summarise_rows(plan, lambda cell: collector.rows.get(cell.id), runs_max)


class _Collector(Progress):
    """Keeps the rows of each probe of an early pass, and passes its progress on."""

    def __init__(self, progress: Progress) -> None:
        self._progress = progress
        self.rows: dict[str, Rows] = {}

    def replications(self, cell: Cell, count: int) -> None:
        self._progress.replications(cell, count)

    def source(self, source: Source) -> None:
        self._progress.source(source)

    def cell(self, job: Job) -> None:
        self.rows[job.cell.id] = job.rows()
