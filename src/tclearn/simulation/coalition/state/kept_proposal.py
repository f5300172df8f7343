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
class _Kept:
    signed: Annotated[Signed[Statement], SIGNED]
    block: Annotated[bytes, range(1, PAYLOAD_SIZE_MAX + 1)]
    """The future block, with the authors' signatures only."""
    cards: tuple[SignedCard, ...] = ()


_KEPT = codec(_Kept)


def write_proposal(signed: Signed[Statement], draft: Draft) -> bytes:
    """Encode a signed proposal for storage, without the files of its draft."""
    return encode(_KEPT.write(_Kept(signed, draft.payload, draft.cards)))


def read_proposal(content: bytes, blobs: Blobs) -> tuple[Signed[Statement], Draft]:
    """The signed proposal that `write_proposal` wrote, and its draft.

    Raises:
        BlobError: When a file of the draft is not there.
        EncodingError: When the content is damaged.
        Violation: As well.
    """
    stored = _KEPT.read(decode(content))
    block, _ = decode_block(stored.block)
    core, seal, candidate = block.core, block.seal, block.core.body
    if candidate is None or isinstance(candidate, Genesis):
        raise Violation(Code.BAD_PROPOSAL, "a candidate", core.type.value)
    if isinstance(candidate, CollectionCandidate):
        proofs, pledges = (
            _files(candidate.updates, blobs),
            [each.update for each in candidate.updates],
        )
        masked, hidden = blobs.get(candidate.masked), tuple(map(blobs.get, pledges))
        return stored.signed, Draft(core, candidate, b"", seal.attestations, proofs, masked, hidden)
    if not isinstance(candidate, ModelCandidate):
        file = b"" if seal.exhibit is None else blobs.get(seal.exhibit)
        return stored.signed, Draft(core, candidate, file, seal.attestations, cards=stored.cards)
    draft = Draft(
        core=core,
        candidate=candidate,
        file=blobs.get(candidate.model.file),
        attestations=seal.attestations,
        proofs=() if candidate.collection else _files(candidate.entries, blobs),
        total=b"" if candidate.total is None else blobs.get(candidate.total),
        update_files=tuple(blobs.get(each.file) for each in candidate.submitted),
    )
    return stored.signed, draft


def _files(updates: Sequence[UpdateEntry], blobs: Blobs) -> tuple[bytes, ...]:
    """The proof files of updates."""
    return tuple(blobs.get(each.proof) for each in updates if each.proof)
