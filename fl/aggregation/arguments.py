"""Checks the values in `combination.arguments`, without importing torch.

A check receives a value, and its rule's fault tolerance when all updates arrive. It returns a
description of the expected value, or None if the value is valid.
"""

from collections.abc import Callable
from math import inf
from typing import TypeAlias

from .tolerance import RuleTolerance

ArgumentCheck: TypeAlias = Callable[[object, RuleTolerance], str | None]


def check_nothing(value: object, tolerance: RuleTolerance) -> None:
    """Accept every value, since only a custom rule knows what its arguments mean."""


def check_radius(value: object, tolerance: RuleTolerance) -> str | None:
    """Accept a finite length above 0."""
    return None if 0 < _read_number(value) < inf else "a number above 0"


def check_bucket_size(value: object, tolerance: RuleTolerance | None = None) -> str | None:
    """Accept a whole number of updates, even more than there are."""
    return None if _is_count(value) else "a whole number of updates, 1 or more"


def check_keep(value: object, tolerance: RuleTolerance) -> str | None:
    """Accept a number of updates that Multi-Krum can keep without keeping a Byzantine one."""
    rule, row_count, faulty, _ = tolerance
    most = row_count - faulty
    if _is_count(value) and _read_number(value) <= most:
        return None
    return f"a whole number from 1 to {most} ({rule} gets {row_count} updates and drops {faulty})"


def _is_count(value: object) -> bool:
    number = _read_number(value)
    return number >= 1 and number % 1 == 0


def _read_number(value: object) -> float:
    """The value if it is a number, and otherwise 0, which no check accepts."""
    return value if isinstance(value, int | float) and not isinstance(value, bool) else 0
