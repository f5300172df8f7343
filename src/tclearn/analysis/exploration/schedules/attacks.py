"""Plays one run of the guided search, and returns its coverage as values that can be pickled.

A run replays a known schedule, extends it with random episodes (see `attacker`), and heals the
network. Two measures tell how close it came to a fork. *Reversals* count how often a protocol stage
switched to another value in a later round. *Exposure* is how far the undecided hospitals have
advanced with the value that another hospital has already decided.
"""

from collections import Counter
from collections.abc import Hashable, Iterable
from dataclasses import dataclass
from itertools import pairwise
from random import Random

from tclearn.config.user_code.plugins import PluginError
from tclearn.crypto.digest import Digest
from tclearn.simulation.consensus_only.properties import Violation
from tclearn.simulation.engine.own_properties import Marks

from .attacker import Episode
from .execution import Execution, Testbed, execute
from .features import Milestone
from .replica import Replica
from .schedule import Schedule
from .slicing import slice_schedule
from .witness import minimise_error

State = tuple[frozenset[tuple[int, Milestone]], tuple[Digest, ...], int]
"""A protocol state, as counted for coverage.

It holds the protocol stages that honest hospitals reached in each round, their decisions, and how
far undecided hospitals have advanced with the decided value (`_count_exposure`).
"""


@dataclass(frozen=True, slots=True)
class Attack:
    """The plan of one run: replay a schedule, add random episodes, and then heal the network."""

    start: Schedule
    episodes: int
    seed: int
    """The seed from which the episodes are drawn."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Discovery:
    """The protocol state after an attack episode, if it may be new to the search."""

    state: State
    transitions: frozenset[Hashable]
    """The state transitions that this `AttackPlayer` had not reported before."""
    round: int
    """The highest round of an honest hospital."""
    reversals: int
    schedule: Schedule | None
    """The moves up to here; None if the run is over."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AttackResult:
    """The outcome of a run."""

    violation: Violation | None
    schedule: Schedule | None
    """The schedule that shows the violation."""
    discoveries: tuple[Discovery, ...]
    transitions: frozenset[Hashable]
    """The previously unreported state transitions that occurred after the network healed."""
    history: Hashable
    """A fingerprint that is equal for runs in which honest hospitals signed and decided the
    same."""
    round: int
    """The highest round of an honest hospital."""
    blocked: bool
    """Whether the liars could halt an honest hospital merely by staying silent."""
    decided: bool
    """Whether an honest hospital decided."""
    marks: Marks
    """The observations about a custom protocol, such as which of its properties were met."""


class AttackPlayer:
    """Plays the attacks of one search in order, and reports each state and transition only once."""

    def __init__(self, testbed: Testbed) -> None:
        self._testbed = testbed
        self._states: set[State] = set()
        self._transitions: set[Hashable] = set()

    def __call__(self, attack: Attack) -> AttackResult:
        """Play an attack.

        Raises:
            PluginError: A custom protocol failed; with the shortest schedule in which it does.
        """
        run = Execution(self._testbed, attack.start.setup)
        rng = Random(attack.seed)  # noqa: S311 (no secret)
        discoveries = []
        try:
            run.play(attack.start)
            for _ in range(attack.episodes):
                undecided = not run.decisions
                Episode(run, rng).play()
                if undecided and run.decisions and not run.over:
                    run = self._slice(run)
                discoveries.append(self._discover(run))
                if run.over:
                    break
            run.heal()
            if (without_double_votes := run.without_double_votes()) is not None:
                retry = execute(self._testbed, without_double_votes)
                run = run if retry.violation is None else retry
        except PluginError as error:
            raise minimise_error(self._testbed, run.schedule(), error) from None
        replicas = run.replicas.values()
        return AttackResult(
            violation=run.violation,
            schedule=None if run.violation is None else run.schedule(),
            discoveries=tuple(filter(None, discoveries)),
            transitions=self._take_transitions(run),
            history=tuple(
                (hash(tuple(s.key for s in replica.signed)), replica.decided)
                for replica in replicas
            ),
            round=max(replica.round for replica in replicas),
            blocked=run.blocked,
            decided=bool(run.decisions),
            marks=run.marks,
        )

    def _slice(self, run: Execution) -> Execution:
        """Replay a run up to its first decision, with only the moves that caused it."""
        sliced = slice_schedule(run)
        if len(sliced.moves) == len(run.moves):
            return run
        return execute(self._testbed, sliced)

    def _discover(self, run: Execution) -> Discovery | None:
        replicas = run.replicas.values()
        signed = {features for replica in replicas for features in replica.signed}
        reached = frozenset((each.round, stage) for each in signed for stage in each.milestones)
        state = reached, tuple(run.decisions), _count_exposure(run)
        transitions = self._take_transitions(run)
        if state in self._states and not transitions:
            return None
        self._states.add(state)
        return Discovery(
            state=state,
            transitions=transitions,
            round=max(replica.round for replica in replicas),
            reversals=count_reversals(replicas),
            schedule=None if run.over else run.schedule(),
        )

    def _take_transitions(self, run: Execution) -> frozenset[Hashable]:
        new = frozenset(run.transitions - self._transitions)
        self._transitions |= new
        return new


def _count_exposure(run: Execution) -> int:
    """Measure how much the undecided hospitals know of the decided value.

    This is the largest number of that value's stages that one of them has reached in one round.
    """
    counts = Counter(
        (index, number)
        for index, replica in run.replicas.items()
        if replica.decided is None
        for number, (_, value) in {
            (features.round, m) for features in replica.signed for m in features.milestones
        }
        if value in run.decisions[:1]
    )
    return max(counts.values(), default=0)


def count_reversals(replicas: Iterable[Replica]) -> int:
    """Count how often a protocol stage switched value across rounds, beyond its first switch."""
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
