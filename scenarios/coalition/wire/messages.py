"""What hospitals send each other, with the sizes that count on the wire.

A message is a value; its size is that of its real bytes: the encoded statement, its signature, and
the model or update that travels with it.
"""

from dataclasses import dataclass
from typing import ClassVar

from tclearn.consensus.statements import Statement, ViewChange, kind_of, signing_fields
from tclearn.crypto.digest import Digest
from tclearn.crypto.encoding import encode
from tclearn.crypto.keys.envelope import Signed
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.block import Core, core_value
from tclearn.ledger.format.body import CANDIDATE, Candidate
from tclearn.ledger.format.candidate import UpdateEntry
from tclearn.ledger.format.checkpoint import (
    Checkpoint,
    Cosignature,
)
from tclearn.ledger.format.notice import Notice
from tclearn.ledger.format.seal import NodeSeal

from ...runtime.trace import Word

BLOCKS_MAX = 32
"""Blocks in one answer to who is behind."""


@dataclass(frozen=True, slots=True)
class Draft:
    """What a proposal is about: enough for a receiver to rebuild both values it names."""

    core: Core
    """The block if the candidate is accepted."""
    candidate: Candidate
    """The candidate, as it stands in the core's body."""
    file: bytes
    """The candidate's weights; empty when it is not a model."""
    attestations: tuple[NodeSeal, ...]
    """The signatures of the authors of what the candidate says."""
    proofs: tuple[bytes, ...] = ()
    """The proof file of each update; empty where nothing is proven."""
    total: bytes = b""
    """The file that opens the sum of the commitments; empty where nothing is proven. Of a
    collection the masked sum."""
    pledges: tuple[bytes, ...] = ()
    """The pledge of each author; empty where updates are not hidden."""
    handed_in: "tuple[UpdateMessage, ...]" = ()
    """Every update of the round, combined or left out, sorted by author, where single ones are
    judged: everybody combines them again."""

    @property
    def files(self) -> tuple[bytes, ...]:
        """What goes with the block, each once."""
        named = (self.file, self.total, *self.proofs, *self.pledges)
        return tuple(dict.fromkeys(file for file in named if file))


@dataclass(frozen=True, slots=True)
class StatementMessage:
    """A signed statement of the consensus protocol."""

    signed: Signed[Statement]
    """The statement, its author and the signature."""
    draft: Draft | None
    """Travels with a `Proposal` of its own; who hears of one in support of others asks for it."""
    size_bytes: int
    """Bytes on the wire."""
    supporting: tuple[Signed[Statement], ...] = ()
    """Statements of others that the receiver is to take in first: what this one rests on."""
    again: bool = False
    """Whether it was sent before: its sender waits, and may have missed the decision."""

    @property
    def slot(self) -> int:
        """The slot it belongs to."""
        return self.signed.statement.slot

    @property
    def author(self) -> NodeId:
        """Who signed it."""
        return self.signed.node

    @property
    def waiting(self) -> bool:
        """Whether its sender waits for the decision of the slot."""
        return self.again or isinstance(self.signed.statement, ViewChange)


@dataclass(frozen=True, slots=True)
class UpdateMessage:
    """A hospital's contribution to the round, for the slot's leader."""

    slot: int
    """The round."""
    base: Digest
    """Tensor digest of the model it was trained from."""
    entry: UpdateEntry
    """Author, digest and sample count."""
    delta: bytes
    """The update: float32, little endian; empty where the payload says it."""
    signature: bytes
    """The author's, over ``tclearn/update/v1``."""
    proof: bytes = b""
    """The proof file; empty where nothing is proven."""
    payload: bytes = b""
    """What opens the commitment, and so the update, for the leader alone: a total file of one. Of a
    hidden update the same under masks, which nobody can open."""
    pledge: bytes = b""
    """The file of the author's pledge; empty where updates are not hidden."""
    payload_signature: bytes = b""
    """The author's over an encrypted payload, for those who open the sum; else empty."""

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire: digests and integers beside the update and its signatures."""
        proven = len(self.proof) + len(self.payload) + len(self.pledge)
        signed = len(self.signature) + len(self.payload_signature)
        return len(self.delta) + signed + 2 * len(self.base) + 32 + proven

    @property
    def author(self) -> NodeId:
        """Who signed it."""
        return self.entry.author

    waiting: ClassVar[bool] = False


@dataclass(frozen=True, slots=True)
class DraftRequest:
    """A hospital heard of a proposal from others and asks what it is about. Not signed: it asks."""

    slot: int
    """The open slot."""
    value: Digest
    """The value decided if the proposal is accepted."""

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire."""
        return len(self.value) + 16

    waiting: ClassVar[bool] = False


@dataclass(frozen=True, slots=True)
class NoticeMessage:
    """A hospital asks the leader of a slot to put a notice to the vote there."""

    turn: int
    """The slot that it is signed for."""
    notice: Notice
    """What it says."""
    seal: NodeSeal
    """Its signature."""

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire: the encoded notice and its signature."""
        return len(encode(CANDIDATE.write(self.notice))) + len(self.seal.signature) + 16

    slot: ClassVar[None] = None
    waiting: ClassVar[bool] = False


@dataclass(frozen=True, slots=True)
class MissedAnswer:
    """What the asker missed. Nothing of it is believed: every block is checked as an audit does."""

    node: NodeId
    """Who answers."""
    height: int
    """The height of its replica."""
    blocks: tuple[tuple[bytes, tuple[bytes, ...]], ...]
    """Payloads of blocks that follow each other, each with the files that it names; without them
    for who is no member, where models are for members alone."""
    statements: tuple["StatementMessage", ...]
    """What it said itself in the slot that is open for it, and what its leader proposed."""
    model: bytes = b""
    """The file of the model in force, for who has become a member and had none; else empty."""

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire."""
        blocks = sum(len(payload) + sum(map(len, files)) for payload, files in self.blocks)
        return 16 + len(self.model) + blocks + sum(each.size_bytes for each in self.statements)

    slot: ClassVar[None] = None
    waiting: ClassVar[bool] = False


def statement_message(
    signed: Signed[Statement],
    draft: Draft | None,
    chain_id: Digest,
    quorum_set: Digest,
    supporting: tuple[Signed[Statement], ...] = (),
    *,
    again: bool = False,
) -> StatementMessage:
    """Wrap a signed statement, measuring it once for all receivers."""
    size = sum(
        len(encode(signing_fields(each.statement, chain_id, each.node, quorum_set)[1]))
        + len(each.signature)
        for each in (signed, *supporting)
    )
    if draft is not None:
        seals = sum(len(seal.signature) + len(seal.node) for seal in draft.attestations)
        size += len(encode(core_value(draft.core))) + sum(map(len, draft.files)) + seals
        size += sum(each.size_bytes for each in draft.handed_in)
    return StatementMessage(signed, draft, size, supporting, again)


def describe(message: StatementMessage | UpdateMessage) -> dict[str, Word]:
    """Kind, author and slot of a message, for the trace."""
    kind = "update"
    if isinstance(message, StatementMessage):
        kind = kind_of(message.signed.statement)
    return {"kind": kind, "by": message.author, "slot": message.slot}


@dataclass(frozen=True, slots=True)
class HeadMessage:
    """An owner asks a witness to cosign the head of its log."""

    owner: NodeId
    """Whose log."""
    checkpoint: Checkpoint
    """The head."""
    cosignature: Cosignature
    """The owner's own."""
    old_size: int
    """The size at which the owner believes this witness to have cosigned last."""
    proof: tuple[Digest, ...]
    """That the head contains the log of that size."""

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire."""
        digests = sum(map(len, self.proof)) + len(self.checkpoint.root)
        return digests + len(self.cosignature.signature) + len(self.checkpoint.origin) + 16

    slot: ClassVar[None] = None
    waiting: ClassVar[bool] = False


@dataclass(frozen=True, slots=True)
class CosignatureMessage:
    """A witness answers: its cosignature, or the size at which it cosigned last."""

    witness: NodeId
    """Who answers."""
    origin: str
    """Of which log."""
    size: int
    """The size cosigned; or, without a cosignature, the size to prove consistency from."""
    cosignature: Cosignature | None
    """The cosignature, if the witness was convinced."""

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire."""
        signature = 0 if self.cosignature is None else len(self.cosignature.signature)
        return signature + len(self.origin) + 16

    slot: ClassVar[None] = None
    waiting: ClassVar[bool] = False


@dataclass(frozen=True, slots=True)
class ReviewRequest:
    """A hospital shows a reviewer what it learns from."""

    turn: int
    """The slot for which the review is to be signed."""
    owner: NodeId
    """Whose data."""
    images: bytes
    """All of them: float32, little endian, image by image."""
    data: Digest
    """The commitment to the images with their labels."""

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire."""
        return len(self.images) + len(self.data) + 48

    slot: ClassVar[None] = None
    waiting: ClassVar[bool] = False
