"""The coverage-guided search: random attacks that continue from rarely visited protocol states.

This works like a fuzzer. A protocol state is the set of milestones that honest hospitals have
reached in each round, with their decisions. The corpus keeps one schedule for each state, and
groups similar states into *niches*. Most runs replay one of these schedules, add random episodes,
and then heal the network. Niches that seem close to a fork are preferred: those with many
*reversals* (a protocol stage switches to another value in a later round) and little *exposure*
(undecided hospitals have not advanced far with a value that was decided elsewhere).

A run is drawn from the corpus as it was a fixed number of runs earlier. Workers can therefore play
the runs in between at once, and a seed gives the same runs with any number of workers.
"""

from collections import Counter, deque
from collections.abc import Generator, Hashable, Iterator
from contextlib import closing
from dataclasses import dataclass, field
from random import Random
from typing import Final

from tclearn.config.rng import stream_seed
from tclearn.osutil.engines.batches import IN_PROCESS, BatchMapper
from tclearn.simulation.engine.own_properties import NO_MARKS

from .attacker import draw_setup
from .attacks import Attack, AttackPlayer, AttackResult, Discovery, State
from .execution import Testbed
from .features import Milestone
from .schedule import Schedule

_TOURNAMENT_SIZE: Final = 6
"""The number of niches drawn for a run; the one with the most weight per visit is continued."""
_NEW_SETUP_SHARE: Final = 0.3
"""The fraction of runs that start from a new setup instead of the corpus."""
_EPISODES: Final = 3
"""The number of random attack episodes that a run adds to its starting schedule."""
_ROUND_KEPT_MAX: Final = 3
"""States beyond this round are not continued: most faults show within a few rounds.
A state with reversals may go one round further."""
_CORPUS_SIZE_MAX: Final = 50_000
"""The most schedules in the corpus."""
_BATCH: Final = 4
"""Runs that a worker plays at once."""
_AHEAD_MAX: Final = 16
"""The maximum number of batches drawn while an earlier batch's results are still pending."""


@dataclass(slots=True)
class Coverage:
    """The coverage of a guided search."""

    runs: int = 0
    distinct: int = 0
    """Runs that differ in what an honest hospital signed or decided."""
    novel: int = 0
    """Runs that reached a new state or transition."""
    last_novel: int = 0
    """The number of the last run that reached a new state or transition."""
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
    """A group of similar schedules in the fuzzer's corpus, with its priority for selection.

    They agree in round, milestones, reversals, number of decisions and exposure.
    """

    weight: float
    schedules: list[Schedule] = field(default_factory=list)
    visits: int = 0


class GuidedSearch:
    """A coverage-guided fuzzer for one protocol, with a fixed number of Byzantine hospitals."""

    def __init__(self, testbed: Testbed, faulty: int, seed: int) -> None:
        self.coverage = Coverage()
        self.marks = NO_MARKS
        """The `marks` of all runs combined: what was observed about a custom protocol."""
        self._testbed = testbed
        self._faulty = min(faulty, len(testbed.hospitals) - 1)
        self._rng = Random(stream_seed(seed, "guided"))  # noqa: S311 (no secret)
        self._niches: dict[Hashable, _Niche] = {}
        self._corpus: dict[int, list[_Niche]] = {}
        self._awaiting_healing: deque[Schedule] = deque()
        """Undecided schedules to rerun with a healed network, to check that they terminate."""
        self._states: set[State] = set()
        self._transitions: set[Hashable] = set()
        self._histories: set[Hashable] = set()

    def runs(self, workers: BatchMapper = IN_PROCESS) -> Generator[AttackResult]:
        """Play run after run, without end.

        Raises:
            PluginError: A custom protocol failed. The error names the shortest failing schedule.
        """
        player = AttackPlayer(self._testbed)
        with closing(workers.map(player, self._draw_batches(), _count_ahead)) as results:
            for result in results:
                for discovery in result.discoveries:
                    self._add_to_corpus(discovery)
                self._count(result)
                yield result

    def _draw_batches(self) -> Iterator[list[Attack]]:
        while True:
            yield [self._draw_attack() for _ in range(_BATCH)]

    def _draw_attack(self) -> Attack:
        if self._awaiting_healing:
            return Attack(self._awaiting_healing.popleft(), 0, 0)
        return Attack(self._draw_start(), _EPISODES, self._rng.getrandbits(64))

    def _draw_start(self) -> Schedule:
        rng = self._rng
        if not self._corpus or rng.random() < _NEW_SETUP_SHARE:
            return Schedule(draw_setup(len(self._testbed.hospitals), self._faulty, rng))
        # Later rounds have far more states, so the round is drawn first.
        rivals = rng.choices(rng.choice(list(self._corpus.values())), k=_TOURNAMENT_SIZE)
        niche = max(rivals, key=lambda each: each.weight / (1 + each.visits))
        niche.visits += 1
        return min(rng.choices(niche.schedules, k=3), key=lambda each: len(each.moves))

    def _add_to_corpus(self, discovery: Discovery) -> None:
        """Add a schedule to the corpus if it reached something new and can still go wrong."""
        if discovery.state in self._states and discovery.transitions <= self._transitions:
            return
        self._states.add(discovery.state)
        self._transitions |= discovery.transitions
        schedule, (reached, decisions, exposure) = discovery.schedule, discovery.state
        if (
            schedule is None
            or discovery.round > _ROUND_KEPT_MAX + bool(discovery.reversals)
            or len(self._states) > _CORPUS_SIZE_MAX
        ):
            return
        milestones = frozenset(stage for _, stage in reached)
        progress = None if schedule.setup.judged else milestones
        key = (discovery.round, len(decisions), discovery.reversals, progress, exposure)
        if key not in self._niches:
            weight = _rate_niche(milestones, len(decisions), discovery.reversals, exposure)
            self._niches[key] = _Niche(weight)
            self._corpus.setdefault(discovery.round, []).append(self._niches[key])
        niche = self._niches[key]
        niche.schedules.append(schedule)
        # Further episodes often lead out of a stall, so some schedules are rerun without them.
        if self._testbed.live and not decisions and len(niche.schedules).bit_count() == 1:
            self._awaiting_healing.append(schedule)

    def _count(self, run: AttackResult) -> None:
        coverage = self.coverage
        self._transitions |= run.transitions
        self.marks |= run.marks
        self._histories.add(run.history)
        coverage.runs += 1
        coverage.distinct = len(self._histories)
        reached = len(self._states), len(self._transitions)
        if reached != (coverage.states, coverage.transitions):
            coverage.states, coverage.transitions = reached
            coverage.novel += 1
            coverage.last_novel = coverage.runs
        first = 1 if self._testbed.system.protocol == "scp" else 0
        coverage.later_rounds += run.round > first
        coverage.blocked += run.blocked
        coverage.undecided += not run.decided


def _count_ahead(finished: int) -> int:
    """Return how many batches to draw in advance: few at first, while the corpus changes most."""
    return min(_AHEAD_MAX, 1 + finished // 4)


def scale_run_count(runs: int, hospital_count: int, *, power: int) -> int:
    """Reduce a number of runs for more than four hospitals; a run costs their number squared."""
    return max(1, int(runs * 4**power // max(4, hospital_count) ** power))


def _rate_niche(
    milestones: frozenset[Milestone], decided: int, reversals: int, exposure: int
) -> float:
    """Return the selection weight of a group of schedules: higher if they seem close to a fork.

    A fork needs a second value that makes progress, and a decision that few hospitals know about.
    """
    progress = sorted(Counter(value for _, value in milestones).values())
    second_value_progress = progress[-2] if len(progress) > 1 else 0
    hidden_decision_factor = (
        (8 if decided == 1 else 2) * (2 / max(2, exposure)) ** 2 if decided else 1
    )
    return (1 + second_value_progress + 2 * reversals) ** 2 * hidden_decision_factor
