"""Checks revealed or reconstructed mask seeds against their commitments.

numpy is loaded when one is checked. Source: docs/spec/secure-aggregation.md, disputes.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from tclearn.crypto.digest import DIGEST_SIZE, Digest, sha256
from tclearn.crypto.errors import MaskingError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.prg import SEED_SIZE

from ..format.collection import OWN, SHARE_SIZE, Pledge
from ..format.epoch import EpochCandidate

if TYPE_CHECKING:
    from tclearn.crypto.masking import SeedOpening


def check_size(what: str, value: bytes, size: int) -> None:
    """Check the size of a revealed value.

    Matching its commitment is not enough. An attacker could commit to a value of the wrong size,
    which no evidence file could then hold.

    Raises:
        MaskingError: The value has the wrong size.
    """
    if len(value) != size:
        raise MaskingError(f"{what}: expected {size} bytes, found {len(value)}")


def check_pair_seed(
    epoch: EpochCandidate,
    pair: tuple[NodeId, NodeId],
    slot: int,
    seed: bytes,
    path: bytes,
) -> None:
    """Check a revealed pairwise mask seed against the pair's commitment in the key epoch.

    Args:
        epoch: The current keys.
        slot: The slot of the collection.
        path: The Merkle path from the seed to the commitment of the pair.

    Raises:
        MaskingError: The seed is not that of the pair.
        Violation: They are not a pair of the epoch.
    """
    from tclearn.crypto.masking import check_seed

    slot_in_epoch = slot - epoch.since + 1
    check_seed(_seed_opening(seed, path), slot_in_epoch, epoch.slot_count, epoch.commitment(*pair))
    check_size(f"seed of {' and '.join(pair)}", seed, SEED_SIZE)


def rebuild_dealt_seed(
    epoch: EpochCandidate,
    author: NodeId,
    slot: int,
    pledge: Pledge,
    number: int,
    shares: Mapping[NodeId, bytes],
) -> "SeedOpening":
    """Rebuild an author's mask seed from its secret shares, and check it against the pledge.

    Args:
        epoch: The current keys.
        slot: The slot of its update.
        number: The index of the seed: `OWN`, or one more than the position of its partner.
        shares: Enough shares to rebuild it, by holder, each checked against the pledge.

    Raises:
        MaskingError: The result is not the seed that the author pledged, which proves the author
            faulty.
    """
    from tclearn.crypto.masking import reconstruct_secret

    members = epoch.members
    seed = reconstruct_secret({members.index(holder): share for holder, share in shares.items()})
    if number == OWN:
        if sha256(seed) != pledge.own_seed:
            raise MaskingError(f"own seed of {author}: expected the committed one")
        return _seed_opening(seed, b"")
    partners = [member for member in members if member != author]
    # The pledge has one Merkle path for each partner, and all are equally long.
    size = len(pledge.paths) // len(partners)
    path = pledge.paths[size * (number - 1) :][:size]
    check_pair_seed(epoch, (author, partners[number - 1]), slot, seed, path)
    return _seed_opening(seed, path)


def _seed_opening(seed: bytes, path: bytes) -> "SeedOpening":
    from tclearn.crypto.masking import SeedOpening

    digests = [path[start : start + DIGEST_SIZE] for start in range(0, len(path), DIGEST_SIZE)]
    return SeedOpening(seed, tuple(map(Digest, digests)))


def check_share(
    members: Sequence[NodeId],
    author: NodeId,
    pledge: Pledge,
    holder: NodeId,
    number: int,
    share: bytes,
) -> None:
    """Check a revealed secret share against the digest in its dealer's pledge.

    Raises:
        MaskingError: The share is not the one that was dealt, or there is none.
    """
    from tclearn.crypto.masking import share_digest

    count = len(members)
    was_dealt = holder in members and number < count
    if not was_dealt or sha256(share) != share_digest(
        pledge.shares, count, members.index(holder), number
    ):
        raise MaskingError(f"share of {author} by {holder}: expected the one that was dealt")
    check_size(f"share of {author} by {holder}", share, SHARE_SIZE)
