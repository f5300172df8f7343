"""What given Byzantine nodes can do to the others.

The terms are those of Mazières, The Stellar Consensus Protocol (2015), section 4.
"""

from dataclasses import dataclass

from tclearn.consensus.quorums.analysis import (
    Deadline,
    UndecidedError,
    disjoint_quorums_despite,
    intact,
    is_dispensable,
    satisfiable,
)
from tclearn.crypto.keys.identity import NodeId

from .graph import TrustGraph


@dataclass(frozen=True, slots=True, kw_only=True)
class Intactness:
    """The nodes that stay safe and live despite some faulty ones, and what threatens the rest."""

    faulty: frozenset[NodeId]
    """The Byzantine nodes."""
    failed: frozenset[NodeId]
    """The crashed nodes, which are not Byzantine. They are in none of the other sets."""
    intact: frozenset[NodeId]
    """The nodes outside some dispensable set (DSet) that contains all faulty nodes."""
    befouled: frozenset[NodeId]
    """All other nodes, including the faulty ones."""
    is_dset: bool
    """Whether the befouled nodes are a DSet. They are if all quorums intersect (theorem 3)."""
    blocked: frozenset[NodeId]
    """The well-behaved nodes that have no quorum without faulty ones."""
    unsatisfiable: frozenset[NodeId]
    """The blocked nodes that have no quorum even with the faulty ones."""
    disjoint: tuple[frozenset[NodeId], frozenset[NodeId]] | None
    """Two sets of well-behaved nodes that can be made to decide differently, if any."""


def analyse_faulty(
    graph: TrustGraph,
    faulty: frozenset[NodeId],
    deadline: Deadline,
    failed: frozenset[NodeId] = frozenset(),
) -> Intactness | None:
    """Find the intact and the befouled nodes; None if the time limit was reached."""
    failed -= faulty  # a Byzantine node may crash too
    fbas = graph.fbas(without=failed)
    well_behaved = graph.fbas(without=failed | faulty)
    try:
        intact_nodes = intact(fbas, faulty, deadline)
        befouled = fbas.members - intact_nodes
        return Intactness(
            faulty=faulty,
            failed=failed,
            intact=intact_nodes,
            befouled=befouled,
            is_dset=is_dispensable(fbas, befouled, deadline),
            blocked=well_behaved.members - satisfiable(well_behaved).members,
            unsatisfiable=well_behaved.members - satisfiable(fbas).members,
            disjoint=disjoint_quorums_despite(fbas, faulty, deadline),
        )
    except UndecidedError:
        return None
