"""An epoch: new pairwise keys of the members, agreed on before they are used.

    candidate    {kind: epoch, number, since, slots, members, pairs, files}

Each pair of members shares a secret root, from which it derives one seed for each slot of the
epoch. The record holds a commitment to the seeds of every pair, in the order (1, 2), (1, 3), ...,
(2, 3), ... of the sorted members. A seed that a member reveals later must match this commitment.

Source: docs/spec/secure-aggregation.md; docs/spec/ledger-format.md.
"""

from dataclasses import dataclass
from typing import Annotated

from tclearn.crypto.digest import DIGEST_SIZE, Digest
from tclearn.crypto.keys.identity import NodeId

from ..codes import Code
from ..errors import Violation
from .protection import MEMBERS_MAX
from .scalars import Positive

SLOTS_MAX = 2**20
"""The maximum number of slots in an epoch."""
_PAIRS_MAX = MEMBERS_MAX * (MEMBERS_MAX - 1) // 2


@dataclass(frozen=True, slots=True)
class EpochCandidate:
    """The holders of new keys and their commitments, put to the vote."""

    number: Positive
    """The number of the epoch, from 1."""
    since: Positive
    """The first slot in which the keys are valid: the one after this block."""
    slot_count: Annotated[int, "slots", range(1, SLOTS_MAX + 1)]
    """The number of slots that have seeds."""
    members: Annotated[tuple[NodeId, ...], range(2, MEMBERS_MAX + 1)]
    """The members that hold keys, sorted; each pair shares a secret from which its mask seeds
    derive."""
    pairs: Annotated[bytes, range(DIGEST_SIZE, DIGEST_SIZE * _PAIRS_MAX + 1)]
    """The commitment of each pair, 32 bytes each."""
    files: Digest
    """The digest of the key that encrypts files."""

    def commitment(self, one: NodeId, other: NodeId) -> Digest:
        """The commitment to the seeds of a pair.

        Raises:
            Violation: ``BAD_EPOCH`` if they are not a pair of the epoch.
        """
        members = self.members
        if one == other or not {one, other} <= set(members):
            raise Violation(Code.BAD_EPOCH, "two members of the epoch", f"{one} and {other}")
        low, high = sorted((members.index(one), members.index(other)))
        # Count the pairs of all members before `low`, and then those of `low` before `high`.
        number = low * (2 * len(members) - low - 1) // 2 + high - low - 1
        return Digest(self.pairs[DIGEST_SIZE * number :][:DIGEST_SIZE])


def pair_count(members: int) -> int:
    """The number of pairs among some members."""
    return members * (members - 1) // 2
