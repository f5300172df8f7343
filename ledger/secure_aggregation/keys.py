"""A hospital's secret keys for one epoch of secure aggregation.

A *root* is a secret from which one mask seed is derived for each slot. The hospital shares one root
with each other member, and has a private one for its self mask. All members also share a key that
encrypts files.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Annotated

from tclearn.crypto.digest import DIGEST_SIZE
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import SeedOpening, derive_secret, open_seed, slot_seeds

from ..format.protection import MEMBERS_MAX
from ..format.scalars import Positive

_SLOT_LABEL = "tclearn/mask-own-seed/v1"
_DEALING_LABEL = "tclearn/mask-dealing/v1"

Secret = Annotated[bytes, range(DIGEST_SIZE, DIGEST_SIZE + 1)]
"""32 secret bytes."""


@dataclass(frozen=True, slots=True)
class EpochKeys:
    """The keys of one hospital in one epoch. Secret."""

    node: NodeId
    """The hospital."""
    since: Positive
    """The first slot for which the keys are valid."""
    slot_count: Positive
    """The number of slots for which the keys are valid."""
    own: Secret = field(repr=False)
    """The secret root from which this hospital's own seed of each slot derives."""
    pairs: Annotated[Mapping[NodeId, Secret], range(1, MEMBERS_MAX)] = field(repr=False)
    """By partner, the secret root from which the seeds of their common masks derive."""
    files: Secret = field(repr=False)
    """The key with which the members of the epoch encrypt files."""

    def own_seed(self, slot: int) -> bytes:
        """The seed of this hospital's own mask in a slot; it can be derived again after a crash."""
        return derive_secret(self.own, _SLOT_LABEL, slot)

    def dealing_seed(self, slot: int) -> bytes:
        """The randomness with which this hospital splits its seeds of a slot into shares."""
        return derive_secret(self.own, _DEALING_LABEL, slot)

    def pair_seeds(self, slot: int) -> Mapping[NodeId, bytes]:
        """By partner, the seed that it shares with this hospital in a slot."""
        number = slot - self.since
        return {
            partner: slot_seeds(root, self.slot_count)[number]
            for partner, root in self.pairs.items()
        }

    def opening(self, partner: NodeId, slot: int) -> SeedOpening:
        """The mask seed shared with a partner, with the Merkle path that proves it."""
        return open_seed(self.pairs[partner], slot - self.since + 1, self.slot_count)
