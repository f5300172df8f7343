"""Writes the settings that a message advises, as its reader would type them: in a shell or Python.

Text that a result stores must not depend on who asked for it, so it uses `format_options`, or is
made within `advising_shell`.
"""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

from .shell import command_line

_IS_PYTHON: Final = ContextVar("is_python", default=False)


@contextmanager
def advising_python() -> Iterator[None]:
    """Word the advice within the block for a caller of the Python API."""
    with _IS_PYTHON.set(True):
        yield


@contextmanager
def advising_shell() -> Iterator[None]:
    """Word the advice within the block for a command, whoever has called."""
    with _IS_PYTHON.set(False):
        yield


def is_advising_python() -> bool:
    """Whether the work in hand was started from Python."""
    return _IS_PYTHON.get()


def format_settings(settings: Iterable[str]) -> str:
    """Return the options of a command, or the argument of a function, that make some settings."""
    return f"settings={[*settings]}" if is_advising_python() else format_options(settings)


def name_option(name: str, value: str = "") -> str:
    """Return a command's option, or the argument of that name; only Python needs a flag's value."""
    return f"{name}={value or '…'}" if is_advising_python() else f"--{name}"


def cite_setting(setting: str) -> str:
    """Return what a message calls a setting that its reader has given."""
    return f"the setting {setting}" if is_advising_python() else f"--set {setting}"


def format_options(settings: Iterable[str]) -> str:
    """Return the options that make some settings, as a shell takes them."""
    return command_line(word for setting in settings for word in ("--set", setting))
