"""Stopping rules: a fixed number of replications, or as many as the answer needs.

Rules are evaluated in order, at the ends of fixed-size batches. The number and the timing of
workers do not affect the result.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, TypeAlias

from ..definition.family import Cell, Family, Question, fewest
from ..definition.schema import PrecisionSection
from ..measures import counts_as, is_failure
from ..statistics import Decision, decide, rate_sequence


@dataclass(frozen=True, slots=True)
class FixedCountStop:
    """A rule that stops after a fixed number of replications."""

    least: int
    """The number of replications."""
    most: int
    """The most replications, which for this rule equals `least`."""

    def enough(self, successes: int, count: int) -> bool:
        """Whether all replications are done."""
        return count >= self.most


@dataclass(frozen=True, slots=True)
class PrecisionStop:
    """A rule that stops once the confidence sequence of a rate is narrow enough."""

    least: int
    """The fewest replications."""
    most: int
    """The most replications."""
    precision: float
    """The half-width of the interval at which the replications stop."""
    confidence: float
    """The confidence of the interval."""

    def enough(self, successes: int, count: int) -> bool:
        """Whether the interval is narrow enough, or there are no more replications."""
        if count >= self.most:
            return True
        width = rate_sequence(successes, count, self.confidence).width
        return count >= self.least and width <= 2 * self.precision


@dataclass(frozen=True, slots=True)
class SequentialTestStop:
    """A rule that stops once a sequential test shows that a rate is above or below a level."""

    least: int
    """The fewest replications with which the test can decide."""
    most: int
    """The most replications."""
    level: float
    """The rate that separates held from broken."""
    error: float
    """The probability that the test decides wrongly."""

    def enough(self, successes: int, count: int) -> bool:
        """Whether the side of the level is known, or there are no more replications."""
        return count >= self.most or decide(successes, count, self.level, self.error) is not None


@dataclass(frozen=True, slots=True)
class FirstViolationStop:
    """A rule that stops at the first violation, or after a fixed number of replications."""

    least: int
    """The replications that are needed if none has a violation."""
    most: int
    """The most replications, which for this rule equals `least`."""

    def enough(self, successes: int, count: int) -> bool:
        """Whether there is a violation, or there are no more replications."""
        return successes < count or count >= self.most


Rule: TypeAlias = FixedCountStop | PrecisionStop | SequentialTestStop | FirstViolationStop
"""A stopping rule, which decides when a cell has enough replications."""


CONTROL_ATTACKS: Final = 12
"""The number of attacks in the cell without Byzantine hospitals, if theory tolerates some.

These runs only show that the protocol works, so a few suffice.
"""


def choose_stopping_rule(family: Family, cell: Cell | None = None) -> Rule:
    """Return the stopping rule for a cell of a family, or the family's default without a cell."""
    question = family.question
    replications = (cell or family).replications
    if isinstance(replications, PrecisionSection):
        return PrecisionStop(
            replications.at_least,
            replications.at_most,
            replications.precision_ppm / 1e6,
            question.confidence,
        )
    count = question.budget or replications
    if question.turns is not None:
        count = min(count, _count_attacks(family.task.adversaries, question.turns))
    if question.breaks_once and question.search != "every":
        return FirstViolationStop(count, count)
    if family.searches:
        least = fewest(question.level, family.error)
        return SequentialTestStop(least, replications, question.level, family.error)
    return FixedCountStop(count, count)


def _count_attacks(adversaries: Sequence[str], turns: int) -> int:
    """Count the attacks if each adversary attacks `turns` times.

    The guided search runs only once, unless it is the only adversary.
    """
    search_count = adversaries.count("guided")
    other_count = len(adversaries) - search_count
    return search_count + turns * other_count if other_count else turns


def count_successes(rows: Sequence[Mapping[str, Any]], question: Question) -> int:
    """Count the runs with the asked status; for a threshold, those that did not fail."""
    of = question.of
    if question.kind == "threshold":
        return sum(not is_failure(of, row[of]) for row in rows)
    return sum(counts_as(of, row.get(of, ""), question.status) for row in rows)


def limit_rule(rule: Rule, runs_max: int) -> Rule:
    """Limit a stopping rule to `runs_max` replications."""
    count = min(rule.least, rule.most, runs_max)
    return (
        FirstViolationStop(count, count)
        if isinstance(rule, FirstViolationStop)
        else (FixedCountStop(count, count))
    )


def decision(
    family: Family, successes: int, count: int, *, tentative: bool = False
) -> Decision | None:
    """Whether the measure holds in a cell or is broken; None if the replications do not tell.

    A `tentative` decision follows the observed rate, however few the replications are.
    """
    if family.question.breaks_once:
        return "broken" if successes < count else "held"
    if tentative:
        return "held" if successes > family.question.level * count else "broken"
    return decide(successes, count, family.question.level, family.error)
