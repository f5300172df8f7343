"""Adds attackers until the model breaks, and seeds until each drop is decided.

The attacks are chosen on some seeds (`search`), and measured on others (`drops`). The search ends
where the ledger breaks, because more attackers cannot change the coalition's threshold.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from tclearn.formatting.humanize import plural

from ..execution.task import CellTask
from .attacks import AttackPlan
from .drops import TOLERATED_SEEDS_MIN, measure_drop
from .effort import choose_effort, skips_encryption
from .remembering import overhead_of
from .result import ScoreDrop
from .scoring import COLLAPSE, CONFIDENCE, Scorer
from .search import AttackChoice, WorstAttackSearch

SEED_STEPS: Final = (5, 10, 20, 40, 80)
"""The numbers of seeds after which the intervals are examined."""
QUICK_SEEDS: Final = 3
EARLY_CONFIDENCE: Final = 0.99
"""The confidence level of an interval that ends the measurement early. Each look at the interval is
another chance to err, so the early ones are stricter (Haybittle's rule of sequential trials)."""
_RUNS_PER_COUNT: Final = 150
"""About how many runs of the scenario itself one number of attackers takes."""
_QUICK_SHARE: Final = 0.1
"""About what a quick choice costs, as a share of a search."""


def list_seed_steps(task: CellTask, *, quick: bool) -> tuple[int, ...]:
    """The numbers of seeds that a scenario can afford."""
    if quick:
        return (QUICK_SEEDS,)
    if skips_encryption(task):
        return SEED_STEPS[:2]  # the winners search for each set that they might hide, which is slow
    return SEED_STEPS[:3] if task.fidelity == "full" else SEED_STEPS


def estimate_cost(task: CellTask, *, quick: bool) -> float:
    """The rough cost of one number of attackers, in plain runs."""
    cost = choose_effort(task).cost + _RUNS_PER_COUNT * overhead_of(task)
    return cost * _QUICK_SHARE if quick else cost


class Climb:
    """The worst attacks by one hospital, by two, and so on, with their drops."""

    def __init__(
        self,
        scorer: Scorer,
        search: WorstAttackSearch,
        seed_steps: Sequence[int],
        searched_max: int,
        *,
        quick: bool,
    ) -> None:
        """More attackers than `searched_max` play only earlier plans, and ask for no more seeds."""
        self._scorer = scorer
        self._search = search
        self._seed_steps = list(seed_steps)
        self._searched_max = searched_max
        self._quick = quick
        self._choices: list[AttackChoice] = []
        self.attacks: list[AttackPlan] = []
        """The plan behind each of `drops`."""
        self.drops: list[ScoreDrop] = []

    @property
    def seed_count(self) -> int:
        """The runs behind each drop."""
        return self._seed_steps[0]

    def reach_margin(self) -> Iterator[None]:
        """Add attackers until a drop exceeds the margin; yield whenever `drops` is up to date."""
        while True:
            if len(self._seed_steps) > 1 and any(map(self._needs_seeds, self.drops)):
                # All drops have the same seeds, so all are measured again.
                del self._seed_steps[0]
                self._keep_drops(0)
            elif self.drops and self.drops[-1].value > self._scorer.margin:
                return
            elif self.drops and not self._choices[len(self.drops) - 1].is_complete:
                # These seeds do not confirm the collapse, so the untried attacks may be worse.
                self._keep_drops(len(self.drops) - 1)
                del self._choices[len(self.drops) :]
            elif len(self.drops) == len(self._scorer.scenario.hospitals) - 1:
                return
            else:
                self._add_drop(EARLY_CONFIDENCE if len(self._seed_steps) > 1 else CONFIDENCE)
                if len(self.drops) == len(self._choices):
                    yield

    def pass_margin(self, count: int) -> None:
        """Add attackers beyond the margin, up to `count`, unless fewer ruin the model."""
        while len(self.drops) < count and self.drops[-1].value <= self._scorer.margin + COLLAPSE:
            self._add_drop(CONFIDENCE)

    def _needs_seeds(self, drop: ScoreDrop) -> bool:
        is_early = self.seed_count < TOLERATED_SEEDS_MIN and drop.value <= self._scorer.margin
        return drop.searched and (is_early or not drop.decided)

    def _keep_drops(self, count: int) -> None:
        del self.attacks[count:]
        del self.drops[count:]

    def _add_drop(self, confidence: float) -> None:
        """Measure the winner of the next number of attackers, and the plan of the number before."""
        scorer = self._scorer
        if len(self._choices) == len(self.drops):
            self._choices.append(self._choose(len(self.drops) + 1))
        choice = self._choices[len(self.drops)]
        scorer.meter.working(f"the worst attacks on {plural(self.seed_count, 'seed')}")
        drop = measure_drop(scorer, choice, self.seed_count, confidence)
        drops = {choice.attack: drop}

        # A final has few seeds, so its winner may be weaker than the plan of fewer attackers.
        # More hospitals that withhold may halt the ledger, which has a row of its own.
        is_broken = drop.decided and drop.value > scorer.margin
        if self.attacks and not is_broken and not self.attacks[-1].withholds:
            rival = replace(choice, attack=self._search.enlarge(self.attacks[-1]))
            drops[rival.attack] = measure_drop(scorer, rival, self.seed_count, confidence)
        attack = max(drops, key=lambda plan: (not drops[plan].untested, drops[plan].value))

        # These attackers can play either plan, and all that fewer can: any doubt is theirs too.
        worst_drop = drops[attack]
        if worst_drop.value <= scorer.margin:
            all_drops = *self.drops, *drops.values()
            is_tolerated = all(drop.decided and drop.value <= scorer.margin for drop in all_drops)
            worst_drop = replace(worst_drop, decided=is_tolerated)
        self.attacks.append(attack)
        self.drops.append(worst_drop)

    def _choose(self, count: int) -> AttackChoice:
        cost = estimate_cost(self._scorer.control.task, quick=self._quick)
        # What follows the last search, more attackers or defences, costs about half of one.
        if count > self._searched_max:
            self._scorer.meter.begin_step(cost / 2)
            return self._search.extend(count)
        self._scorer.meter.begin_step(cost, cost * (self._searched_max - count + 1 / 2))
        return self._search.choose_quickly(count) if self._quick else self._search.choose(count)
