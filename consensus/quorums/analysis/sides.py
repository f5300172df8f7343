"""Finds the two sides into which given Byzantine nodes can split a network.

In SCP a node announces its quorum set, so a Byzantine one can claim whichever suits it. That is
the same as deleting it (Mazières 2015, section 4). A protocol such as PBFT counts with the quorum
sets that were fixed in advance. A quorum must then satisfy the sets of its Byzantine members too,
so a fork may need more of them.
"""

from .deadline import Deadline, check, never
from .fbas import TrustStructure, closure, delete, lowest_bit
from .intersection import Pair, disjoint_masks
from .symmetry import find_symmetry_classes, prefix


def find_sides(trust: TrustStructure, byzantine: int, deadline: Deadline = never) -> Pair | None:
    """Two disjoint sets of honest nodes that each have a quorum with these nodes' help, or None.

    Raises:
        UndecidedError: The deadline expired.
    """
    pair = disjoint_masks(delete(trust, byzantine, byzantine), deadline)
    if pair is None or not _binds_liars(trust):
        return pair

    # A state has the nodes that each side may still use; those in both are undecided. The sides
    # that were found by deletion often work with fixed sets too, so they are tried first.
    honest = trust.members & ~byzantine
    parts = find_symmetry_classes(trust)
    stack = [(honest, honest), (honest & ~pair[1], honest & ~pair[0])]
    while stack:
        check(deadline)
        first, second = (closure(trust, side | byzantine) & honest for side in stack.pop())
        if not first or not second:
            continue
        if not first & second:
            return first, second
        node = lowest_bit(first & second)
        undecided = next(part for part in parts if part & node) & first & second
        for count in range(undecided.bit_count() + 1):
            take = prefix(undecided, count)
            stack.append((first & ~undecided | take, second & ~take))
    return None


def _binds_liars(trust: TrustStructure) -> bool:
    """Whether fixed quorum sets limit Byzantine nodes; a single set shared by all does not."""
    return trust.has_fixed_sets and any(owners != trust.members for _, owners in trust.demands)
