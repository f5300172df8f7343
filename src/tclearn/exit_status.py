"""The exit statuses of the commands."""

from enum import IntEnum


class ExitStatus(IntEnum):
    """How a command has ended, unless a signal stopped it."""

    OK = 0
    """The result is as expected, valid, equal or found."""
    FAILED = 1
    """The result is shown not to be so."""
    USAGE = 2
    """An error of usage, input or output."""
    UNDECIDED = 3
    """The work is incomplete, or does not settle the question."""
    BUG = 70
    """A fault of tclearn (EX_SOFTWARE); distinct from every verdict."""


def choose_status(*, has_failed: bool, is_decided: bool = True) -> ExitStatus:
    """Return the status of a result. One failure settles it, whatever else is still open."""
    if has_failed:
        return ExitStatus.FAILED
    if not is_decided:
        return ExitStatus.UNDECIDED
    return ExitStatus.OK


def signal_status(number: int | None) -> int:
    """Return the status of a command that a signal has stopped, as shells report it."""
    return 128 + (number or 0)
