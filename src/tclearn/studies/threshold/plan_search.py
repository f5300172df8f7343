"""Searches for plans in which each attacker has a role of its own.

A defence's score is often flat until it collapses, so random changes alone rarely find a hole.
The search therefore first *screens* many plans on the first round only. It plays the most alarming
ones to the end, and then changes the best, one choice at a time. It has two goals: a low score on
T, and the quarantine of an honest hospital. Every draw depends on the scenario's seed alone.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import cycle
from statistics import fmean
from typing import Final, TypeAlias

from .attacks import NO_ATTACK, Attack
from .plan_space import PlanSpace
from .probes import Probe
from .scoring import Scorer

_PAIR_LEVELS: Final = 4
"""The strengths of each attack in one screen of pairs."""
_BROOD: Final = 6
"""The changes that are tried side by side."""
_GENERATIONS_MAX: Final = 20
_PARENTS: Final = 3
"""The best plans of each goal, which are changed further."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Budget:
    """How much the search for one number of attackers may run."""

    seed_count: int
    """The seeds on which the best plans are compared."""
    levels: int
    """The strengths at which each attack is screened alone."""
    pair_screens: int
    """The screens of all pairs of roles; their grids of strengths interleave."""
    screened_kept: int
    """The plans of a screen that are played to the end, for each sign of harm."""
    change_cost: int
    """The cost of all changes, in plain runs; a single attacker has fewer choices, and half."""
    finalists: int
    """The most harmful plans that go on to the final."""


AVERAGED: Final = Budget(
    seed_count=3, levels=12, pair_screens=2, screened_kept=4, change_cost=80, finalists=2
)
BRIEF: Final = Budget(
    seed_count=1, levels=4, pair_screens=0, screened_kept=1, change_cost=4, finalists=1
)
"""The budget of a brief search. It suffices if hospitals train in turn, so that no roles meet."""

_Goal: TypeAlias = Callable[[Probe], tuple[float, float]]
"""Values a result for the attackers; the second number breaks ties."""
_Results: TypeAlias = Mapping[Attack, Sequence[Probe]]


def _low_score(probe: Probe) -> tuple[float, float]:
    return -probe.score, probe.loss


def _high_loss(probe: Probe) -> tuple[float, float]:
    return probe.loss, -probe.score


def _quarantine(probe: Probe) -> tuple[float, float]:
    return probe.quarantined, probe.blame


class PlanSearch:
    """The plans of one number of attackers that have been played so far."""

    def __init__(self, scorer: Scorer, space: PlanSpace, seeds: range, budget: Budget) -> None:
        self._scorer = scorer
        self._space = space
        self._seeds = seeds
        self._budget = budget
        # New plans meet the seeds in turn, so that they do not all fit one of them.
        self._next_seeds = cycle(seeds)
        self._played: dict[tuple[Attack, int], Probe] = {}
        self._best: dict[Attack, Sequence[Probe]] = {}
        """The plans that have run on all seeds."""
        self.tried: set[Attack] = set()
        """All plans, also those that were only screened."""

    def run(self, starts: Sequence[Attack]) -> None:
        """Screen the space, then improve its best plans and those in `starts`."""
        space, budget = self._space, self._budget
        self._scorer.meter.working(f"screening plans of {space.count} malicious")
        self._screen(space.list_alike(budget.levels))
        shift = space.rng.random()
        for number in range(budget.pair_screens if space.count > 1 else 0):
            pairs = space.list_pairs(_PAIR_LEVELS, (number + shift) / budget.pair_screens)
            # Adaptive roles are costly, and adjust to the strength of their partner anyway.
            self._screen(each for each in pairs if number == 0 or not each.adapts)
        if space.may_hide and _rank_blaming(self._best, self._play_honest()):
            # A quarantine needs the same victim in several rounds, which random hiding may miss.
            self._screen(space.list_hidings())
        self._scorer.meter.working(f"improving plans of {space.count} malicious")
        self._compete(starts, next(self._next_seeds))
        cost_max = self._count_cost() + budget.change_cost / (2 if space.count == 1 else 1)
        for _ in range(_GENERATIONS_MAX):
            if self._count_cost() >= cost_max:
                break
            parents = self._list_parents()
            children = [space.change(space.rng.choice(parents)) for _ in range(_BROOD)]
            new = [each for each in children if each not in self._best]
            self._compete(new, next(self._next_seeds))

    def list_harmful(self, count: int) -> list[Attack]:
        """The plans with the lowest scores on T."""
        return _rank(self._best, _low_score)[:count]

    def list_framing(self, count: int) -> list[Attack]:
        """The plans that have more honest hospitals quarantined than no attack; often none."""
        usual = sum(each.quarantined for each in self._play_honest())
        ranked = _rank_blaming(self._best, self._play_honest())
        quarantined = {plan: sum(each.quarantined for each in self._best[plan]) for plan in ranked}
        return [plan for plan in ranked if quarantined[plan] > usual][:count]

    def _play_honest(self) -> list[Probe]:
        return self._play([NO_ATTACK], self._seeds)[NO_ATTACK]

    def _list_parents(self) -> list[Attack]:
        """The best plans of both goals. Adaptive ones would use up the budget, so few count."""
        best, *others = _rank(self._best, _low_score)
        harmful = [best, *(each for each in others if not each.adapts)]
        return [*harmful[:_PARENTS], *_rank_blaming(self._best, self._play_honest())[:_PARENTS]]

    def _screen(self, plans: Iterable[Attack]) -> None:
        """Play the first round of some plans, and let the most alarming ones compete."""
        distinct = list(dict.fromkeys(plans))
        self.tried.update(distinct)
        seed = next(self._next_seeds)
        honest, *probes = self._scorer.probe([NO_ATTACK, *distinct], seed, is_screen=True)
        results = {plan: [probe] for plan, probe in zip(distinct, probes, strict=True)}
        rankings = (
            _rank(results, _low_score),
            _rank(results, _high_loss),
            _rank_blaming(results, [honest]),
        )
        kept = self._budget.screened_kept
        self._compete([plan for ranked in rankings for plan in ranked[:kept]], seed)

    def _compete(self, plans: Sequence[Attack], seed: int) -> None:
        """Play some plans on one seed, and the best of each goal on all."""
        self.tried.update(plans)
        results = self._play([NO_ATTACK, *plans], [seed])
        honest = results.pop(NO_ATTACK)
        harmful = _rank(results, _low_score)
        plain = [each for each in harmful if not each.adapts]
        winners = [*harmful[:1], *plain[:2], *_rank_blaming(results, honest)[:_PARENTS]]
        self._best.update(self._play(winners, self._seeds))

    def _play(self, plans: Sequence[Attack], seeds: Sequence[int]) -> dict[Attack, list[Probe]]:
        for seed in seeds:
            missing = [each for each in dict.fromkeys(plans) if (each, seed) not in self._played]
            for plan, probe in zip(missing, self._scorer.probe(missing, seed), strict=True):
                self._played[plan, seed] = probe
        return {plan: [self._played[plan, seed] for seed in seeds] for plan in plans}

    def _count_cost(self) -> float:
        return sum(plan.cost for plan, _ in self._played)


def _rank(results: _Results, goal: _Goal) -> list[Attack]:
    """The plans with the best first. Of plans with equal results, only the simplest stays."""
    simplest: dict[tuple[Probe, ...], Attack] = {}
    for plan in sorted(results, key=lambda each: each.complexity):
        simplest.setdefault(tuple(results[plan]), plan)
    return sorted(simplest.values(), key=lambda each: _value(results[each], goal), reverse=True)


def _rank_blaming(results: _Results, honest: Sequence[Probe]) -> list[Attack]:
    """The plans under which honest hospitals get more blame than without attackers."""
    usual = _value(honest, _quarantine)
    # Blame is a small count with many ties, so one kind of attack would fill all places.
    best_of_kind: dict[frozenset[str], Attack] = {}
    for plan in _rank(results, _quarantine):
        if _value(results[plan], _quarantine) > usual:
            best_of_kind.setdefault(frozenset(role.name for role in plan.roles), plan)
    return list(best_of_kind.values())


def _value(probes: Sequence[Probe], goal: _Goal) -> tuple[float, ...]:
    return tuple(map(fmean, zip(*map(goal, probes), strict=True)))
