"""The resolved plan of a run: its instances, their faults, and the links.

Runs and trials take a plan. Later steps read no file, and do not consult the scenario's faults
about honesty, the network or the end of the run.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from tclearn.consensus.quorums.sets import QuorumSets
from tclearn.crypto.keys.identity import NodeId

from ..adversaries.conduct import (
    awaited_instances,
    correct_instances,
    faulty_hospitals,
    honest_instances,
    lying_hospitals,
    may_lose,
)
from ..scenario.faults import Fault
from ..scenario.network import NetworkSection
from ..scenario.own_code import Own
from .instances import InstanceConfig, configs_of
from .network import Links, links_of
from .own_adversary import adversary_in


@dataclass(frozen=True, slots=True)
class RunPlan:
    """One run, whatever is agreed about in it."""

    configs: tuple[InstanceConfig, ...]
    """Every instance, sorted, with its misbehaviour."""
    links: Links
    """The network, with what disturbs it."""
    lying: frozenset[NodeId]
    """Hospitals that say what the protocol would not have them say."""
    faulty: frozenset[NodeId]
    """Those, and hospitals that stop for good."""
    honest: frozenset[str]
    """Instances that follow the protocol."""
    correct: frozenset[str]
    """Those of them that run to the end."""
    awaited: frozenset[str]
    """Those of them that can decide without the others: with them a run ends."""
    loses_messages: bool
    """Whether what is sent may never arrive, so that it is said again."""
    adversary: tuple[Own, tuple[NodeId, ...]] | None
    """A user's adversary with a memory, and the hospitals that the scenario names for it; whom it
    holds is none of the above."""
    settled_us: int
    """When links and hospitals are for good what they will be, in simulated microseconds."""

    def repeats(self, *, last: bool) -> bool:
        """Whether hospitals say again what they said until a slot is decided.

        What they send may be lost. And a liar may tell it to some alone: whoever goes on shows the
        others that they are behind, but after the last slot nobody does.
        """
        return self.loses_messages or (last and bool(self.lying or self.adversary))


def plan_of(
    hospitals: Sequence[str],
    instances: Sequence[str],
    quorum_sets: QuorumSets,
    network: NetworkSection,
    faults: Sequence[Fault],
    seed: int,
    *,
    uniform: bool = True,
) -> RunPlan:
    """Resolve a run.

    Args:
        hospitals: The hospitals.
        instances: The hospitals and their twins.
        quorum_sets: Those by which decisions count.
        network: What links do to messages; the files that it names are read here.
        faults: What goes wrong; splits expanded.
        seed: What all chance is derived from.
        uniform: See `links_of`.

    Raises:
        OwnCodeError: A user's adversary cannot be run.
    """
    found = adversary_in(faults)
    made, said = (None, ()) if found is None else found
    faults = [fault for fault in faults if fault not in said]
    correct = correct_instances(faults, instances)
    return RunPlan(
        configs=configs_of(faults, instances, seed),
        links=links_of(network, hospitals, seed, faults, uniform=uniform),
        lying=lying_hospitals(faults),
        faulty=faulty_hospitals(faults),
        honest=honest_instances(faults, instances),
        correct=correct,
        awaited=awaited_instances(correct, quorum_sets),
        loses_messages=may_lose(network, faults),
        adversary=None if made is None else (made, tuple(each.hospital for each in said)),
        settled_us=max([network.gst_us or 0, *(fault.settled_us for fault in faults)]),
    )
