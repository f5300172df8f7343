"""Makes calls in worker processes on this machine."""

from collections.abc import Callable
from concurrent.futures import Future
from concurrent.futures.process import BrokenProcessPool
from functools import partial
from typing import Any, Final
from weakref import WeakKeyDictionary

from ..heartbeat import current_status
from ..signals import write_stderr
from ..workers import WorkerPool
from .engine import CALLS_PER_WORKER, CallKeepsFailing, WorkersLost
from .losses import LossCounter

RESTARTS_MAX: Final = 5
"""The maximum number of times that one call is submitted again after a worker was lost."""


class LocalEngine:
    """A pool of processes, replaced as a whole when one of them is lost.

    All calls in the pool are lost with it, and nothing shows which one was at fault. A call
    therefore makes its last attempt in a spare process, which takes such calls one at a time.
    """

    def __init__(self, workers: int) -> None:
        self._workers = workers
        self._losses = LossCounter()
        self._pool = WorkerPool(self._workers)
        self._spare: WorkerPool | None = None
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
        call = partial(function, *arguments)
        for _ in range(RESTARTS_MAX + 1):
            pool = self._choose_pool(call)
            try:
                future = pool.submit(function, *arguments)
            except BrokenProcessPool, ValueError, OSError:
                # A pool that breaks while it starts a worker closes the pipes that were for it.
                self._replace(pool)
                continue
            self._pools[future] = pool
            self._losses.watch(future, call)
            return future
        raise WorkersLost(_describe_losses(RESTARTS_MAX + 1))

    def _choose_pool(self, call: Callable[[], Any]) -> WorkerPool:
        loss_count = self._losses.count_earlier(call)
        if self._workers == 1 or loss_count < max(1, RESTARTS_MAX):
            return self._pool
        if self._spare is None:
            write_stderr(f"{_describe_losses(loss_count)}; trying the lost tasks one at a time")
            self._spare = WorkerPool(1)
        return self._spare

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
            raise CallKeepsFailing(_describe_losses(RESTARTS_MAX + 1))
        self._replace(pool)
        return True

    def close(self) -> None:
        """Stop the workers at once."""
        self._pools.clear()
        self._pool.close()
        if self._spare is not None:
            self._spare.close()

    def _replace(self, broken: WorkerPool | None) -> None:
        """Start new workers in place of a pool, unless that was done already."""
        if broken is self._pool:
            self._pool.close()
            self._pool = WorkerPool(self._workers)
        elif self._spare is not None and broken is self._spare:
            self._spare.close()
            self._spare = None


def _describe_losses(count: int) -> str:
    return (
        f"worker processes were lost {count} times, perhaps for lack of memory; "
        "use fewer with --workers"
    )
