"""The ranges of numbers that an SPSS file declares as missing, such as 997 to 999."""

from collections.abc import Iterable
from typing import Final, NamedTuple

_END_MAX: Final = 3e38
"""Stands for an open end, because JSON has no infinity. It fits a float32."""


class MissingRange(NamedTuple):
    """A range that includes its ends; they are equal for a single code."""

    low: float
    high: float

    @classmethod
    def between(cls, low: float, high: float) -> "MissingRange":
        """Return a range with finite ends; SPSS's LOWEST and HIGHEST may also come as NaN."""
        return cls(
            low if abs(low) < _END_MAX else -_END_MAX, high if abs(high) < _END_MAX else _END_MAX
        )


def is_in_ranges(number: float | None, ranges: Iterable[MissingRange]) -> bool:
    """Whether a number is given and lies in one of the ranges."""
    return number is not None and any(low <= number <= high for low, high in ranges)
