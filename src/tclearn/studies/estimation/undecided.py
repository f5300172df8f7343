"""Finds the comparisons that a study leaves undecided, and how many replications they need."""

from collections.abc import Iterator, Mapping
from math import comb
from typing import Final

from ..results_schema import CellResult, Estimate, StudyFacts, UndecidedComparison
from .comparisons import Comparisons
from .defeats import find_winner, has_lead, share_error
from .identical import are_identical
from .projection import can_project, project_replications
from .ranking import Ranking, list_rankings

_COMPARISONS_MAX: Final = 3
"""The most comparisons of one study for which a number is estimated."""


def add_undecided(
    results: StudyFacts, compared: Comparisons, references: Mapping[str, str]
) -> StudyFacts:
    """Add at most `_COMPARISONS_MAX` undecided comparisons: of rankings, or else of differences.

    Args:
        references: The id of each cell's reference under `question.against`.
    """
    undecided: list[UndecidedComparison] = []
    rankings = list_rankings(results)
    for ranking in rankings:
        if len(undecided) < _COMPARISONS_MAX:
            undecided += _project_ranking(ranking, compared, share_error(ranking, len(rankings)))
    if not rankings:
        for cell in _list_open_differences(results, references)[:_COMPARISONS_MAX]:
            undecided += _project_difference(cell, references[cell.id], compared)
    return results.model_copy(update={"undecided": undecided}) if undecided else results


def _project_ranking(
    ranking: Ranking, compared: Comparisons, error: float
) -> Iterator[UndecidedComparison]:
    """Yield the number with which the best method would beat all that differ from it, if any do."""
    best, *others = ranking.methods
    tied = [method for method in others if find_winner(method, ranking) is not best]
    rivals = [
        rival for rival in tied if not are_identical(ranking.results, best.cells, rival.cells)
    ]
    count = min(cell.replications for method in (best, *rivals) for cell in method.cells)
    has_gap = any(rival.worst.estimate.value != best.worst.estimate.value for rival in rivals)
    if not has_gap or not can_project(count):
        return
    if len(rivals) < len(tied):  # as in `defeats`, if the best method cannot beat all others
        error /= comb(len(ranking.methods), 2)

    def decides(total: int) -> bool:
        repeated = compared.repeat(count, total)
        return all(has_lead(repeated, best, rival, error) for rival in rivals)

    needed = project_replications(count, decides)
    yield {"cell": best.worst.id, "against": None, "replications": needed}


def _list_open_differences(results: StudyFacts, references: Mapping[str, str]) -> list[CellResult]:
    """The cells whose difference is not 0 but has 0 in its interval, the clearest first."""
    clarity = {}
    for cell in results.cells:
        is_asked = results.question.kind == "difference"
        gap: Estimate | None = cell.estimate.numbers if is_asked else cell.difference
        if gap is None or cell.id not in references:
            continue
        value, low, high = gap["value"], gap["low"], gap["high"]
        if value and low is not None and high is not None and low <= 0 <= high:
            clarity[cell.id] = abs(value) / (high - low)
    cells = [cell for cell in results.cells if cell.id in clarity]
    return sorted(cells, key=lambda cell: -clarity[cell.id])


def _project_difference(
    cell: CellResult, reference_id: str, compared: Comparisons
) -> Iterator[UndecidedComparison]:
    """Yield the number with which the interval of a cell's difference would exclude 0."""
    count = min(cell.replications, len(compared.read(reference_id)))

    def decides(total: int) -> bool:
        gap = compared.repeat(count, total).paired(cell.estimate.of, cell.id, reference_id)
        return "above" in (gap.compare(0), gap.negate().compare(0))

    if can_project(count):
        needed = project_replications(count, decides)
        yield {"cell": cell.id, "against": reference_id, "replications": needed}
