"""The exit statuses of the commands."""

from enum import IntEnum


class ExitStatus(IntEnum):
    """How a command has ended, unless a signal stopped it."""

    OK = 0
    """The result is as expected, valid, equal or found."""
    FAILED = 1
    """The result is definitely negative: not as expected, invalid, different or not found."""
    USAGE = 2
    """An error of usage, input or output."""
    UNDECIDED = 3
    """The work is incomplete, or does not settle the question."""
    BUG = 70
    """A bug in tclearn (EX_SOFTWARE), kept distinct from the statuses that report a result."""


def choose_status(*, has_failed: bool, is_decided: bool = True) -> ExitStatus:
    """Return the exit status of a result. A failure takes precedence over being undecided."""
    if has_failed:
        return ExitStatus.FAILED
    if not is_decided:
        return ExitStatus.UNDECIDED
    return ExitStatus.OK


def signal_status(number: int | None) -> int:
    """Return the status of a command that a signal has stopped, as shells report it."""
    return 128 + (number or 0)
