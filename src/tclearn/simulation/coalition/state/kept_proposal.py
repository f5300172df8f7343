"""The stored form of a proposal, which must survive a crash of all its voters.

Files that a record will name are stored as blobs, the rest with the hospital's signing state. A
restored proposal is checked as if it had just arrived.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Annotated

from tclearn.consensus.statements import Statement
from tclearn.crypto.encoding import decode, encode
from tclearn.crypto.keys.envelope import Signed
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.block import decode_block
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.codec import codec
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.record import PAYLOAD_SIZE_MAX
from tclearn.ledger.format.statement import SIGNED
from tclearn.ledger.secure_aggregation.key_exchange import SignedCard
from tclearn.ledger.storage.stores import Blobs

from ..wire.messages import Draft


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
        BlobError: When a file of the draft is not there.
        EncodingError: When the content is damaged.
        Violation: When the content decodes, but is not a proposal.
    """
    record = _STORED_PROPOSAL.read(decode(content))
    block, _ = decode_block(record.block)
    core = block.core
    seal = block.seal
    candidate = block.core.body
    if candidate is None or isinstance(candidate, Genesis):
        raise Violation(Code.BAD_PROPOSAL, "a candidate", core.type.value)

    # The block holds only the digests of its files, and each kind of candidate has other files.
    if isinstance(candidate, CollectionCandidate):
        proofs = _read_proofs(candidate.updates, blobs)
        masked_sum = blobs.get(candidate.masked)
        pledges = tuple(blobs.get(entry.update) for entry in candidate.updates)
        draft = Draft(core, candidate, b"", seal.attestations, proofs, masked_sum, pledges)
        return record.signed, draft
    if not isinstance(candidate, ModelCandidate):
        file = b"" if seal.exhibit is None else blobs.get(seal.exhibit)
        return record.signed, Draft(core, candidate, file, seal.attestations, cards=record.cards)
    draft = Draft(
        core=core,
        candidate=candidate,
        file=blobs.get(candidate.model.file),
        attestations=seal.attestations,
        proofs=() if candidate.collection else _read_proofs(candidate.entries, blobs),
        total=b"" if candidate.total is None else blobs.get(candidate.total),
        update_files=tuple(blobs.get(update.file) for update in candidate.submitted),
    )
    return record.signed, draft


def _read_proofs(updates: Sequence[UpdateEntry], blobs: Blobs) -> tuple[bytes, ...]:
    """The proof files of updates."""
    return tuple(blobs.get(entry.proof) for entry in updates if entry.proof)
