"""The invariant `learning`: no more rounds in a row are lost than hospitals may fail.

With f faulty hospitals, f successive leaders may each lose a round. A longer streak means that the
faults cost more than their own turns, or that training has stopped making acceptable models. A
round without a model is not counted if no quorum was up and connected throughout it, or
if too few authors were left for a rule that compares updates.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import count
from typing import Final

from tclearn.config.faults import Crash, Delay, Fault, Firewall, Partition
from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.humanize import plural
from tclearn.ledger.format.block import Block, RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.selection import has_enough_authors
from tclearn.ledger.state import ChainState

from ...engine.findings import Finding, Status
from ...engine.network.partitions import Rounds

_SEARCH_STEPS_MAX: Final = 10_000
"""Steps of the search for a smallest blocking set; a time limit would not be deterministic."""


@dataclass(frozen=True, slots=True)
class Outages:
    """The times at which a scenario has hospitals down or cut off."""

    faults: Sequence[Fault] = ()
    """Those of the scenario."""
    gst_us: int | None = None
    """Before this time the network promises nothing."""

    def find_islands(
        self, sets: QuorumSets, number: int, start_us: int, end_us: int
    ) -> set[frozenset[NodeId]]:
        """The groups with a quorum that were certainly up and connected throughout a slot."""
        islands = {frozenset(sets)}
        for fault in self._faults_during(number, start_us, end_us):
            if isinstance(fault, Crash):
                islands = {each - {fault.hospital} for each in islands}
            elif isinstance(fault, Partition):
                islands = {each - far for each in islands for far in _out_of_reach(fault)}
            else:
                return set()
            islands = {each for each in islands if greatest_quorum(each, sets)}
        return islands if start_us >= (self.gst_us or 0) else set()

    def _faults_during(self, number: int, start_us: int, end_us: int) -> Iterator[Fault]:
        for fault in self.faults:
            match fault:
                case (
                    Crash(at_us=since, recover_us=until)
                    | Partition(from_round=None, start_us=since, heal_us=until)
                ):
                    if since <= end_us and (until is None or until > start_us):
                        yield fault
                case Partition() | Firewall() | Delay():
                    if Rounds(fault.from_round or 1, fault.until_round).cover(number):
                        yield fault
                case _:
                    pass


def _out_of_reach(partition: Partition) -> Iterator[set[NodeId]]:
    """Yield for each group the instances that it cannot reach."""
    for own in partition.groups:
        yield {NodeId(each) for group in partition.groups if group != own for each in group}


class LostRounds:
    """Follows the first chain that honest hospitals record."""

    def __init__(self, first: ChainState, outages: Outages) -> None:
        self._state = first
        self._outages = outages
        self._tolerated: dict[int, int] = {}
        self._streak = self._longest = self._lost = self._excused = 0
        self._violation: tuple[str, int] | None = None

    def appended(self, block: Block, after: ChainState, time_us: int) -> None:
        """Process a block and the state after it."""
        before, core = self._state, block.core
        if core.prev != before.head:
            return
        self._state = after
        if after.round_count == before.round_count:
            return
        if core.type is RecordType.ACCEPTED:
            self._streak = 0
            return
        self._lost += 1
        span = after.round_count, before.time_us, time_us
        judged = isinstance(core.body, ModelCandidate)
        if not judged and not self._was_possible(before, *span):
            self._excused += 1
            return
        self._streak += 1
        self._longest = max(self._longest, self._streak)
        members = before.members
        if members.since not in self._tolerated:
            self._tolerated[members.since] = count_tolerated_failures(members.quorum_sets)
        allowed = max(1, self._tolerated[members.since])  # one rejection is no streak
        if self._streak > allowed and self._violation is None:
            self._violation = f"the limit of {allowed} was passed in slot {core.slot}", time_us

    def _was_possible(self, state: ChainState, number: int, start_us: int, end_us: int) -> bool:
        """Whether the outages left a quorum and enough authors."""
        islands = self._outages.find_islands(state.members.quorum_sets, number, start_us, end_us)
        return any(has_enough_authors(state, each - state.excluded) for each in islands)

    def finding(self) -> Finding:
        """The verdict on the rounds so far."""
        reason = f"{self._lost} of {plural(self._state.round_count, 'round')} lost"
        if self._excused:
            reason += f" ({self._excused} during outages, not counted)"
        if self._longest:
            reason += f", up to {self._longest} in a row"
        if self._violation is None:
            return Finding(Status.HELD, reason)
        return Finding(Status.VIOLATED, f"{reason}; {self._violation[0]}", self._violation[1])


def count_tolerated_failures(sets: QuorumSets) -> int:
    """The number of arbitrary hospitals that may fail without stopping the coalition.

    If the search gives up, this is an upper bound, so that no violation is reported wrongly.
    """
    first, *others = sets.values()
    if not first.inner_sets and all(each == first for each in others):
        return len(first.validators) - first.threshold
    from tclearn.consensus.quorums.analysis import Engine, Fbas, minimum_blocking_set

    steps = count()
    bounds = minimum_blocking_set(
        Fbas(sets), lambda: next(steps) > _SEARCH_STEPS_MAX, Engine.PYTHON
    )
    return (bounds.upper or 1) - 1
