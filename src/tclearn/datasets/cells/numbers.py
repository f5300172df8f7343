"""Parses numbers, and infers their decimal and thousands separators.

A `sign` here is a point or a comma, and `elsewhere` returns the decimal separator that the file's
other columns use.

`107.1`, `6,71`, `1.200,5` and `1 200` are unambiguous, but `1.234` is not. It is resolved by the
rest of its column, by the other columns, or by the scenario. It stays ambiguous next to integers of
three or more digits, as in 701 and 1.200. No single cell decides that a sign separates thousands.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np
import numpy.typing as npt
import pyarrow as arrow
import pyarrow.compute as compute

from tclearn.fl.columns.rules import DecimalSeparator, Separators
from tclearn.text import ascii_digits

from .buffers import mask_array, to_numpy
from .table import (
    SAMPLE_SIZE,
    BoolArray,
    Column,
    Table,
    contains,
    is_text,
    map_texts,
    to_mask,
    try_cast,
)

Floats = npt.NDArray[np.float64]

_OTHER: Final[dict[DecimalSeparator, DecimalSeparator]] = {".": ",", ",": "."}
_GROUPED_BY_SPACES: Final = "^[+-]?\\d{1,3}([ '\u2019]\\d{3})+([.,]\\d+)?$"
_WHOLE: Final = r"^[+-]?\d+([eE][+-]?\d+)?$"
_LARGE: Final = r"^[+-]?[1-9]\d{2,}$"


@dataclass(frozen=True, slots=True, eq=False)
class Numbers:
    """The cells of a column as numbers."""

    values: Floats
    """float64[n]; NaN where a cell holds no number."""
    read: BoolArray
    """bool[n]: which cells hold an unambiguous number."""
    unclear: BoolArray
    """bool[n]: which cells hold a number with two possible readings, such as `1,234`."""
    separators: Separators | None = None
    """The separators for reading further cells; None if the column has only whole numbers."""


def parse_numbers(
    column: Column,
    declared: DecimalSeparator | None,
    elsewhere: Callable[[], DecimalSeparator | None],
    *,
    is_strict: bool = True,
) -> Numbers:
    """Read a column of text, with nulls for missing values, as numbers.

    `declared` is the scenario's decimal separator, and `elsewhere` that of the file's other
    columns. `is_strict` is that of a `ColumnRule`.
    """
    for sign in (".", ","):
        values = _parse_plain(column, sign)
        if values is not None and (not contains(column, sign) or _proves_decimal(column, sign)):
            return _reconcile_with_declared(column, values, sign, declared, is_strict=is_strict)
    texts = _as_plain_digits(column)
    if not _matches(texts, r"\d[.,]|[.,]\d").any():  # words, or whole numbers
        return replace(_parse_cells(texts, Separators()), separators=None)
    if declared is None:
        return _parse_cells(texts, _infer_separators(texts, elsewhere, is_strict=is_strict))
    thousands = _OTHER[declared]
    numbers = _parse_cells(texts, Separators(declared, thousands))
    if (
        _proves_decimal(texts, thousands)
        and not _matches(texts, _ambiguous_pattern(thousands)).any()
    ):
        return replace(numbers, separators=Separators(declared))  # as in a workbook's numbers
    return numbers


def settle_separators(
    shown: Sequence[Separators | None], values: Floats, declared: DecimalSeparator | None
) -> Separators:
    """Choose the separators for new cells of a column, from those inferred in each file."""
    found = [separators for separators in shown if separators is not None]
    if found:
        decimals = {separators.decimal for separators in found} - {None}
        thousands = {separators.thousands for separators in found} - {None}
        return Separators(
            _unique_separator(decimals, thousands), _unique_separator(thousands, decimals)
        )
    has_fractions = (values > np.floor(values)).any()  # in cells that have the type of a number
    if declared is not None:
        return Separators(declared, None if has_fractions else _OTHER[declared])
    is_large = bool((np.abs(values) >= 100).any())
    return Separators(None if is_large and not has_fractions else ".")


def _unique_separator(
    signs: set[DecimalSeparator | None], in_other_role: set[DecimalSeparator | None]
) -> DecimalSeparator | None:
    """Return the only separator in `signs`, unless a file uses it in the other role; else None."""
    return next(iter(signs)) if len(signs) == 1 and not signs & in_other_role else None


def _reconcile_with_declared(
    column: Column,
    values: Floats,
    sign: DecimalSeparator,
    declared: DecimalSeparator | None,
    *,
    is_strict: bool,
) -> Numbers:
    """Check a column's evident decimal separator against the declared one, and mark conflicts."""
    read = ~np.isnan(values)
    nowhere = np.zeros_like(read)
    if not contains(column, sign):
        return Numbers(values, read, nowhere)
    if declared != _OTHER[sign]:
        return Numbers(values, read, nowhere, Separators(sign, declared and _OTHER[sign]))
    contradicted = _matches(column, _ambiguous_pattern(sign))
    if contradicted.any() and not is_strict:
        return Numbers(values, read, nowhere, Separators(sign))
    return Numbers(values, read & ~contradicted, contradicted, Separators(declared))


def infer_decimal_separator(table: Table) -> DecimalSeparator | None:
    """Return the decimal separator that the columns of a file show, or None.

    If commas separate the cells, it is a point.
    """
    texts = [column for column in table.columns if is_text(column)]
    shown = [sign for sign in _OTHER if any(_proves_decimal(column, sign) for column in texts)]
    if not shown and table.separator == ",":
        return "."
    return shown[0] if len(shown) == 1 else None


def find_own_separator(table: Table, declared: DecimalSeparator) -> DecimalSeparator | None:
    """Return a text file's decimal separator if it clearly differs from the declared one."""
    other = _OTHER[declared]
    if not table.separator or infer_decimal_separator(table) != other:
        return None
    if sum(_find_evident(column, other).sum() for column in table.columns) > 1:
        return other  # a single cell may be a typing error
    # Between commas, decimal commas are possible only in quotes.
    has_commas = any(_matches(column, r"^\W*\d+,\d").any() for column in table.columns)
    return other if table.separator == declared and not has_commas else None


def has_separators(column: Column) -> bool:
    """Whether a column has text with a point or a comma between digits."""
    return is_text(column) and bool(_matches(column, r"\d[.,]\d").any())


def has_ambiguous_numbers(column: Column) -> bool:
    """Whether a text column has a number like `1.234`, even with a limit or a unit."""
    return bool(_matches(column, r"^\W*[1-9]\d{0,2}[.,]\d{3}($|[^\d.,])").any())


def _parse_plain(column: Column, sign: DecimalSeparator) -> Floats | None:
    """Parse a column of plain numbers whose only separator is the decimal `sign`; else None.

    This is the fast path for nearly all columns.
    """
    if contains(column, _OTHER[sign]):
        return None
    if sign == ",":
        column = compute.replace_substring(column, ",", ".")
    floats = try_cast(column, arrow.float64())
    if floats is None or not _all(compute.is_finite(floats)):
        return None
    return to_numpy(floats, np.float64)


def _as_plain_digits(column: Column) -> Column:
    """Convert digits and minus signs to ASCII, and remove spaces or `'` between thousands."""
    is_ascii = _all(compute.string_is_ascii(column))
    texts = column if is_ascii else map_texts(column, ascii_digits)
    spaced = _matches(texts, _GROUPED_BY_SPACES)
    if spaced.any():
        joined = compute.replace_substring_regex(texts, "[ '\u2019]", "")
        texts = compute.if_else(mask_array(spaced), joined, texts)
    return texts


def parse_by_separators(column: Column, separators: Separators) -> Numbers:
    """Parse each cell of a column separately, whichever separators it has."""
    values = _parse_plain(column, separators.decimal or ".")
    if values is not None and (separators.decimal or not contains(column, ".")):
        return Numbers(values, ~np.isnan(values), np.zeros(len(values), np.bool_), separators)
    return _parse_cells(_as_plain_digits(column), separators)


def _parse_cells(texts: Column, separators: Separators) -> Numbers:
    values = np.full(len(texts), np.nan)
    unclear = np.zeros(len(texts), dtype=np.bool_)

    def put(cells: BoolArray, decimal: str, thousands: str) -> None:
        if cells.any():
            selected = texts.filter(mask_array(cells))
            selected = compute.replace_substring(selected, thousands, "") if thousands else selected
            selected = compute.replace_substring(selected, decimal, ".")
            values[cells] = to_numpy(selected, np.float64)

    put(_matches(texts, _WHOLE), ".", "")
    for sign, other in _OTHER.items():
        put(
            _matches(texts, _decimal_pattern(sign)) & ~_matches(texts, _ambiguous_pattern(sign)),
            sign,
            "",
        )
        put(_matches(texts, _grouped_pattern(sign)), sign, other)
    for sign, other in _OTHER.items():
        cells = _matches(texts, _ambiguous_pattern(sign))
        if sign == separators.decimal:
            put(cells, sign, "")
        elif sign == separators.thousands:
            put(cells, other, sign)
        else:
            unclear |= cells
    return Numbers(values, ~np.isnan(values), unclear, separators)


def _infer_separators(
    texts: Column, elsewhere: Callable[[], DecimalSeparator | None], *, is_strict: bool
) -> Separators:
    """Infer the roles of the point and the comma, as far as the evidence allows."""
    shown = [sign for sign in _OTHER if _proves_decimal(texts, sign)]
    if not shown:
        return Separators(None if _matches(texts, _LARGE).any() else elsewhere())
    if len(shown) > 1:
        return Separators()
    (sign,) = shown
    has_groups = _matches(texts, _grouped_pattern(sign)).any()
    is_lone = is_strict and _find_evident(texts, sign).sum() == 1  # it may be a typing error
    return Separators(sign, _OTHER[sign] if has_groups and not is_lone else None)


def find_contradiction(column: Column, declared: DecimalSeparator) -> int | None:
    """Return the first row whose number can only have another decimal separator, if any."""
    rows = _find_evident(_as_plain_digits(column), _OTHER[declared])
    return int(rows.argmax()) if rows.any() else None


def _find_evident(column: Column, sign: DecimalSeparator) -> BoolArray:
    """Return the cells in which `sign` can only be the decimal separator."""
    plain = _matches(column, _decimal_pattern(sign)) & ~_matches(column, _ambiguous_pattern(sign))
    return plain | _matches(column, _grouped_pattern(sign))


def _proves_decimal(column: Column, sign: DecimalSeparator) -> bool:
    """Whether some cell of a column proves that `sign` is the decimal separator."""
    for cells in (column[:SAMPLE_SIZE], column):
        if _find_evident(cells, sign).any():
            return True
        if len(column) <= SAMPLE_SIZE:
            break
    return False


def _decimal_pattern(sign: DecimalSeparator) -> str:
    """Return the pattern of a number with decimals."""
    return rf"^[+-]?(\d+[{sign}]\d*|[{sign}]\d+)([eE][+-]?\d+)?$"


def _ambiguous_pattern(sign: DecimalSeparator) -> str:
    """Return the pattern of a number whose separator may mark decimals or thousands."""
    return rf"^[+-]?[1-9]\d{{0,2}}[{sign}]\d{{3}}$"


def _grouped_pattern(sign: DecimalSeparator) -> str:
    """Return the pattern of a number in which the other separator clearly marks thousands."""
    other = _OTHER[sign]
    return rf"^[+-]?[1-9]\d{{0,2}}(([{other}]\d{{3}})+[{sign}]\d+|([{other}]\d{{3}}){{2,}})$"


def _matches(column: Column, pattern: str) -> BoolArray:
    return to_mask(compute.match_substring_regex(column, pattern))


def _all(column: Column) -> bool:
    return compute.all(column).as_py() is not False
