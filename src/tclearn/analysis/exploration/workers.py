"""Plays the cases of a search in this process or in workers, with the same results in order."""

import pickle
from collections import deque
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from concurrent.futures import Future
from concurrent.futures.process import BrokenProcessPool
from functools import lru_cache
from time import process_time
from typing import Any, Final, TypeVar

from tclearn.config.user_code.permission import allow_code, code_is_allowed, code_read
from tclearn.config.user_code.plugins import PluginError
from tclearn.osutil.workers import WorkerPool
from tclearn.system import WORKERS_MAX

from .system import ExplorationError

CaseT = TypeVar("CaseT")
ResultT = TypeVar("ResultT")

_Played = tuple[list[Any], PluginError | None, float]
"""The results of a batch up to the first error, that error, and the CPU seconds."""


class Workers:
    """Some worker processes; one worker is this process itself."""

    def __init__(self, count: int = 1) -> None:
        """Prepare the workers; they start with their first batch.

        Raises:
            ExplorationError: The number is out of range.
        """
        if not 1 <= count <= WORKERS_MAX:
            raise ExplorationError(f"--workers: expected 1 to {WORKERS_MAX}, found {count}")
        self.count = count
        self._pool = WorkerPool(count) if count > 1 else None
        self._others_cpu_s = 0.0

    def cpu_s(self) -> float:
        """The CPU time of this process, and of the batches that workers have returned."""
        return process_time() + self._others_cpu_s

    def close(self) -> None:
        """Kill the workers."""
        if self._pool is not None:
            self._pool.close()

    def play(
        self,
        player: Callable[[CaseT], ResultT],
        batches: Iterator[Sequence[CaseT]],
        ahead: Callable[[int], int],
    ) -> Generator[ResultT, None, None]:
        """Yield the result of each case. Each worker has a copy of `player`, and keeps the order.

        Args:
            ahead: Given the number of finished batches, how many more are taken from `batches`
                before the results of the next one are yielded.

        Raises:
            OwnCodeError: A user's protocol failed in the case whose result is next.
            ExplorationError: A worker was lost.
        """
        pool, finished = self._pool, 0
        recipe = b"" if pool is None else pickle.dumps(player)
        code = code_is_allowed(), code_read()
        waiting: deque[Sequence[CaseT] | Future[_Played]] = deque()
        try:
            while True:
                while len(waiting) < ahead(finished) and (batch := next(batches, None)):
                    waiting.append(pool.submit(_play, code, recipe, batch) if pool else batch)
                if not waiting:
                    return
                first = waiting.popleft()
                yield from self._collect(first) if isinstance(first, Future) else map(player, first)
                finished += 1
        except BrokenProcessPool:
            raise ExplorationError(
                "a worker process was lost, perhaps for lack of memory; use fewer with --workers"
            ) from None
        finally:
            for each in waiting:
                if isinstance(each, Future):
                    each.cancel()

    def _collect(self, future: Future[_Played]) -> Iterator[Any]:
        results, error, cpu_s = future.result()
        self._others_cpu_s += cpu_s
        yield from results
        if error is not None:
            raise error


HERE: Final = Workers()
"""This process alone."""


def _play(code: tuple[bool, Mapping[str, bytes]], recipe: bytes, batch: Sequence[Any]) -> _Played:
    allow_code(*code)
    began, results = process_time(), []
    try:
        for case in batch:
            results.append(_load_player(recipe)(case))  # noqa: PERF401 (an error keeps the rest)
    except PluginError as error:
        return results, error, process_time() - began
    return results, None, process_time() - began


@lru_cache(1)
def _load_player(recipe: bytes) -> Any:
    return pickle.loads(recipe)  # noqa: S301 (from the parent process)
