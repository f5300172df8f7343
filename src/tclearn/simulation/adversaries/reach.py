"""Works out whether a scenario's attackers are numerous enough to block quorums or fork the ledger.

The answers follow from the faults and quorum sets alone, without a simulation. Runs and studies use
them to explain why an attack did or did not succeed.
"""

from collections.abc import Iterable, Sequence, Set
from typing import Final

from tclearn.config.errors import SimulationError
from tclearn.config.faults import (
    Bias,
    Equivocate,
    Fault,
    Firewall,
    Mutate,
    Partition,
    PluginLie,
    Split,
    Twin,
    hospital_of,
    twin_of,
)
from tclearn.config.scenario import Scenario
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum
from tclearn.crypto.keys.identity import NodeId

from .expansion import expand_split, plan_split_by, usable_quorum_sets
from .fault_model import stopping_hospitals

FORK_NEEDS_PARTITION: Final = (
    "a fork also needs a divided network, with the attackers on both sides; replace their faults "
    "by 'split', or let a partition separate each twin (NAME/twin) from its hospital"
)
"""The advice that a study gives if its attackers failed to fork for lack of a partition."""


def tampers(fault: Fault) -> bool:
    """Whether a fault makes a hospital send consensus messages that no honest node would."""
    return fault.stage is not None or isinstance(fault, Twin)


def obstructs(fault: Fault) -> bool:
    """Whether a fault lies in a way that can keep a sound proposal from being accepted."""
    return tampers(fault) or (isinstance(fault, Bias) and fault.verdict == "reject")


def may_vary(faults: Iterable[Fault]) -> bool:
    """Whether a fault lies at random or by custom code, so that a retry may end differently."""
    return any(isinstance(fault, Mutate | PluginLie) for fault in faults)


def collect_hospitals(faults: Iterable[Fault]) -> frozenset[NodeId]:
    """The hospitals that have any of some faults."""
    return frozenset(hospital for fault in faults for hospital in fault.subjects)


def find_dependent(hospitals: Set[NodeId], quorum_sets: QuorumSets) -> frozenset[NodeId]:
    """Return the other members that cannot form a quorum without the given hospitals."""
    others = frozenset(quorum_sets) - hospitals
    return others - greatest_quorum(others, quorum_sets)


def meets_every_quorum(hospitals: Set[NodeId], quorum_sets: QuorumSets) -> bool:
    """Whether every quorum contains at least one of the given hospitals."""
    return not greatest_quorum(frozenset(quorum_sets) - hospitals, quorum_sets)


def control_quorums(
    hospitals: Set[NodeId], faults: Sequence[Fault], quorum_sets: QuorumSets
) -> bool:
    """Whether every quorum contains one of `hospitals`, or a hospital that stops for good."""
    return bool(hospitals) and meets_every_quorum(
        stopping_hospitals(faults) | hospitals, quorum_sets
    )


def can_fork(liars: Set[NodeId], scenario: Scenario) -> bool | None:
    """Whether liars could fork the others in a divided network; None if it is too hard to tell."""
    sets = usable_quorum_sets(scenario)
    deletion = scenario.protocol.announces_quorum_sets
    try:
        return plan_split_by(sets.keys() & liars, sets, deletion=deletion).possible
    except SimulationError:
        return None


def lacks_partition(scenario: Scenario) -> bool:
    """Whether there are enough equivocators and twins for a fork, but no partition that lets them.

    A fork needs a partition that separates enough of these hospitals from their twins.
    """
    faults = scenario.faults
    if scenario.notices or scenario.protocol.voters or is_plugin(scenario.protocol.name):
        return False  # the declared quorums may not be those that count
    liars = collect_hospitals(fault for fault in faults if _equivocates(fault))
    if not liars or any(isinstance(fault, Split) for fault in faults):
        return False

    cuts = [fault for fault in faults if isinstance(fault, Partition | Firewall)]
    divided = {liar for liar in liars if any(cut.affects(liar, twin_of(liar)) for cut in cuts)}
    if cuts and can_fork(divided, scenario):
        return False
    return bool(can_fork(liars, scenario))


def _equivocates(fault: Fault) -> bool:
    return isinstance(fault, Twin) or (isinstance(fault, Equivocate) and fault.what != "verdict")


def is_halted_by_split(scenario: Scenario) -> bool:
    """Whether the partition of a split, which never heals, leaves a side without a quorum."""
    if scenario.protocol.voters:
        return False  # it divides only a committee that has a quorum for each side
    sets = usable_quorum_sets(scenario)
    splits = (fault for fault in scenario.faults if isinstance(fault, Split))
    parts = (part for split in splits for part in expand_split(split, scenario))
    groups = (group for part in parts if isinstance(part, Partition) for group in part.groups)
    sides = (frozenset(sets).intersection(map(hospital_of, group)) for group in groups)
    return not all(greatest_quorum(side, sets) for side in sides)
