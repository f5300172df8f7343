"""The permission to run a scenario's code, which is denied by default.

Only the command line or the caller of this package can grant it, never a file. It covers the code
as first read, so editing a file during a run has no effect. Each grant executes the files anew,
because they may load a checkpoint or keep a generator at their top. A grant also chooses how the
code starts child processes, such as those of a `DataLoader`.
"""

from collections.abc import Hashable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from types import MappingProxyType, ModuleType
from typing import Final

from tclearn import system

_ALLOWED: Final[ContextVar[bool]] = ContextVar("tclearn-code-allowed", default=False)
_READ: Final[ContextVar[dict[str, bytes] | None]] = ContextVar("tclearn-code-read", default=None)
_RECEIVED: Final[ContextVar[frozenset[str]]] = ContextVar("tclearn-code-received")
_EXECUTED: Final[ContextVar[dict[Hashable, ModuleType]]] = ContextVar("tclearn-code-executed")
_EXECUTED_IN_WORKER: Final[dict[Hashable, ModuleType]] = {}
"""A worker's executed modules. They outlive its tasks, so that it does not reload a checkpoint for
each training."""


def code_is_allowed() -> bool:
    """Whether custom code may run, as `--allow-code` permits."""
    return _ALLOWED.get()


def code_read() -> dict[str, bytes]:
    """The users' files read since the permission was granted, by path; empty without it."""
    files = _READ.get()
    return {} if files is None else files


def code_received() -> frozenset[str]:
    """The paths of the custom code files that this process received from another process.

    Each came together with all the modules that it imports from its folder.
    """
    return _RECEIVED.get(frozenset())


def code_executed() -> dict[Hashable, ModuleType]:
    """The modules of the users' files that were executed under this permission."""
    return _EXECUTED.get(_EXECUTED_IN_WORKER)


def restart_code(read: Mapping[str, bytes]) -> None:
    """Discard the executed modules of custom code, so that they run anew as in a new command.

    If `read` has sources by path, also allow custom code, with those sources.
    """
    if read:
        allow_code(True, read)
        code_executed().clear()


def allow_code(allowed: bool, read: Mapping[str, bytes] = MappingProxyType({})) -> None:
    """Set for good whether custom code may run, in a worker; `read` has the parent's sources."""
    _ALLOWED.set(allowed)
    _READ.set(dict(read))
    _RECEIVED.set(frozenset(read))
    if allowed:
        system.fork_children()


@contextmanager
def code_allowed(allowed: bool) -> Iterator[None]:
    """Allow or forbid custom code within the block, where its files are read and executed anew."""
    restore_start_method = system.fork_children() if allowed else None
    tokens = _ALLOWED.set(allowed), _READ.set({}), _EXECUTED.set({}), _RECEIVED.set(frozenset())
    try:
        yield
    finally:
        _ALLOWED.reset(tokens[0])
        _READ.reset(tokens[1])
        _EXECUTED.reset(tokens[2])
        _RECEIVED.reset(tokens[3])
        if restore_start_method is not None:
            restore_start_method()
