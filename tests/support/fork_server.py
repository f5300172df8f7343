"""Starts the worker processes of tests in milliseconds, as forks of a server that has loaded torch.

A spawned worker spends seconds on imports. A forked one is as much a process of its own, and shares
nothing with the test: the server is a new interpreter, and never computes. Programs that a test
starts spawn their workers as ever, and so do all tests outside Linux, where forking is unsafe.
"""

import os
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from multiprocessing import active_children, context, forkserver, reduction
from unittest.mock import patch

from tclearn.osutil import workers

PRELOADED = [
    __name__,
    "tclearn.simulation.runs.writing.worker_choice",
    "tclearn.simulation.coalition.run",
    "tclearn.simulation.coalition.fl_only",
    "tclearn.studies.execution.cell",
    "tclearn.analysis.exploration.searches",
]


class _Process(context.ForkServerProcess):
    """Inherits the environment and the output of its parent, as a spawned process does."""

    def __getstate__(self):
        streams = {number: reduction.DupFd(number) for number in (1, 2)}
        return vars(self) | {"variables": dict(os.environ), "streams": streams}

    def run(self):
        os.environ.clear()
        os.environ.update(self.variables)
        for number, stream in self.streams.items():
            os.dup2(stream.detach(), number)
        if os.environ.get("PYTHONWARNINGS") == "ignore":
            warnings.simplefilter("ignore")
        super().run()


class _Context(context.ForkServerContext):
    Process = _Process


@contextmanager
def forking_workers() -> Iterator[None]:
    """Let every `WorkerPool` of this process use the server, which starts with the first worker."""
    forkserver.set_forkserver_preload(PRELOADED)
    with patch.object(workers, "_CONTEXT", _Context()):
        yield
    # Unless the server is awaited, `time` leaves out the processor time of all workers.
    for worker in active_children():
        worker.kill()
    forkserver._forkserver._stop()
