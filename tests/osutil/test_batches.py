"""Batches give the same results with any number of workers, even if a worker is lost."""

from concurrent.futures import Future
from contextlib import closing
from contextvars import copy_context

import pytest

from tclearn.errors import Error
from tclearn.osutil.engines import choice
from tclearn.osutil.engines.batches import BatchMapper


def refuse_three(case):
    if case == 3:
        raise Error("three")
    return case


class RunningMaximum:
    """Remembers its cases, so that a wrong order changes its results."""

    maximum = 0

    def __call__(self, case):
        self.maximum = max(self.maximum, case)
        return self.maximum


class LosingFirstCall:
    """An engine with one worker, which is this process."""

    has_lost = False

    def submit(self, function, *arguments):
        future = Future()
        if self.has_lost:
            future.set_result(copy_context().run(function, *arguments))
        else:
            self.has_lost = future.cancel()
        return future

    def survives(self, failed):
        return failed.cancelled()


@pytest.mark.parametrize("workers", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_batches_are_read_ahead_and_an_error_follows_the_earlier_results(workers):
    batches = iter([[0, 1], [2, 3], [4], [5], [6]])
    with closing(BatchMapper(workers)) as mapper:
        results = mapper.map(refuse_three, batches, lambda _: 2)
        assert [next(results) for _ in range(3)] == [0, 1, 2]
        with pytest.raises(Error, match="three"):
            next(results)
    assert list(batches) == [[5], [6]]


def test_a_lost_batch_is_repeated_by_a_copy_that_has_seen_no_later_case(monkeypatch):
    monkeypatch.setattr(choice, "LocalEngine", lambda _: LosingFirstCall())
    results = BatchMapper(2).map(RunningMaximum(), iter([[1, 2], [3], [4]]), lambda _: 3)
    assert list(results) == [1, 2, 3, 4]
