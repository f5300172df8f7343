"""Finds a feature that holds the start of follow-up, such as the age at entry.

If the time of survival counts from an earlier origin, such as birth, nobody's event precedes their
entry. The entry then predicts the time although it says nothing about the risk. Its sign is that
it never exceeds the time of its own row, although it exceeds those of many others.
"""

from collections.abc import Iterator
from typing import Final

import numpy as np

from ...readers.text import format_names, split_words
from ..dataset import Dataset, Measurements
from ..findings import STOP, Declaration, Finding
from .leaks import correlate, sample_rows

_ENTRY_WORDS: Final = frozenset(
    {"entry", "enter", "entrytime", "start", "starttime", "begin", "truncation", "trunc"}
)
_START_WORDS: Final = _ENTRY_WORDS | {
    *("entered", "enrolled", "enrolment", "enrollment", "inclusion", "onset", "delay")
}
"""The further words also name ordinary features, such as the delay of a diagnosis."""
_TIME_WORDS: Final = frozenset(
    {"time", "t", "day", "days", "weeks", "months", "years", "of", "at", "to", "study", "left"}
    | {"follow", "up", "followup", "fu"}
)
_NAMED_ROWS_MIN: Final = 5
"""How many rows must exceed the time if the times are shuffled, given a telling name."""
_UNNAMED_ROWS_MIN: Final = 20
_ERROR_SHARE_MAX: Final = 0.05
"""The share of those rows that may exceed their own time, through typing errors."""
_EQUAL_SHARE_MAX: Final = 0.05
"""A column that equals the time more often may be a duration that the event cuts short."""
_TIME_SCALE_CORRELATION_MIN: Final = 0.6
"""The correlation from which the start accounts for much of the time."""


def find_late_entry(dataset: Dataset, index: int) -> Iterator[Finding]:
    """Yield the finding on a numeric feature of survival data, if the time never precedes it."""
    if dataset.task.name != "survival" or dataset.targets is None:
        return
    rows, name = sample_rows(len(dataset)), dataset.feature_names[index]
    # The times are stored in 32 bits, so equal numbers stay equal only in that type.
    times, column = dataset.targets[rows, 0], dataset.measurements[rows, index].astype(np.float32)
    if not _precedes(name, column, times):
        return
    sets_time = correlate(column, times) >= _TIME_SCALE_CORRELATION_MIN
    if not (sets_time or _mentions_start(name)) and (column == times).mean() > _EQUAL_SHARE_MAX:
        advice = "if it is known only later, list it under data.columns.drop"
        yield Finding(name, f"never exceeds the time of follow-up: {advice}")
        return

    features = zip(dataset.feature_names, dataset.measurements[rows].T, strict=True)
    proxies = [
        other
        for other, values in (features if sets_time else ())
        if abs(correlate(values, column)) >= _TIME_SCALE_CORRELATION_MIN
        and not _precedes(other, values.astype(np.float32), times)
    ]
    fact = "never exceeds the time, like the start of follow-up"
    remedy = "subtract it from the time, or list it under data.columns.drop"
    if proxies:
        with_proxies = f"{remedy} together with {format_names(proxies)}, which follow it"
        yield Finding(name, f"{fact}, and would give noise a high score: {with_proxies}", STOP)
    else:
        reason = f"it {fact}; if it is that, the time is better counted from it"
        text = f"{fact}, and would give noise a high score: {remedy}"
        yield Finding(name, text, Declaration("columns.drop", reason))


def _mentions_start(name: str) -> bool:
    return not split_words(name).isdisjoint(_START_WORDS)


def _precedes(name: str, column: Measurements, times: Measurements) -> bool:
    """Whether a column stays at or below the time, and either chance or its name rules out luck."""
    starts = column[~np.isnan(column)]
    exceeding_count = (column > times).sum()
    if not len(starts) or exceeding_count > _ERROR_SHARE_MAX * len(starts):
        return False
    if _mentions_start(name) and split_words(name) <= _ENTRY_WORDS | _TIME_WORDS:
        rows_min = 0
    else:  # the age at entry is an ordinary feature if the time is in days
        rows_min = _NAMED_ROWS_MIN if _mentions_start(name) else _UNNAMED_ROWS_MIN
    expected_count = np.searchsorted(np.sort(times), starts).sum() / len(times)
    return bool(expected_count >= rows_min and exceeding_count <= _ERROR_SHARE_MAX * expected_count)
