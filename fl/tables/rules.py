"""A scenario's declarations about the cells of a column."""

from dataclasses import dataclass
from typing import Final, Literal

from .gaps import MissingValues

Sign = Literal[".", ","]
"""What stands before decimals."""

Order = Literal["year-first", "day-first", "month-first"]
"""How the parts of a date follow each other."""

ORDERS: Final[tuple[Order, ...]] = ("year-first", "day-first", "month-first")


@dataclass(frozen=True, slots=True)
class ColumnRule:
    """How the cells of a column are read as numbers."""

    gaps: MissingValues
    """What stands for a missing value."""
    limits: bool = False
    """Whether `<0.1` is read as 0.1, and `>100` as 100."""
    unit: str | None = None
    """What may stand behind a number."""
    dates: Order | None = None
    """In which order the parts of a date stand, if the column holds dates."""
