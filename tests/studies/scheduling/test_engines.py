"""Whoever computes a study, in whatever order, and however often it is interrupted: the same bytes.

The cluster is a real scheduler with worker processes, over TCP.
"""

import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from random import Random
from types import SimpleNamespace

import pytest

from tclearn.crypto.digest import sha256
from tclearn.ledger.errors import StoreError
from tclearn.osutil.engines.choice import EngineChoice
from tclearn.osutil.engines.engine import EngineError, WorkersLost
from tclearn.osutil.engines.local import RESTARTS_MAX, LocalEngine
from tclearn.studies.definition.family import Cell
from tclearn.studies.errors import StudyError
from tclearn.studies.execution.cell import BatchResult, replications, versions
from tclearn.studies.execution.task import CellTask
from tclearn.studies.scheduling.engine import open_engine
from tclearn.studies.scheduling.scheduler import execute_plan
from tclearn.studies.storage.identity import compute_identity
from tclearn.studies.storage.store import StudyDirectory
from tclearn.system import WORKERS_MAX
from tests.support.campaign import CAMPAIGN, tries
from tests.support.clusters import DASK_WARNINGS, started, worker_of
from tests.support.studies import RATES, SMALL, Here, Nobody, files, planned, run
from tests.support.systems import needs_signals

pytestmark = pytest.mark.slow

TIME_LIMIT_S = 60


class Shuffled:
    """Computes in one thread of this process, in an order by chance."""

    def __init__(self, capacity: int, seed: int) -> None:
        self.capacity = self.backlog = capacity
        self.computed = 0
        self._random = Random(seed)
        self._waiting: list[tuple[Future[BatchResult], CellTask, int, int]] = []
        self._thread = ThreadPoolExecutor(1)

    def submit(self, _, task: CellTask, first: int, count: int) -> Future[BatchResult]:
        future: Future[BatchResult] = Future()
        self._waiting.append((future, task, first, count))
        self._thread.submit(self._compute)
        return future

    def _compute(self) -> None:
        future, task, first, count = self._waiting.pop(self._random.randrange(len(self._waiting)))
        self.computed += count
        future.set_result(self.answer(task, first, count))

    def answer(self, task: CellTask, first: int, count: int) -> BatchResult:
        return replications(task, first, count)

    def survives(self, failed: Future[BatchResult]) -> bool:
        return False

    def close(self) -> None:
        self._thread.shutdown(cancel_futures=True)


@pytest.fixture(scope="module")
def expected(tmp_path_factory: pytest.TempPathFactory) -> dict[str, dict[str, bytes]]:
    """The files of two studies, computed batch by batch in this process."""
    found = {}
    for name, text in (("small", SMALL), ("rates", RATES)):
        path = tmp_path_factory.mktemp("expected") / name
        run(planned(text), Here(), path)
        found[name] = files(path)
    return found


@pytest.mark.campaign
@pytest.mark.parametrize("workers", [1, 2, 8] if CAMPAIGN else [2])
def test_the_number_of_workers_changes_no_byte(
    workers: int, tmp_path: Path, expected: dict[str, dict[str, bytes]]
) -> None:
    with closing(LocalEngine(workers)) as engine:
        for name, text in (("small", SMALL), ("rates", RATES)):
            run(planned(text), engine, tmp_path / name)
            assert files(tmp_path / name) == expected[name]


@pytest.mark.campaign
@pytest.mark.parametrize("seed", range(tries(2, 5)))
def test_the_order_in_which_batches_end_changes_no_byte(
    seed: int, tmp_path: Path, expected: dict[str, dict[str, bytes]]
) -> None:
    for name, text in (("small", SMALL), ("rates", RATES)):
        with closing(Shuffled(4 + seed * 9, seed)) as engine:
            run(planned(text), engine, tmp_path / name)
        assert files(tmp_path / name) == expected[name]


@pytest.mark.parametrize("after", [1, 4, 9])
def test_a_study_that_was_stopped_goes_on_with_what_it_has(
    after: int, tmp_path: Path, expected: dict[str, dict[str, bytes]]
) -> None:
    study = planned(RATES)
    identity = compute_identity(study)
    with closing(Shuffled(1, 0)) as first, StudyDirectory(tmp_path) as directory:
        directory.lock()
        stopped = not execute_plan(
            study, directory, identity, first, Nobody(), lambda: first.computed >= 4 * after
        )
    assert stopped
    with closing(Shuffled(1, 0)) as second:
        run(study, second, tmp_path)
    assert files(tmp_path) == expected["rates"]
    assert second.computed <= 50 - 4 * (after - 1)


@needs_signals
def test_a_worker_that_is_killed_is_replaced(
    tmp_path: Path, expected: dict[str, dict[str, bytes]]
) -> None:
    with closing(LocalEngine(2)) as engine:
        killed = kill_one(engine)
        run(planned(), engine, tmp_path)
    assert killed
    assert files(tmp_path) == expected["small"]


def test_a_pool_that_breaks_while_it_starts_a_worker_is_replaced(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def closed(*_: object) -> None:
        raise ValueError("bad value(s) in fds_to_keep")

    with closing(LocalEngine(1)) as engine:
        monkeypatch.setattr(engine._pool, "submit", closed)
        answer = engine.submit(replications, planned().families[0].task, 0, 1)
        assert answer.exception(TIME_LIMIT_S) is None


def kill_one(engine: LocalEngine) -> int:
    """Let a pool start its workers, and kill one."""
    engine.submit(replications, planned().families[0].task, 0, 1).result(TIME_LIMIT_S)
    first, *_ = engine._pool._processes
    os.kill(first, signal.SIGKILL)
    return first


def test_workers_that_are_lost_again_and_again_are_a_sentence() -> None:
    with closing(LocalEngine(1)) as engine:
        for _ in range(RESTARTS_MAX):
            assert engine.survives(lost(engine))
        failed = lost(engine)
        with pytest.raises(WorkersLost, match=f"were lost {RESTARTS_MAX + 1} times"):
            engine.survives(failed)


def lost(engine: LocalEngine) -> Future[BatchResult]:
    """A task whose worker ends under it."""
    future: Future[BatchResult] = engine._pool.submit(os._exit, 1)
    engine._pools[future] = engine._pool
    future.exception(TIME_LIMIT_S)
    return future


def test_two_processes_never_write_one_study(tmp_path: Path) -> None:
    with StudyDirectory(tmp_path) as first:
        first.lock()
        with pytest.raises(StoreError, match="is being written by another process; wait for it"):
            StudyDirectory(tmp_path).lock()
    StudyDirectory(tmp_path).lock()


@pytest.mark.parametrize(
    ("given", "sentence"),
    [
        (("local", 0, None), f"--workers: expected 1 to {WORKERS_MAX}, found 0"),
        (("local", None, "tcp://{}"), "--scheduler: requires --engine dask"),
        (("dask", 2, "tcp://{}"), "--workers: a scheduler has workers of its own"),
        (("dask", None, "tcp://{}"), "the scheduler tcp://{} does not answer"),
        (("dask", None, "nonsense://{}"), "the scheduler nonsense://{} does not answer"),
    ],
)
def test_an_engine_that_cannot_be_had_is_a_sentence(
    given: tuple[str, int | None, str | None], sentence: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tclearn.osutil.engines.cluster.CONNECT_S", 0.2)
    name, workers, scheduler = given
    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))  # it holds the port and never listens
        address = f"127.0.0.1:{deaf.getsockname()[1]}"
        scheduler = scheduler and scheduler.format(address)
        with pytest.raises(StudyError) as raised, open_engine(name, workers, scheduler):
            pass
    assert str(raised.value).startswith(sentence.format(address))
    assert "\n" not in str(raised.value)


def test_a_missing_library_is_a_sentence_with_the_command(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "distributed", None)
    with pytest.raises(EngineError, match=r"install it with: .* -m pip install distributed"):
        EngineChoice("dask", 1).start()


# Dask


def test_a_loop_of_the_library_that_starts_late_is_tried_again(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    from tclearn.osutil.engines import cluster as engine

    tried: list[str] = []

    def late(address: str, **_: object) -> str:
        tried.append(address)
        if len(tried) < engine.STARTS_MAX:
            raise AssertionError
        return "a client"

    library = SimpleNamespace(Client=late)
    assert engine.connect_client(library, "tcp://x:1") == "a client"
    tried.clear()
    monkeypatch.setattr(engine, "STARTS_MAX", 0)
    with pytest.raises(EngineError, match="overloaded"):
        engine.connect_client(library, "tcp://x:1")


@contextmanager
def cluster(worker_count: int) -> Iterator[tuple[str, list[subprocess.Popen[str]]]]:
    """A scheduler with its workers: its address, and the processes, the scheduler first."""
    scheduler = ("distributed.cli.dask_scheduler", "--host", "127.0.0.1", "--port", "0")
    with started(*scheduler, "--no-dashboard", until="Scheduler at:") as (boss, line):
        address = line.split()[-1]
        with ExitStack() as stack:
            starts = (worker_of(address) for _ in range(worker_count))
            yield address, [boss, *(stack.enter_context(start)[0] for start in starts)]


@DASK_WARNINGS
@needs_signals
def test_a_cluster_that_loses_a_worker_gives_the_same_bytes(
    tmp_path: Path, expected: dict[str, dict[str, bytes]]
) -> None:
    study = planned()
    with (
        cluster(2) as (address, (_, _, worker)),
        open_engine("dask", None, address) as engine,
    ):
        assert engine.capacity == 4
        with StudyDirectory(tmp_path) as directory:
            directory.lock()
            killer = Killer(worker)
            identity = compute_identity(study)
            assert execute_plan(study, directory, identity, engine, killer, lambda: False)
        assert worker.wait(TIME_LIMIT_S) == -signal.SIGKILL
    assert files(tmp_path) == expected["small"]


@DASK_WARNINGS
def test_a_scheduler_that_is_lost_is_a_sentence_and_nothing_is_lost(
    tmp_path: Path, expected: dict[str, dict[str, bytes]]
) -> None:
    study = planned()
    with (
        cluster(1) as (address, (scheduler, *_)),
        open_engine("dask", None, address) as engine,
        StudyDirectory(tmp_path) as directory,
    ):
        directory.lock()
        with pytest.raises(
            WorkersLost, match=f"^the connection to the scheduler {address} was lost"
        ):
            execute_plan(
                study, directory, compute_identity(study), engine, Killer(scheduler), lambda: False
            )
    assert list(files(tmp_path))
    run(study, Here(), tmp_path)
    assert files(tmp_path) == expected["small"]


class Killer(Nobody):
    """Kills a process once the first batch is there."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process

    def replications(self, cell: Cell, count: int) -> None:
        if count:
            self.process.kill()


@DASK_WARNINGS
def test_workers_of_another_version_or_with_other_sources_are_refused(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with cluster(1) as (address, _):
        for name, ours, differing in (
            ("sources", lambda: sha256(b"after a commit"), "sources"),
            ("environment", lambda learning: {"numpy": f"0.{learning}"}, "numpy"),
        ):
            monkeypatch.setattr(f"tclearn.osutil.engines.versions.{name}", ours)
            with pytest.raises(EngineError, match=rf"the worker tcp:.* has {differing} "):
                EngineChoice("dask", scheduler=address).start()
            monkeypatch.undo()


def test_a_worker_that_joined_with_another_version_is_refused(tmp_path: Path) -> None:
    class Old(Shuffled):
        def answer(self, task: CellTask, first: int, count: int) -> BatchResult:
            return BatchResult((), {**versions("protocol"), "scipy": "1"})

    with (
        closing(Old(1, 0)) as engine,
        pytest.raises(EngineError, match="a worker has scipy 1, and"),
    ):
        run(planned(), engine, tmp_path)
