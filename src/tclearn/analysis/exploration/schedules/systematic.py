"""Exhaustive breadth-first search of the class of lockstep runs that `steps.py` defines.

In that class, all hospitals advance in lockstep. Within a step they are independent, so each one's
outcomes are computed once and then combined. Cases that lead to the same summaries and decisions
are merged, and the first of them is continued on the real nodes: every violation is a real run. A
*placement* says which hospitals lead and lie. Once no honest hospital has a special role, such as
leader, the placements are merged too. Without symmetry, only cases with equal snapshots of all
nodes are merged. A brute-force search in the tests checks the reductions.
"""

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import combinations, product
from math import prod
from typing import Final, NamedTuple, cast

from tclearn.consensus.messages import Input, Restorable
from tclearn.consensus.statements import values_of
from tclearn.simulation.consensus_only.properties import Violation, find_violation

from ..system import ExplorationError, check_small, group_interchangeable, value_digests
from .execution import Execution, Testbed, execute
from .lies import ROUND_MAX
from .replica import Replica, receipts, signed_in
from .schedule import LIAR, Action, Move, Schedule, Setup
from .steps import STEPS, ProtocolStep

STATES_MAX: Final = 300_000
"""The most states after one step; beyond them the search ends as incomplete."""


@dataclass(slots=True)
class ClassCoverage:
    """The progress of a systematic search through all lockstep runs within its bounds."""

    views: int
    steps: int
    """The total number of steps to search, over all choices of leader and Byzantine hospitals."""
    merged: bool = True
    """Whether runs that leave the same statements to deliver are merged into one."""
    steps_done: int = 0
    states: int = 0
    """The states of the whole system that were continued."""
    cases: int = 0
    """The runs that the states represent, summed over finished choices of leader and liars."""

    @property
    def complete(self) -> bool:
        """Whether every lockstep run within the bounds has been covered."""
        return self.steps_done == self.steps


@dataclass(frozen=True, slots=True, eq=False)
class _HospitalState:
    """The local state of one hospital, and the moves that led to it."""

    index: int
    replica: Replica
    snapshot: Hashable
    first_value: str
    moves: tuple[tuple[Move, ...], ...]
    """The moves that it received in each step."""


_Placement = tuple[int, tuple[int, ...]]
"""The positions of the leader and of the liars."""
_Offers = tuple[dict[int, tuple[Move, ...]], ...]
"""The moves available to a hospital in a step: first the lies, then one entry per sender.

Each entry is keyed by the id of the inputs that its moves deliver.
"""


class _Outcome(NamedTuple):
    """A set of deliveries to one hospital in a step that all lead to equivalent states."""

    key: int
    choice: tuple[int, ...]
    """The ids of the inputs in the one delivery that is continued for the whole set."""
    size: int


@dataclass(slots=True)
class _State:
    """A state of all honest hospitals."""

    placement: _Placement
    hospitals: tuple[_HospitalState, ...]
    cases: int

    @property
    def replicas(self) -> tuple[Replica, ...]:
        return tuple(hospital.replica for hospital in self.hospitals)


@dataclass(slots=True)
class _Frontier:
    """The states after a step, by a key that is equal for the cases that are merged."""

    states: dict[Hashable, _State] = field(default_factory=dict)
    _numbers: dict[Hashable, int] = field(default_factory=dict)

    def number(self, value: Hashable) -> int:
        """Intern a value as a positive integer id, which is faster to hash."""
        return self._numbers.setdefault(value, len(self._numbers) + 1)


class SystematicSearch:
    """Searches all lockstep runs of a protocol, for given numbers of liars and of views."""

    def __init__(self, testbed: Testbed, faulty: int, views: int, *, symmetry: bool = True) -> None:
        """Plan the search.

        Raises:
            ExplorationError: The protocol is not built in, or a bound is out of range.
        """
        system = testbed.system
        check_small(system)
        if system.protocol not in STEPS:
            supported = ", ".join(STEPS)
            raise ExplorationError(
                f"--search systematic supports {supported}; use '--search guided'"
            )
        if not 1 <= views <= ROUND_MAX:
            raise ExplorationError(f"--views: expected 1 to {ROUND_MAX}, found {views}")
        if faulty >= len(system.hospitals):
            raise ExplorationError(
                f"--faulty: expected an honest hospital, found {faulty} Byzantine hospitals"
            )
        self.testbed = testbed
        self._symmetry = symmetry
        self._views = views
        self._uniform = (
            symmetry and len(group_interchangeable(system.hospitals, system.quorum_sets)) == 1
        )
        self.steps = tuple(STEPS[system.protocol](views))
        self.placements = tuple(self._placements(faulty))
        self.progress = ClassCoverage(views, len(self.steps) * len(self.placements), symmetry)
        self.found: tuple[Schedule, Violation] | None = None

    def states(self) -> Iterator[tuple[int, tuple[Replica, ...]]]:
        """Run the search, yielding each state with its step count, until the first violation."""
        together = self._uniform and not self.testbed.system.in_turn
        for placements in (
            [self.placements] if together else [[placement] for placement in self.placements]
        ):
            steps_before = self.progress.steps_done
            yield from self._search_placements(placements)
            if self.progress.steps_done < steps_before + len(self.steps) * len(placements):
                return

    def _search_placements(
        self, placements: Sequence[_Placement]
    ) -> Iterator[tuple[int, tuple[Replica, ...]]]:
        runs = {placement: list(self._openings(*placement)) for placement in placements}
        states = [
            _State(each, _capture_hospital_states(run), 1) for each in runs for run in runs[each]
        ]
        for number, step in enumerate(self.steps):
            frontier = _Frontier()
            expansions = {
                each: self._prepare_expansion(runs[each][0], step, frontier) for each in runs
            }
            for state in states:
                yield number, state.replicas
                for new in expansions[state.placement].expand(state):
                    self._check(new)
                if self.found is not None or len(frontier.states) > STATES_MAX:
                    return
            states = list(frontier.states.values())
            self.progress.steps_done += len(placements)
        self.progress.cases += sum(state.cases for state in states)
        yield from ((len(self.steps), state.replicas) for state in states)

    def _check(self, state: _State) -> None:
        self.progress.states += 1
        if self.found is None and (violation := find_violation(state.replicas)):
            self.found = _rebuild_schedule(state), violation

    def _placements(self, faulty: int) -> Iterator[_Placement]:
        system, count = self.testbed.system, len(self.testbed.hospitals)
        liars = list(combinations(range(count), faulty))
        if self._uniform and not system.in_turn:  # all that matters is whether the leader lies
            liars = sorted({liars[0], liars[-1 if system.led else 0]})
        return product(range(count if system.led and not self._uniform else 1), liars)

    def _openings(self, leader: int, liars: tuple[int, ...]) -> Iterator[Execution]:
        """Yield the initial runs, with both values justified everywhere, in either order."""
        everybody = range(len(self.testbed.hospitals))
        for roles in product(*(LIAR if index in liars else "AB" for index in everybody)):
            moves = tuple(
                Move(index, Action.JUSTIFY, number="BA".index(role))
                for index, role in enumerate(roles)
                if role != LIAR
            )
            yield execute(self.testbed, Schedule(Setup(leader, "".join(roles)), moves))

    def _prepare_expansion(
        self, run: Execution, step: ProtocolStep, frontier: _Frontier
    ) -> "_Expansion":
        system, count = self.testbed.system, len(self.testbed.hospitals)
        later = () if step.chooses is None else range(step.chooses, self._views)
        proposers = {(run.setup.leader + view) % count for view in later}
        # Only PBFT's primaries and the leaders of SCP's nomination have roles.
        nominates = system.led and step.round == 0 and run.setup.leader in run.replicas
        anonymous = self._uniform and not system.in_turn and not nominates
        return _Expansion(
            run, step, frontier, proposers, merges=self._symmetry, anonymous=anonymous
        )


class _Expansion:
    """Computes the successors of states in one step, caching each hospital's outcomes."""

    def __init__(
        self,
        run: Execution,
        step: ProtocolStep,
        frontier: _Frontier,
        proposers: set[int],
        *,
        merges: bool,
        anonymous: bool,
    ) -> None:
        """Prepare a step. A hospital's initial value matters only if it is in `proposers`.

        Those are the hospitals that may lead a later view.
        """
        self._run = run
        self._step = step
        self._proposers = proposers
        self._merges = merges
        self._anonymous = anonymous
        self._states = frontier.states
        self._number = frontier.number
        primary = (run.setup.leader + step.round) % len(run.setup.roles)
        self._lies = {
            number: lie
            for number, lie in enumerate(run.lies.of_round(step.round))
            if run.liars.names and step.tells(lie.statement)
            if values_of(lie.statement) <= set(value_digests()[:2])
            if lie.change is None or primary not in run.replicas
        }
        self._inputs: dict[int, tuple[Input, ...]] = {}
        self._kinds: dict[_HospitalState, int] = {}
        self._results: dict[Hashable, tuple[int, int]] = {}
        self._outcomes: dict[Hashable, list[_Outcome]] = {}
        self._successors: dict[Hashable, _HospitalState] = {}

    def expand(self, state: _State) -> Iterator[_State]:
        """Add the successors of a state to the frontier, and yield those that are new."""
        offers = [self._offers(hospital, state) for hospital in state.hospitals]
        for outcomes in product(*map(self._compute_outcomes, state.hospitals, offers, strict=True)):
            keys, choices, sizes = zip(*outcomes, strict=True)
            key = tuple(sorted(keys)) if self._anonymous else (state.placement, keys)
            if key in self._states:
                self._states[key].cases += state.cases * prod(sizes)
            else:
                hospitals = tuple(
                    map(self._successor, state.hospitals, offers, choices, strict=True)
                )
                self._states[key] = _State(state.placement, hospitals, state.cases * prod(sizes))
                yield self._states[key]

    def _offers(self, local: _HospitalState, state: _State) -> _Offers:
        """Return the lies and honest messages that a hospital may receive in this step."""
        step, receiver = self._step, local.index
        if step.delivers is None:
            return ()
        transcript = partial(signed_in, state.replicas)
        offers: list[dict[int, tuple[Move, ...]]] = [{}]
        for number, lie in self._lies.items():
            inputs = receipts(self._run.liars.tell(lie, local.replica.hospital, transcript))
            offers[0][self._register(inputs)] = (Move(receiver, Action.LIE, 0, step.round, number),)
        for sender in state.hospitals:
            if sender is not local and (sent := step.message(sender.replica)):
                hear = partial(Move, receiver, Action.HEAR, sender.index)
                number = self._register(
                    tuple(event for broadcast in sent for event in broadcast.events)
                )
                offers.append(
                    {
                        number: tuple(
                            hear(broadcast.features.round, broadcast.number) for broadcast in sent
                        )
                    }
                )
        return tuple(offers)

    def _compute_outcomes(self, local: _HospitalState, offers: _Offers) -> list[_Outcome]:
        if local not in self._kinds:
            identity = (
                local.index,
                local.snapshot,
                local.replica.timers,
                self._key(local, local.replica),
            )
            self._kinds[local] = self._number(identity)
        situation = self._kinds[local], *map(tuple, offers)
        if situation not in self._outcomes:
            picks = product(*((0, *offer) for offer in offers))
            choices = [tuple(filter(None, picked)) for picked in picks]
            # Longest first: playing a choice gives the results of its prefixes too.
            results = [(*self._result(local, choice), choice) for choice in reversed(choices)][::-1]
            # Of merged choices, continue one with the most timers: it can reach the next view.
            results.sort(key=lambda each: -each[1])
            first = {key: choice for key, _, choice in reversed(results)}
            sizes = Counter(key for key, _, _ in results)
            self._outcomes[situation] = [_Outcome(key, first[key], n) for key, n in sizes.items()]
        return self._outcomes[situation]

    def _result(self, local: _HospitalState, choice: tuple[int, ...]) -> tuple[int, int]:
        """Return a hospital's merge key and number of timers after it receives some inputs."""
        kind = self._kinds[local]
        if (kind, choice) not in self._results:
            for length, replica in enumerate(self._play(local, choice)):
                if (kind, choice[:length]) not in self._results:
                    exact = None if self._merges else _snapshot(replica)
                    key = self._number((self._key(local, replica), exact))
                    self._results[kind, choice[:length]] = key, len(replica.timers)
        return self._results[kind, choice]

    def _successor(
        self, local: _HospitalState, offers: _Offers, choice: tuple[int, ...]
    ) -> _HospitalState:
        moves = tuple(
            move for offer in offers for number in choice for move in offer.get(number, ())
        )
        if self._step.delivers is None:
            moves = (Move(local.index, Action.TIMEOUT),)
        if (local, choice, moves) not in self._successors:
            *_, replica = self._play(local, choice)
            self._successors[local, choice, moves] = replace(
                local, replica=replica, snapshot=_snapshot(replica), moves=(*local.moves, moves)
            )
        return self._successors[local, choice, moves]

    def _play(self, local: _HospitalState, choice: tuple[int, ...]) -> Iterator[Replica]:
        """Yield the hospital before the first delivery, and after each one."""
        replica = replace(local.replica)
        cast(Restorable, replica.node).restore(local.snapshot)
        if self._step.delivers is None:
            replica.take(replica.next_timeout(self._run.begin.slot))
        yield replica
        for number in choice:
            replica.take(self._inputs[number])
            yield replica

    def _key(self, local: _HospitalState, replica: Replica) -> Hashable:
        """Return the key under which states of a hospital are merged."""
        falsely_accused = replica.accused.difference(self._run.liars.names)
        checked = replica.decided, replica.broken, falsely_accused
        if not self._merges:
            return checked, replica.signed, replica.timers
        first_value = local.first_value if local.index in self._proposers else None
        return checked, self._step.summary(replica), first_value

    def _register(self, inputs: tuple[Input, ...]) -> int:
        number = self._number(inputs)
        self._inputs.setdefault(number, inputs)
        return number


def _snapshot(replica: Replica) -> Hashable:
    return cast(Restorable, replica.node).snapshot()


def _capture_hospital_states(run: Execution) -> tuple[_HospitalState, ...]:
    return tuple(
        _HospitalState(
            index=index,
            replica=replica,
            snapshot=_snapshot(replica),
            first_value=run.setup.roles[index],
            moves=(tuple(move for move in run.moves if move.receiver == index),),
        )
        for index, replica in run.replicas.items()
    )


def _rebuild_schedule(state: _State) -> Schedule:
    leader, liars = state.placement
    values = {hospital.index: hospital.first_value for hospital in state.hospitals}
    roles = "".join(values.get(index, LIAR) for index in range(len(values) + len(liars)))
    steps = zip(*(hospital.moves for hospital in state.hospitals), strict=True)
    moves = tuple(move for step in steps for received in step for move in received)
    return Schedule(Setup(leader, roles), moves)
