"""Decides which methods of a ranking are significantly worse than another.

A *method* is one of the alternatives that a study compares, such as an aggregation rule. It has one
cell for each attack, and is judged by its worst cell (see `ranking`). A *defeat* maps the id of the
loser's worst cell to that of the winner's.

Each comparison is made twice: on the patients that were measured, and allowing for a different
sample of patients. docs/spec/intervals.md, "The finding", gives the rule and how it divides the
error probability.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import comb
from typing import Final

from ..measures import find_measure
from ..results_schema import CellResult, StudyFacts
from .comparisons import Comparisons, restore_mean, subtract_unpaired
from .means import Mean
from .ranking import Method, Ranking, list_rankings
from .sides import IDENTICAL_SEEDS_MIN

_LEADERS_MAX: Final = 3
"""The most methods of a ranking that are compared with all later ones."""


def add_defeats(results: StudyFacts, compared: Comparisons) -> StudyFacts:
    """Add to the results which methods are significantly worse, if they rank any methods.

    `beaten_by` maps each method that loses on the measured patients to a method that beats it.
    `outranked` lists the methods that lose even when allowing for a different sample of patients.
    """
    rankings = list_rankings(results)
    if not rankings:
        return results
    beaten_by: dict[str, str] = {}
    outranked: list[str] = []
    for ranking in rankings:
        error = share_error(ranking, len(rankings))
        of = ranking.methods[0].worst.estimate.of
        general_defeats = _Contest(compared, of, on_measured_patients=False).decide(
            ranking.methods, error
        )
        measured_defeats = _Contest(compared, of, on_measured_patients=True).decide(
            ranking.methods, error
        )
        outranked += general_defeats
        beaten_by |= measured_defeats | general_defeats
    return results.model_copy(update={"outranked": outranked, "beaten_by": beaten_by})


def share_error(ranking: Ranking, ranking_count: int) -> float:
    """The error probability of one of the rankings that a finding states (Bonferroni)."""
    return (1 - (ranking.results.question.confidence or 0)) / ranking_count


@dataclass(frozen=True, slots=True)
class _Contest:
    """Tests which methods beat others, on paired seeds; a method's id is that of its worst cell."""

    compared: Comparisons
    of: str
    """The name of the measure."""
    on_measured_patients: bool
    """Whether to use the intervals for the measured patients, rather than those that allow for a
    different sample."""

    def decide(self, methods: Sequence[Method], error: float) -> dict[str, str]:
        """Map each significantly beaten method to the highest-ranked one found to beat it."""
        # "Did best" needs every comparison to succeed, so choosing among them adds no error.
        defeats = self._challenge(methods, error)
        if len(defeats) == len(methods) - 1:
            return defeats

        # Any pair of methods might have been named, so all pairs share the error.
        pair_error = error / comb(len(methods), 2)
        defeats = self._challenge(methods, pair_error)
        if self.on_measured_patients:
            # An erratic method may have the best mean, yet beat fewer than a steady runner-up.
            for rank in range(1, min(_LEADERS_MAX, len(methods) - 1)):
                if methods[rank].worst.id not in defeats:
                    defeats = self._challenge(methods[rank:], pair_error / len(methods)) | defeats
        return defeats

    def _challenge(self, methods: Sequence[Method], error: float) -> dict[str, str]:
        """Map each method that the first one beats to that winner, at this `error` per test."""
        first, *others = methods
        beaten = [other.worst.id for other in others if self.beats(first, other, error)]
        # A method that never does better than a beaten one is beaten too, whatever its own test.
        return {
            other.worst.id: first.worst.id
            for other in others
            if any(self.compared.is_never_better(self.of, other.worst.id, cell) for cell in beaten)
        }

    def beats(self, method: Method, other: Method, error: float) -> bool:
        """Whether each cell of a method is significantly better than the other's worst."""
        if other.worst.estimate.value is None:
            # All runs of `other` failed. With enough seeds, that is taken to be certain.
            is_certain = len(self.compared.read(other.worst.id)) >= IDENTICAL_SEEDS_MIN
            return is_certain and not any(cell.count_missing(self.of) for cell in method.cells)

        # The same runs chose the other's worst attack, so the candidates share the error.
        confidence = 1 - error / self._count_candidates(other)
        # Any attack may be this method's true worst, so each of its cells must win.
        paired = self.compared.paired
        gaps = (paired(self.of, cell.id, other.worst.id, confidence) for cell in method.cells)
        return all(_shows_lead(self._choose_interval(gap), self.of) for gap in gaps)

    def _count_candidates(self, method: Method) -> int:
        """Count the attacks that may be a method's worst, because their intervals overlap."""
        gaps = (
            subtract_unpaired(self._read(cell), self._read(method.worst))
            for cell in method.cells[1:]
        )
        return 1 + sum(not _shows_lead(gap, self.of) for gap in gaps)

    def _read(self, cell: CellResult) -> Mean:
        return self._choose_interval(self.compared.mean(self.of, cell.id))

    def _choose_interval(self, mean: Mean) -> Mean:
        return mean.on_these_patients() if self.on_measured_patients else mean


def find_winner(method: Method, ranking: Ranking) -> Method | None:
    """The method that significantly beats `method` on the measured patients, or None."""
    results = ranking.results
    best = ranking.methods[0]
    if results.beaten_by is not None:
        winner_id = results.beaten_by.get(method.worst.id)
        return next((rival for rival in ranking.methods if rival.worst.id == winner_id), None)
    # Stored results may have only `outranked`, or no paired comparison at all.
    if results.outranked is not None:
        return best if method.worst.id in results.outranked else None
    worst = restore_mean(method.worst.estimate)
    gaps = (subtract_unpaired(restore_mean(estimate), worst) for estimate in best.estimates)
    return best if all(_shows_lead(gap, method.worst.estimate.of) for gap in gaps) else None


def _shows_lead(gap: Mean, of: str) -> bool:
    """Whether a difference in measure `of` is a significant improvement, by its interval."""
    lead = gap.negate() if find_measure(of).better == "lower" else gap
    return lead.compare(0) == "above"
