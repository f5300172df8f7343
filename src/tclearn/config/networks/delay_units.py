"""The unit of a delay that is written as a bare number, by one rule for all network files.

The first of these that states a unit decides: the row's column `unit`, the heading, a row of units,
the titles and comments above. Without any, the unit is the millisecond.
A cell of a duration type, in a workbook or in Parquet, keeps its own unit.
"""

import re
from collections.abc import Sequence
from typing import Final

from tclearn.text import fold_text

from ..schema import units
from .delay_tables import DELAY_NAME

_QUALIFIERS: Final = frozenset(
    {"min", "max", "avg", "average", "mean", "median", "rtt", "round trip", "one way", "one-way"}
)
"""Words that appear in the position of a unit but are not one: `rtt_min` is a minimum."""
_BEFORE_UNIT: Final = re.compile(r"(?i)(in|are|/|units?|times?|trips?|way|values?|p\d+):?")
"""Matches the words after which a unit in a title is taken to be the unit of the delays."""
_IN_UNIT: Final = re.compile(r"\b[Ii]n ((?i:\w*seconds)|[mnuµμ]s|min$)\b")
"""A phrase that states a unit anywhere in a clause."""
_CLAUSE_END: Final = re.compile(r"[;,] (?=\S+ \S)(?![^(\[]*[)\]])")
"""Ends a clause, but neither in brackets nor before a single word, as in `times, s`."""
_OTHER_TIME: Final = re.compile(r"(?i)\b(interval|time-?out|deadline).*")
"""Matches the end of a clause on a measurement's interval or timeout, rather than its delays."""


def find_unit_column(names: Sequence[str]) -> int | None:
    """Return the index of the column that gives each row its own unit, if there is one."""
    return next((at for at, name in enumerate(names) if fold_text(name) in ("unit", "units")), None)


def choose_unit(heading: str, titles: Sequence[str] = ()) -> str:
    """Return the time unit that a column's heading or the titles state; by default "ms".

    An unknown unit in the heading is returned as it is, and fails only when a bare number needs it.
    """
    is_name = len(heading.split()) <= 2
    if is_name and (unit := _find_unit(heading)):
        return unit
    for text in (heading, *titles):
        for clause in _list_clauses(text):
            if not _ends_with_other_time(clause) and (unit := _find_unit(clause)):
                return unit
    stated = units.split_unit(heading)[1] if is_name or not _ends_with_other_time(heading) else ""
    return stated if stated and fold_text(stated) not in _QUALIFIERS else "ms"


def _list_clauses(text: str) -> list[str]:
    """Split a title into the parts that may state the unit of the delays."""
    clauses = _CLAUSE_END.split(text.replace("=", " "))
    return [_OTHER_TIME.sub("", clause).rstrip(". ") for clause in clauses]


def _find_unit(text: str) -> str | None:
    """Return the unit that a heading or title states, as in `rtt (s)`, `time_us` or `ms`."""
    if phrase := _IN_UNIT.search(text):
        return units.time_unit(phrase[1])
    name, word = units.split_unit(text)
    # In `latency to US` or `site H`, the last word is a place, and not microseconds or hours. Only
    # in a heading that is all in capitals, such as `RTT_US`, is it the unit.
    names_place = word in ("US", "H") and not name.isupper()
    if names_place or fold_text(word or name) in _QUALIFIERS:
        return None
    return units.time_unit(word or name)


def _ends_with_other_time(text: str) -> bool:
    """Whether a text ends in a word that looks like a time unit, but is not that of the delays.

    Examples are `every 10 s` and `from site A to H`.
    """
    *earlier, last = text.split() or [""]
    if not earlier or not units.time_unit(last) or _IN_UNIT.search(text):
        return False
    before = earlier[-1]
    names_delay = DELAY_NAME.search(before) or fold_text(before) in _QUALIFIERS
    return not (names_delay or _BEFORE_UNIT.fullmatch(before) or before.endswith(","))
