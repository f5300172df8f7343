"""Finds numbers that stand for a missing value, such as 999 in a column of weights.

A code is one of the customary numbers, and lies beyond all other values of its column. It is
"clear" if no long tail explains the gap between them. A customary number among the other values is
a measurement.
"""

import re
from typing import Final, NamedTuple

import numpy as np

from tclearn.fl.data.dataset import Labels, Measurements
from tclearn.fl.data.findings import REMARK, Declaration, Finding

from .coding_warnings import CODES_MAX

SENTINELS: Final = frozenset({-1, -9, -99, -999, -9999, 9, 88, 99, 888, 999, 8888, 9999, 99999})
"""The commonest codes, which are suspected even in a single row."""

_CUSTOMARY: Final = re.compile(r"-[1-9]|[789]|-?(77+|88+|6666+|9+[5-9]|99+\.9+)")
"""Surveys also give the reason for a gap, as in 997 to 999, or -7 to -9."""
_PER_END_MAX: Final = 4
"""The most codes above, or below, the values of a column."""
_WIDE_GAP_RANGES: Final = 3
"""The gap that shows a code in a single row, in multiples of the other values' range."""
_HEAP_ROWS_MIN: Final = 5
_TAIL_VALUES: Final = 8
"""The number of nearest values whose range the gap before a frequent code must exceed.

The code is then not a cap, such as `999 or more`.
"""


class Code(NamedTuple):
    """A number that may stand for a missing value."""

    value: float
    row_count: int
    is_clear: bool


def missing_codes(column: Measurements) -> list[float]:
    """Return the numbers of a column that look like codes for a missing value."""
    values, counts = np.unique(column[~np.isnan(column)], return_counts=True)
    return [code.value for code in find_codes(values, counts)]


def find_codes(values: Measurements, counts: Labels) -> list[Code]:
    """Return the likely codes among sorted distinct values, given the rows with each."""
    codes: list[Code] = []
    # A code at one end widens the range by which the other end is judged, so each has two turns.
    for step in (1, -1, 1, -1):
        found = _find_at_end(values[::step], counts[::step])
        rest = slice(len(values) - len(found)) if step == 1 else slice(len(found), None)
        values, counts = values[rest], counts[rest]
        codes += found
    # A living patient's cholesterol is not 0, where the least of the others is 85.
    has_zeros = len(values) > CODES_MAX and values[0] == 0 and counts[0] > 1
    if has_zeros and values[1] > np.median(values[1:]) / 4:
        codes.append(Code(0, int(counts[0]), is_clear=False))
    return sorted(codes)


def _find_at_end(values: Measurements, counts: Labels) -> list[Code]:
    """Return the missing-value codes at the end of sorted values, which may rise or fall."""
    for size in range(1, min(_PER_END_MAX, len(values) - 2) + 1):
        if not _CUSTOMARY.fullmatch(_spell(values[-size])):
            break
        is_clear = _judge(values[-size:], int(counts[-size:].sum()), values[:-size])
        if is_clear is not None:
            pairs = zip(values[-size:].tolist(), counts[-size:].tolist(), strict=True)
            return [Code(value, count, is_clear) for value, count in pairs]
    return []


def _spell(value: float) -> str:
    """Write a number as it was typed, also if 32 bits have made 99.900002 of 99.9."""
    is_widened = value % 1 and float(np.float32(value)) == value
    return str(np.float32(value)) if is_widened else f"{value:.15g}"


def _judge(codes: Measurements, row_count: int, others: Measurements) -> bool | None:
    """Whether numbers like 999 are clearly missing-value codes; None if they do not look like it.

    The last of `others` is the nearest to the first of `codes`.
    """
    gap, spread = abs(codes[0] - others[-1]), abs(others[-1] - others[0])
    is_common = not SENTINELS.isdisjoint(codes.tolist())
    is_heap = row_count >= _HEAP_ROWS_MIN
    if gap > max(_WIDE_GAP_RANGES * spread, 1) and (is_common or is_heap):
        return True
    if len(others) >= CODES_MAX and row_count > 1:
        if codes[0] < 0 <= others.min() and (is_common or is_heap):
            return bool(gap > 1 or (others % 1).any())  # a count may continue from 0 to -1
        if is_heap and gap > max(abs(others[-1] - others[-_TAIL_VALUES]), 1):
            return True
    if is_common and gap > max(spread / 2, 1):
        are_grades = bool((abs(np.diff(others)) == 1).all())  # unlike the doses 3, 6 and 9
        return row_count > 1 if len(others) >= CODES_MAX else is_heap and are_grades
    return None


def report_code(name: str, code: Code, *, has_rules: bool) -> Finding:
    """Return the finding on a suspected missing-value code; a clear one is declared as missing.

    Args:
        has_rules: Whether the column is a feature of a table, and not of an array.
    """
    value = _spell(code.value)
    doubt = "far from all others: if that marks a missing value, "
    doubt += "list it under data.missing.where" if has_rules else "correct it in the file"
    return Finding(
        name,
        f"is {value} in {code.row_count} rows, {doubt}",
        declare_code(value) if code.is_clear else REMARK,
        cause=f"is {value} in some rows, {doubt}",
        is_minor=not code.is_clear,
        code="missing-code",
    )


def declare_code(text: str) -> Declaration:
    """Return the declaration that a code marks a missing value."""
    return Declaration("missing.where", "that is a customary code, far from its values", (text,))
