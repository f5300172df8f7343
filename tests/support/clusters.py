"""Real Dask schedulers and workers on the loopback address."""

import logging
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from unittest.mock import patch

import pytest

from tclearn.osutil.engines import cluster, cluster_worker
from tests.support.program import TIME_LIMIT_S, environment

DASK_WARNINGS = pytest.mark.filterwarnings(
    # Sockets and loops that distributed leaves to the collector when a peer dies.
    "ignore:unclosed:ResourceWarning",
    "ignore::pytest.PytestUnraisableExceptionWarning",
)


@contextmanager
def started(
    *words: str, until: str, **variables: str
) -> Iterator[tuple[subprocess.Popen[str], str]]:
    """Start a Dask program; yield its process and its first log line containing `until`."""
    process = subprocess.Popen(
        [sys.executable, "-m", *words],
        env=environment(
            PYTHONWARNINGS="ignore", DASK_DISTRIBUTED__LOGGING__DISTRIBUTED="info", **variables
        ),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
    )
    assert process.stderr is not None
    reader: threading.Thread | None = None
    try:
        line = next(line for line in process.stderr if until in line)
        # Drain its later output, so that it never blocks on a full pipe.
        reader = threading.Thread(target=process.stderr.read, daemon=True)
        reader.start()
        yield process, line
    finally:
        process.kill()
        process.wait(TIME_LIMIT_S)
        if reader is not None:
            reader.join(TIME_LIMIT_S)
        process.stderr.close()


def worker_of(address, **variables):
    """Start `dask worker` with further environment variables."""
    words = (
        "--host 127.0.0.1 --dashboard-address 127.0.0.1:0 --no-dashboard --no-nanny --nthreads 1"
    )
    return started(
        "distributed.cli.dask_worker", address, *words.split(), until="Registered to:", **variables
    )


@contextmanager
def cluster_here(worker_count, **options):
    """A scheduler and its workers in threads of this process, which starts in a moment."""
    from distributed import LocalCluster

    defaults = {
        "threads_per_worker": 1,
        "processes": False,
        "memory_limit": 0,
        "protocol": "tcp://",
        "host": "127.0.0.1",
        "dashboard_address": "127.0.0.1:0",
        "scheduler_kwargs": {"dashboard": False},
        "silence_logs": logging.CRITICAL,
    }
    try:
        with (
            patch.object(cluster, "CONNECT_S", TIME_LIMIT_S),
            LocalCluster(n_workers=worker_count, **defaults | options) as running,
        ):
            yield running
    finally:
        cluster_worker._end_process()
