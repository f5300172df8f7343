"""The genesis parameters for the peer review of data.

review      {reviewers, every, conflicts}      left out where nothing is reviewed
"""

from collections.abc import Mapping
from dataclasses import dataclass

from tclearn.crypto.keys.identity import NodeId

from .scalars import Positive


@dataclass(frozen=True, slots=True)
class ReviewRule:
    """Who looks at whose data, and how often."""

    reviewers: Positive
    """Members that look at one block of data."""
    every: Positive
    """Rounds for which a block serves: then its owner shows the next one."""
    conflicts: Mapping[NodeId, tuple[NodeId, ...]]
    """Who has an interest in whose data: neither of the two reviews those of the other."""

    def may_review(self, node: NodeId, owner: NodeId) -> bool:
        """Whether a member has no interest in somebody's data."""
        theirs = (*self.conflicts.get(owner, ()), owner)
        return node not in theirs and owner not in self.conflicts.get(node, ())
