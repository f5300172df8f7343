"""The coverage-guided search: random attacks that continue from rarely visited protocol states.

A protocol state is the set of milestones that honest hospitals have reached in each round, with
their decisions. The corpus keeps one schedule for each state. Most runs replay one of them, add
episodes, and then heal the network. The same seed gives the same runs.
"""

from collections import Counter
from collections.abc import Hashable, Iterable
from dataclasses import dataclass, field
from itertools import pairwise
from random import Random
from typing import Final

from tclearn.config.plugins import PluginError
from tclearn.config.rng import stream_seed

from .attacker import Episode, draw_setup
from .execution import Execution, Testbed
from .features import Milestone
from .replica import Replica
from .schedule import Schedule
from .witness import minimise_error

_TOURNAMENT: Final = 6
"""Niches that are drawn for a run; the one with the most weight per visit is continued."""
_FRESH: Final = 0.3
"""The share of runs that start from a new setup."""
_EPISODES: Final = 3
"""Episodes that a run adds."""
_ROUND_KEPT_MAX: Final = 3
"""States beyond this round are not continued: most faults show within a few rounds.
A state with reversals may go one round further."""
_CORPUS_SIZE_MAX: Final = 50_000
"""The most schedules in the corpus."""


@dataclass(slots=True)
class Coverage:
    """The coverage of a guided search."""

    runs: int = 0
    distinct: int = 0
    """Runs that differ in what an honest hospital signed or decided."""
    novel: int = 0
    """Runs that reached a new state or transition."""
    last_novel: int = 0
    """The number of the last of them."""
    states: int = 0
    transitions: int = 0
    later_rounds: int = 0
    """Runs that went beyond the first view, ballot or round."""
    blocked: int = 0
    """Runs in which the liars were a blocking set: validity and termination were not checked."""
    undecided: int = 0
    """Runs in which no honest hospital decided."""


@dataclass(slots=True)
class _Niche:
    """The schedules that reach the same round, milestones, reversals and number of decisions."""

    weight: float
    schedules: list[Schedule] = field(default_factory=list)
    visits: int = 0


class GuidedSearch:
    """Attacks one system with a fixed number of liars."""

    def __init__(self, testbed: Testbed, faulty: int, seed: int) -> None:
        self.coverage = Coverage()
        self._testbed = testbed
        self._faulty = min(faulty, len(testbed.hospitals) - 1)
        self._rng = Random(stream_seed(seed, "guided"))  # noqa: S311 (no secret)
        self._niches: dict[Hashable, _Niche] = {}
        self._corpus: dict[int, list[_Niche]] = {}
        self._states: set[Hashable] = set()
        self._transitions: set[Hashable] = set()
        self._histories: set[Hashable] = set()

    def attack(self) -> Execution:
        """Play one more run.

        Raises:
            OwnCodeError: A user's protocol failed; with the shortest schedule in which it does.
        """
        start = self._draw_start()
        run = Execution(self._testbed, start.setup)
        try:
            run.play(start)
            for _ in range(_EPISODES):
                Episode(run, self._rng).play()
                self._keep(run)
                if run.over:
                    break
            run.heal()
        except PluginError as error:
            raise minimise_error(self._testbed, run.schedule(), error) from None
        self._count(run)
        return run

    def _draw_start(self) -> Schedule:
        rng = self._rng
        if not self._corpus or rng.random() < _FRESH:
            return Schedule(draw_setup(len(self._testbed.hospitals), self._faulty, rng))
        # Later rounds have far more states, so the round is drawn first.
        rivals = rng.choices(rng.choice(list(self._corpus.values())), k=_TOURNAMENT)
        niche = max(rivals, key=lambda each: each.weight / (1 + each.visits))
        niche.visits += 1
        return min(rng.choices(niche.schedules, k=3), key=lambda each: len(each.moves))

    def _keep(self, run: Execution) -> None:
        """Add the run to the corpus if it reached something new and can still go wrong."""
        replicas = run.replicas.values()
        signed = {each for replica in replicas for each in replica.signed}
        reached = frozenset((each.round, stage) for each in signed for stage in each.milestones)
        decisions = tuple(run.decisions)
        if (reached, decisions) in self._states and run.transitions <= self._transitions:
            return
        self._states.add((reached, decisions))
        self._transitions |= run.transitions
        top = max(each.round for each in replicas)
        reversals = count_reversals(replicas)
        if (
            top > _ROUND_KEPT_MAX + bool(reversals)
            or run.over
            or len(self._states) > _CORPUS_SIZE_MAX
        ):
            return
        milestones = frozenset(stage for _, stage in reached)
        key = (top, len(decisions), reversals, None if run.setup.judged else milestones)
        if key not in self._niches:
            self._niches[key] = _Niche(_rate_niche(milestones, len(decisions), reversals))
            self._corpus.setdefault(top, []).append(self._niches[key])
        self._niches[key].schedules.append(run.schedule())

    def _count(self, run: Execution) -> None:
        coverage, replicas = self.coverage, run.replicas.values()
        self._transitions |= run.transitions
        self._histories.add(tuple((each.signed, each.decided) for each in replicas))
        coverage.runs += 1
        coverage.distinct = len(self._histories)
        reached = len(self._states), len(self._transitions)
        if reached != (coverage.states, coverage.transitions):
            coverage.states, coverage.transitions = reached
            coverage.novel += 1
            coverage.last_novel = coverage.runs
        first = 1 if self._testbed.system.protocol == "scp" else 0
        coverage.later_rounds += any(each.round > first for each in replicas)
        coverage.blocked += run.blocked
        coverage.undecided += not run.decisions


def scale_run_count(runs: int, hospital_count: int, *, power: int) -> int:
    """Reduce a number of runs for more than four hospitals; a run costs their number squared."""
    return max(1, int(runs * 4**power // max(4, hospital_count) ** power))


def count_reversals(replicas: Iterable[Replica]) -> int:
    """How often a stage returns to a value that a rival had replaced in an earlier round."""
    gained = {
        (after.round, *milestone)
        for replica in replicas
        for before, after in pairwise(replica.signed)
        for milestone in after.milestones - before.milestones
    }
    chains: dict[str, list[tuple[int, bytes, int]]] = {}
    for number, stage, value in sorted(gained):
        earlier = chains.setdefault(stage, [])
        rivals = (length for then, other, length in earlier if then < number and other != value)
        earlier.append((number, value, 1 + max(rivals, default=0)))
    return sum(max(2, *(length for _, _, length in each)) - 2 for each in chains.values())


def _rate_niche(milestones: frozenset[Milestone], decided: int, reversals: int) -> int:
    """A fork needs a second value that advances, and a decision that few hospitals know."""
    progress = sorted(Counter(value for _, value in milestones).values())
    rival = progress[-2] if len(progress) > 1 else 0
    return (1 + rival + 2 * reversals) ** 2 * (4 if decided == 1 else 1)
