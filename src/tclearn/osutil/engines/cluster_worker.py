"""The Dask worker's side of a call: it runs the call in a child process.

Dask computes in threads, which no time limit can stop, and which share torch's generators and
settings with whatever else has run there. A worker gets one process, however many threads it has:
its machine may have one such worker for each core.
"""

import multiprocessing
import pickle
import platform
import threading
from collections.abc import Iterator, Mapping
from concurrent.futures import Future
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache
from multiprocessing.util import Finalize
from typing import Any, Final

from tclearn.config.errors import InputChangedError

from .cluster_tls import isolate_tls_errors
from .engine import CallKeepsFailing, EngineError, WorkersLost, await_result, mark_unsuitable
from .local import LocalEngine
from .versions import check_versions, describe_versions

_LOCK_TIMEOUT_S: Final = 10
"""How many seconds a call waits for the process before the scheduler may reassign it."""

_CALLING: Final = threading.Lock()
"""The lock that a thread holds while its call runs in the process."""

_ADDRESS: Final = ContextVar("tclearn-worker", default="")
"""In the child process, the address of its Dask worker."""

_SHARE_FILES: Final = "workers read files at the client's paths, so put them in a shared folder"
_REMEDIES: Final[Mapping[type[Exception], str]] = {
    InputChangedError: _SHARE_FILES,
    FileNotFoundError: _SHARE_FILES,
    PermissionError: "give it access to the client's files",
    ImportError: "install the client's libraries there",
    MemoryError: "give it more memory",
    EngineError: "",  # its message has the remedy
}
"""What to do about each error that may be due to one worker, and not to its call."""


def name_worker() -> str:
    """The address of the Dask worker for which this process computes, or else its host name."""
    return _ADDRESS.get() or platform.node()


def make_call(call: bytes, versions: Mapping[str, str]) -> Any:
    """Run a pickled call in this Dask worker's child process, if `versions` match the worker's.

    Raises:
        EngineError: This worker has other versions, or has crashed too often.
    """
    from distributed import Reschedule, get_worker

    isolate_tls_errors()
    worker = get_worker()
    who = f"the worker {worker.address}"
    try:
        check_versions(who, describe_versions(learning=False), versions)
    except EngineError as error:
        mark_unsuitable(error, worker.address)
        raise
    task = worker.state.tasks[worker.get_current_task()]

    def submit() -> Future[Any]:
        with _children_allowed():
            return _local_engine().submit(_unpickle_and_call, call, worker.address)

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
        crash = CallKeepsFailing(f"{who} crashed too often, perhaps for lack of memory")
        mark_unsuitable(crash, worker.address)
        raise crash from None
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


def _unpickle_and_call(call: bytes, address: str) -> Any:
    """Make a call in the child process; an error gets a note on where it happened."""
    _ADDRESS.set(address)
    try:
        return pickle.loads(call)()  # noqa: S301 (a client of Dask may run anything)
    except Exception as error:
        remedy = _find_remedy(error)
        if remedy is not None:
            mark_unsuitable(error, address)
        place = f"on the worker {address} (host {platform.node()})"
        error.add_note(f"{place}; {remedy}" if remedy else place)
        raise


def _find_remedy(error: Exception) -> str | None:
    """The entry of `_REMEDIES` for an error, or for the error in custom code that caused it."""
    for kind, remedy in _REMEDIES.items():
        if isinstance(error, kind) or isinstance(error.__cause__, kind):
            return remedy
    return None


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
