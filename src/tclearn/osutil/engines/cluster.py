"""The cluster engine: Dask distributed, through its standard executor interface.

Calls are submitted even if there is no worker, because an adaptive cluster asks for workers only
when it has tasks. Without a scheduler, a local cluster is started, which takes seconds and is
useful only for trying this engine. `cluster_worker` has the workers' side.
"""

import logging
import pickle
import signal
import sys
import threading
import time
from collections.abc import Callable, Hashable, Iterator, Mapping
from concurrent.futures import CancelledError, Future
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cache, partial
from importlib import import_module
from math import inf
from typing import Any, Final
from uuid import uuid4

from tclearn.installing import pip_install

from ..heartbeat import current_status
from ..signals import write_stderr
from .cluster_address import find_address
from .cluster_tls import isolate_tls_errors
from .cluster_worker import make_call
from .engine import (
    CALLS_PER_WORKER,
    CallKeepsFailing,
    DaskClient,
    EngineError,
    Scheduler,
    WorkersLost,
    find_unsuitable,
)
from .losses import LossCounter
from .versions import check_versions, describe_versions

CONNECT_S: Final = 5
"""How long a scheduler may take to answer, in seconds."""

QUEUED_MAX: Final = 512
"""The maximum number of calls that are queued for workers yet to come. By default, an adaptive Dask
cluster requests one worker for every 5 s of queued work."""

STARTS_MAX: Final = 3
"""The number of attempts to start Dask's event loop."""

COUNT_S: Final = 2
"""The interval at which the workers of a scheduler are counted, in seconds."""

RESUBMISSIONS_MAX: Final = 5
"""How often one call is submitted again after Dask has given it up, which by default takes four
lost workers."""

INCIDENT_S: Final = 2
"""The seconds within which the losses of a call count as one. When a large node fails, the
scheduler passes a call from one of its dead workers to the next."""

_TLS_ADVICE: Final = (
    "for TLS, DASK_DISTRIBUTED__COMM__TLS__CA_FILE, DASK_DISTRIBUTED__COMM__TLS__CLIENT__CERT and "
    "DASK_DISTRIBUTED__COMM__TLS__CLIENT__KEY must name files that the scheduler accepts"
)


def start(scheduler: Scheduler | None, workers: int) -> "DaskEngine":
    """Connect with a scheduler, or start a cluster on this machine.

    Raises:
        EngineError: The library is missing, the scheduler cannot be reached, or all its workers
            have other versions.
    """
    caller_uses_dask = "distributed" in sys.modules
    try:
        distributed: Any = import_module("distributed")
    except ImportError:
        raise EngineError(
            "--engine dask needs the library distributed; install it with: "
            + pip_install("distributed")
        ) from None
    if not caller_uses_dask:  # or its log may be all that says why no job starts
        _silence()
    isolate_tls_errors()  # the scheduler often runs in this process
    if scheduler is None:
        engine = _start_local_cluster(distributed, workers)
    else:
        engine = _connect(distributed, scheduler)
    try:
        engine.check()
    except BaseException:
        engine.close()
        raise
    return engine


def _start_local_cluster(distributed: Any, workers: int) -> "DaskEngine":
    cluster = None
    try:
        with _interrupts_ignored():
            cluster = distributed.LocalCluster(
                n_workers=workers,
                threads_per_worker=1,
                processes=True,
                memory_limit=0,  # or a worker pauses at one core's share of the memory
                security=True,  # or any user of this machine could run code as ours
                dashboard_address=None,
                silence_logs=logging.CRITICAL,
            )
        return DaskEngine(connect_client(distributed, cluster), cluster, "on this machine")
    except (EngineError, OSError, RuntimeError, ValueError) as error:
        if cluster is not None:
            cluster.close()
        raise EngineError(f"a cluster on this machine does not answer: {_reason(error)}") from None


def _connect(distributed: Any, scheduler: Scheduler) -> "DaskEngine":
    """Open a connection of our own, so that a caller's client stays as it is."""
    address = find_address(scheduler)
    security = scheduler.security if isinstance(scheduler, DaskClient) else None
    try:
        return DaskEngine(connect_client(distributed, address, security), None, address)
    except (OSError, RuntimeError, TypeError, ValueError) as error:
        message = f"the scheduler {address} does not answer: {_reason(error)}"
        if address.startswith("tls://"):
            if isinstance(error, TypeError):  # that is how Dask reports a missing certificate
                message = f"the scheduler {address} needs a certificate"
            message += f"; {_TLS_ADVICE}"
        raise EngineError(message) from None


def _reason(error: BaseException) -> str:
    return str(error).partition("\n")[0] or type(error).__name__


def _cannot_run(who: str, error: Exception) -> EngineError:
    return EngineError(
        f"{who} cannot run tclearn: {_reason(error)}; install the same version there"
    )


def connect_client(distributed: Any, target: Any, security: Any = None) -> Any:
    """Return a client of a scheduler or a cluster.

    The library gives its event loop ten seconds to start, and fails an assertion after that.

    Raises:
        EngineError: The event loop did not start in time in any attempt.
    """
    for _ in range(STARTS_MAX):
        with suppress(AssertionError):
            return distributed.Client(
                target, timeout=CONNECT_S, set_as_default=False, security=security
            )
    raise EngineError(
        "the event loop of distributed did not start in time: this machine is overloaded; "
        "try again when it has less to do"
    )


def _silence() -> None:
    """Silence Dask's loggers, one for each module, because tclearn reports errors itself."""
    for name in [*logging.root.manager.loggerDict, "distributed", "tornado.application"]:
        if name.partition(".")[0] in ("distributed", "tornado"):
            logging.getLogger(name).setLevel(logging.CRITICAL)


@contextmanager
def _interrupts_ignored() -> Iterator[None]:
    """Let processes started in this block ignore Ctrl-C, which the coordinator handles."""
    if threading.current_thread() is not threading.main_thread():
        yield  # signals are the main thread's
        return
    before = signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, before)


@dataclass(frozen=True, slots=True)
class _CallOnLoad:
    """Makes a call when it is unpickled, so that Dask's task is only `pickle.loads` and bytes.

    The scheduler then needs no tclearn, and on a worker that lacks it, the task fails as any other.
    """

    call: bytes
    """The pickled function with its arguments."""

    def __reduce__(self) -> tuple[Any, ...]:
        return make_call, (self.call, describe_versions(learning=False))


class DaskEngine:
    """Runs calls on a Dask cluster; a call whose worker is lost or unsuitable moves to another."""

    def __init__(self, client: Any, cluster: Any, name: str) -> None:
        self._client = client
        self._cluster = cluster
        self._name = name
        self._preferred: tuple[str, ...] = ()
        """The suitable workers if the scheduler has others too; otherwise empty."""
        self._unsuitable: set[str] = set()
        self._losses = LossCounter()
        self._capacity = 0
        self._counted_s = -inf
        self._warn_once = cache(write_stderr)

    def check(self) -> None:
        """Check the versions of the present workers. Later ones check their own with each call.

        Raises:
            EngineError: The versions of all differ, or the scheduler is gone.
        """
        refusals = self._find_other_software()
        if refusals and not self._set_aside(refusals):
            raise next(iter(refusals.values()))

    def _find_other_software(self) -> dict[str, EngineError]:
        """The workers that lack tclearn or have other versions, each with its error."""
        with self._connected():
            answers = self._client.run(describe_versions, learning=False, on_error="return")
        refusals = {}
        for worker, theirs in sorted(answers.items()):
            if isinstance(theirs, OSError):
                continue  # it has just left
            if isinstance(theirs, Exception):
                refusals[worker] = _cannot_run(f"the worker {worker}", theirs)
            else:
                try:
                    check_versions(
                        f"the worker {worker}", theirs, describe_versions(learning=False)
                    )
                except EngineError as error:
                    refusals[worker] = error
        return refusals

    def _set_aside(self, refusals: Mapping[str, BaseException]) -> bool:
        """Avoid the workers in `refusals`, and tell the user why; False if no other is left."""
        newly_refused = sorted(refusals.keys() - self._unsuitable)
        self._unsuitable.update(refusals)
        if not self._list_workers():
            self._unsuitable.difference_update(newly_refused)  # the caller reports their error
            return False
        for worker in newly_refused:
            error = refusals[worker]
            reason = "; ".join((_reason(error), *getattr(error, "__notes__", ())))
            write_stderr(f"continuing without the worker {worker}: {reason}")
        return True

    @property
    def capacity(self) -> int:
        """The number of calls that keeps the current workers busy; it changes as they come and go.

        Raises:
            WorkersLost: The scheduler is gone.
        """
        now_s = time.monotonic()
        if now_s - self._counted_s > COUNT_S:
            self._capacity = max(1, len(self._list_workers())) * CALLS_PER_WORKER
            self._counted_s = now_s
        return self._capacity

    @property
    def backlog(self) -> int:
        """How many needed (not speculative) calls to keep submitted, so that a cluster can grow.

        Raises:
            WorkersLost: The scheduler is gone.
        """
        return self.capacity + QUEUED_MAX

    def _list_workers(self) -> list[str]:
        """List the suitable workers, and say if there are none, or if they may leave cores idle."""
        with self._connected():
            thread_counts = self._client.nthreads()
        suitable = sorted(thread_counts.keys() - self._unsuitable)
        self._preferred = tuple(suitable) if len(suitable) < len(thread_counts) else ()
        status = current_status()
        status.worker_count = len(suitable)
        if not thread_counts and not status.is_quiet:
            self._warn_once(f"the scheduler {self._name} has no workers; waiting for some")
        if any(count > 1 for count in thread_counts.values()):
            self._warn_once(
                "a worker has several threads, but computes on one core; start one for each core: "
                "dask worker ADDRESS --nworkers CORES --nthreads 1"
            )
        return suitable

    def submit(self, function: Callable[..., Any], *arguments: Any) -> Future[Any]:
        """Begin a call.

        Raises:
            WorkersLost: The scheduler is gone.
        """
        call = partial(function, *arguments)
        task = pickle.dumps(_CallOnLoad(pickle.dumps(call)))
        key = f"tclearn-{uuid4().hex}"  # Dask learns the durations of tasks by this prefix
        # Dask cannot exclude a worker. A strict list of the others would keep out newcomers, and
        # strand the call if they all left. An idle unsuitable worker thus still takes some calls.
        choice = (
            {"workers": self._preferred, "allow_other_workers": True} if self._preferred else {}
        )
        with self._connected():
            executor = self._client.get_executor(pure=False, **choice)
            future: Future[Any] = executor.submit(pickle.loads, task, key=key)
        self._losses.watch(future, call)
        return future

    @contextmanager
    def _connected(self) -> Iterator[None]:
        """Report a lost scheduler. A client that has noticed the loss raises errors of any type."""
        try:
            yield
        except Exception as error:
            if self._client.status != "running":
                raise self._lost() from None
            if isinstance(error, OSError):
                raise self._lost(error) from None
            raise

    def _lost(self, error: BaseException | None = None) -> WorkersLost:
        reason = "" if error is None else f": {_reason(error)}"
        return WorkersLost(f"the connection to the scheduler {self._name} was lost{reason}")

    def survives(self, failed: Future[Any]) -> bool:
        """Whether a call may be submitted again, because its worker was lost or unsuitable.

        Raises:
            WorkersLost: The call was lost too often, or the scheduler is gone.
            EngineError: The worker lacks tclearn or a library, and no suitable one is left.
        """
        if failed.cancelled():
            raise self._lost()
        from distributed import KilledWorker
        from distributed.comm.core import CommClosedError

        error = failed.exception()
        if isinstance(error, CancelledError | CommClosedError):  # other OSErrors are the call's own
            raise self._lost(error)
        if isinstance(error, KilledWorker):
            self._count_loss(failed, error.last_worker.address, time.monotonic() // INCIDENT_S)
            return True

        refusals: Mapping[str, BaseException] = {}
        if error is not None and (worker := find_unsuitable(error)):
            refusals = {worker: error}
        elif isinstance(error, ImportError | EngineError):
            # A worker without tclearn, or with an old one, does not mark its errors.
            refusals = self._find_other_software()
        if refusals and self._set_aside(refusals):
            # The crashes may be due to the call. Further ones on the same worker do not show that.
            if isinstance(error, CallKeepsFailing):
                self._count_loss(failed, min(refusals), incident=min(refusals))
            return True
        if isinstance(error, ImportError):
            raise _cannot_run(f"the worker {min(refusals)}" if refusals else "a worker", error)
        return False

    def _count_loss(self, lost: Future[Any], worker: str, incident: Hashable) -> None:
        """Count the loss of a call, and raise `CallKeepsFailing` if it is one too many."""
        if self._losses.count(lost, incident) > RESUBMISSIONS_MAX:
            raise CallKeepsFailing(
                f"one task has lost its worker again and again, most recently {worker}; check the "
                "workers' logs for pre-emption, and give their jobs more time or memory"
            )

    def close(self) -> None:
        """Stop at once. Workers that we did not start keep running, without our tasks."""
        self._client.close()  # the scheduler cancels the tasks of a client that leaves
        if self._cluster is not None:
            self._cluster.close()
