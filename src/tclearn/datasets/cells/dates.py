"""Dates as people write them, read as days in an order that the scenario names."""

import re
from contextlib import suppress
from datetime import UTC, date, datetime
from typing import Final

import numpy as np
import pyarrow as arrow
import pyarrow.compute as compute

from tclearn.fl.columns.rules import DATE_ORDERS, DateOrder

from .buffers import to_numpy
from .numbers import Floats
from .table import Column, is_text

_DATE: Final = re.compile(
    r"(\d{1,4})[-./ ]+(\d{1,2})[-./ ]+(\d{1,4})\.?"
    r"(?:[T ]+(\d{1,2}):(\d{2})(?::(\d{2})(?:\.\d+)?)?Z?)?",
    re.ASCII,
)
_MONTHS: Final = (
    *("january", "february", "march", "april", "may", "june", "july", "august", "september"),
    *("october", "november", "december"),
)
_MONTH: Final = re.compile("|".join(f"({name}|{name[:3]})" for name in _MONTHS), re.IGNORECASE)
_ISO: Final = re.compile(r"\d{4}-\d\d-\d\d", re.ASCII)
_ANY_DATE: Final = re.compile(r"(\d\d?|\d{4})[-./ ]+\d\d?[-./ ]+(\d\d?|\d{4})([T ].*)?", re.ASCII)
_TICKS_PER_SECOND: Final = {"s": 1, "ms": 10**3, "us": 10**6, "ns": 10**9}
_PARTS: Final[dict[DateOrder, tuple[int, int, int]]] = {
    "year-first": (0, 1, 2),
    "day-first": (2, 1, 0),
    "month-first": (2, 0, 1),
}
"""The positions of year, month and day."""


def is_time(column: Column) -> bool:
    """Whether a column has a date or time type in its file."""
    return bool(arrow.types.is_timestamp(column.type) or arrow.types.is_date(column.type))


def count_seconds(column: Column) -> Floats:
    """Return durations, or times since midnight, as seconds, float64[n]; NaN for a null."""
    ticks = column.cast(f"int{column.type.bit_width}").cast(arrow.float64(), safe=False)
    seconds: Floats = to_numpy(ticks, np.float64) / _TICKS_PER_SECOND[column.type.unit]
    return seconds


def parse_dates(column: Column, order: DateOrder) -> Floats:
    """Return days since the start of 1970, float64[n]; NaN where a cell holds no date."""
    if not is_text(column):
        seconds = compute.cast(
            compute.cast(column, arrow.timestamp("s"), safe=False), arrow.int64()
        )
        fractional_days: Floats = seconds.to_numpy(zero_copy_only=False).astype(np.float64) / 86_400
        return fractional_days
    coded = column.dictionary_encode()
    distinct_days = np.array(
        [*(parse_date(value, order) for value in coded.dictionary.to_pylist()), np.nan]
    )
    codes = coded.indices.fill_null(len(distinct_days) - 1).to_numpy(zero_copy_only=False)
    days: Floats = distinct_days[codes]
    return days


def parse_date(text: str, order: DateOrder) -> float:
    """Return days since 1970, or NaN if the text is not a date; the order resolves ambiguity."""
    if _ISO.match(text):
        with suppress(ValueError):
            time = datetime.fromisoformat(text)
            return time.replace(tzinfo=time.tzinfo or UTC).timestamp() / 86_400
    if (month_name := _MONTH.search(text)) and not text[:4].isdigit():
        order = "day-first" if month_name.start() else "month-first"
    match = _DATE.fullmatch(_replace_month_name(text))
    if match is None:
        return float("nan")
    year, month, day = (match.group(part + 1) for part in _PARTS[order])
    if len(year) != 4 or len(day) > 2:  # 45 may be 1945 and 2045
        return float("nan")
    hour, minute, second = (int(match.group(part) or 0) for part in (4, 5, 6))
    try:
        whole = date(int(year), int(month), int(day)).toordinal()
    except ValueError:
        return float("nan")
    return whole - date(1970, 1, 1).toordinal() + (hour * 3600 + minute * 60 + second) / 86_400


def possible_date_orders(texts: list[str]) -> list[DateOrder]:
    """Return the orders in which all of some texts are dates."""
    return [
        order
        for order in (DATE_ORDERS[:1] if all(map(_ISO.match, texts)) else DATE_ORDERS)
        if texts and not any(np.isnan(parse_date(text, order)) for text in texts)
    ]


def looks_like_date(text: str) -> bool:
    """Whether a text has the form of a date, even one that `parse_date` cannot read."""
    return bool(_ANY_DATE.fullmatch(_replace_month_name(text)))


def _replace_month_name(text: str) -> str:
    """Replace the English name of a month by its number."""
    return _MONTH.sub(lambda name: f" {name.lastindex} ", text.replace(", ", " ")).strip()
