"""Custom metrics: the numbers that a study's `measure` function returns, and their names."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from .failures import FAILURES, MODEL_FAILURE
from .rows import CUSTOM_CURVES, FAILED_BASELINES, METRIC, NESTED, UNTIMELY, convert_units
from .table import MEASURES

NAME_LENGTH_MAX: Final = 100
"""The longest name of a custom metric."""

_TAKEN: Final = frozenset(
    {
        *(*MEASURES, *convert_units(dict.fromkeys(MEASURES)), *FAILURES, MODEL_FAILURE),
        *(*NESTED, METRIC, UNTIMELY, FAILED_BASELINES),
        *("cell", "replication", "seed", "round", "axis", "faulty", "difference"),
        *("validation_score_fraction", "validation_metric"),
    }
)
"""The names that mean something else in a question, a row or a table."""


def find_name_problem(name: object) -> str | None:
    """Say why a custom metric cannot have a name; None if it can."""
    if not (isinstance(name, str) and name[:1].isalpha() and name.isprintable()):
        return "is not printable text that begins with a letter"
    if len(name) > NAME_LENGTH_MAX:
        return f"has more than {NAME_LENGTH_MAX} characters"
    if name.partition(".")[0] in _TAKEN:
        return "is that of a built-in metric or column"
    return None


def list_custom(rows: Iterable[Mapping[str, Any]]) -> list[str]:
    """The names of the custom metrics that any of some replications has."""
    return list(dict.fromkeys(name for row in rows for name in row.get(CUSTOM_CURVES, ())))


def fill_custom(rows: Sequence[Mapping[str, Any]], asked: Iterable[str]) -> list[dict[str, Any]]:
    """Give all replications the same custom metrics, including the `asked` ones."""
    names = [*list_custom(rows), *(name for name in asked if name not in MEASURES)]
    return [{**row, **{name: row.get(name) for name in names}} for row in rows]
