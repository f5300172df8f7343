"""Finds quorums whose certificate some node would refuse, as it contains none of its slices.

A certificate convinces a node only if its quorum contains a slice of that node. Under one common
quorum set every quorum does. It suffices to try the minimal quorums, one of each orbit.
"""

from typing import NamedTuple

from tclearn.crypto.keys.identity import NodeId

from .deadline import Deadline, never
from .fbas import Fbas, closure, is_satisfied, restrict
from .quorums import Classes, minimal_quorum_masks


class Unconvinced(NamedTuple):
    """A quorum, and the nodes of which it contains no slice."""

    quorum: frozenset[NodeId]
    nodes: frozenset[NodeId]


def find_unconvinced(fbas: Fbas, deadline: Deadline = never) -> Unconvinced | None:
    """Find a quorum that does not convince a member of another quorum; None if there is none.

    Raises:
        UndecidedError: The deadline expired.
    """
    trust = restrict(fbas.trust, closure(fbas.trust, fbas.trust.members))
    if len(trust.demands) <= 1:
        return None
    for quorum in minimal_quorum_masks(trust, Classes.of(trust), deadline):
        nodes = 0
        for level, owners in trust.demands:
            if not is_satisfied(level, quorum):
                nodes |= owners
        if nodes:
            return Unconvinced(fbas.names(quorum), fbas.names(nodes))
    return None
