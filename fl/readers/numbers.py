"""Parses numbers, and infers their decimal and thousands separators.

`107.1`, `6,71`, `1.200,5` and `1 200` are unambiguous, but `1.234` is not. It is resolved by the
rest of its column, by the other columns, or by the scenario. It stays ambiguous next to integers of
three or more digits, as in 701 and 1.200.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

import numpy as np
import numpy.typing as npt
import pyarrow as arrow
import pyarrow.compute as compute

from .buffers import mask_array, to_numpy
from .rules import DecimalSeparator
from .table import BoolArray, Column, Table, is_text, map_texts, to_mask
from .text import ascii_digits

Floats = npt.NDArray[np.float64]

_SAMPLE: Final = 1000
_OTHER: Final[dict[DecimalSeparator, DecimalSeparator]] = {".": ",", ",": "."}
_GROUPED_BY_SPACES: Final = "^[+-]?\\d{1,3}([ '\u2019]\\d{3})+([.,]\\d+)?$"
_WHOLE: Final = r"^[+-]?\d+([eE][+-]?\d+)?$"
_LARGE: Final = r"^[+-]?[1-9]\d{2,}$"


@dataclass(frozen=True, slots=True, eq=False)
class Numbers:
    """The cells of a column as numbers."""

    values: Floats
    """float64[n]; NaN where a cell holds none."""
    read: BoolArray
    """bool[n]: which cells hold a number, of one meaning."""
    unclear: BoolArray
    """bool[n]: which hold one of two meanings."""


def parse_numbers(
    column: Column,
    declared: DecimalSeparator | None,
    elsewhere: Callable[[], DecimalSeparator | None],
) -> Numbers:
    """Read a column of text, with nulls for missing values, as numbers.

    `declared` is the scenario's decimal separator, and `elsewhere` that of the file's other
    columns.
    """
    for sign in (".", ","):
        values = _parse_uniform(column, sign)
        if values is not None:
            read = ~np.isnan(values)
            return Numbers(values, read, np.zeros_like(read))
    return _parse_mixed(column, declared, elsewhere)


def infer_decimal_separator(table: Table) -> DecimalSeparator | None:
    """Return the decimal separator that the columns of a file show, or None.

    If commas separate the cells, it is a point.
    """
    texts = [column for column in table.columns if is_text(column)]
    shown = [sign for sign in _OTHER if any(_shows(column, sign) for column in texts)]
    if not shown and table.separator == ",":
        return "."
    return shown[0] if len(shown) == 1 else None


def _parse_uniform(column: Column, sign: DecimalSeparator) -> Floats | None:
    """Return the numbers of a column with one evident decimal separator.

    This is the fast path for nearly all columns.
    """
    if sign == ",":
        if _any(compute.match_substring(column, ".")):
            return None
        plain = compute.replace_substring(column, ",", ".")
    else:
        plain = column
    try:
        floats = compute.cast(plain, arrow.float64())
    except arrow.ArrowInvalid:
        return None
    if not _all(compute.is_finite(floats)):
        return None
    if _any(compute.match_substring(column, sign)) and not _shows(column, sign):
        return None
    return to_numpy(floats, np.float64)


def _parse_mixed(
    column: Column,
    declared: DecimalSeparator | None,
    elsewhere: Callable[[], DecimalSeparator | None],
) -> Numbers:
    """The same cell by cell, whatever signs they have."""
    is_ascii = _all(compute.string_is_ascii(column))
    texts = column if is_ascii else map_texts(column, ascii_digits)
    spaced = _matches(texts, _GROUPED_BY_SPACES)
    if spaced.any():
        joined = compute.replace_substring_regex(texts, "[ '\u2019]", "")
        texts = compute.if_else(mask_array(spaced), joined, texts)
    values = np.full(len(texts), np.nan)
    unclear = np.zeros(len(texts), dtype=np.bool_)

    def put(cells: BoolArray, decimal: str, thousands: str) -> None:
        if cells.any():
            chosen = texts.filter(mask_array(cells))
            chosen = compute.replace_substring(chosen, thousands, "") if thousands else chosen
            chosen = compute.replace_substring(chosen, decimal, ".")
            values[cells] = to_numpy(chosen, np.float64)

    put(_matches(texts, _WHOLE), ".", "")
    for sign, other in _OTHER.items():
        put(_matches(texts, _decimal(sign)) & ~_matches(texts, _either(sign)), sign, "")
        put(_matches(texts, _grouped(sign)), sign, other)
    for sign, other in _OTHER.items():
        cells = _matches(texts, _either(sign))
        if not cells.any():
            continue
        separator = declared or _infer_separator(texts, sign, elsewhere)
        if separator == sign:
            put(cells, sign, "")
        elif separator == other:
            put(cells, other, sign)
        else:
            unclear |= cells
    return Numbers(values, ~np.isnan(values), unclear)


def _infer_separator(
    texts: Column, sign: DecimalSeparator, elsewhere: Callable[[], DecimalSeparator | None]
) -> DecimalSeparator | None:
    """Return a column's decimal separator, if anything shows the role of `sign`."""
    other = _OTHER[sign]
    before_decimals = _shows(texts, sign)
    between_thousands = _matches(texts, _grouped(other)).any()
    if between_thousands and not before_decimals:
        return other
    if between_thousands or _shows(texts, other):
        return None
    if before_decimals:
        return sign
    if _matches(texts, _LARGE).any():
        return None
    return sign if elsewhere() == sign else None


def _shows(column: Column, sign: DecimalSeparator) -> bool:
    """Whether some number of a column can only be one with this sign before its decimals."""
    for cells in (column[:_SAMPLE], column):
        plain = _matches(cells, _decimal(sign)) & ~_matches(cells, _either(sign))
        if plain.any() or _matches(cells, _grouped(sign)).any():
            return True
        if len(column) <= _SAMPLE:
            break
    return False


def _decimal(sign: DecimalSeparator) -> str:
    """A number with decimals."""
    return rf"^[+-]?(\d+[{sign}]\d*|[{sign}]\d+)([eE][+-]?\d+)?$"


def _either(sign: DecimalSeparator) -> str:
    """A number in which the sign may separate decimals or thousands."""
    return rf"^[+-]?[1-9]\d{{0,2}}[{sign}]\d{{3}}$"


def _grouped(sign: DecimalSeparator) -> str:
    """A number with the other sign between thousands, twice or before this one."""
    other = _OTHER[sign]
    return rf"^[+-]?[1-9]\d{{0,2}}(([{other}]\d{{3}})+[{sign}]\d+|([{other}]\d{{3}}){{2,}})$"


def _matches(column: Column, pattern: str) -> BoolArray:
    return to_mask(compute.match_substring_regex(column, pattern))


def _any(column: Column) -> bool:
    return bool(compute.any(column).as_py())


def _all(column: Column) -> bool:
    return compute.all(column).as_py() is not False
