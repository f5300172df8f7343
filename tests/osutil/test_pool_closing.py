"""A closed pool of workers leaves nothing that Python could stumble over at its exit."""

import os
import threading

from tclearn.osutil.workers import WorkerPool


def test_a_closed_pool_leaves_no_thread_that_python_awaits():
    before = set(threading.enumerate())
    for _ in range(10):  # a thread that is not awaited sometimes ends in time
        pool = WorkerPool(1)
        pool.submit(os.getpid)
        pool.close()
        assert {each for each in threading.enumerate() if not each.daemon} <= before
