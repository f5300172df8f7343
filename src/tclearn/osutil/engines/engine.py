"""The interface of an engine, its errors, and the wait for a result.

An *engine* runs function calls in other processes, on this machine or on a Dask cluster.
"""

from collections.abc import Callable, Iterator
from concurrent.futures import Future, wait
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final, Literal, Protocol, runtime_checkable

from tclearn.errors import Error

from ..workers import POLL_S

EngineName = Literal["local", "dask"]
"""The engines by name."""

CALLS_PER_WORKER: Final = 2
"""Calls in flight for each worker: one that is computed, and one that waits."""

_UNSUITABLE: Final = "unsuitable_worker"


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


class CallKeepsFailing(WorkersLost):
    """One call has lost its worker again and again. Its caller adds a note that names the call."""


def mark_unsuitable(error: Exception, worker: str) -> None:
    """Note that an error is due to one worker of a cluster, so that others may take its call."""
    vars(error)[_UNSUITABLE] = worker  # unlike an error's cause, its attributes are pickled


def find_unsuitable(error: BaseException) -> str | None:
    """The address of the worker to which an error is due; None if any worker would raise it."""
    return getattr(error, _UNSUITABLE, None)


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
        """Whether a call may be submitted again, because its worker was lost or unsuitable.

        Raises:
            WorkersLost: The call was lost too often, or the scheduler is gone.
        """

    def close(self) -> None:
        """Stop at once; unfinished calls are lost."""


def has_failed(done: Future[Any]) -> bool:
    """Whether a call that has ended has no result."""
    return done.cancelled() or done.exception() is not None


def vet[Result](done: Future[Result], check: Callable[[Result], None]) -> Future[Result]:
    """Pass a finished future's result to `check`; return the future unless it is refused.

    If `check` raises an `EngineError` about the worker, a new future with that error is returned.
    """
    try:
        if not has_failed(done):
            check(done.result())
    except EngineError as error:
        done = Future()
        done.set_exception(error)
    return done


@contextmanager
def naming_lost_call(name: str) -> Iterator[None]:
    """Add `name` as a note to a `CallKeepsFailing` error that is raised in the block."""
    try:
        yield
    except CallKeepsFailing as error:
        error.add_note(f"in {name}")
        raise


def await_result[Result](
    engine: Engine,
    future: Future[Result],
    resubmit: Callable[[], Future[Result]],
    raise_if_stopped: Callable[[], None] = lambda: None,
) -> Result:
    """Wait for the result of a call, which is made again if its worker was lost.

    Raises:
        WorkersLost: Workers were lost too often.
    """
    while True:
        while not future.done():
            raise_if_stopped()
            _ = engine.capacity  # a cluster counts its workers for the progress lines
            wait([future], POLL_S)
        if not (has_failed(future) and engine.survives(future)):
            return future.result()
        future = resubmit()
