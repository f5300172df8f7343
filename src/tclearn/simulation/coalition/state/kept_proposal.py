"""The stored form of a proposal, which must survive a crash of all its voters.

Files that a record will name are stored as blobs, the rest with the hospital's signing state. A
restored proposal is checked as if it had just arrived.
"""

from dataclasses import dataclass
from typing import Annotated

from tclearn.consensus.statements import Statement
from tclearn.crypto.encoding import decode, encode
from tclearn.crypto.keys.envelope import Signed
from tclearn.ledger.format.block import decode_block
from tclearn.ledger.format.codec import codec
from tclearn.ledger.format.record import PAYLOAD_SIZE_MAX
from tclearn.ledger.format.statement import SIGNED
from tclearn.ledger.secure_aggregation.key_exchange import SignedCard
from tclearn.ledger.storage.stores import Blobs

from ..wire.drafts import Draft, assemble_draft


@dataclass(frozen=True, slots=True)
class _StoredProposal:
    signed: Annotated[Signed[Statement], SIGNED]
    block: Annotated[bytes, range(1, PAYLOAD_SIZE_MAX + 1)]
    """The future block, with the authors' signatures only."""
    cards: tuple[SignedCard, ...] = ()


_STORED_PROPOSAL = codec(_StoredProposal)


def write_proposal(signed: Signed[Statement], draft: Draft) -> bytes:
    """Encode a signed proposal for storage, without the files of its draft."""
    return encode(_STORED_PROPOSAL.write(_StoredProposal(signed, draft.payload, draft.cards)))


def read_proposal(content: bytes, blobs: Blobs) -> tuple[Signed[Statement], Draft]:
    """The signed proposal that `write_proposal` wrote, and its draft.

    Raises:
        BlobError: A file of the draft is missing.
        EncodingError: The content is damaged.
        Violation: The content decodes, but is not a proposal.
    """
    record = _STORED_PROPOSAL.read(decode(content))
    block, _ = decode_block(record.block)
    return record.signed, assemble_draft(block, blobs.get, record.cards)
