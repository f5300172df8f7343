"""Runs a Python API call with a command's settings, and restores the caller's afterwards."""

from collections.abc import Iterator
from contextlib import contextmanager

from tclearn import system
from tclearn.config.inputs.pinning import pinned_inputs
from tclearn.config.user_code.permission import code_allowed
from tclearn.config.user_code.plugins import seeded_for_code
from tclearn.fl.training.process_settings import TURN, borrowed_settings
from tclearn.formatting.settings import advising_python

from .signals import write_stderr


@contextmanager
def library_call(*, allow_code: bool = False) -> Iterator[None]:
    """Apply a command's process-wide settings for the duration of the block.

    These are the permission to run user code, the thread counts and deterministic training. If a
    file system lacks a feature, such as locks, a notice goes to standard error. Messages advise
    `settings=` instead of `--set`.

    Calls in several threads take turns.
    """
    with (
        TURN,
        advising_python(),
        code_allowed(allow_code),
        pinned_inputs({}),
        seeded_for_code(0),
        borrowed_settings(),
        system.reporting_unsupported(write_stderr),
    ):
        yield
