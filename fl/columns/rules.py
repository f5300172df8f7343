"""A scenario's declarations about the cells of a column."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Final, Literal, NamedTuple

from .codebook import Codebook
from .missing_ranges import MissingRange
from .missing_values import MissingValues

DecimalSeparator = Literal[".", ","]
"""A decimal separator."""

DateOrder = Literal["year-first", "day-first", "month-first"]
"""How the parts of a date follow each other."""

DATE_ORDERS: Final[tuple[DateOrder, ...]] = ("year-first", "day-first", "month-first")

CATEGORY_SIZE_MIN: Final = 5
"""A category of fewer patients is rare."""


class Separators(NamedTuple):
    """How a column reads `1.234` and `1,234`; a separator with no role is ambiguous."""

    decimal: DecimalSeparator | None = None
    thousands: DecimalSeparator | None = None


@dataclass(frozen=True, slots=True)
class ColumnRule:
    """How the cells of a column are read."""

    gaps: MissingValues
    """The texts for a missing value."""
    limits: bool = False
    """Whether `<0.1` is read as 0.1, and `>100` as 100."""
    unit: str | None = None
    """The unit that may follow a number."""
    dates: DateOrder | None = None
    """The order of the parts of a date, if the column holds dates."""
    decimal: DecimalSeparator | None = None
    """The decimal separator, if it is declared."""
    codes_as_numbers: bool = False
    """Whether codes that are the same number are one category; see `reads_codes_as_text`."""
    is_strict: bool = True
    """Whether no single cell changes how the column is read; see `reads_columns_strictly`."""
    separators: Separators | None = None
    """The number separators with which the training data were read; None before that."""
    codebook: Codebook | None = None
    """The training data's codebook; None unless `datasets.semantics` enables `uses_codebooks`."""
    follows_declarations: bool = False
    """Whether only values that the training files declare as missing count as such, including
    ranges; otherwise a label such as "Not performed" also does. It stores the
    `keeps_missing_ranges` and `keeps_doubtful_codes` switches of `datasets.semantics`."""
    missing_ranges: tuple[MissingRange, ...] = ()
    """The numbers that the training files declare as missing."""
    disputed_ranges: tuple[MissingRange, ...] = ()
    """The ranges that one file declares as missing, and in which another has measurements."""
    empties_low_codes: bool = False
    """Whether a positive code such as 9 = "Not tested" is missing if it lies below the values."""

    def restricted_to(self, categories: Iterable[str]) -> "ColumnRule":
        """Return the rule with a codebook that names only these categories and missing values."""
        values = {"", *categories, *self.gaps.texts}
        return replace(self, codebook=self.codebook and self.codebook.restricted_to(values))
