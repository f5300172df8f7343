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
    """Whether somebody has said so."""
    return _ALLOWED.get()


def code_read() -> dict[str, bytes]:
    """The users' files that were read since it was said, by path; where nobody did, none."""
    found = _READ.get()
    return {} if found is None else found


def allow_code(allowed: bool, read: Mapping[str, bytes] = MappingProxyType({})) -> None:
    """Say it for good, in a process that works for another and has the files from there."""
    _ALLOWED.set(allowed)
    _READ.set(dict(read))


@contextmanager
def code_allowed(allowed: bool) -> Iterator[None]:
    """Say it for a while."""
    tokens = _ALLOWED.set(allowed), _READ.set({})
    try:
        yield
    finally:
        _ALLOWED.reset(tokens[0])
        _READ.reset(tokens[1])
