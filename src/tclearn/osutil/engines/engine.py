"""The interface of an engine, its errors, and the wait for a result.

An *engine* runs function calls in other processes, on this machine or on a Dask cluster.
"""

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
    """The attributes that tclearn reads from a `distributed.Client`; Dask is optional."""

    scheduler: Any
    """The client's connection, which has the `address`; None once the client is closed."""
    security: Any
    """The client's TLS certificates."""


Scheduler = str | Path | DaskClient
"""A Dask scheduler: its address, its scheduler file, or a client of it."""


class EngineError(Error):
    """An engine cannot start, or its workers would give other results than this process."""


class WorkersLost(EngineError):  # noqa: N818 (what happened to whom; the base says Error)
    """So many workers were lost that the work cannot go on."""


class Engine(Protocol):
    """Runs function calls in worker processes, several at a time and in any order."""

    @property
    def capacity(self) -> int:
        """How many calls keep the present workers busy."""

    @property
    def backlog(self) -> int:
        """The number of needed calls to keep submitted; a cluster may grow to serve them."""

    def submit(self, function: Callable[..., Any], *arguments: Any) -> Future[Any]:
        """Begin a call. The function must be in a module, and the arguments are pickled."""

    def survives(self, failed: Future[Any]) -> bool:
        """Whether a call failed because workers were lost, and may be submitted again.

        Raises:
            WorkersLost: There were too many.
        """

    def close(self) -> None:
        """Stop at once; unfinished calls are lost."""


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
