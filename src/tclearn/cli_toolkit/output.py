"""The one place that prints the result of a command: as text, or as JSON."""

import json
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stdout, suppress
from typing import Any

from rich.console import Console

from tclearn import system
from tclearn.formatting.parts import Output
from tclearn.formatting.terminal import write
from tclearn.osutil.signals import write_stderr

WIDTH_MIN = 40
"""The minimum console width in characters; below it, rich drops words from tables."""


class OutputError(Exception):
    """The output of a command cannot be written."""


class ReaderGone(Exception):  # noqa: N818 (the reader's choice, not a failure)
    """The program that read stdout has closed the pipe."""


class _Console(Console):
    """A console that reports write errors on stdout and ignores those on stderr."""

    def print(self, *objects: Any, **options: Any) -> None:
        with suppress(OSError) if self.stderr else _flush_stdout_after():
            super().print(*objects, **options)

    def on_broken_pipe(self) -> None:
        raise  # the error that rich is handling; rich would exit with a status of its own


def console(*, error: bool = False) -> Console:
    """Return a console on stdout, or on stderr if `error` is set or stdout is reserved for JSON."""
    terminal = _Console(stderr=error or sys.stdout is sys.stderr, highlight=False, soft_wrap=True)
    terminal.width = max(terminal.width, WIDTH_MIN)
    return terminal


def show(output: Output, *, as_json: bool = False) -> int:
    """Print the result of a command, and return its exit status.

    Raises:
        OutputError: stdout cannot be written.
        ReaderGone: The pipe is closed.
    """
    if not as_json:
        terminal = console()
        for part in output.parts:
            with _flush_stdout_after():
                write(terminal, part)
    elif output.data is not None:
        data = output.data() if callable(output.data) else output.data
        with _flush_stdout_after():
            sys.stdout.write(json.dumps(data, indent=2) + "\n")
    for note in output.notes:
        write_stderr(note)
    return output.status


@contextmanager
def _flush_stdout_after() -> Iterator[None]:
    try:
        yield
        sys.stdout.flush()
    except OSError as error:
        if system.is_broken_pipe(error):
            raise ReaderGone("the reader of stdout has closed the pipe") from None
        raise OutputError(f"cannot write to stdout: {error.strerror}") from None


@contextmanager
def reserve_stdout() -> Iterator[None]:
    """Keep stdout free for JSON: send all output to stderr, including that of C libraries."""
    sys.stdout.flush()
    saved_stdout = os.dup(1)
    os.dup2(2, 1)
    try:
        with redirect_stdout(sys.stderr):
            yield
    finally:
        sys.stdout.flush()
        os.dup2(saved_stdout, 1)
        os.close(saved_stdout)
