"""The crashes and network faults of a scenario, as the invariants and the summary need them."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from tclearn.config.faults import Crash, Delay, Fault, Firewall, Partition, Silence
from tclearn.config.scenario import Scenario
from tclearn.config.schema.units import format_duration
from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum
from tclearn.crypto.keys.identity import NodeId

from ...engine.network import list_separations
from ...engine.network.partitions import Rounds


@dataclass(frozen=True, slots=True)
class Outages:
    """The times at which a scenario has hospitals down or cut off."""

    faults: Sequence[Fault] = ()
    """Those of the scenario, and the partitions that follow from its crashes."""
    gst_us: int | None = None
    """Before this time the network promises nothing."""

    @classmethod
    def of(cls, scenario: Scenario) -> "Outages":
        """The outages of a scenario whose faults are expanded."""
        return cls((*scenario.faults, *list_separations(scenario)), scenario.network.gst_us)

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

    def reaches_quorum(
        self, node: NodeId, sets: QuorumSets, number: int, start_us: int, end_us: int
    ) -> bool:
        """Whether a hospital, member or not, had timely links with a quorum throughout a slot."""
        during = self._faults_during(number, start_us, end_us)
        lost = {each.hospital for each in during if isinstance(each, Crash | Delay)}
        lost |= self.find_cut_off(node, number, start_us, end_us)
        is_timely = node not in lost and start_us >= (self.gst_us or 0)
        return is_timely and bool(greatest_quorum(sets.keys() - lost, sets))

    def list_silences(self) -> dict[str, int]:
        """The first round in which each silent hospital sends nothing."""
        return {each.hospital: each.from_round for each in self.faults if isinstance(each, Silence)}

    def find_absent(self, number: int, start_us: int, end_us: int) -> set[NodeId]:
        """The hospitals that were silent in a slot, or down during some of it."""
        during = self._faults_during(number, start_us, end_us)
        down = {each.hospital for each in during if isinstance(each, Crash)}
        silent = {NodeId(name) for name, first in self.list_silences().items() if first <= number}
        return down | silent

    def find_cut_off(self, node: NodeId, number: int, start_us: int, end_us: int) -> set[NodeId]:
        """The hospitals whose link to or from a node was blocked during some of a slot."""
        lost: set[str] = set()
        for fault in self._faults_during(number, start_us, end_us):
            if isinstance(fault, Firewall):
                lost.update(fault.receivers if node in fault.senders else ())
                lost.update(fault.senders if node in fault.receivers else ())
            elif isinstance(fault, Partition) and any(node in each for each in fault.groups):
                lost.update(*(each for each in fault.groups if node not in each))
        return set(map(NodeId, lost)) - {node}

    def describe(self, last_round: int, end_us: int) -> Iterator[str]:
        """Yield a sentence for each crash and partition that began before a run ended."""
        for fault in self.faults:
            match fault:
                case Crash(at_us=since, recover_us=until) if since <= end_us:
                    span = _describe_span(since, until, end_us)
                    yield f"{fault.hospital} crashed, and was down {span}"
                case Partition(from_round=None, start_us=since, heal_us=until) if since <= end_us:
                    yield f"{_describe_partition(fault)} {_describe_span(since, until, end_us)}"
                case Partition(from_round=int(first), until_round=last) if first <= last_round:
                    end = "the end" if last is None or last >= last_round else f"round {last}"
                    yield f"{_describe_partition(fault)} from round {first} until {end}"
                case _:
                    pass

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


def _describe_span(since_us: int, until_us: int | None, end_us: int) -> str:
    until = "the end" if until_us is None or until_us > end_us else format_duration(until_us)
    return f"from {format_duration(since_us)} until {until}"


def _describe_partition(partition: Partition) -> str:
    groups = " from ".join(f"{{{', '.join(each)}}}" for each in partition.groups)
    return f"a partition separated {groups}"
