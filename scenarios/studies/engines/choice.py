"""Starts the engine that a user asks for."""

from ...system.workers import WORKERS_MAX, usable_cpus
from ..errors import StudyError
from ..measures import Fidelity
from .engine import Engine, EngineName
from .local import LocalEngine


def choose(
    name: EngineName, workers: int | None, scheduler: str | None, fidelity: Fidelity
) -> Engine:
    """Start an engine.

    Args:
        name: Which.
        workers: How many processes of this machine; as many as it has processors if None.
        scheduler: The address of a Dask scheduler; a cluster on this machine if None.
        fidelity: What will be computed: workers elsewhere must have what it depends on.

    Raises:
        StudyError: There is no such engine, or it cannot be started.
    """
    if workers is not None and not 1 <= workers <= WORKERS_MAX:
        raise StudyError(f"--workers: expected 1 to {WORKERS_MAX}, found {workers}")
    if scheduler is not None and name != "dask":
        raise StudyError(f"--scheduler: belongs to --engine dask, found --engine {name}")
    if scheduler is not None and workers is not None:
        raise StudyError("--workers: a scheduler has workers of its own; leave it out")
    count = workers or usable_cpus()
    match name:
        case "local":
            return LocalEngine(count)
        case "dask":
            from .cluster import start

            return start(scheduler, count, fidelity)
