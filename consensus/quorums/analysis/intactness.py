"""Intact nodes and dispensable sets, for given faulty nodes.

After Mazières, The Stellar Consensus Protocol (2015), sections 4 and 5. A set is *dispensable* (a
DSet) when the network enjoys quorum intersection despite it and has a quorum without it. A node is
*intact* when some dispensable set contains every faulty node but not this one.
"""

from collections.abc import Iterable, Iterator

from tclearn.crypto.keys.identity import NodeId

from .deadline import Deadline, check, never
from .fbas import Fbas, TrustStructure, closure
from .sides import find_sides


def intact(fbas: Fbas, faulty: Iterable[NodeId], deadline: Deadline = never) -> frozenset[NodeId]:
    """The nodes that stay safe and live, whatever the faulty nodes do.

    Raises:
        QuorumSetError: A faulty node is not in the network.
        UndecidedError: The deadline expired.
    """
    intact_nodes = 0
    for quorum in _safe_quorums(fbas.trust, fbas.mask(faulty), deadline):
        intact_nodes |= quorum
    return fbas.names(intact_nodes)


def is_dispensable(fbas: Fbas, nodes: Iterable[NodeId], deadline: Deadline = never) -> bool:
    """Whether a set is a DSet: quorum intersection and quorum availability despite it.

    Raises:
        QuorumSetError: One of the nodes is not in the network.
        UndecidedError: The deadline expired.
    """
    trust = fbas.trust
    deleted = fbas.mask(nodes)
    rest = trust.members & ~deleted
    if closure(trust, rest) != rest:
        return False  # the other nodes are not a quorum
    return disjoint_quorums_despite(fbas, fbas.names(deleted), deadline) is None


def disjoint_quorums_despite(
    fbas: Fbas, faulty: Iterable[NodeId], deadline: Deadline = never
) -> tuple[frozenset[NodeId], frozenset[NodeId]] | None:
    """The honest nodes of two quorums that share only faulty ones; None if there are none.

    Raises:
        QuorumSetError: A faulty node is not in the network.
        UndecidedError: The deadline expired.
    """
    pair = find_sides(fbas.trust, fbas.mask(faulty), deadline)
    return None if pair is None else (fbas.names(pair[0]), fbas.names(pair[1]))


def _safe_quorums(trust: TrustStructure, faulty: int, deadline: Deadline) -> Iterator[int]:
    """The greatest quorums of well-behaved nodes that stay safe if all others are Byzantine.

    The search starts from the greatest quorum without faulty nodes. If the other nodes can split
    this pool into two disjoint quorums, no safe quorum meets both, because it would be split too.
    The search therefore goes on twice, each time without one of the two. It may also yield a safe
    quorum that lies inside another.
    """
    pools = [closure(trust, trust.members & ~faulty)]
    seen: set[int] = set()
    while pools:
        check(deadline)
        pool = pools.pop()
        if not pool or pool in seen:
            continue
        seen.add(pool)
        pair = find_sides(trust, trust.members & ~pool, deadline)
        if pair is None:
            yield pool
        else:
            pools.extend(closure(trust, pool & ~quorum) for quorum in pair)
