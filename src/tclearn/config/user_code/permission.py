"""The permission to run a scenario's code, which is denied by default.

Only the command line or the caller of this package can grant it, never a file. It covers the code
as first read, so editing a file during a run has no effect.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from types import MappingProxyType
from typing import Final

_ALLOWED: Final[ContextVar[bool]] = ContextVar("tclearn-code-allowed", default=False)
_READ: Final[ContextVar[dict[str, bytes] | None]] = ContextVar("tclearn-code-read", default=None)


def code_is_allowed() -> bool:
    """Whether the permission has been granted."""
    return _ALLOWED.get()


def code_read() -> dict[str, bytes]:
    """The users' files read since the permission was granted, by path; empty without it."""
    files = _READ.get()
    return {} if files is None else files


def allow_code(allowed: bool, read: Mapping[str, bytes] = MappingProxyType({})) -> None:
    """Grant the permission permanently, in a worker that received the files from its parent."""
    _ALLOWED.set(allowed)
    _READ.set(dict(read))


@contextmanager
def code_allowed(allowed: bool) -> Iterator[None]:
    """Grant the permission within a context."""
    tokens = _ALLOWED.set(allowed), _READ.set({})
    try:
        yield
    finally:
        _ALLOWED.reset(tokens[0])
        _READ.reset(tokens[1])
