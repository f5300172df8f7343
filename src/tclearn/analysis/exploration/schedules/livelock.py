"""Searches for a livelock: liars that keep a timely network from deciding.

Each run begins with an *opening*, in which the attacker still controls the network. The network
then becomes timely, and the liars try a *tactic* at each timer deadline (see `stalling`). The
search saves undecided states, and continues those that have survived the most rounds. It begins
anew when it is stuck. A livelock is a bound on rounds, not a proof that the attack lasts for ever.
"""

from collections import Counter
from collections.abc import Callable, Collection, Hashable
from dataclasses import dataclass, field
from random import Random
from typing import Final

from tclearn.config.rng import stream_seed
from tclearn.config.user_code.plugins import PluginError
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.engine.own_properties import EXCUSED_STALL, NO_MARKS

from ..findings import Counterexample
from .execution import Testbed
from .schedule import Schedule
from .stalling import Openings, Tactic, play_instant
from .timely import SavedRun, TimelyRun, count_livelock_rounds, replay
from .witness import minimise_error, minimise_schedule, shorten_livelock

_NEW_OPENING_SHARE: Final = 0.7
"""The fraction of runs that start afresh, not from a saved state; it falls as stalls lengthen."""
_INSTANTS_MAX: Final = 12
"""The maximum number of timer deadlines that one run plays."""
_FRUITLESS_RUNS_MAX: Final = 60
"""The search begins anew after this many runs without progress, for each round survived."""
_SAVED_STATES_MAX: Final = 200
"""The maximum number of saved states with the same rank (rounds survived, plus a bonus)."""
_CONTESTED_BONUS: Final = 2
"""The rounds added to the rank of a state in which two values compete.

Any protocol loses a round to a silent leader, so surviving rounds alone promises little.
"""
_TACTICS_KEPT: Final = 6
"""The number of recent tactics that a run remembers and tends to repeat."""


@dataclass(slots=True)
class LivelockCoverage:
    """What a livelock search has tried."""

    bound: int
    """The rounds without a decision that make a livelock."""
    runs: int = 0
    timely: int = 0
    """Runs in which messages began to arrive without delay. The other runs ended before that."""
    blocked: int = 0
    """Runs that were skipped, because the liars can halt an honest hospital by mere silence."""
    longest: int = 0
    """The most rounds that passed without a decision while messages arrived without delay."""


@dataclass(slots=True, eq=False)
class _Start:
    """A saved undecided state from which runs continue, and the tactics that led to it."""

    saved: SavedRun
    tactics: tuple[Tactic, ...]
    visits: int = 0


@dataclass(slots=True)
class _Level:
    """The saved states that have the same rank: rounds survived, plus a bonus."""

    starts: list[_Start] = field(default_factory=list)
    visits: int = 0


class LivelockSearch:
    """Searches for Byzantine moves that keep a protocol from deciding, one run at a time."""

    def __init__(
        self,
        testbed: Testbed,
        liars: int | Collection[int],
        seed: int,
        stop: Callable[[], bool] = lambda: False,
    ) -> None:
        """Prepare a search.

        Args:
            liars: Their number, if any hospitals may lie; or else their positions.
            stop: Says whether to end the minimisation of a finding early.
        """
        self.coverage = LivelockCoverage(count_livelock_rounds(testbed))
        self.marks = NO_MARKS
        """The observations about a custom protocol, over all runs."""
        self.found: Counterexample[Schedule] | None = None
        """A violation: a livelock, a stall that outlasts the attack, or any other."""
        self.allowed: Counterexample[Schedule] | None = None
        """A livelock of a protocol that promises a decision only once the liars fall silent."""
        self._testbed = testbed
        self._stop = stop
        self._rng = Random(stream_seed(seed, "livelock"))  # noqa: S311 (no secret)
        self._openings = Openings(len(testbed.hospitals), liars, self._rng)
        self._levels: dict[int, _Level] = {}
        """The saved states by rank: the rounds survived, plus a bonus if two values compete."""
        self._seen: set[Hashable] = set()
        self._improved_at = 0

    @property
    def over(self) -> bool:
        """Whether the search has found a violation or a livelock."""
        return self.found is not None or self.allowed is not None

    @property
    def found_livelock(self) -> bool:
        """Whether the violation is a stall that lasts only while the liars go on."""
        found = self.found
        if found is None or found.case.heals:
            return False
        return found.violation.property is Property.TERMINATION

    def play(self) -> None:
        """Play one more run.

        Raises:
            PluginError: A custom protocol failed; with the shortest schedule in which it does.
        """
        record = max(0, max(self._levels, default=0) - _CONTESTED_BONUS)
        if self.coverage.runs - self._improved_at > _FRUITLESS_RUNS_MAX * (1 + record):
            self._restart()
        is_fresh = not self._levels or self._rng.random() < _NEW_OPENING_SHARE / (1 + record)
        start = _Start(SavedRun(self._openings.choose()), ()) if is_fresh else self._choose_start()
        run = TimelyRun(self._testbed, start.saved.schedule.setup)
        # Once double votes have excused a stall, only a stall without them can tell more.
        run.forbids_double_votes = EXCUSED_STALL in self.marks
        try:
            if is_fresh:
                self._openings.play(run, start.saved.schedule)
            else:
                run.restore(start.saved)
            if run.timely:
                self._stall(run, start.tactics)
            attack = run.schedule()
            is_livelocked = run.is_livelocked
            if is_livelocked or (run.timely and run.is_deadlocked):
                # A stall that outlasts the attack is the graver finding, so it is tried first.
                # The run is replayed, since an excuse needs the moves that a saved state lacks.
                run = TimelyRun(self._testbed, attack.setup)
                run.play(attack)
                run.finish(heals=True)
        except PluginError as error:
            raise minimise_error(self._testbed, run.schedule(), error) from None
        self.coverage.runs += 1
        self.coverage.timely += run.timely
        self.coverage.blocked += run.blocked
        self.marks |= run.marks
        if run.violation is not None:
            self.found = minimise_schedule(self._testbed, run.schedule(), run.violation, self._stop)
        elif is_livelocked:
            if run.decisions:
                self._record_livelock(attack)
            self._restart()

    def _stall(self, run: TimelyRun, tactics: tuple[Tactic, ...]) -> None:
        """Let the liars delay the decision, deadline by deadline, and save the undecided states."""
        for _ in range(_INSTANTS_MAX):
            if run.violation or run.decisions:
                return
            self.coverage.longest = max(self.coverage.longest, run.survived)
            if run.is_livelocked or run.is_deadlocked:
                return
            self._save_state(run, tactics)
            tactics = (*tactics, play_instant(run, tactics, self._rng))[-_TACTICS_KEPT:]

    def _record_livelock(self, first: Schedule) -> None:
        """Minimise and record a livelock, unless it depends on Byzantine double votes."""
        shortest = shorten_livelock(self._testbed, first, self._stop)
        run = replay(self._testbed, shortest)
        if run.livelock is None:
            return  # the protocol keeps state outside its object, so a saved state misled
        self.coverage.longest = max(self.coverage.longest, run.survived)
        if run.find_excuses():
            self.marks |= {EXCUSED_STALL}
        elif run.violation is None:
            self.allowed = Counterexample(run.livelock, shortest, first)
        else:
            self.found = Counterexample(run.livelock, shortest, first)

    def _restart(self) -> None:
        self._levels = {}
        self._seen = set()
        self._improved_at = self.coverage.runs

    def _choose_start(self) -> _Start:
        """Choose a saved state to continue, preferring those that stayed undecided longest.

        The more often a rank has been tried, the more the lower ranks are preferred.
        """
        record = max(self._levels)

        def cost(rank: int) -> int:
            return (1 + self._levels[rank].visits) * (2 + record - rank) ** 2

        level = self._levels[min(self._levels, key=cost)]
        start = min(self._rng.choices(level.starts, k=3), key=lambda each: each.visits)
        level.visits += 1
        start.visits += 1
        return start

    def _save_state(self, run: TimelyRun, tactics: tuple[Tactic, ...]) -> None:
        """Save a state, unless one with the same recent statements and timers is known."""
        recent = tuple(
            (
                tuple(
                    features.key
                    for features in replica.signed
                    if features.round >= replica.round - 1
                ),
                replica.timers,
            )
            for replica in run.replicas.values()
        )
        key = (run.setup, run.survived, recent)
        if key in self._seen:
            return
        self._seen.add(key)
        rank = run.survived + _CONTESTED_BONUS * _is_contested(run)
        if rank not in self._levels:
            self._improved_at = self.coverage.runs
        starts = self._levels.setdefault(rank, _Level()).starts
        starts.append(_Start(run.save(), tactics))
        if len(starts) > _SAVED_STATES_MAX:
            starts.remove(max(starts, key=lambda each: each.visits))


def _is_contested(run: TimelyRun) -> bool:
    """Whether two values have each had the same vote from several honest hospitals."""
    votes = Counter(
        vote
        for replica in run.replicas.values()
        for vote in {
            (features.round, *stage) for features in replica.signed for stage in features.milestones
        }
    )
    return len({value for (_, _, value), count in votes.items() if count > 1}) > 1
