"""Deadlines, which the caller supplies because this package has no clock.

A search checks its deadline at every step. On expiry it returns an incomplete family or proven
bounds. A question without a partial answer raises ``UndecidedError``.
"""

from collections.abc import Callable

from .errors import UndecidedError

Deadline = Callable[[], bool]
"""Returns True when the time is up. It may also raise, which ends the search as well."""


def never() -> bool:
    """A deadline that never expires."""
    return False


def check(deadline: Deadline) -> None:
    """End the search if the deadline has expired.

    Raises:
        UndecidedError: The deadline expired.
    """
    if deadline():
        raise UndecidedError("the analysis reached its time limit")


def after(steps: int) -> Deadline:
    """A deadline that expires after a number of checks, for attempts that may be abandoned."""
    check_count = 0

    def passed() -> bool:
        nonlocal check_count
        check_count += 1
        return check_count > steps

    return passed
