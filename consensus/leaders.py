"""The round-robin rotation of leaders over slots and views.

A slot's leader proposes its candidate. *Excluded* nodes, which are convicted or quarantined, still
vote but are skipped in the rotation.
"""

from collections.abc import Collection, Iterable, Sequence
from functools import lru_cache

from tclearn.crypto.keys.identity import NodeId, natural_sort_key


def may_lead(nodes: Iterable[NodeId], excluded: Collection[NodeId]) -> Sequence[NodeId]:
    """The nodes that take turns as leader: all but the excluded ones, or all if none is left."""
    ordered = _in_turn(tuple(nodes))
    if not excluded:
        return ordered
    return tuple(node for node in ordered if node not in excluded) or ordered


def leader_of(slot: int, nodes: Iterable[NodeId]) -> NodeId:
    """The leader of a slot: the nodes take turns in the natural order of their names."""
    ordered = _in_turn(tuple(nodes))
    return ordered[(slot - 1) % len(ordered)]


@lru_cache(maxsize=64)
def _in_turn(nodes: tuple[NodeId, ...]) -> tuple[NodeId, ...]:
    """The nodes in natural name order. Cached: every node needs this in every slot and view."""
    return tuple(sorted(nodes, key=natural_sort_key))
