"""The kinds of evidence against a node, their encoding as files, and their digests.

    equivocation   two signed statements (`ledger.format.statement`)
    fork           the payloads of two blocks (`ledger.format.block`)
    norm           a signed update and its proof (`ledger.format.norm`)
    rows           a signed update
    updates        two signed updates of one slot
    opening        a masked update, and its author's claims about its masks
                   (`ledger.format.collection`)
    claim          a signed claim about a mask, and the seed that it comes from
    shares         a pledge (an author's commitment to its masks), and shares that it dealt
    sum            all masked updates of a collection, and their sum as its proposer signed it
    verdict        a block, and the signer of the false verdict in its seal

An *author* is a hospital that contributed an update, and a *collection* is the block that fixes a
round's masked updates. `ledger.evidence.verify` verifies evidence.
"""

from dataclasses import dataclass, field
from typing import Annotated

from tclearn.consensus.statements import Statement
from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.encoding import Value, decode, encode
from tclearn.crypto.errors import EncodingError
from tclearn.crypto.keys.envelope import Signed, preimage
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.prg import SEED_SIZE

from ..codes import Code
from ..errors import Violation
from ..format.attestation import Attestation, update_attestation
from ..format.block import Block, core_hash, decode_block, encode_block
from ..format.candidate import UpdateEntry
from ..format.codec import row, union
from ..format.collection import PLEDGE_SIZE_MAX, SHARE_SIZE, Answer
from ..format.epoch import EpochCandidate
from ..format.norm import PROOF_FILE_SIZE_MAX
from ..format.notice import Misconduct
from ..format.record import PAYLOAD_SIZE_MAX
from ..format.scalars import DIGEST, Codec, octets
from ..format.statement import SIGNED, STATEMENT

EVIDENCE_SIZE_MAX = 512 * 1024 * 1024
"""The maximum size of an evidence file, in bytes. It fits the longest masked update and its
proof."""

_SUBJECT_LABEL = "tclearn/evidence/v1"
_PAYLOAD = octets(range(1, PAYLOAD_SIZE_MAX + 1))
_BLOCK = Codec(lambda value: decode_block(_PAYLOAD.read(value))[0], encode_block)
_UPDATE = row(UpdateEntry)
_Nonce = Annotated[Digest | None, "restart", DIGEST]


@dataclass(frozen=True, slots=True)
class Equivocation:
    """Two statements of one node for one slot that a correct node never both signs."""

    chain_id: Annotated[Digest, "chain"]
    """The chain that both statements belong to."""
    first: Annotated[Signed[Statement], SIGNED]
    second: Annotated[Signed[Statement], SIGNED]
    restart_nonce: _Nonce = None
    """The restart nonce that both signatures cover (`ledger.format.restart`)."""


@dataclass(frozen=True, slots=True)
class ForkEvidence:
    """Two blocks with certificates for one slot."""

    first: Annotated[Block, _BLOCK]
    second: Annotated[Block, _BLOCK]


@dataclass(frozen=True, slots=True)
class SignedUpdate:
    """An update as its author signed it."""

    chain_id: Annotated[Digest, "chain"]
    slot: int
    """The slot of the update."""
    parent: Digest
    """Core hash of the previous block."""
    base: Digest
    """The tensor digest of the model that the update was trained from."""
    entry: Annotated[UpdateEntry, "update", _UPDATE]
    """The update."""
    signature: bytes
    """The author's signature over the update and its context (`ledger.format.attestation`)."""
    restart_nonce: _Nonce = field(default=None, kw_only=True)
    """The restart nonce that the signature covers (`ledger.format.restart`)."""


@dataclass(frozen=True, slots=True)
class FalseProof(SignedUpdate):
    """A signed update whose proof is invalid, or belongs to another update."""

    file: Annotated[bytes, range(1, PROOF_FILE_SIZE_MAX + 1)]
    """The proof file."""


@dataclass(frozen=True, slots=True)
class FalseRowCount(SignedUpdate):
    """A signed update that claims more rows than its author has committed to."""


@dataclass(frozen=True, slots=True)
class TwoUpdates:
    """Two updates that one author signed for one slot; a correct author only resends one."""

    first: SignedUpdate
    second: SignedUpdate


@dataclass(frozen=True, slots=True)
class FalseVerdict:
    """A verdict that contradicts its own scores (`ledger.evidence.verdicts`)."""

    block: Annotated[Block, _BLOCK]
    """A block with the candidate, and with the verdict in its seal."""
    node: NodeId
    """The signer of the verdict."""


_Collection = Annotated[Block, _BLOCK]
_Vector = Annotated[bytes, range(1, EVIDENCE_SIZE_MAX + 1)]
_Proof = Annotated[bytes, range(1, PROOF_FILE_SIZE_MAX + 1)]
_Pledge = Annotated[bytes, range(1, PLEDGE_SIZE_MAX + 1)]
_Seed = Annotated[bytes, range(SEED_SIZE, SEED_SIZE + 1)]


@dataclass(frozen=True, slots=True)
class FalseOpening:
    """Evidence that an author masked a different update from the one whose norm it proved."""

    collection: _Collection
    """The collection block that includes the masked update."""
    epoch: EpochCandidate
    """The keys that the collection names."""
    answer: Answer
    """The author's claims about its masks."""
    signature: bytes
    """The author's signature over the answer."""
    pledge: _Pledge
    """The author's pledge: its commitment to the masks and shares."""
    proof: _Proof
    """The file with the author's norm proof."""
    payload: _Vector
    """The masked vector that the author submitted."""
    response: _Vector
    """The random vector y that hides the update in the norm proof, itself masked."""
    own_seed: _Seed
    """The seed of the author's self mask in this slot."""


@dataclass(frozen=True, slots=True)
class FalseClaim:
    """Evidence that a member signed a false checksum of a mask in a dispute."""

    collection: _Collection
    """The block whose dispute contains the claim."""
    epoch: EpochCandidate
    """The keys that the collection names."""
    answer: Answer
    """The answer with the claim."""
    signature: bytes
    """The answering node's signature over `answer`."""
    author: NodeId
    """The owner of the mask."""
    partner: NodeId
    """The member that shares the mask with the owner."""
    proof: _Proof
    """The author's proof file."""
    seed: _Seed
    """The seed of the mask."""
    path: Annotated[bytes, range(EVIDENCE_SIZE_MAX + 1)]
    """The Merkle path from the seed to the commitment of the pair."""


@dataclass(frozen=True, slots=True)
class FalseSum:
    """Evidence that a leader signed a sum that is not the sum of the masked updates."""

    collection: _Collection
    """The collection block, with the signature of its proposer."""
    epoch: EpochCandidate
    """The keys that the collection names."""
    pledges: tuple[tuple[NodeId, _Pledge], ...]
    """The pledge of each author."""
    payloads: tuple[tuple[NodeId, _Vector], ...]
    """The masked vector of each author."""
    masked: _Vector
    """The sum that the proposer claimed."""


@dataclass(frozen=True, slots=True)
class FalseShares:
    """Evidence that an author's secret shares do not rebuild the seed that it committed to."""

    collection: _Collection
    """The block that includes the dealer's update, with its signature and a quorum's votes."""
    epoch: EpochCandidate
    """The keys that the collection names."""
    author: NodeId
    """The author who dealt the shares."""
    pledge: _Pledge
    number: int
    """The index of the seed: 0 for the self mask, followed by the pairwise seeds."""
    shares: tuple[tuple[NodeId, Annotated[bytes, range(SHARE_SIZE, SHARE_SIZE + 1)]], ...]
    """The share of each holder."""


UnmaskingEvidence = FalseOpening | FalseClaim | FalseSum | FalseShares
"""The kinds of evidence that can result when a sum cannot be unmasked."""
Evidence = (
    Equivocation
    | ForkEvidence
    | FalseProof
    | FalseRowCount
    | TwoUpdates
    | FalseVerdict
    | UnmaskingEvidence
)
_KINDS: dict[str, type[Evidence]] = {
    Misconduct.EQUIVOCATION: Equivocation,
    Misconduct.FORK: ForkEvidence,
    Misconduct.NORM: FalseProof,
    Misconduct.ROWS: FalseRowCount,
    Misconduct.OPENING: FalseOpening,
    Misconduct.CLAIM: FalseClaim,
    Misconduct.SUM: FalseSum,
    Misconduct.SHARES: FalseShares,
    Misconduct.UPDATES: TwoUpdates,
    Misconduct.VERDICT: FalseVerdict,
}
_EVIDENCE: Codec[Evidence] = union(_KINDS, "evidence")


def misconduct_of(evidence: Evidence) -> Misconduct:
    """The kind of misconduct that evidence claims."""
    return next(Misconduct(kind) for kind, cls in _KINDS.items() if isinstance(evidence, cls))


def slot_of(evidence: Evidence) -> int:
    """The slot of the claimed misconduct."""
    match evidence:
        case Equivocation(first=first):
            return first.statement.slot
        case ForkEvidence(first=block) | FalseVerdict(block=block):
            return block.core.slot
        case SignedUpdate(slot=slot) | TwoUpdates(first=SignedUpdate(slot=slot)):
            return slot
        case FalseOpening() | FalseClaim() | FalseSum() | FalseShares():
            return evidence.collection.core.slot


def restart_nonce_of(evidence: Evidence) -> Digest | None:
    """The nonce under which the statements and updates of the evidence must verify."""
    match evidence:
        case Equivocation() | SignedUpdate():
            return evidence.restart_nonce
        case TwoUpdates():
            return evidence.first.restart_nonce
        case ForkEvidence(first=block) | FalseVerdict(block=block):
            return block.seal.nonce
        case FalseOpening() | FalseClaim() | FalseSum() | FalseShares():
            return evidence.collection.seal.nonce


def chain_of(evidence: Evidence) -> Digest:
    """The chain of the claimed misconduct."""
    match evidence:
        case Equivocation(chain_id=chain_id) | SignedUpdate(chain_id=chain_id):
            return chain_id
        case TwoUpdates(first=SignedUpdate(chain_id=chain_id)):
            return chain_id
        case ForkEvidence(first=block) | FalseVerdict(block=block):
            return block.core.chain
        case FalseOpening() | FalseClaim() | FalseSum() | FalseShares():
            return evidence.collection.core.chain


def attestation_of(update: SignedUpdate, launch_id: Digest | None = None) -> Attestation:
    """The content that the author of an update signed.

    Args:
        launch_id: The launch id or, after a restart, the slot's signing id that replaces it. The
            default is the chain id, which serves to compare and name updates in any launch.
    """
    scope = launch_id or update.chain_id
    return update_attestation(scope, update.slot, update.parent, update.base, update.entry)


def encode_evidence(evidence: Evidence) -> bytes:
    """The content of an evidence file."""
    return encode(_EVIDENCE.write(evidence), size_max=EVIDENCE_SIZE_MAX)


def decode_evidence(data: bytes) -> Evidence:
    """Decode an evidence file; `check_evidence` verifies it.

    Raises:
        Violation: ``BAD_ENCODING``, ``BAD_SCHEMA`` or ``BAD_QUORUM_SET``.
    """
    try:
        value = decode(data, size_max=EVIDENCE_SIZE_MAX)
    except EncodingError as error:
        raise Violation(Code.BAD_ENCODING, "the strict encoding", str(error)) from None
    return _EVIDENCE.read(value)


def evidence_subject(evidence: Evidence) -> Digest:
    """The digest that identifies evidence.

    It leaves out the signatures, and doesn't depend on who found the evidence or on the order of
    its parts.
    """
    match evidence:
        case Equivocation(chain_id=chain_id, first=first, second=second):
            statements = sorted(encode(STATEMENT.write(side.statement)) for side in (first, second))
            about: Value = [chain_id, first.node, *statements]
        case ForkEvidence(first=one, second=other):
            about = [one.core.chain, *sorted((core_hash(one.core), core_hash(other.core)))]
        case SignedUpdate(chain_id=chain_id, entry=entry):
            about = [chain_id, evidence.slot, evidence.parent, evidence.base, _UPDATE.write(entry)]
        case TwoUpdates(first=first, second=second):
            pair = (attestation_of(update) for update in (first, second))
            signed = sorted(preimage(content.label, content.fields) for content in pair)
            about = [first.chain_id, first.entry.author, *signed]
        case FalseOpening(collection=block, answer=answer):
            about = [block.core.chain, core_hash(block.core), answer.node]
        case FalseClaim(collection=block, answer=answer):
            who = [answer.node, evidence.author, evidence.partner]
            about = [block.core.chain, core_hash(block.core), *who]
        case FalseVerdict(block=block, node=node):
            about = [block.core.chain, block.core.slot, node]
        case FalseSum(collection=block):
            about = [block.core.chain, core_hash(block.core)]
        case FalseShares(collection=block, author=author):
            about = [block.core.chain, core_hash(block.core), author]
    return digest(_SUBJECT_LABEL, about)
