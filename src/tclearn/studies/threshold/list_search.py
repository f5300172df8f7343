"""Chooses the most harmful attack of a list, which all attackers share, and their hospitals.

All candidates run on a few seeds, and the more harmful ones on more (successive halving: Karnin,
Koren and Somekh, Almost Optimal Exploration in Multi-Armed Bandits, 2013). The winner's harm on
these seeds is overstated, because it won on them; `drops` measures it on others.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from tclearn.crypto.keys.identity import NodeId

from .attacks import ADAPTIVE, Attack, Role, list_fitting_attacks, list_suspects
from .scoring import Scorer, least_drop, mean_score

SEEDS_MAX: Final = 1000
"""The most seeds of an estimate. The seeds of the search are those that come after them."""
OBVIOUS: Final = 0.05
"""An attack that exceeds the margin by this much in every seed ends the search."""
GROWN_MAX: Final = 3
"""The most hospitals that are tried as the next attacker."""
RETRIED_MAX: Final = 2
"""The most harmful attacks that every set of several hospitals tries, beside the adaptive ones."""


@dataclass(frozen=True, slots=True)
class Effort:
    """How much the search may run."""

    singles_max: int
    """Up to this size, each hospital of a coalition is tried alone."""
    first_seeds: int
    """The seeds on which every candidate runs."""
    stages: tuple[tuple[int, int], ...]
    """For each later stage, the candidates that stay in it and their seeds."""


_WIDE: Final = Effort(singles_max=10, first_seeds=2, stages=((10, 4), (3, 10)))
_BRIEF: Final = Effort(singles_max=4, first_seeds=2, stages=((4, 4), (2, 8)))


def search_seeds(count: int) -> range:
    """The indices of the first seeds on which something is chosen; no estimate uses them."""
    return range(SEEDS_MAX, SEEDS_MAX + count)


class ListSearch:
    """Remembers how harmful hospitals and attacks were, to grow larger sets from them."""

    def __init__(self, scorer: Scorer, seeds_max: int, *, is_brief: bool = False) -> None:
        task = scorer.control.task
        self._scorer = scorer
        self._seeds_max = seeds_max
        self._hospitals = task.scenario.hospitals
        self.effort = _BRIEF if is_brief or task.fidelity == "full" else _WIDE
        self._fitting = list_fitting_attacks(task.scenario)
        is_cheap = len(self._hospitals) <= self.effort.singles_max
        self.singles = self._hospitals if is_cheap else list_suspects(task.scenario)
        """The hospitals that are tried alone."""
        self._harm: dict[Attack, float] = {}
        """The mean drop of every candidate so far, on the most seeds that it has run."""
        self.unfinished: set[int] = set()
        """The numbers of hospitals whose search ended early, at an obvious attack."""

    @property
    def tried(self) -> tuple[Attack, ...]:
        """The attacks that have run."""
        return tuple(self._harm)

    def choose(self, before: tuple[NodeId, ...]) -> Attack:
        """The worst attack by one more hospital than those that were worst `before`.

        The search ends at the first obvious attack. Asked again, it tries all the others.
        """
        count = len(before) + 1
        may_end_early = count not in self.unfinished
        self.unfinished.discard(count)
        sets = self._grow(before) if before else [(each,) for each in self.singles]
        candidates: list[Attack] = []
        for name in self._fitting:
            self._scorer.meter.working(f"{name} with {count} malicious")
            # Each single hospital tries every attack; of larger sets, only the likeliest does.
            attacks = [Attack.alike(Role(name), each) for each in (sets[:1] if before else sets)]
            worst = self._rank(attacks, self.effort.first_seeds)[0]
            if may_end_early and self.exceeds_margin(worst, OBVIOUS):
                self.unfinished.add(count)
                return worst
            candidates += attacks
        self._scorer.meter.working(f"the worst attacks with {count} malicious")
        if before:
            candidates += [
                Attack.alike(Role(name), each) for name in self._list_retried() for each in sets[1:]
            ]
        ranked = self._rank(candidates, self.effort.first_seeds)
        for kept, seeds in self.effort.stages:
            ranked = self._rank(ranked[:kept], seeds)
        return ranked[0]

    def _seeds(self, count: int) -> range:
        return search_seeds(min(count, self._seeds_max))

    def _rank(self, attacks: Sequence[Attack], seed_count: int) -> list[Attack]:
        """Run attacks, and return them with the most harmful first."""
        seeds = self._seeds(seed_count)
        honest = mean_score(self._scorer.honest(seeds))
        for attack, rows in zip(attacks, self._scorer.attacked(attacks, seeds), strict=True):
            self._harm[attack] = honest - mean_score(rows)
        return sorted(attacks, key=lambda each: -self._harm[each])

    def exceeds_margin(self, attack: Attack, excess: float) -> bool:
        """Whether an attack's drop exceeds the margin by `excess` in each seed of two stages."""
        _, next_seeds = self.effort.stages[0]
        for seeds in map(self._seeds, (self.effort.first_seeds, next_seeds)):
            (rows,) = self._scorer.attacked([attack], seeds)
            if least_drop(self._scorer.honest(seeds), rows) <= self._scorer.margin + excess:
                return False
        return True

    def _grow(self, before: tuple[NodeId, ...]) -> list[tuple[NodeId, ...]]:
        """The worst set with each of the most harmful others, then the first and the last ones."""
        alone = self._by_harm(each for each in self._harm if len(each.hospitals) == 1)
        order = dict.fromkeys((*(each.hospitals[0] for each in alone), *self._hospitals))
        others = [each for each in order if each not in before]
        count = len(before) + 1
        # Hospitals that train one after the other can do more than their harms alone suggest.
        sets = [
            *({*before, each} for each in others[:GROWN_MAX]),
            set(self._hospitals[:count]),
            set(self._hospitals[-count:]),
        ]
        in_order = (tuple(name for name in self._hospitals if name in each) for each in sets)
        return list(dict.fromkeys(in_order))

    def _list_retried(self) -> list[str]:
        harmful = list(dict.fromkeys(each.name for each in self._by_harm(self._harm)))
        return [each for each in harmful if each in harmful[:RETRIED_MAX] or each in ADAPTIVE]

    def _by_harm(self, attacks: Iterable[Attack]) -> list[Attack]:
        return sorted(attacks, key=lambda each: -self._harm[each])
