"""Ranks plans by the attackers' goals, and keeps the best of all generations.

The attackers have two goals: to lower the model's score, and to get honest hospitals quarantined.
*Blame* counts the rejections that lead towards a quarantine, so it rewards partial progress.

A new plan runs on few seeds, and on more only if it is among the best (successive halving: Karnin,
Koren and Somekh, Almost Optimal Exploration in Multi-Armed Bandits, 2013).

G is the shared validation set.
"""

import math
from collections.abc import Callable, Iterable, Sequence
from itertools import cycle, islice
from statistics import fmean
from typing import Final, TypeAlias

from ..estimation.means import Rows
from ..faults.idle_faults import is_untested
from ..measures import IDLE
from .attack_runs import BLAME
from .attacks import NO_ATTACK, AttackPlan
from .scoring import QUARANTINED, SCORE, Scorer, least_drop, list_drops, mean_score

_LOSS: Final = "final_loss"
_OUTCOME: Final = (SCORE, _LOSS, BLAME, QUARANTINED, IDLE)
"""The keys of a row by which the results of two plans differ."""

Goal: TypeAlias = Callable[[Rows, Rows, float], tuple[float, ...] | None]
"""A function that scores the runs of a plan, given the honest runs and the margin. Higher is better
for the attackers, and later numbers break ties. None means that the plan does nothing for this
goal."""


def low_score(rows: Rows, honest: Rows, margin: float) -> tuple[float, ...]:
    """Rate a plan by how low its test score is; ties go to the higher validation loss."""
    # A harmless plan with idle attackers shows nothing, so it comes after those that act.
    is_tested = not is_untested(list_drops(honest, rows), rows, margin)
    return is_tested, -mean_score(rows), _mean_loss(rows)


def high_loss(rows: Rows, _honest: Rows, _margin: float) -> tuple[float, ...]:
    """Rate a plan by its loss on the shared validation set, which rises before scores fall."""
    return _mean_loss(rows), -mean_score(rows)


def quarantine(rows: Rows, honest: Rows, _margin: float) -> tuple[float, ...] | None:
    """Count the runs in which a plan got more honest hospitals quarantined; None if none."""
    pairs = zip(honest, rows, strict=True)
    framed_count = sum(after[QUARANTINED] > before[QUARANTINED] for before, after in pairs)
    return (framed_count,) if framed_count else None


def blame(rows: Rows, honest: Rows, margin: float) -> tuple[float, ...] | None:
    """Rate a plan by quarantines of honest hospitals, then by rejections that lead to them."""
    added = sum(row.get(BLAME, 0) for row in rows) - sum(row.get(BLAME, 0) for row in honest)
    value = *(quarantine(rows, honest, margin) or (0,)), added
    return value if value > (0, 0) else None


def rank(
    scorer: Scorer,
    plans: Iterable[AttackPlan],
    seeds: Sequence[int],
    goal: Goal,
    *,
    is_screen: bool = False,
) -> list[AttackPlan]:
    """Run plans, and sort them by `goal`, best first; of equal runs, keep the simplest plan."""
    by_simplicity = sorted(dict.fromkeys(plans), key=lambda candidate: candidate.complexity)
    run = scorer.screen if is_screen else scorer.attacked
    honest, *results = run([NO_ATTACK, *by_simplicity], seeds)
    values = {}
    outcomes = set()
    for plan, rows in zip(by_simplicity, results, strict=True):
        outcome = repr([row.get(key) for row in rows for key in _OUTCOME])
        value = goal(rows, honest, scorer.margin)
        if value is not None and outcome not in outcomes:
            values[plan] = value
        outcomes.add(outcome)
    return sorted(values, key=values.__getitem__, reverse=True)


class Population:
    """The attack plans of an evolutionary search for one number of attackers.

    Every plan that was once among the best stays in its *elite*.
    """

    def __init__(self, scorer: Scorer, seeds: range, kept_count: int) -> None:
        """Start with no plans.

        The best plans (the elite) are ranked on all `seeds`. Each generation adds up to
        `kept_count` plans to the elite for each goal.
        """
        self._scorer = scorer
        self._seeds = seeds
        self._kept_count = kept_count
        # Generations meet the seeds in turn, so that the plans do not all fit one of them.
        self._next_seeds = cycle(seeds)
        self._elite: list[AttackPlan] = []
        self.tried: set[AttackPlan] = set()
        """All plans, also those that were only screened."""

    def compete(self, plans: Iterable[AttackPlan], seed_count: int = 1) -> None:
        """Run new plans on `seed_count` seeds, and add the best to the elite."""
        self._admit(list(plans), sorted(set(islice(self._next_seeds, seed_count))))

    def screen(self, plans: Iterable[AttackPlan]) -> None:
        """Screen a generation's plans in short runs, then run the most harmful ones in full."""
        generation = list(plans)
        self.tried.update(generation)
        seeds = [next(self._next_seeds)]
        by_score, by_loss, by_blame = (
            rank(self._scorer, generation, seeds, goal, is_screen=True)
            for goal in (low_score, high_loss, blame)
        )
        rankings = by_score, by_loss, _keep_one_of_each_kind(by_blame)
        self._admit([plan for ranking in rankings for plan in ranking[: self._kept_count]], seeds)

    def list_best(self, goal: Goal) -> list[AttackPlan]:
        """The elite, with the best plan for a goal first."""
        return rank(self._scorer, self._elite, self._seeds, goal)

    def list_parents(self) -> list[AttackPlan]:
        """Return the plans to mutate; an adaptive plan is slow, so it must be the best one."""
        best, *others = self.list_best(low_score)
        harmful = [best, *(plan for plan in others if not plan.adapts)]
        blaming = _keep_one_of_each_kind(self.list_best(blame))
        return [*harmful[: self._kept_count], *blaming[: self._kept_count]]

    def exceeds_margin(self, excess: float) -> bool:
        """Whether the most harmful plan's drop exceeds the margin plus `excess` in every seed."""
        scorer = self._scorer
        (rows,) = scorer.attacked(self.list_best(low_score)[:1], self._seeds)
        return least_drop(scorer.honest(self._seeds), rows) > scorer.margin + excess

    def _admit(self, generation: Sequence[AttackPlan], seeds: Sequence[int]) -> None:
        self.tried.update(generation)
        rivals = [*self._elite, *generation]
        harmful = rank(self._scorer, rivals, seeds, low_score)
        plain = [plan for plan in harmful if not plan.adapts]
        blaming = _keep_one_of_each_kind(rank(self._scorer, rivals, seeds, blame))
        winners = (*harmful[: self._kept_count], *plain[:1], *blaming[: self._kept_count])
        self._elite = list(dict.fromkeys((*self._elite, *winners)))


def _keep_one_of_each_kind(ranked: Sequence[AttackPlan]) -> list[AttackPlan]:
    # Blame is a small count with many ties, so one kind of attack would fill all places.
    best: dict[frozenset[str], AttackPlan] = {}
    for plan in ranked:
        best.setdefault(frozenset(role.name for role in plan.roles), plan)
    return list(best.values())


def _mean_loss(rows: Rows) -> float:
    return fmean(math.inf if row.get(_LOSS) is None else row[_LOSS] for row in rows)
