"""Chooses the worst attack by a number of hospitals, from three sources.

1. `list_search` gives all attackers one attack of a list. Its winner is always in the final.
2. The leaders of the first and the last rounds try that attack and the adaptive ones, and hide
   updates if they can.
3. `plan_search` gives each attacker a role of its own.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from random import Random
from typing import Final

from tclearn.config.rng import stream_seed
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.selection import count_tolerated

from .attacks import ADAPTIVE, Attack, Hiding, Role, fits, list_fitting_attacks, list_leaders
from .designs import design_stand_in, plan_control
from .list_search import ListSearch, search_seeds
from .plan_search import AVERAGED, BRIEF, PlanSearch
from .plan_space import PlanSpace
from .probes import read_leaders
from .scoring import COLLAPSE, QUARANTINED, Scorer, mean_score

_FRAMING_FINALISTS: Final = 4
"""The plans that compete for the quarantine of an honest hospital."""
_FULL_RUN_CHANGES: Final = 4
"""The random changes of the list's winner that meet defences which only a full run has."""


@dataclass(frozen=True, slots=True)
class Choice:
    """What the search has found for one number of attackers."""

    attack: Attack
    """The plan with the lowest score on T."""
    framing: Attack
    """The plan that most often had an honest hospital quarantined; `attack` if none beat that."""
    seeds: range
    """The seeds on which `attack` won."""
    plan_count: int
    """The number of plans that were tried."""


class WorstAttackSearch:
    """Searches for one number of attackers after the other, and builds on the earlier winners."""

    def __init__(self, scorer: Scorer, seeds_max: int, *, is_brief: bool = False) -> None:
        self._is_brief = is_brief
        self._scorer = scorer
        self._task = scorer.control.task
        self._seeds_max = seeds_max
        self.listed = ListSearch(scorer, seeds_max, is_brief=is_brief)
        """The search through the list of attacks."""
        self._list_winners: dict[int, Attack] = {}
        self._winners: dict[int, Attack] = {}
        self._tried: set[Attack] = set()

    @property
    def tried(self) -> set[Attack]:
        """All plans that have run, with any number of attackers."""
        return {*self.listed.tried, *self._tried}

    def choose(self, count: int) -> Choice:
        """Find the worst plans of `count` hospitals.

        A listed attack that ruins the model ends the search, unless it is asked a second time.
        """
        is_repeated = count in self._list_winners
        listed = self._choose_listed(count)
        attack = framing = listed
        seeds = self._stages[1][1]
        if is_repeated or not self._ruins(listed):
            attack, framing = self._challenge(listed)
            seeds = self._stages[-1][1]
        self._winners[count] = attack
        plan_count = sum(len(each.hospitals) == count for each in self.tried)
        return Choice(attack, framing, seeds, plan_count)

    def _choose_listed(self, count: int) -> Attack:
        fewer = self._list_winners.get(count - 1)
        if fewer is None and count > 1:
            before = self._make_space(count - 1).last_leaders
        else:
            before = () if fewer is None else fewer.hospitals
        self._list_winners[count] = self.listed.choose(before)
        return self._list_winners[count]

    def _challenge(self, listed: Attack) -> tuple[Attack, Attack]:
        """The most harmful plan and the one that frames best, if any beats the list's winner."""
        space = self._make_space(len(listed.hospitals))
        harmful, framing = self._search_plans(space, listed)
        self._scorer.meter.working(f"the worst plans of {space.count} malicious")
        usual = () if self._ruins(harmful[0]) else self._vary(listed, space)
        challengers = dict.fromkeys((*usual, *harmful))
        self._tried.update(challengers)
        ranked = [each for each in challengers if each != listed]
        for kept, seeds in self._stages:
            ranked = self._rank(ranked[:kept], seeds)
        attack = self._rank([listed, *ranked[:1]], self._stages[-1][1])[0]
        return attack, max((attack, *framing), key=self._count_framed)

    def _count_framed(self, plan: Attack) -> int:
        """The seeds of the final in which a plan adds to the honest hospitals in quarantine."""
        seeds = self._stages[-1][1]
        pairs = zip(self._scorer.honest(seeds), *self._scorer.attacked([plan], seeds), strict=True)
        return sum(after[QUARANTINED] > before[QUARANTINED] for before, after in pairs)

    def _ruins(self, plan: Attack) -> bool:
        """Whether the model collapses in every seed of the first two stages."""
        return self.listed.exceeds_margin(plan, COLLAPSE)

    def _vary(self, listed: Attack, space: PlanSpace) -> Iterator[Attack]:
        """Yield the plans that always run, because they are often the worst."""
        hiding = Hiding() if space.may_hide else None
        for hospitals in (listed.hospitals, *space.placements):
            yield Attack.alike(Role(listed.name, hiding=hiding), hospitals)
        for name in space.names:  # `plan_search` gives these to the first leaders
            if name in ADAPTIVE:
                yield Attack.alike(Role(name, hiding=hiding), space.last_leaders)
        if fewer := self._winners.get(space.count - 1):
            yield space.grow(fewer)
        if self._task.fidelity == "full":
            yield from (space.change(listed) for _ in range(_FULL_RUN_CHANGES))

    def _search_plans(self, space: PlanSpace, listed: Attack) -> tuple[list[Attack], list[Attack]]:
        """The finalists of `plan_search`: for a low score, and for a quarantine."""
        scorer = self._quick_scorer
        scenario = scorer.control.task.scenario
        names = tuple(each for each in list_fitting_attacks(scenario) if each in space.names)
        quick_space = replace(space, names=names, leaders=list_leaders(scenario))
        first_seed = self._stages[-1][1].stop
        budget = BRIEF if self._is_brief or scenario.training.scheme == "sequential" else AVERAGED
        seeds = range(first_seed, first_seed + min(budget.seed_count, self._seeds_max))
        search = PlanSearch(scorer, quick_space, seeds, budget)
        search.run([listed] if listed.name in names else [])
        self._tried.update(search.tried)
        return (
            [_move(each, quick_space, space) for each in search.list_harmful(budget.finalists)],
            [_move(each, quick_space, space) for each in search.list_framing(_FRAMING_FINALISTS)],
        )

    def _rank(self, plans: Sequence[Attack], seeds: range) -> list[Attack]:
        """Run plans, and return them with the lowest score first; ties keep their order."""
        scores = dict(zip(plans, map(mean_score, self._scorer.attacked(plans, seeds)), strict=True))
        # A harmless plan with idle attackers shows nothing, so it comes after those that act.
        return sorted(plans, key=lambda plan: (self._scorer.is_untested(plan, seeds), scores[plan]))

    def _make_space(self, count: int) -> PlanSpace:
        scenario = self._task.scenario
        hider = Attack.alike(Role("sign-flip", hiding=Hiding()), scenario.hospitals[:1])
        is_below_third = count <= count_tolerated(len(scenario.hospitals))
        # Quorum sets, or departures in a full run, may let fewer than a third block.
        may_few_block = self._task.fidelity == "full" or scenario.protocol.rule == "quorum-sets"
        return PlanSpace(
            count=count,
            hospitals=scenario.hospitals,
            leaders=self._leaders,
            names=list_fitting_attacks(scenario),
            may_hide=fits(hider, scenario),
            may_reject=is_below_third and not may_few_block,
            rng=Random(stream_seed(self._task.seed, "attack-search", count)),  # noqa: S311 (no secret)
        )

    @cached_property
    def _stages(self) -> list[tuple[int | None, range]]:
        """For each stage of the final, the challengers that enter it and their seeds."""
        effort = self.listed.effort
        counts = effort.first_seeds, *(seed_count for _, seed_count in effort.stages)
        seeds = (search_seeds(min(each, self._seeds_max)) for each in counts)
        return list(zip((None, 3, 1), seeds, strict=True))

    @cached_property
    def _leaders(self) -> tuple[NodeId, ...]:
        in_rotation = list_leaders(self._task.scenario)
        if self._task.fidelity == "learning":
            return in_rotation
        return self._scorer.engine.call(read_leaders, self._task, search_seeds(1)[0]) or in_rotation

    @cached_property
    def _quick_scorer(self) -> Scorer:
        """The runs of `plan_search`, which cannot afford messages and proofs."""
        if self._task.fidelity == "learning":
            return self._scorer
        stand_in = design_stand_in(self._scorer.scenario)
        return replace(self._scorer, control=plan_control(stand_in))


def _move(plan: Attack, found_in: PlanSpace, space: PlanSpace) -> Attack:
    """Give each role to the hospital that has the same turn as a leader in another space."""
    turns = (dict.fromkeys((*each.leaders, *each.hospitals)) for each in (found_in, space))
    counterparts = dict(zip(*turns, strict=True))
    return Attack.assign([counterparts[each] for each in plan.hospitals], plan.roles)
