"""How selection treated each hospital in a run, and how much poison it let through."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from tclearn.config.faults import hospital_of
from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import plural

if TYPE_CHECKING:
    from ...coalition.learning.update_log import UpdateRow

_NAMES_MAX: Final = 6
"""The hospitals that a summary names; the others are counted."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SelectionResult:
    """The counts of a run with selection."""

    ranked: Mapping[str, int]
    """By hospital, its updates that were ranked."""
    outranked: Mapping[str, int]
    """By hospital, those of them that were left out."""
    poisoned: int
    """The poisoned updates that were submitted."""
    poisoned_averaged: int
    """Those of them that are part of an accepted model."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Shortening:
    """The honest updates that selection has shortened a lot."""

    percents: Mapping[str, int]
    """By hospital, the percentage of its length that an update kept in a typical round."""
    is_from_sizes: bool
    """Whether one of these hospitals takes many more training steps than the median one."""


def count_selection(updates: Sequence["UpdateRow"]) -> SelectionResult:
    """Count the outcomes of a run's updates."""
    ranked = Counter(hospital_of(row.instance) for row in updates if row.fate != "left-out")
    outranked = Counter(hospital_of(row.instance) for row in updates if row.fate == "outranked")
    hospitals = sorted(ranked, key=natural_sort_key)
    poisoned = [row for row in updates if row.origin.poisoned]
    return SelectionResult(
        ranked={each: ranked[each] for each in hospitals},
        outranked={each: outranked[each] for each in hospitals},
        poisoned=len(poisoned),
        poisoned_averaged=sum(row.fate == "accepted" for row in poisoned),
    )


def selection_rows(result: SelectionResult) -> Iterator[tuple[str, str]]:
    """The lines of a run's summary, each under its name."""
    left_out = [hospital for hospital, count in result.outranked.items() if count]
    left_out.sort(key=lambda hospital: -result.outranked[hospital])
    parts = [
        f"{each} in {result.outranked[each]} of {plural(result.ranked.get(each, 0), 'round')}"
        for each in left_out[:_NAMES_MAX]
    ]
    if len(left_out) > _NAMES_MAX:
        parts.append(f"{len(left_out) - _NAMES_MAX} more")
    yield "left out", f"{', '.join(parts)}; this is no misconduct" if parts else "nobody"
    if result.poisoned:
        verb = "was" if result.poisoned_averaged == 1 else "were"
        poisoned = plural(result.poisoned, "poisoned update")
        yield "poison", f"{result.poisoned_averaged} of {poisoned} {verb} averaged"


def describe_shortening(shortening: Shortening) -> str:
    """The line of a run's summary on shortened updates, with a remedy if there is one."""
    percents = shortening.percents
    shortest_first = sorted(percents, key=lambda hospital: (percents[hospital], hospital))
    parts = [f"{each} to about {percents[each]} %" for each in shortest_first[:_NAMES_MAX]]
    if len(percents) > _NAMES_MAX:
        parts.append(f"{len(percents) - _NAMES_MAX} more")
    line = f"the honest updates of {', '.join(parts)}, which can slow the learning"
    if shortening.is_from_sizes:
        return f"{line}; larger hospitals take more steps, so set training.steps"
    return line
