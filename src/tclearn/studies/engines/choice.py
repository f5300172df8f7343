"""Starts the engine that a user asks for."""

from tclearn.osutil.workers import WORKERS_MAX, usable_cpus

from ..errors import StudyError
from ..measures import Fidelity
from .engine import Engine, EngineName
from .local import LocalEngine


def choose(
    name: EngineName, workers: int | None, scheduler: str | None, fidelity: Fidelity
) -> Engine:
    """Start an engine. `running.run_study` describes the arguments.

    Raises:
        StudyError: There is no such engine, or it cannot be started.
    """
    if workers is not None and not 1 <= workers <= WORKERS_MAX:
        raise StudyError(f"--workers: expected 1 to {WORKERS_MAX}, found {workers}")
    if scheduler is not None and name != "dask":
        raise StudyError(f"--scheduler: requires --engine dask, found --engine {name}")
    if scheduler is not None and workers is not None:
        raise StudyError("--workers: a scheduler has workers of its own; omit it")
    count = workers or usable_cpus()
    match name:
        case "local":
            return LocalEngine(count)
        case "dask":
            from .cluster import start

            return start(scheduler, count, fidelity)
