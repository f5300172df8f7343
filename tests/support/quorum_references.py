"""The definition of a quorum, for tests that check the sets that a search returns."""

from collections.abc import Set

from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum
from tclearn.crypto.keys.identity import NodeId


def is_quorum(members: Set[NodeId], quorum_sets: QuorumSets) -> bool:
    """Whether ``members`` is itself a quorum: non-empty, a slice of each member inside it."""
    return bool(members) and greatest_quorum(members, quorum_sets) == frozenset(members)
