"""The genesis parameters for the peer review of data.

review      {reviewers, every, conflicts}      left out where nothing is reviewed
"""

from collections.abc import Mapping
from dataclasses import dataclass

from tclearn.crypto.keys.identity import NodeId

from .scalars import Positive


@dataclass(frozen=True, slots=True)
class ReviewRule:
    """The assignment and the frequency of data reviews."""

    reviewers: Positive
    """The number of members that review one block of data."""
    every: Positive
    """The number of rounds for which a reviewed data block counts, before its owner submits the
    next."""
    conflicts: Mapping[NodeId, tuple[NodeId, ...]]
    """Pairs of members with a conflict of interest; neither reviews the other's data."""

    def may_review(self, node: NodeId, owner: NodeId) -> bool:
        """Whether `node` may review `owner`'s data: they differ, and declared no conflict."""
        barred = (*self.conflicts.get(owner, ()), owner)
        return node not in barred and owner not in self.conflicts.get(node, ())
