"""Makes calls in worker processes on this machine."""

from collections.abc import Callable
from concurrent.futures import Future
from concurrent.futures.process import BrokenProcessPool
from functools import partial
from typing import Any, Final
from weakref import WeakKeyDictionary

from ..heartbeat import current_status
from ..workers import WorkerPool
from .engine import CALLS_PER_WORKER, CallKeepsFailing, WorkersLost
from .losses import LossCounter

RESTARTS_MAX: Final = 5
"""The maximum number of times that one call is submitted again after a worker was lost."""


class LocalEngine:
    """A pool of processes, replaced as a whole when one of them is lost."""

    def __init__(self, workers: int) -> None:
        self._workers = workers
        self._losses = LossCounter()
        self._pool = WorkerPool(self._workers)
        self._pools: WeakKeyDictionary[Future[Any], WorkerPool] = WeakKeyDictionary()
        current_status().worker_count = workers

    @property
    def capacity(self) -> int:
        """How many calls keep the workers busy."""
        return self._workers * CALLS_PER_WORKER

    @property
    def backlog(self) -> int:
        """The number of calls to keep submitted: `capacity`, because the pool does not grow."""
        return self.capacity

    def submit(self, function: Callable[..., Any], *arguments: Any) -> Future[Any]:
        """Begin a call.

        Raises:
            WorkersLost: Workers were lost too often.
        """
        for _ in range(RESTARTS_MAX + 1):
            try:
                future = self._pool.submit(function, *arguments)
            except (BrokenProcessPool, ValueError, OSError):
                # A pool that breaks while it starts a worker closes the pipes that were for it.
                self._replace(self._pool)
                continue
            self._pools[future] = self._pool
            self._losses.watch(future, partial(function, *arguments))
            return future
        raise WorkersLost(_describe_losses())

    def survives(self, failed: Future[Any]) -> bool:
        """Whether a call failed because workers were lost, and may be submitted again.

        Raises:
            CallKeepsFailing: This call was lost too often.
        """
        pool = self._pools.pop(failed, None)
        # Replacing a pool cancels the calls that were waiting in it.
        was_lost = failed.cancelled() or isinstance(failed.exception(), BrokenProcessPool)
        if not was_lost:
            return False
        # A lost worker takes all calls of its pool with it, and that is one incident.
        if self._losses.count(failed, incident=pool) > RESTARTS_MAX:
            raise CallKeepsFailing(_describe_losses())
        self._replace(pool)
        return True

    def close(self) -> None:
        """Stop the workers at once."""
        self._pools.clear()
        self._pool.close()

    def _replace(self, broken: WorkerPool | None) -> None:
        """Start new workers in place of a pool, unless that was done already."""
        if broken is self._pool:
            self._pool.close()
            self._pool = WorkerPool(self._workers)


def _describe_losses() -> str:
    return (
        f"worker processes were lost {RESTARTS_MAX + 1} times, perhaps for lack of memory; "
        "use fewer with --workers"
    )
