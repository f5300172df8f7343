"""A proposed block with its files, as a leader sends it and a receiver assembles it."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from functools import cached_property

from tclearn.crypto.digest import Digest, sha256
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.block import (
    Block,
    Core,
    core_bytes,
    core_hash,
    decode_block,
    encode_block,
)
from tclearn.ledger.format.body import Candidate
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.notice import EvidenceNotice
from tclearn.ledger.format.seal import NodeSeal, Seal
from tclearn.ledger.secure_aggregation.key_exchange import SignedCard

from .restarts import evidence_as_sent

Motion = tuple[Candidate, bytes, tuple[NodeSeal, ...]]
"""A candidate other than a model, that is a notice or the end, with its file and its authors'
signatures."""


@dataclass(frozen=True)
class Draft:
    """A proposed block with its files, enough to rebuild its accepted and rejected versions.

    All receivers get the same object, so its derived values are computed once.
    """

    core: Core
    """The block if the candidate is accepted."""
    candidate: Candidate
    """The candidate, as the core's body contains it."""
    file: bytes
    """The model's weights, or the file of evidence; empty for other candidates."""
    attestations: tuple[NodeSeal, ...]
    """The signatures of the candidate's authors."""
    proofs: tuple[bytes, ...] = ()
    """The proof file of each update that the candidate lists; empty where nothing is proven."""
    total: bytes = b""
    """The file that opens the sum of the commitments or, for a collection of masked updates, their
    masked sum; empty where nothing is proven."""
    pledges: tuple[bytes, ...] = ()
    """Each author's commitment file for a masked update (its pledge); otherwise empty."""
    update_files: tuple[bytes, ...] = ()
    """The file of each update that the candidate lists as submitted, so that every hospital can
    build the model again. They are not among the block's `files`."""
    cards: tuple[SignedCard, ...] = ()
    """The card of each member of an epoch with masks. The ledger does not store them."""
    scorers: tuple[NodeSeal, ...] = ()
    """The signature of each sheet that the candidate lists."""

    @cached_property
    def block(self) -> Block:
        """The future block, without the signatures of the vote."""
        exhibit = sha256(self.file) if isinstance(self.candidate, EvidenceNotice) else None
        seal = Seal(attestations=self.attestations, exhibit=exhibit, scorers=self.scorers)
        return Block(self.core, seal)

    @cached_property
    def payload(self) -> bytes:
        """The encoding of `block`."""
        return encode_block(self.block)

    @cached_property
    def reads_back(self) -> bool:
        """Whether `payload` decodes to `block`; raises `Violation` if it does not decode."""
        return decode_block(self.payload) == (self.block, core_hash(self.core))

    @cached_property
    def files_by_name(self) -> Mapping[Digest, bytes]:
        """The files of the block, by their SHA-256."""
        return {sha256(file): file for file in self.files}

    @cached_property
    def is_complete(self) -> bool:
        """Whether the draft has exactly the files that its block names, each in its place."""
        files = {sha256(file): file for file in self.update_files} | dict(self.files_by_name)
        try:
            return self == assemble_draft(self.block, files.__getitem__, self.cards)
        except KeyError:
            return False

    @cached_property
    def files(self) -> tuple[bytes, ...]:
        """The files of the block, each once."""
        named = (self.file, self.total, *self.proofs, *self.pledges)
        return tuple(dict.fromkeys(file for file in named if file))

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire."""
        seals = sum(
            len(seal.signature) + len(seal.node) for seal in self.attestations + self.scorers
        )
        updates = sum(map(len, self.update_files))
        cards = sum(card.size_bytes for card in self.cards)
        is_evidence = isinstance(self.candidate, EvidenceNotice)
        files = sum(map(len, map(evidence_as_sent, self.files) if is_evidence else self.files))
        return len(core_bytes(self.core)) + files + seals + updates + cards


def assemble_draft(
    block: Block,
    read: Callable[[Digest], bytes],
    cards: tuple[SignedCard, ...] = (),
    *,
    with_updates: bool = True,
) -> Draft:
    """The draft of a future block, with the files that `read` gives for their names.

    Without `with_updates`, it lacks the files of single updates, as a shared copy of a run does.

    Raises:
        Violation: The block has no candidate.
    """
    candidate = block.core.body
    if candidate is None or isinstance(candidate, Genesis):
        raise Violation(Code.BAD_PROPOSAL, "a candidate", block.core.type.value)
    draft = Draft(block.core, candidate, b"", block.seal.attestations, cards=cards)

    def read_proofs(entries: Iterable[UpdateEntry]) -> tuple[bytes, ...]:
        return tuple(read(entry.proof) for entry in entries if entry.proof)

    if isinstance(candidate, CollectionCandidate):
        pledges = tuple(read(entry.update) for entry in candidate.updates)
        proofs = read_proofs(candidate.updates)
        return replace(draft, proofs=proofs, total=read(candidate.masked), pledges=pledges)
    if isinstance(candidate, ModelCandidate):
        submitted = candidate.submitted if with_updates else ()
        return replace(
            draft,
            file=read(candidate.model.file),
            proofs=() if candidate.collection else read_proofs(candidate.entries),
            total=b"" if candidate.total is None else read(candidate.total),
            update_files=tuple(read(update.file) for update in submitted),
            scorers=block.seal.scorers,
        )
    return draft if block.seal.exhibit is None else replace(draft, file=read(block.seal.exhibit))
