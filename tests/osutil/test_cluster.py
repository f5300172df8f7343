"""A Dask worker that starts processes, or runs short of memory."""

import multiprocessing
from contextlib import closing
from queue import Queue

import pytest

from tclearn.osutil.engines import cluster
from tests.support.program import TIME_LIMIT_S

pytestmark = pytest.mark.slow


def start_a_process():
    """Start a process as a DataLoader does, and return its status."""
    process = multiprocessing.Process(daemon=True)
    process.start()
    process.join()
    return process.exitcode


def test_a_call_may_start_processes():
    with closing(cluster.start(None, 1)) as engine:
        assert engine.submit(start_a_process).result(TIME_LIMIT_S) == 0


def test_a_worker_that_pauses_for_memory_is_reported(monkeypatch):
    import distributed

    said = Queue()
    monkeypatch.setattr(cluster, "write_stderr", said.put)
    options = {"n_workers": 1, "processes": False, "host": "127.0.0.1", "dashboard_address": None}
    with distributed.LocalCluster(memory_limit="1 MB", protocol="tcp://", **options) as small:
        client = cluster.connect_client(distributed, small)
        with closing(cluster.DaskEngine(client, None, "small")):
            assert "has paused, because it is near its memory limit" in said.get(
                timeout=TIME_LIMIT_S
            )
