"""Starts the engine that a user asks for."""

from dataclasses import dataclass
from typing import Final

from tclearn.system import WORKERS_MAX

from ..workers import default_worker_count
from .engine import Engine, EngineError, EngineName, Scheduler
from .local import LocalEngine


@dataclass(frozen=True, slots=True)
class EngineChoice:
    """The options `--engine`, `--workers` and `--scheduler`; a contradiction is an error."""

    name: EngineName = "local"
    """Local processes, or Dask."""
    workers: int | None = None
    """The number of local processes, if the user states one."""
    scheduler: Scheduler | None = None
    """A Dask scheduler; without one, Dask starts a cluster on this machine."""

    def __post_init__(self) -> None:
        if self.workers is not None and not 1 <= self.workers <= WORKERS_MAX:
            raise EngineError(f"--workers: expected 1 to {WORKERS_MAX}, found {self.workers}")
        if self.scheduler is not None and self.name != "dask":
            raise EngineError(f"--scheduler: requires --engine dask, found --engine {self.name}")
        if self.scheduler is not None and self.workers is not None:
            raise EngineError("--workers: a scheduler has workers of its own; omit it")

    def start(self) -> Engine:
        """Start the engine, by default with one worker per CPU.

        Raises:
            EngineError: The engine cannot be started.
        """
        count = self.workers or default_worker_count()
        match self.name:
            case "local":
                return LocalEngine(count)
            case "dask":
                from .cluster import start

                return start(self.scheduler, count)


DEFAULT_ENGINE: Final = EngineChoice()
"""The choice of a user who gives none of the options."""
