"""Finds the fewest silent hospitals that leave one honest hospital without a quorum.

Stranded hospitals can strand further ones, but the first is blocked by the silent ones alone. A
smallest set that strands anybody is therefore a smallest v-blocking set (Mazières 2015, section 5).
"""

from collections.abc import Sequence
from itertools import chain

from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets
from tclearn.crypto.keys.identity import NodeId


def find_stranding_set(sets: QuorumSets) -> tuple[NodeId, ...] | None:
    """A smallest set without which another hospital has no quorum; None if nobody needs others.

    A hospital that is named, but has no quorum set, is down already.
    """
    blocking = (_find_blocking_set(quorum_set, owner, sets) for owner, quorum_set in sets.items())
    smallest = min(filter(None, blocking), key=len, default=None)
    return (
        None if smallest is None else tuple(hospital for hospital in sets if hospital in smallest)
    )


def _find_blocking_set(
    quorum_set: QuorumSet, owner: NodeId, sets: QuorumSets
) -> Sequence[NodeId] | None:
    """A smallest set of others that hits every slice; None if the owner alone is a slice."""
    # A quorum set names each hospital once, so its entries are blocked independently.
    singles = [
        (validator,) if validator in sets else ()
        for validator in quorum_set.validators
        if validator != owner
    ]
    inner = [_find_blocking_set(inner_set, owner, sets) for inner_set in quorum_set.inner_sets]
    entries = sorted([*singles, *(entry for entry in inner if entry is not None)], key=len)
    needed = quorum_set.entry_count - quorum_set.threshold + 1
    return None if len(entries) < needed else tuple(chain(*entries[:needed]))
