"""Joins the remarks on columns that have one cause, so that they do not bury the others."""

from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

_SEPARATE_MAX: Final = 2
"""Up to this many columns with the same cause keep their own, more detailed warnings."""
_NAMES_MAX: Final = 12


class Remark(NamedTuple):
    """A warning about one column."""

    text: str
    cause: str = ""
    """The warning without this column's figures; empty if `text` already suits other columns."""


def join_remarks(remarks: Iterable[tuple[str, Remark]]) -> Iterator[str]:
    """Yield the messages for (column name, warning) pairs, merging those with a common cause."""
    by_cause: dict[str, list[tuple[str, str]]] = {}
    for name, remark in remarks:
        by_cause.setdefault(remark.cause or remark.text, []).append((name, remark.text))
    for cause, columns in by_cause.items():
        if len(columns) <= _SEPARATE_MAX:
            yield from (f"{name}: {text}" for name, text in columns)
            continue
        names = ", ".join(name for name, _ in columns[:_NAMES_MAX])
        more = f" and {len(columns) - _NAMES_MAX} more" if len(columns) > _NAMES_MAX else ""
        yield f"each of {names}{more}: {cause}"
