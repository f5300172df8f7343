"""Tracks an *open* collection: a recorded set of masked updates whose model is still to come."""

from dataclasses import dataclass
from typing import Final

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from .block import Core, RecordType
from .collection import CollectionCandidate

OPEN_SLOTS_MAX: Final = 2
"""The number of slots after a collection in which its model may be proposed."""


@dataclass(frozen=True, slots=True)
class OpenCollection:
    """A collection that is awaiting its model."""

    slot: int
    value: Digest
    """The core hash of the collection's block."""
    parent: Digest
    """The core hash of the block before the collection."""
    proposer: NodeId
    """The node that is responsible for the masked sum."""
    candidate: CollectionCandidate
    """The content of the collection's block."""


def open_collection_after(
    before: OpenCollection | None, core: Core, value: Digest
) -> OpenCollection | None:
    """Return the collection of masked updates that still awaits its model after a block.

    Any following block closes a collection, except one slot without a candidate. That slot's leader
    may have been down, so the next one may put the same sum to the vote.

    Args:
        before: The collection that was open before.
        core: The core of the new block.
        value: The hash of that core.
    """
    body = core.body
    proposer = core.proposer
    if before is not None and body is None and core.slot < before.slot + OPEN_SLOTS_MAX:
        return before
    if core.type is not RecordType.COLLECTED or proposer is None:
        return None
    if not isinstance(body, CollectionCandidate):
        return None
    return OpenCollection(core.slot, value, core.prev, proposer, body)
