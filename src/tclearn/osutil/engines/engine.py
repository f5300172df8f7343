"""The interface of an engine, its errors, and the wait for a result."""

from collections.abc import Callable
from concurrent.futures import Future, wait
from pathlib import Path
from typing import Any, Final, Literal, Protocol, TypeVar, runtime_checkable

from tclearn.errors import Error

from ..workers import POLL_S

_Result = TypeVar("_Result")

EngineName = Literal["local", "dask"]
"""The engines by name."""

CALLS_PER_WORKER: Final = 2
"""Calls in flight for each worker: one that is computed, and one that waits."""


@runtime_checkable
class DaskClient(Protocol):
    """What is read of a `distributed.Client`, whose library is optional."""

    scheduler: Any
    """Its connection, which has the `address`; None once it is closed."""
    security: Any
    """Its certificates."""


Scheduler = str | Path | DaskClient
"""A Dask scheduler: its address, its scheduler file, or a client of it."""


class EngineError(Error):
    """An engine cannot start, or its workers would give other results than this process."""


class WorkersLost(EngineError):  # noqa: N818 (what happened to whom; the base says Error)
    """So many workers were lost that the work cannot go on."""


class Engine(Protocol):
    """Makes calls in its workers, some at a time, in an order of its own."""

    @property
    def capacity(self) -> int:
        """How many calls keep the present workers busy."""

    @property
    def backlog(self) -> int:
        """How many needed calls are worth being in flight: a cluster may grow with them."""

    def submit(self, function: Callable[..., Any], *arguments: Any) -> Future[Any]:
        """Begin a call. The function must be in a module, and the arguments are pickled."""

    def survives(self, failed: Future[Any]) -> bool:
        """Whether a call failed because workers were lost, and may be submitted again.

        Raises:
            WorkersLost: There were too many.
        """

    def close(self) -> None:
        """End, at once; what is in flight is lost."""


def await_result(
    engine: Engine,
    future: Future[_Result],
    resubmit: Callable[[], Future[_Result]],
    raise_if_stopped: Callable[[], None] = lambda: None,
) -> _Result:
    """Wait for the result of a call, which is made again if its worker was lost.

    Raises:
        WorkersLost: Workers were lost too often.
    """
    while True:
        while not future.done():
            raise_if_stopped()
            wait([future], POLL_S)
        has_failed = future.cancelled() or future.exception() is not None
        if not (has_failed and engine.survives(future)):
            return future.result()
        future = resubmit()
