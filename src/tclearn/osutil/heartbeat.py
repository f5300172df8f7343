"""Shows that long work is alive: a line on standard error about once a minute, also while waiting.

The lines come from a thread, because the work itself may be in one long computation. They name the
number of workers, which the engines report here.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass
from threading import Event, Thread
from typing import Final

from tclearn import system
from tclearn.formatting.humanize import plural

from .signals import write_stderr

SILENCE_MAX_S: Final = 60
"""Without a terminal, the longest time between two progress lines."""


@dataclass(slots=True)
class Status:
    """The state of long work, as its progress lines show it."""

    step: str = "starting"
    worker_count: int | None = None
    """None for work that has not started an engine."""
    is_quiet: bool = False
    """Whether the user has asked for no progress."""

    def describe(self, *details: str) -> str:
        """Return a progress line: the step, any details, and the number of workers."""
        workers = () if self.worker_count is None else (plural(self.worker_count, "worker"),)
        return ", ".join((self.step, *details, *workers))


_STATUS: Final[ContextVar[Status]] = ContextVar("tclearn-status")


def current_status() -> Status:
    """Return the `Status` of the enclosing `heartbeat`; outside any, a throwaway one."""
    return _STATUS.get(Status())


def is_beating() -> bool:
    """Whether this code runs inside a `heartbeat`, which is in charge of showing progress."""
    return _STATUS.get(None) is not None


@contextmanager
def heartbeat(status: Status, beat: Callable[[], float] | None = None) -> Iterator[Status]:
    """Make a status the current one, and print it at intervals unless it is quiet.

    Args:
        beat: Replaces the printing, and returns the seconds until it is to be called again.
    """
    ended = Event()

    def print_status() -> float:
        write_stderr(status.describe())
        return SILENCE_MAX_S

    def keep_beating() -> None:
        wait_s: float = SILENCE_MAX_S
        while not ended.wait(wait_s):
            wait_s = (beat or print_status)()

    thread = Thread(target=keep_beating, daemon=True)
    if not status.is_quiet:
        # The thread inherits the blocked Ctrl-C. Work goes on if the system has no thread to spare.
        with system.interrupts_held(), suppress(RuntimeError):
            thread.start()
    token = _STATUS.set(status)
    try:
        yield status
    finally:
        _STATUS.reset(token)
        ended.set()
        if thread.is_alive():
            thread.join()
