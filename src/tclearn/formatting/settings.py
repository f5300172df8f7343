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
    """Make messages within the block advise settings in Python syntax, for callers of the API."""
    with _IS_PYTHON.set(True):
        yield


@contextmanager
def advising_shell() -> Iterator[None]:
    """Make messages within the block advise command-line options, even if Python has called."""
    with _IS_PYTHON.set(False):
        yield


def is_advising_python() -> bool:
    """Whether the work in hand was started from Python."""
    return _IS_PYTHON.get()


def format_settings(settings: Iterable[str]) -> str:
    """Format settings as `--set` options, or as a `settings=[…]` argument for a Python caller."""
    return f"settings={[*settings]}" if is_advising_python() else format_options(settings)


def name_option(name: str, value: str = "") -> str:
    """Format an option for a message: `--name` in a shell, or `name=value` for a Python caller."""
    return f"{name}={value or '…'}" if is_advising_python() else f"--{name}"


def cite_setting(setting: str) -> str:
    """Format a user's setting for a message: `--set a=b`, or "the setting a=b" in Python."""
    return f"the setting {setting}" if is_advising_python() else f"--set {setting}"


def format_options(settings: Iterable[str]) -> str:
    """Format settings as `--set` options, quoted for a shell."""
    return command_line(word for setting in settings for word in ("--set", setting))
