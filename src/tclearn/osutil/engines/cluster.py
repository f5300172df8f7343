"""The cluster engine: Dask distributed, through its standard executor interface.

Only this module imports Dask. Without an address it starts a local cluster, which takes seconds and
is useful only for trying this engine.
"""

import logging
import multiprocessing
import signal
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import CancelledError, Future
from contextlib import contextmanager, suppress
from importlib import import_module
from math import inf
from typing import Any, Final

from tclearn.installing import pip_install

from ..signals import write_stderr
from .engine import CALLS_PER_WORKER, EngineError, WorkersLost
from .versions import check_versions, describe_versions

CONNECT_S: Final = 5
"""How long a scheduler may take to answer, in seconds."""

WORKERS_S: Final = 30
"""How long a scheduler may be without any worker, in seconds."""

STARTS_MAX: Final = 3
"""How often the library's event loop is started before it is given up."""

COUNT_S: Final = 2
"""How often the workers of a scheduler are counted and asked for their state, in seconds."""

_CALLING: Final = threading.Lock()
"""Held by the call that a worker is making."""


def start(scheduler: str | None, workers: int, *, learning: bool) -> "DaskEngine":
    """Connect with a scheduler, or start a cluster on this machine.

    Raises:
        EngineError: The library is missing, the scheduler does not answer, it has no workers, or
            they have other versions.
    """
    try:
        distributed: Any = import_module("distributed")
    except ImportError:
        raise EngineError(
            "--engine dask needs the library distributed; install it with: "
            + pip_install("distributed")
        ) from None
    _silence()
    cluster = None
    try:
        if scheduler is None:
            with _interrupts_ignored():
                cluster = distributed.LocalCluster(
                    n_workers=workers,
                    threads_per_worker=1,
                    processes=True,
                    memory_limit=0,  # or a worker pauses at one core's share of the memory
                    dashboard_address=None,
                    silence_logs=logging.CRITICAL,
                )
        client = connect_client(distributed, cluster or scheduler)
    except EngineError:
        if cluster is not None:
            cluster.close()
        raise
    except (OSError, TimeoutError, ValueError) as error:
        if cluster is not None:
            cluster.close()
        reason = str(error).partition("\n")[0] or type(error).__name__
        what = "a cluster on this machine" if scheduler is None else f"the scheduler {scheduler}"
        raise EngineError(f"{what} does not answer: {reason}") from None
    engine = DaskEngine(client, cluster, scheduler or "on this machine")
    try:
        engine.check(learning=learning)
    except BaseException:
        engine.close()
        raise
    return engine


def connect_client(distributed: Any, whereto: Any) -> Any:
    """Return a client of a scheduler or a cluster.

    The library gives its event loop ten seconds to start, and fails an assertion after that.

    Raises:
        EngineError: It took longer each time.
    """
    for _ in range(STARTS_MAX):
        with suppress(AssertionError):
            return distributed.Client(whereto, timeout=CONNECT_S, set_as_default=False)
    raise EngineError(
        "the event loop of distributed did not start in time: this machine is overloaded; "
        "try again when it has less to do"
    )


def _silence() -> None:
    """Let errors be said by us: distributed has a logger, and a level, for each module."""
    for name in [*logging.root.manager.loggerDict, "distributed", "tornado.application"]:
        if name.partition(".")[0] in ("distributed", "tornado"):
            logging.getLogger(name).setLevel(logging.CRITICAL)


@contextmanager
def _interrupts_ignored() -> Iterator[None]:
    """Start processes that ignore Ctrl-C, which is for the coordinator to answer."""
    if threading.current_thread() is not threading.main_thread():
        yield  # signals are the main thread's
        return
    before = signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, before)


def _call_alone(function: Callable[..., Any], *arguments: Any) -> Any:
    """Make one call at a time: threads would share the global generators that training seeds."""
    with _CALLING, _children_allowed():
        return function(*arguments)


@contextmanager
def _children_allowed() -> Iterator[None]:
    """Let a DataLoader start processes, which Python forbids a daemon such as Dask's worker.

    They cannot be orphaned: each exits when its parent is gone.
    """
    process = multiprocessing.current_process()
    was_daemon = process.daemon
    process.daemon = False
    try:
        yield
    finally:
        process.daemon = was_daemon


def _is_paused(dask_worker: Any) -> bool:
    """Whether a worker takes no calls for lack of memory. Dask fills in this argument by name."""
    return bool(dask_worker.status.name == "paused")


def _report_pauses(client: Any, closed: threading.Event) -> None:
    """Say once of each worker that it has paused: Dask would wait for it in silence."""
    reported: set[str] = set()
    while not closed.wait(COUNT_S):
        try:
            answers = client.run(_is_paused, on_error="ignore")
        except Exception:  # noqa: S112 (whoever waits for a result reports a lost scheduler)
            continue
        paused = {worker for worker, is_paused in answers.items() if is_paused}
        for worker in sorted(paused - reported):
            write_stderr(
                f"the worker {worker} has paused, because it is near its memory limit; if it does "
                "not go on, start it again with more: dask worker ADDRESS --memory-limit SIZE"
            )
        reported |= paused


class DaskEngine:
    """The workers of a scheduler; a task whose worker is lost runs on another one."""

    def __init__(self, client: Any, cluster: Any, name: str) -> None:
        self._client = client
        self._cluster = cluster
        self._name = name
        self._executor = client.get_executor(pure=False)
        self._capacity = 0
        self._counted_s = -inf
        self._closed = threading.Event()
        self._watcher = threading.Thread(
            target=_report_pauses, args=(client, self._closed), daemon=True
        )
        self._watcher.start()

    def check(self, *, learning: bool) -> None:
        """Check that there are workers, and that they have our versions and kernels.

        Raises:
            EngineError: There are no workers, or their versions differ.
        """
        try:
            self._client.wait_for_workers(1, timeout=WORKERS_S)
        except TimeoutError:
            raise EngineError(
                f"the scheduler {self._name} has no workers; start some: dask worker ADDRESS"
            ) from None
        try:
            worker_versions = self._client.run(describe_versions, learning=learning)
        except Exception as error:
            reason = str(error).partition("\n")[0] or type(error).__name__
            raise EngineError(
                f"the workers of {self._name} cannot run tclearn: {reason}; "
                "install the same version there"
            ) from None
        for worker, theirs in sorted(worker_versions.items()):
            check_versions(f"the worker {worker}", theirs, describe_versions(learning=learning))

    @property
    def capacity(self) -> int:
        """How many calls are worth being in flight at once: workers come and go.

        Raises:
            WorkersLost: The scheduler is gone.
        """
        now_s = time.monotonic()
        if now_s - self._counted_s > COUNT_S:
            try:
                worker_count = len(self._client.nthreads())
            except OSError as error:
                raise self._lost(error) from None
            self._capacity = max(1, worker_count) * CALLS_PER_WORKER
            self._counted_s = now_s
        return self._capacity

    def submit(self, function: Callable[..., Any], *arguments: Any) -> Future[Any]:
        """Begin a call.

        Raises:
            WorkersLost: The scheduler is gone.
        """
        try:
            future: Future[Any] = self._executor.submit(_call_alone, function, *arguments)
        except OSError as error:
            raise self._lost(error) from None
        return future

    def _lost(self, error: BaseException | None = None) -> WorkersLost:
        reason = "" if error is None else f": {str(error) or type(error).__name__}"
        return WorkersLost(f"the scheduler {self._name} was lost{reason}")

    def survives(self, failed: Future[Any]) -> bool:
        """Whether a call may be submitted again: Dask has done that itself.

        Raises:
            WorkersLost: Some task lost worker after worker, or the scheduler is gone.
        """
        if failed.cancelled():
            raise self._lost()
        from distributed import KilledWorker

        error = failed.exception()
        if isinstance(error, KilledWorker):
            raise WorkersLost(f"the scheduler {self._name} lost several workers to one task")
        if isinstance(error, CancelledError | OSError):
            raise self._lost(error)
        return False

    def close(self) -> None:
        """End, at once; workers that we did not start go on without our tasks."""
        self._closed.set()
        self._watcher.join(COUNT_S)
        with suppress(OSError):
            self._executor.shutdown(wait=False)
        self._client.close()
        if self._cluster is not None:
            self._cluster.close()
