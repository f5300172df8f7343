"""The messages that unmask a collection, and its files on the ledger."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import SeedOpening

from ..format.collection import Answer
from ..format.norm import decode_proof_file
from ..wire import Checks, Disclosure, Purpose, WireMessage


@dataclass(frozen=True, slots=True)
class CollectionFiles:
    """The off-chain files of a collection."""

    masked: bytes = field(repr=False)
    """The masked sum."""
    proofs: Mapping[NodeId, bytes] = field(repr=False)
    """The proof file of each author."""
    pledges: Mapping[NodeId, bytes] = field(repr=False)
    """The pledge of each author."""

    @property
    def commitments(self) -> list[bytes]:
        """The commitments of the authors, in their order."""
        return [decode_proof_file(self.proofs[author]).commitment for author in sorted(self.proofs)]


@dataclass(frozen=True, slots=True)
class DisputeVectors:
    """The vectors that an author reveals in a dispute."""

    payload: bytes = field(repr=False)
    """The masked vector that the author submitted to the leader."""
    response: bytes = field(repr=False)
    """The random vector y that hides the update in the norm proof, itself masked."""


@dataclass(frozen=True, slots=True)
class SeedMessage(WireMessage):
    """Reveals seeds, shares or masked vectors. It is unsigned: each value has a commitment.

    They are revealed only for a collection that is on the sender's ledger.
    """

    slot: int
    """The open slot: the one after the collection."""
    author: NodeId
    """The hospital that revealed the values; others may forward them."""
    own_seed: bytes = b""
    """The seed of the author's self mask; empty if the message reveals only other values."""
    pairs: tuple[tuple[NodeId, SeedOpening], ...] = ()
    """By partner, the seed that the author shares with it."""
    shares: tuple[tuple[NodeId, int, bytes], ...] = ()
    """The author's shares of unresponsive authors' seeds, each as (dealer, seed index, share)."""
    vectors: DisputeVectors | None = None
    """The author's masked update, revealed once all authors have answered about their masks."""

    purpose = Purpose.OPENING
    discloses = Disclosure.SEEDS

    @property
    def size_bytes(self) -> int:
        """The size on the wire, in bytes, counting each name and number as one digest."""
        pairs = sum(2 + len(opening.path) for _, opening in self.pairs)
        revealed = self.vectors
        vectors = 0 if revealed is None else len(revealed.payload) + len(revealed.response)
        return 64 + len(self.own_seed) + 32 * pairs + 72 * len(self.shares) + vectors

    def checks(self, height: int) -> Checks:
        """The receiver verifies no signature or proof, because the message has none."""
        return Checks()


@dataclass(frozen=True, slots=True)
class AnswerMessage(WireMessage):
    """An author's claims about its masks, after a sum could not be recovered."""

    slot: int
    """The open slot: the one after the collection."""
    answer: Answer
    """The author's claims in the dispute."""
    signature: bytes
    """The author's signature over the answer."""

    purpose = Purpose.OPENING
    discloses = Disclosure.NOTHING

    @property
    def author(self) -> NodeId:
        """The signer of the answer."""
        return self.answer.node

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire."""
        # A claim is a name, which counts as a digest, and four values of 4 bytes.
        claims = 48 * (len(self.answer.own) + len(self.answer.others))
        return 64 + claims + len(self.signature)
