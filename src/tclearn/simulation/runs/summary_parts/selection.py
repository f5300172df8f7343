"""How selection treated each hospital in a run, and how much poison it let through.

*Selection* ranks the updates of a round, and leaves the lowest-ranked ones out of the average.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from tclearn.config.faults import hospital_of
from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import plural

from .part import Detail, Lines, StoppedRun

NAMES_MAX: Final = 6
"""The hospitals that a summary names; the others are counted."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SelectionResult:
    """How often each hospital's updates were ranked and left out, and how much poison got in."""

    ranked: Mapping[str, int]
    """By hospital, the number of its updates that were ranked."""
    outranked: Mapping[str, int]
    """By hospital, the number of its ranked updates that were left out."""
    poisoned: int
    """The poisoned updates that were submitted."""
    poisoned_averaged: int
    """The poisoned updates that are part of an accepted model."""


def measure_selection(run: StoppedRun) -> SelectionResult | None:
    """Count the outcomes of a run's updates; None if the run has no selection."""
    if run.scenario.selection is None:
        return None
    updates = run.outcome.counted_updates
    ranked = Counter(hospital_of(row.instance) for row in updates if row.fate != "left-out")
    ranked_last = (row for row in updates if row.listed_fate == "outranked")
    outranked = Counter(hospital_of(row.instance) for row in ranked_last)
    hospitals = sorted(ranked, key=natural_sort_key)
    poisoned = [row for row in updates if row.origin.poisoned]
    return SelectionResult(
        ranked={hospital: ranked[hospital] for hospital in hospitals},
        outranked={hospital: outranked[hospital] for hospital in hospitals},
        poisoned=len(poisoned),
        poisoned_averaged=sum(row.fate == "accepted" for row in poisoned),
    )


def selection_rows(result: SelectionResult) -> Lines:
    """Yield the lines on the updates that were left out, and on the poison in accepted models."""
    left_out = [hospital for hospital, count in result.outranked.items() if count]
    left_out.sort(key=lambda hospital: -result.outranked[hospital])
    parts = [
        f"{name} in {result.outranked[name]} of {plural(result.ranked.get(name, 0), 'round')}"
        for name in left_out[:NAMES_MAX]
    ]
    if len(left_out) > NAMES_MAX:
        parts.append(f"{len(left_out) - NAMES_MAX} more")
    reason = "their updates scored worst on G, which is not proof of an attack"
    yield "left out", f"{', '.join(parts)}; {reason}" if parts else "nobody"
    if result.poisoned:
        poisoned = plural(result.poisoned, "poisoned update")
        yield Detail(
            "poison", f"the accepted models contain {result.poisoned_averaged} of {poisoned}"
        )
