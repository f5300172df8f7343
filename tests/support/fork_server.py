"""Starts the worker processes of tests in milliseconds, as forks of a server that has loaded torch.

A spawned worker spends seconds on imports. A forked one is as much a process of its own, and shares
nothing with the test: the server is a new interpreter, and never computes. Programs that a test
starts spawn their workers as ever, and so do all tests outside Linux, where forking is unsafe.
"""

import os
import sys
import warnings
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from multiprocessing import Pipe, active_children, context, forkserver, reduction
from unittest.mock import patch

import tclearn
from tclearn.osutil import workers

PRELOADED = [
    __name__,
    "tclearn.simulation.runs.writing.worker_choice",
    "tclearn.simulation.coalition.run",
    "tclearn.simulation.coalition.exact_learning",
    "tclearn.studies.execution.outcomes",
    "tclearn.studies.execution.watching",
    "tclearn.studies.threshold.attack_runs",
    "tclearn.analysis.exploration.searches",
    "tclearn.crypto.keys.providers.openssl",
    "tclearn.crypto.keys.providers.sodium",
    "dp_accounting",
    "networkx",
    "scipy.optimize",
]
"""What most workers would import. Arrow and pandas are left out, because they start threads."""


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


class ForkedProgram:
    """The program in a fork of the server, with the part of `Popen` that the tests use."""

    def __init__(self, words, cwd, variables, prepare):
        self.stdout, out = _open_pipe()
        self.stderr, err = _open_pipe()
        process = _Process(target=_run_program, args=(words, cwd, variables, prepare, out, err))
        with out, err:
            process.start()
        self._process = process
        self.terminate = process.terminate
        self.kill = process.kill

    @property
    def returncode(self):
        return self._process.exitcode

    def wait(self, timeout=None):
        self._process.join(timeout)
        if self.returncode is None:
            self.kill()
            raise TimeoutError("the program hangs")
        return self.returncode

    def communicate(self, timeout):
        readers = ThreadPoolExecutor()
        texts = readers.map(_read_rest, (self.stdout, self.stderr), timeout=timeout)
        readers.shutdown(wait=False)
        self.wait(timeout)
        return tuple(texts)


def _open_pipe():
    """A file to read, and the other end in a form that can be sent to a process."""
    reader, writer = Pipe(duplex=False)
    with reader:
        return os.fdopen(os.dup(reader.fileno()), encoding="utf-8"), writer


def _read_rest(stream):
    with stream:
        return stream.read()


def _run_program(words, cwd, variables, prepare, out, err):
    os.chdir(cwd)
    os.environ.clear()
    os.environ.update(variables)
    os.dup2(out.fileno(), 1)
    os.dup2(err.fileno(), 2)
    sys.stdout = os.fdopen(1, "w", encoding="utf-8", closefd=False)
    sys.stderr = os.fdopen(2, "w", buffering=1, encoding="utf-8", closefd=False)
    sys.argv = ["tclearn", *map(str, words)]
    sys.dont_write_bytecode = True  # a size limit would truncate .pyc files
    if prepare:
        prepare()
    try:
        tclearn.main()
    finally:
        sys.stdout.flush()  # an interpreter does so at its exit, and complains if it cannot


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
