"""The Dask worker's side of a call: it runs the call in a child process.

Dask computes in threads, which no time limit can stop, and which share torch's generators and
settings with whatever else has run there. A worker gets one process, however many threads it has:
its machine may have one such worker for each core.
"""

import multiprocessing
import pickle
import threading
from collections.abc import Iterator, Mapping
from concurrent.futures import Future
from contextlib import contextmanager
from functools import cache
from multiprocessing.util import Finalize
from typing import Any, Final

from .engine import WorkersLost, await_result
from .local import LocalEngine
from .versions import check_versions, describe_versions

_LOCK_TIMEOUT_S: Final = 10
"""How many seconds a call waits for the process before the scheduler may reassign it."""

_CALLING: Final = threading.Lock()
"""The lock that a thread holds while its call runs in the process."""


def make_call(call: bytes, versions: Mapping[str, str]) -> Any:
    """Make a pickled call for a client that has these versions.

    Raises:
        EngineError: This worker has other versions, or has crashed too often.
    """
    from distributed import Reschedule, get_worker

    worker = get_worker()
    who = f"the worker {worker.address}"
    check_versions(who, describe_versions(learning=False), versions)
    task = worker.state.tasks[worker.get_current_task()]

    def submit() -> Future[Any]:
        with _children_allowed():
            return _local_engine().submit(_unpickle_and_call, call)

    def drop_if_cancelled() -> None:
        # Dask lets a cancelled task run on, which would keep the worker from the next study.
        if task.state == "cancelled":
            _end_process()
            raise Reschedule

    if not _CALLING.acquire(timeout=_LOCK_TIMEOUT_S):
        raise Reschedule
    try:
        return await_result(_local_engine(), submit(), submit, drop_if_cancelled)
    except WorkersLost:
        _end_process()
        raise WorkersLost(f"{who} crashed too often, perhaps for lack of memory") from None
    finally:
        _CALLING.release()


@cache
def _local_engine() -> LocalEngine:
    engine = LocalEngine(1)
    Finalize(None, engine.close, exitpriority=100)  # or the worker's exit would wait for it
    return engine


def _end_process() -> None:
    """Kill the process; the next call starts another."""
    _local_engine().close()
    _local_engine.cache_clear()


def _unpickle_and_call(call: bytes) -> Any:
    return pickle.loads(call)()  # noqa: S301 (a client of Dask may run anything)


@contextmanager
def _children_allowed() -> Iterator[None]:
    """Allow starting processes, which Python forbids a daemon such as Dask's worker.

    They cannot be orphaned: each exits when its parent is gone.
    """
    process = multiprocessing.current_process()
    was_daemon = process.daemon
    process.daemon = False
    try:
        yield
    finally:
        process.daemon = was_daemon
