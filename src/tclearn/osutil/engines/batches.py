"""Maps a function over batches of cases, with the same results for any number of workers."""

import itertools
import pickle
from collections import deque
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from concurrent.futures import Future
from functools import lru_cache, partial
from time import process_time
from typing import Any, Final

from tclearn.config.inputs.pinning import Pins, current_pins, pinned_inputs
from tclearn.config.user_code.permission import code_read
from tclearn.errors import Error

from .choice import EngineChoice
from .engine import await_result

_Outcome = tuple[list[Any], Error | None, float]
"""The results of a batch up to the first error, that error, and the CPU seconds."""


class BatchMapper:
    """Computes batches on a local engine; a single worker is this process itself."""

    def __init__(self, count: int = 1) -> None:
        self.count = count
        self._engine = None if count == 1 else EngineChoice(workers=count).start()
        self._workers_cpu_s = 0.0

    def cpu_s(self) -> float:
        """The CPU time of this process, and of the batches that workers have returned."""
        return process_time() + self._workers_cpu_s

    def close(self) -> None:
        """Kill the workers."""
        if self._engine is not None:
            self._engine.close()

    def map[Case, Result](
        self,
        function: Callable[[Case], Result],
        batches: Iterator[Sequence[Case]],
        ahead: Callable[[int], int],
    ) -> Generator[Result]:
        """Yield the result of each case in order, or raise its error.

        Args:
            function: It may remember earlier cases: no copy of it sees them out of order.
            ahead: Given the number of finished batches, how many more are taken from `batches`
                before the results of the next one are yielded.
        """
        engine = self._engine
        if engine is None:
            for batch in _read_ahead(batches, ahead, deque()):
                yield from map(function, batch)
            return

        pins = dict(current_pins())
        submit = partial(engine.submit, _map_batch, code_read(), pins, pickle.dumps(function))
        calls = ((batch, submit(_load_once, batch)) for batch in batches)
        in_flight: deque[tuple[Sequence[Case], Future[_Outcome]]] = deque()
        try:
            for batch, future in _read_ahead(calls, ahead, in_flight):
                # A lost batch needs a new copy, since that of a worker may have seen later cases.
                resubmit = partial(submit, pickle.loads, batch)
                results, error, cpu_s = await_result(engine, future, resubmit)
                self._workers_cpu_s += cpu_s
                yield from results
                if error is not None:
                    raise error
        finally:
            for _, future in in_flight:
                future.cancel()


IN_PROCESS: Final = BatchMapper()
"""The mapper that computes everything in this process, without workers."""


def _read_ahead[Case](
    items: Iterator[Case], ahead: Callable[[int], int], queue: deque[Case]
) -> Iterator[Case]:
    """Yield the items through a queue, which is first filled to the length that `ahead` gives."""
    for finished_count in itertools.count():
        missing_count = max(0, ahead(finished_count) - len(queue))
        queue.extend(itertools.islice(items, missing_count))
        if not queue:
            return
        yield queue.popleft()


def _map_batch(
    code: Mapping[str, bytes],
    pins: Pins,
    pickled: bytes,
    load: Callable[[bytes], Any],
    batch: Sequence[Any],
) -> _Outcome:
    code_read().update(code)
    began_s = process_time()
    results = []
    try:
        with pinned_inputs(dict(pins)):
            function = load(pickled)
            for case in batch:
                results.append(function(case))  # noqa: PERF401 (an error keeps earlier results)
    except Error as error:
        return results, error, process_time() - began_s
    return results, None, process_time() - began_s


@lru_cache(1)
def _load_once(pickled: bytes) -> Any:
    return pickle.loads(pickled)  # noqa: S301 (from the parent process)
