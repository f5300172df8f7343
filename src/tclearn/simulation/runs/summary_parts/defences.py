"""The results of a run's adaptive bound and of its search for a poisoner.

The adaptive bound is a limit on the norm of updates that changes between rounds. The search tests
groups of hospitals to find one that poisons the model, and suspends the suspects.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from tclearn.formatting.humanize import plural

from .part import Lines, StoppedRun

if TYPE_CHECKING:
    from ...coalition.outcome import DefenceRow


@dataclass(frozen=True, slots=True)
class SearchResult:
    """What the search for a poisoning hospital did in which rounds, numbered from 1."""

    direction: tuple[int, ...]
    """The rounds that required direction proofs."""
    groups: tuple[int, ...]
    """The rounds that tested a group."""
    suspended: Mapping[str, tuple[int, ...]]
    """By suspect, the rounds for which it was suspended."""
    too_small: bool
    """Whether groups were needed, and no safe ones exist for so few hospitals."""


def measure_bounds(run: StoppedRun) -> tuple[float, ...] | None:
    """Return the norm bound of each round; None unless the bound is adaptive."""
    norm = run.coalition.plan.norm
    if norm is None or norm.rule.adaptive is None:
        return None
    return tuple(norm.at(row.bound_step).quantizer.clip for row in run.outcome.defences)


def bound_rows(bounds: tuple[float, ...]) -> Lines:
    """Yield the line with the first, last and lowest value of an adaptive bound."""
    if bounds:
        yield "bound", f"{bounds[0]:.3g} -> {bounds[-1]:.3g}, lowest {min(bounds):.3g}"


def measure_search(run: StoppedRun) -> SearchResult | None:
    """Return the result of a run's search for a poisoner; None if it has no search."""
    norm = run.coalition.plan.norm
    if norm is None or norm.rule.search is None:
        return None
    return search_result(run.outcome.defences)


def search_result(rows: Sequence["DefenceRow"]) -> SearchResult:
    """Summarise the search for a poisoning hospital, from one row per round."""
    rounds = [(number, row.search) for number, row in enumerate(rows, 1)]
    suspects = sorted({node for row in rows for node in row.search.suspects})
    return SearchResult(
        tuple(number for number, search in rounds if search.needs_direction),
        tuple(number for number, search in rounds if search.groups),
        {node: tuple(at for at, search in rounds if node in search.suspects) for node in suspects},
        any(row.lacks_groups for row in rows),
    )


def search_rows(search: SearchResult) -> Lines:
    """Yield the lines on a search for a poisoner and on its suspects, if it ever began."""
    if not search.direction:
        return
    parts = [f"direction proofs in {_rounds(search.direction)}"]
    if search.groups:
        parts.append(f"group sums in {_rounds(search.groups)}")
    if search.too_small:
        parts.append("too few hospitals for group sums that keep updates secret")
    yield "search", "; ".join(parts)
    named = [f"{node} suspended for {_rounds(at)}" for node, at in search.suspended.items()]
    yield "suspects", "; ".join([*named, "suspicion is not proof"]) if named else "none suspended"


def _rounds(numbers: Sequence[int]) -> str:
    if len(numbers) == 1:
        return f"round {numbers[0]}"
    return f"{plural(len(numbers), 'round')} from round {numbers[0]}"
