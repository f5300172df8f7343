"""A *collection*: the set of masked updates that count in a round, agreed on before unmasking.

    candidate    {kind: collection, base, epoch, updates, masked, direction}
    pledge       each author's commitment to its masks and shares, fixed before its norm proof
    masked sum   uint32 little endian: the sum of what the authors submitted

An entry's `update` is the SHA-256 of the author's pledge. Its norm proof is bound to it, and its
signature covers it. Single masked updates are in no file of a run.

If the sum cannot be recovered, every author signs an answer: a random linear checksum of its
masks (`crypto.masking`). Source: docs/spec/secure-aggregation.md; docs/spec/ledger-format.md.
"""

from dataclasses import dataclass
from functools import lru_cache
from typing import Annotated, Final

from tclearn.crypto.digest import DIGEST_SIZE, Digest, sha256
from tclearn.crypto.encoding import Value, decode, encode
from tclearn.crypto.errors import EncodingError
from tclearn.crypto.keys.identity import NodeId

from ..codes import Code
from ..errors import Violation
from .candidate import UpdateEntry
from .codec import codec
from .protection import MEMBERS_MAX

ANSWER_LABEL = "tclearn/opening-answer/v1"
"""Domain label and FIPS 204 context of an answer's signature."""
VALUES_SIZE = 16
"""The size of a checksum of a mask, in bytes: four residues, uint32 little endian."""
PLEDGE_SIZE_MAX = 2**20
"""The maximum size of a pledge, in bytes. With 64 members, a pledge takes about a quarter of
this."""
OWN: Final = 0
"""The index of the seed of an author's self mask. Its pairwise seeds follow, sorted by partner."""
SHARE_SIZE: Final = 33
"""Bytes of a share."""
_TAG_SIZE = 16
_SECRETS_MAX = MEMBERS_MAX
_PATH_MAX = 32


@dataclass(frozen=True, slots=True)
class CollectionCandidate:
    """The masked updates that count in a round, put to the vote."""

    base: Digest
    """Tensor digest of the model that was trained further."""
    epoch: Digest
    """The digest of the `EpochCandidate` whose keys mask the updates."""
    updates: tuple[Annotated[UpdateEntry, list], ...]
    """The updates whose sum is to be recovered, sorted by author."""
    masked: Digest
    """The SHA-256 of the file with the masked sum. The proposer is accountable for that sum."""
    direction: Digest | None = None
    """The SHA-256 of the reference vector that the updates are proven not to oppose, during a
    search for a poisoner; None if no such proof is required."""

    @property
    def entries(self) -> tuple[UpdateEntry, ...]:
        """All updates of the collection; unlike a `ModelCandidate`, it leaves none out."""
        return self.updates


@dataclass(frozen=True, slots=True)
class Pledge:
    """An author's commitment to the masking of one update, made before its proof."""

    payload: Digest
    """The SHA-256 of the masked vector that the author submits."""
    own_seed: Digest
    """The SHA-256 of the seed of the author's self mask."""
    shares: Annotated[bytes, range(DIGEST_SIZE, DIGEST_SIZE * MEMBERS_MAX * _SECRETS_MAX + 1)]
    """The SHA-256 of each share of the author's seeds, concatenated holder by holder. A holder's
    share of the own seed comes first, and those of the pairwise seeds follow, sorted by partner."""
    paths: Annotated[bytes, range(DIGEST_SIZE * _PATH_MAX * MEMBERS_MAX)]
    """The Merkle path from each pairwise seed to the commitment of its pair in the epoch. The paths
    are equally long, sorted by partner and concatenated."""
    packets: tuple[
        tuple[NodeId, Annotated[bytes, range(1, SHARE_SIZE * _SECRETS_MAX + _TAG_SIZE + 1)]], ...
    ]
    """By other member, its secret shares of the author's seeds, encrypted to that member."""


_Values = Annotated[bytes, range(VALUES_SIZE, VALUES_SIZE + 1)]


@dataclass(frozen=True, slots=True)
class Answer:
    """An author's checksums of its masks, sent in the dispute over a sum that failed to unmask."""

    collection: Digest
    """Core hash of the collection."""
    node: NodeId
    """The answering author."""
    own: tuple[tuple[NodeId, _Values], ...]
    """By partner, this author's checksum of the mask that the two share."""
    others: tuple[tuple[NodeId, _Values], ...]
    """By other author, that author's checksum of the mask that it shares with this one."""


_PLEDGE = codec(Pledge)


def encode_pledge(pledge: Pledge) -> bytes:
    """The content of the file of a pledge."""
    return encode(_PLEDGE.write(pledge))


@lru_cache(maxsize=32)  # every hospital of a run reads every pledge of a round
def decode_pledge(content: bytes) -> Pledge:
    """Read the content of the file of a pledge.

    Raises:
        Violation: ``BAD_PLEDGE``.
    """
    try:
        return _PLEDGE.read(decode(content, size_max=PLEDGE_SIZE_MAX))
    except (EncodingError, Violation) as error:
        raise Violation(Code.BAD_PLEDGE, "the commitment of an author", str(error)) from None


def check_pledge(entry: UpdateEntry, content: bytes, members: tuple[NodeId, ...]) -> Pledge:
    """Check that a file is the pledge that an author signed, with a packet for every other member.

    Args:
        entry: The update that the author signed.
        content: The file.
        members: The members of the epoch, sorted.

    Raises:
        Violation: ``BAD_PLEDGE``.
    """
    actual = sha256(content)
    if actual != entry.update:
        raise Violation(Code.BAD_PLEDGE, f"the commitment {entry.update.hex()}", actual.hex())
    pledge = decode_pledge(content)
    holders = tuple(holder for holder, _ in pledge.packets)
    others = tuple(member for member in members if member != entry.author)
    count = len(members)
    if entry.author not in members:
        expected = f"one of {', '.join(members) or 'nobody'}, who have keys"
        raise Violation(Code.BAD_PLEDGE, expected, entry.author)
    if holders != others or len(pledge.shares) != DIGEST_SIZE * count * count:
        expected = f"a packet and {count} digests of shares for each member"
        raise Violation(Code.BAD_PLEDGE, expected, f"packets for {', '.join(holders) or 'nobody'}")
    return pledge


def answer_fields(answer: Answer, launch_id: Digest) -> list[Value]:
    """The fields of an answer that its author signs, under `ANSWER_LABEL`."""
    own: list[Value] = [[name, values] for name, values in answer.own]
    others: list[Value] = [[name, values] for name, values in answer.others]
    return [launch_id, answer.collection, answer.node, own, others]
