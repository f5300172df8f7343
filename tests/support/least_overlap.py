"""By brute force: the fewest nodes that a fork convicts, and the fewest that can cause one."""

from itertools import combinations_with_replacement
from typing import NamedTuple

from tclearn.consensus.errors import QuorumSetError
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets, SliceMask, greatest_quorum_mask
from tclearn.consensus.quorums.sets import QuorumSets

OVERLAP_NODES_MAX = 16
"""The largest network in which `least_overlap` tries every set; flat networks may have any size."""


class Overlap(NamedTuple):
    """The fewest nodes that a fork convicts, and the fewest that can cause one."""

    forensic: int | None
    """min |U1 ∩ U2| over pairs of quorums: a lower bound on the convicted; None without a quorum.
    """
    attack: int | None
    """The size of the smallest splitting set, with deletion (Mazières); None if there is none."""


def least_overlap(quorum_sets: QuorumSets) -> Overlap:
    """The fewest nodes that two quorums share, and the fewest that can cause a fork.

    If all nodes declare T of all n, both are 2T - n. Otherwise every set is tried. For large
    networks, `consensus.quorums.analysis` finds the size of the smallest splitting set.

    Raises:
        QuorumSetError: When a network that is not flat has more than `OVERLAP_NODES_MAX` nodes.
    """
    trust = CompiledQuorumSets(quorum_sets)
    everyone = (1 << len(trust.nodes)) - 1
    masks = set(trust.masks.values())
    if len(masks) == 1:
        (common,) = masks
        is_flat = not common.inner_sets and common.validators == everyone
        if is_flat:
            least = max(0, 2 * common.threshold - len(trust.nodes))
            if common.threshold == len(trust.nodes):
                # Every quorum has all honest nodes, so no two of them can decide differently.
                return Overlap(least, None)
            return Overlap(least, least)
    if len(trust.nodes) > OVERLAP_NODES_MAX:
        raise QuorumSetError(
            f"expected at most {OVERLAP_NODES_MAX} nodes, found {len(trust.nodes)}"
        )
    quorums = _minimal_quorums(trust, everyone)
    pairs = combinations_with_replacement(quorums, 2)
    forensic = min(((quorum & other).bit_count() for quorum, other in pairs), default=None)
    return Overlap(forensic, _least_splitting(trust, everyone))


def _minimal_quorums(trust: CompiledQuorumSets, everyone: int) -> list[int]:
    """Every quorum that contains no smaller one."""
    quorums: list[int] = []
    for members in sorted(range(1, everyone + 1), key=int.bit_count):
        contains_one = any(quorum & members == quorum for quorum in quorums)
        if not contains_one and greatest_quorum_mask(members, trust.claims) == members:
            quorums.append(members)
    return quorums


def _least_splitting(trust: CompiledQuorumSets, everyone: int) -> int | None:
    """The size of the smallest set whose deletion leaves two disjoint quorums."""
    for liars in sorted(range(everyone + 1), key=int.bit_count):
        if _splits(trust, everyone, liars):
            return liars.bit_count()
    return None


def _splits(trust: CompiledQuorumSets, everyone: int, liars: int) -> bool:
    """Whether two disjoint quorums remain if the liars satisfy every node."""
    claims = [(mask, nodes & ~liars) for mask, nodes in trust.claims]
    # A liar joins any quorum, whatever quorum set it has declared.
    always_satisfied = SliceMask(threshold=0, validators=0, inner_sets=(), blocking=1)
    claims.append((always_satisfied, liars))
    rest = everyone & ~liars
    part = rest
    while part:  # every subset of the rest
        if greatest_quorum_mask(part | liars, claims) & rest == part:
            other = rest & ~part
            if greatest_quorum_mask(other | liars, claims) & rest:
                return True
        part = (part - 1) & rest
    return False
