"""Lets a command show that it is reading data, which may begin while its scenario is loaded."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar
from typing import Final

type Show = Callable[[], AbstractContextManager[object]]

_SHOW: Final[ContextVar[Show]] = ContextVar("show_reading", default=nullcontext)


@contextmanager
def watching_reading(show: Show) -> Iterator[None]:
    """Within this context, wrap every reading of data files in the progress display `show()`."""
    token = _SHOW.set(show)
    try:
        yield
    finally:
        _SHOW.reset(token)


def showing_reading() -> AbstractContextManager[object]:
    """Return the progress display to enter while reading data files; by default a no-op."""
    return _SHOW.get()()
