"""The interface of an engine that computes replications."""

from concurrent.futures import Future
from typing import Literal, Protocol

from ..cell import BatchResult
from ..errors import StudyError
from ..task import Task

EngineName = Literal["local", "dask"]
"""The engines by name."""


class WorkersLost(StudyError):  # noqa: N818 (what happened to whom; the base says Error)
    """So many workers were lost that a study cannot go on; what is done is kept."""


class Engine(Protocol):
    """Computes replications, some at a time, in an order of its own."""

    @property
    def capacity(self) -> int:
        """How many tasks are worth being in flight at once."""

    def submit(self, task: Task, first: int, count: int) -> "Future[BatchResult]":
        """Begin to compute some replications."""

    def survives(self, failed: "Future[BatchResult]") -> bool:
        """Whether a task failed because workers were lost, and may be submitted again.

        Raises:
            WorkersLost: There were too many.
        """

    def close(self) -> None:
        """End, at once; what is in flight is lost."""
