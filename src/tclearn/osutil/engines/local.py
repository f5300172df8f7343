"""Makes calls in worker processes on this machine."""

from collections.abc import Callable
from concurrent.futures import Future
from concurrent.futures.process import BrokenProcessPool
from typing import Any, Final
from weakref import WeakKeyDictionary

from ..workers import WorkerPool
from .engine import CALLS_PER_WORKER, WorkersLost

RESTARTS_MAX: Final = 5
"""The maximum number of times that the pool is replaced after losing a worker."""


class LocalEngine:
    """A pool of processes, replaced as a whole when one of them is lost."""

    def __init__(self, workers: int) -> None:
        self._workers = workers
        self._restarts = 0
        self._pool = WorkerPool(self._workers)
        self._pools: WeakKeyDictionary[Future[Any], WorkerPool] = WeakKeyDictionary()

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
        while True:
            try:
                future = self._pool.submit(function, *arguments)
            except (BrokenProcessPool, ValueError, OSError):
                # A pool that breaks while it starts a worker closes the pipes that were for it.
                self._replace(self._pool)
                continue
            self._pools[future] = self._pool
            return future

    def survives(self, failed: Future[Any]) -> bool:
        """Whether a call failed because workers were lost, and may be submitted again.

        Raises:
            WorkersLost: They were lost too often.
        """
        pool = self._pools.pop(failed, None)
        # Replacing a pool cancels the calls that were waiting in it.
        was_lost = failed.cancelled() or isinstance(failed.exception(), BrokenProcessPool)
        if not was_lost:
            return False
        self._replace(pool)
        return True

    def close(self) -> None:
        """Stop the workers at once."""
        self._pools.clear()
        self._pool.close()

    def _replace(self, broken: WorkerPool | None) -> None:
        """Start new workers in place of a pool, unless that was done already."""
        if broken is not self._pool:
            return
        self._restarts += 1
        if self._restarts > RESTARTS_MAX:
            raise WorkersLost(
                f"worker processes were lost {self._restarts} times, perhaps for lack of memory; "
                "use fewer with --workers"
            )
        self._pool.close()
        self._pool = WorkerPool(self._workers)
