"""Which hospitals are Byzantine, honest or correct under a list of faults."""

from collections.abc import Sequence, Set

from tclearn.config.faults import Crash, Fault, Silence, hospital_of
from tclearn.config.networks.network import NetworkSection
from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum
from tclearn.crypto.keys.identity import NodeId


def lying_hospitals(faults: Sequence[Fault]) -> frozenset[NodeId]:
    """Return the Byzantine hospitals. A split must have been expanded."""
    return frozenset(hospital for fault in faults if fault.lies for hospital in fault.subjects)


def stopping_hospitals(faults: Sequence[Fault]) -> frozenset[NodeId]:
    """Return the hospitals that stop sending for good."""
    return frozenset(hospital for fault in faults if fault.stops for hospital in fault.subjects)


def crashing_hospitals(faults: Sequence[Fault]) -> frozenset[NodeId]:
    """Return the hospitals that crash or fall silent at any time, even if they return."""
    return frozenset(fault.hospital for fault in faults if isinstance(fault, Crash | Silence))


def is_down_throughout(fault: Fault) -> bool:
    """Whether a fault keeps its hospital from sending anything in the whole run."""
    return fault.stops and fault.active(1) and fault.period.covers(0)


def down_hospitals(faults: Sequence[Fault]) -> frozenset[NodeId]:
    """Return the hospitals that are crashed or silent throughout; they help no quorum or attack."""
    return stopping_hospitals([fault for fault in faults if is_down_throughout(fault)])


def faulty_hospitals(faults: Sequence[Fault]) -> frozenset[NodeId]:
    """Byzantine hospitals and those that stop for good; termination depends on the others."""
    return lying_hospitals(faults) | stopping_hospitals(faults)


def honest_instances(faults: Sequence[Fault], instances: Sequence[str]) -> frozenset[str]:
    """Instances that follow the protocol: those whose hospital does not lie."""
    lying = lying_hospitals(faults)
    return frozenset(each for each in instances if hospital_of(each) not in lying)


def correct_instances(faults: Sequence[Fault], instances: Sequence[str]) -> frozenset[str]:
    """Honest instances that run to the end: neither silent nor crashed for good."""
    stopped = stopping_hospitals(faults)
    honest = honest_instances(faults, instances)
    return frozenset(each for each in honest if hospital_of(each) not in stopped)


def awaited_instances(correct: Set[str], quorum_sets: QuorumSets) -> frozenset[str]:
    """Correct instances that can decide without the faulty ones; a run ends when they have.

    If there are none, the run waits in vain for all correct instances.
    """
    live = greatest_quorum(frozenset(NodeId(each) for each in correct), quorum_sets)
    return frozenset(str(node) for node in live) or frozenset(correct)


def may_lose(network: NetworkSection, faults: Sequence[Fault]) -> bool:
    """Whether a fault can lose a message between running hospitals, which must retransmit."""
    # A crash empties the queue of an uplink, so that a broadcast may reach only some peers.
    cuts_broadcasts = network.has_uplinks and any(isinstance(fault, Crash) for fault in faults)
    return cuts_broadcasts or any(fault.loses_messages for fault in faults)
