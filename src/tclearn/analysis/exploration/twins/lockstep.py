"""Plays a case in lockstep rounds, from the opening of the slot to the decisions.

In a round, every instance processes its messages in the order sent, and then its due timers expire.
A message arrives in the next round. Across a partition it waits until sender and receiver are on
one side, or is lost (`RoundTiming.loses`). A round lasts a fraction of the protocol's first
timeout, or until the next timer if no message arrives. After the last partition the network heals,
and every instance receives the proposals that any honest one has (with `RoundTiming.free`, from the
start). Rounds continue until all honest instances have decided or no events remain. The judging of
a run determines which values may be decided.

Configurations are cached, so common parts of cases are played once: their first rounds, and all
that follows once they reach the same configuration.
"""

import gc
from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import replace
from itertools import zip_longest

from tclearn.config.faults import Delivery, Mutate
from tclearn.consensus.messages import Begin, Justified
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.consensus_only.properties import Property, Violation, find_violation
from tclearn.simulation.engine.own_properties import NO_MARKS, UNCERTIFIED, Marks

from ..system import System, check_small, instance_names, open_slot, value_digests
from .case import Case, Mutation
from .configurations import NO_FAULTS, Configuration, Roster, Round, RoundFaults, RoundTiming
from .instance import NEVER, Inputs, Outgoing, State, States, Step
from .judging import Judges

CACHE_SIZE_MAX = 80_000
"""The number of cached configurations and states, about 5 kB each, above which all are dropped."""

Watch = Callable[[Round], None]
"""Called for the opening and each round."""


class Lockstep:
    """Plays cases of one system."""

    def __init__(self, system: System, pace: RoundTiming) -> None:
        check_small(system)
        self.system = system
        self.values = value_digests()
        """The values that the letters of an id stand for."""
        self.properties = system.properties
        self._timing = pace
        self._round_us = max(1, system.timeout_us // pace.patience)
        self._judges = Judges(system)
        self._rosters: dict[tuple[int | None, tuple[int, ...]], Roster] = {}
        self._begins: dict[int | None, Begin] = {}
        self._clear_caches()

    def __reduce__(self) -> tuple[type["Lockstep"], tuple[System, RoundTiming]]:
        """Pickle the object without its caches."""
        return Lockstep, (self.system, self._timing)

    def play(self, case: Case, watch: Watch | None = None) -> Configuration:
        """Play a case, and return its final configuration.

        Args:
            case: The case; it must be one of this system.
            watch: Called for the opening and each round.
        """
        if len(self._configurations) + len(self._states) > CACHE_SIZE_MAX:
            self._clear_caches()
            gc.collect()  # states refer to each other, so that nothing else frees them
        configuration = self._open_slot(case, watch)
        script = case.script
        for number, cut in enumerate(script, 1):
            faults = (
                RoundFaults(cut, _mutation_in(case, number)) if cut or case.mutation else NO_FAULTS
            )
            configuration = self._play_round(configuration, faults, watch)
            if configuration.over:
                return configuration
        number = len(script) + 1
        spread = () if self._timing.free else self._spread_values(case, configuration.roster)
        configuration = self._play_round(
            configuration, RoundFaults((), _mutation_in(case, number), spread), watch
        )
        while case.mutation is not None and number < case.mutation.round_number:
            number += 1
            configuration = self._play_round(
                configuration, RoundFaults((), _mutation_in(case, number)), watch
            )
        return self._play_to_end(configuration, watch)

    def _spread_values(self, case: Case, roster: Roster) -> tuple[tuple[Justified, ...], ...]:
        """Return the values that each instance may decide once the network has healed.

        It has then received every proposal that an honest instance has.
        """
        values = {case.values[index] for index in roster.honest}
        decidable = (
            self._may_decide(hospital, value, values)
            for hospital, value in zip(roster.hospitals, case.values, strict=True)
        )
        slot = roster.begin.slot
        return tuple(tuple(Justified(slot, value) for value in sorted(each)) for each in decidable)

    @property
    def free(self) -> bool:
        """Whether every instance may decide all values of a case from the start."""
        return self._timing.free

    def _clear_caches(self) -> None:
        self._states = States(self.system)
        self._configurations: dict[tuple[Hashable, ...], Configuration] = {}
        self._openings: dict[Hashable, Configuration] = {}

    def _roster(self, case: Case) -> Roster:
        key = (case.leader, case.twins)
        roster = self._rosters.get(key)
        if roster is not None:
            return roster
        if case.leader not in self._begins:
            self._begins[case.leader] = open_slot(self.system, case.leader)
        everybody = self.system.hospitals
        hospitals = (*everybody, *(everybody[twin] for twin in case.twins))
        indices = range(len(hospitals))
        roster = self._rosters[key] = Roster(
            self._begins[case.leader],
            instance_names(everybody, case.twins),
            hospitals,
            tuple(index for index in range(len(everybody)) if index not in case.twins),
            tuple(
                tuple(peer for peer in indices if hospitals[peer] != hospitals[index])
                for index in indices
            ),
        )
        return roster

    def _open_slot(self, case: Case, watch: Watch | None) -> Configuration:
        faults = RoundFaults((), _mutation_in(case, 0))
        roster = self._roster(case)
        key = (roster, case.values, faults)
        configuration = self._openings.get(key)
        if configuration is None or watch is not None:
            steps = [
                self._states.root(
                    roster.begin,
                    hospital,
                    self._may_decide(hospital, value, case.values if self._timing.free else ()),
                )
                for hospital, value in zip(roster.hospitals, case.values, strict=True)
            ]
            mail: list[list[tuple[int, Inputs]]] = [[] for _ in steps]
            self._post(roster, steps, faults, mail)
            states = tuple(step.state for step in steps)
            configuration = self._openings[key] = self._intern_configuration(
                roster, states, mail, 0, 0, NO_MARKS
            )
            if watch is not None:
                watch(Round(faults, ((),) * len(steps), tuple(steps), configuration))
        return configuration

    def _may_decide(
        self, hospital: NodeId, value: int, others: Iterable[int]
    ) -> tuple[Digest, ...]:
        """Return the values that a hospital may decide after it hears of `value`, then `others`."""
        heard = (value, *sorted(set(others) - {value}))
        return self._judges.may_decide(hospital, tuple(self.values[each] for each in heard))

    def _play_round(
        self, configuration: Configuration, faults: RoundFaults, watch: Watch | None
    ) -> Configuration:
        successor = configuration.next.get(faults)
        if successor is not None and watch is None:
            return successor
        delivered, pending = self._route_mail(configuration, faults)
        now_us = self._time_after(configuration, delivered)
        steps: list[Step | None] = []
        for state, parcels in zip(configuration.states, delivered, strict=True):
            idle = not parcels and state.due_us > now_us
            steps.append(None if idle else self._states.step(state, now_us, parcels))
        states = tuple(
            state if step is None else step.state
            for state, step in zip(configuration.states, steps, strict=True)
        )
        self._post(configuration.roster, steps, faults, pending)
        number = configuration.round_number + 1
        successor = self._intern_configuration(
            configuration.roster, states, pending, now_us, number, configuration.marks
        )
        configuration.next[faults] = successor
        if watch is not None:
            watch(Round(faults, delivered, tuple(steps), successor))
        return successor

    def _play_to_end(self, configuration: Configuration, watch: Watch | None) -> Configuration:
        """Play to the end without partitions, and cache that end in each configuration passed."""
        visited: list[Configuration] = []
        while not configuration.over:
            if configuration.end is not None and watch is None:
                configuration = configuration.end
                break
            visited.append(configuration)
            configuration = self._play_round(configuration, NO_FAULTS, watch)
        for earlier in visited:
            earlier.end = configuration
        return configuration

    def _route_mail(
        self, configuration: Configuration, faults: RoundFaults
    ) -> tuple[tuple[tuple[Inputs, ...], ...], list[list[tuple[int, Inputs]]]]:
        """Each instance's inputs in a round, and the messages that stay pending."""
        cut = faults.cut
        if not cut:
            first = [(self._states.parcel(each),) for each in faults.spread]
            delivered = tuple(
                (*may, *(parcel for _, parcel in waiting))
                for may, waiting in zip_longest(first, configuration.mail, fillvalue=())
            )
            return delivered, [[] for _ in delivered]
        passed: list[tuple[Inputs, ...]] = []
        pending: list[list[tuple[int, Inputs]]] = []
        for waiting, side in zip(configuration.mail, cut, strict=True):
            passed.append(tuple(parcel for sender, parcel in waiting if cut[sender] == side))
            stay = [] if self._timing.loses else [item for item in waiting if cut[item[0]] != side]
            pending.append(stay)
        return tuple(passed), pending

    def _time_after(
        self, configuration: Configuration, delivered: Sequence[tuple[Inputs, ...]]
    ) -> int:
        """The time of the next round: soon if a message arrives, else that of the next timer."""
        soon = configuration.now_us + self._round_us
        if any(delivered):
            return soon
        due = min(state.due_us for state in configuration.states)
        return soon if due == NEVER else max(soon, due)

    def _post(
        self,
        roster: Roster,
        steps: Sequence[Step | None],
        faults: RoundFaults,
        mail: list[list[tuple[int, Inputs]]],
    ) -> None:
        """Add statements to the pending messages of all other instances."""
        mutation = faults.mutation
        for sender, step in enumerate(steps):
            if step is None or not step.sent:
                continue
            for number, outgoing in enumerate(step.sent):
                item = (sender, self._states.carried(outgoing))
                other = item
                if mutation is not None and mutation.sender == sender:
                    lie = _mutate(step.sent, number, mutation, self.values)
                    other = (sender, self._states.carried(lie))
                for peer in roster.peers[sender]:
                    if outgoing.to is not None and roster.hospitals[peer] not in outgoing.to:
                        continue
                    gets_mutation = mutation is not None and mutation.receiver in (None, peer)
                    mail[peer].append(other if gets_mutation else item)

    def _intern_configuration(
        self,
        roster: Roster,
        states: tuple[State, ...],
        mail: Sequence[Sequence[tuple[int, Inputs]]],
        now_us: int,
        number: int,
        marks: Marks,
    ) -> Configuration:
        fields = (roster, states, tuple(map(tuple, mail)), now_us, number)
        configuration = self._configurations.get(key := (*fields, marks))
        if configuration is None:
            honest = [states[index] for index in roster.honest]
            twins = [state for index, state in enumerate(states) if index not in roster.honest]
            violation, marks = find_violation(honest, twins), self._observe(honest, marks)
            if violation is None and marks and (failure := self.properties.failure(marks)):
                violation = Violation(Property.CONSISTENCY, failure)
            configuration = self._configurations[key] = Configuration(*fields, violation, marks)
        return configuration

    def _observe(self, honest: Sequence[State], marks: Marks) -> Marks:
        if any(state.snapshot.uncertified for state in honest):
            marks |= {UNCERTIFIED}
        if not self.properties.declared:
            return marks
        return self.properties.observe(list(map(self._states.protocol_in, honest)), marks)


def _mutation_in(case: Case, number: int) -> Mutation | None:
    """The case's mutation, if it applies to the messages of this round."""
    mutation = case.mutation
    return mutation if mutation is not None and mutation.round_number == number else None


def _mutate(
    sent: Sequence[Outgoing], number: int, mutation: Mutation, values: Sequence[Digest]
) -> Outgoing:
    """The statement sent instead of the one at index `number` of an instance's round.

    `mutation` says which statement is changed, and how. `values` may replace each other.
    """
    original = sent[number]
    if mutation.variant % len(sent) != number:
        return original
    delivery = Delivery(original.statement, "", False, tuple(values), seed=mutation.variant)
    return replace(
        original, statement=_certain_mutation(original.node).rewrite(original.statement, delivery)
    )


def _certain_mutation(hospital: NodeId) -> Mutate:
    return Mutate.model_validate({"kind": "mutate", "hospital": hospital, "probability": 1.0})
