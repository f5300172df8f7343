"""Compares the attackers of a run with the number that its coalition tolerates.

If there are too many, no setting can help, and `advice` says so instead of suggesting one. *Liars*
break the consensus protocol, whereas poisoners follow it and only send harmful updates.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from tclearn.config.faults import Fault, Poison
from tclearn.config.schema.quorum_sets import declared_quorum_sets
from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.selection import count_faulty
from tclearn.simulation.adversaries.fault_model import faulty_hospitals, stopping_hospitals
from tclearn.simulation.adversaries.reach import (
    collect_hospitals,
    control_quorums,
    meets_every_quorum,
    obstructs,
    tampers,
)
from tclearn.simulation.coalition.monitor.decisions import find_befouled
from tclearn.simulation.engine.findings import Ending
from tclearn.simulation.runs.reading.results import RunResult, find_chain

from ..chain.fork import list_names
from .accounts_part import expand_acted_faults


@dataclass(frozen=True, slots=True, kw_only=True)
class Excess:
    """Attackers that are too many for the quorums, or for the defences of the model."""

    attackers: frozenset[NodeId]
    """The liars and poisoners whose faults have acted."""
    member_count: int
    """The number of members, with the attackers."""
    is_in_every_quorum: bool
    """Whether every quorum needs a liar."""
    befouled: frozenset[str]
    """The stuck hospitals that are befouled (not intact, in SCP's terms) although they have an
    honest quorum. It is empty if `is_in_every_quorum`. If neither applies, only the model's
    defences are exceeded."""
    stopped: frozenset[NodeId]
    """The other members that have crashed or fallen silent for good."""
    can_halt: bool
    """Whether every running quorum needs an attacker that obstructs the round in which the run
    stopped."""


def find_excess(run: RunResult) -> Excess | None:
    """The attackers of a run, if they are too many."""
    faults = expand_acted_faults(run)
    attacks = [fault for fault in faults if fault.lies or isinstance(fault, Poison)]
    if not attacks:
        return None
    sets = find_last_quorum_sets(run)
    attackers = collect_hospitals(attacks).intersection(sets)
    last_round = (run.facts.accepted or 0) + (run.facts.rejected or 0) + 1
    in_force = (fault for fault in attacks if fault.active(last_round))
    obstructors = collect_hospitals(filter(obstructs, in_force))
    can_halt = control_quorums(obstructors, faults, sets)
    # A hospital that only poisons follows the protocol, so a quorum may need it.
    liars = collect_hospitals(fault for fault in attacks if fault.lies)
    is_in_every_quorum = can_halt or meets_every_quorum(liars, sets)
    befouled = frozenset() if is_in_every_quorum else _find_stuck_befouled(run, faults, sets)
    is_few = len(attackers) <= count_faulty(None, len(sets))
    if is_few and not is_in_every_quorum and not befouled:
        return None
    return Excess(
        attackers=attackers,
        member_count=len(sets),
        is_in_every_quorum=is_in_every_quorum,
        befouled=befouled,
        stopped=stopping_hospitals(faults).intersection(sets) - attackers,
        can_halt=can_halt,
    )


def _find_stuck_befouled(
    run: RunResult, faults: Sequence[Fault], sets: QuorumSets
) -> frozenset[str]:
    """In a stalled run, find the slowest befouled hospitals that have an all-honest quorum."""
    accounts = run.facts.accounts
    if run.status != Ending.STALLED or accounts is None or not any(map(tampers, faults)):
        return frozenset()
    correct = sets.keys() - faulty_hospitals(faults)
    heights = {name: accounts.hospitals[name].height for name in greatest_quorum(correct, sets)}
    last = (name for name, height in heights.items() if height == min(heights.values()))
    return frozenset(find_befouled(sets, correct).intersection(last))


def describe_excess(excess: Excess, *, has_fork: bool = False) -> str:
    """Say which hospitals are faulty, and which bound they exceed.

    The bound is left out after a fork, which it does not explain.
    """
    faulty = excess.attackers
    bound = "its defences assume fewer than a third"
    if excess.befouled:
        bound = (
            "the protocol guarantees progress only for intact hospitals, and thus not for"
            f" {list_names(excess.befouled)}; 'tclearn quorums --faulty' shows who stays intact"
        )
    if excess.is_in_every_quorum:
        faulty |= excess.stopped
        bound = "every quorum needs one of them"
    if excess.can_halt:
        bound += ", so they can keep any proposal from being accepted"
    finding = (
        f"the faults of {list_names(faulty)} ({len(faulty)} of {excess.member_count} hospitals) "
        "are more than this coalition tolerates"
    )
    return finding if has_fork else f"{finding}: {bound}"


def find_last_quorum_sets(run: RunResult) -> QuorumSets:
    """The members' quorum sets when the run stopped; notices may have changed the founders'."""
    chain = find_chain(run) if run.scenario.notices else None
    if chain is None or chain.state is None:
        return declared_quorum_sets(run.scenario.protocol, run.scenario.founders)
    return chain.state.members.quorum_sets
