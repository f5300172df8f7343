"""The Merkle log over the records of a replica, and its inclusion proofs.

A leaf is SHA-256(0x00 || payload), over the bytes of a record as stored, signatures included. A
proof file is a C2SP tlog-proof: it can be verified without the ledger.

    c2sp.org/tlog-proof@v1
    extra <base64>            optional, authenticated by nothing
    index <decimal>           the height of the record
    <base64>                  a hash on the way from the leaf to the root, any number of lines

    <the note of the checkpoint>

Source: RFC 9162, section 2.1; C2SP tlog-proof.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Final

from tclearn.crypto.digest import DIGEST_SIZE, Digest
from tclearn.crypto.errors import MerkleError
from tclearn.crypto.merkle import (
    LEAVES_MAX,
    inclusion_proof,
    leaf_hash,
    verify_inclusion,
)

from ..errors import StoreError
from ..format.checkpoint import NOTE_SIZE_MAX, Note, format_note, parse_note
from ..format.note_fields import (
    CheckpointError,
    format_base64,
    parse_base64,
    parse_decimal,
    parse_digest,
    quote_untrusted,
)
from ..storage.frames import StoredRecord
from ..storage.segments import read_records
from .policy import Policy, check_policy

HASHES_MAX: Final = 64
"""The maximum number of hashes in a proof: the height of a tree of 2**64 leaves."""
EXTRA_SIZE_MAX: Final = 65536
"""The maximum size of the extra data, in bytes."""
PROOF_SIZE_MAX: Final = NOTE_SIZE_MAX + 2 * EXTRA_SIZE_MAX
"""The maximum size of a proof file, in bytes."""

_FORMAT: Final = "c2sp.org/tlog-proof@v1"
_EXTRA: Final = "extra "
_INDEX: Final = "index "


class LogProofError(CheckpointError):
    """A proof file is malformed or does not prove its claim: ``LogProofError(expected, found)``."""


@dataclass(frozen=True, slots=True)
class InclusionProof:
    """A proof that a record is at a height of a log of a certain size."""

    height: int
    """The height of the record: the index of its leaf."""
    size: int
    """The number of leaves in the log."""
    leaf: Digest
    """The leaf hash of the record."""
    proof: tuple[Digest, ...]
    """The hashes from the sibling of the leaf up to the child of the root."""


@dataclass(frozen=True, slots=True)
class LogProofFile:
    """A record's Merkle inclusion proof with a signed checkpoint, as stored in a proof file.

    To verify it, a reader also needs the record and a policy.

    Raises:
        LogProofError: A field cannot be written to the file.
    """

    index: int
    """The height of the record."""
    proof: tuple[Digest, ...]
    """The hashes from the sibling of the leaf up to the child of the root."""
    note: Note
    """The checkpoint whose root the hashes lead to, with its signatures."""
    extra: bytes = b""
    """Arbitrary data from the prover; it is not authenticated."""

    def __post_init__(self) -> None:
        if not 0 <= self.index <= LEAVES_MAX:
            raise LogProofError(f"an index of 0 to {LEAVES_MAX}", str(self.index))
        if len(self.proof) > HASHES_MAX:
            raise LogProofError(f"at most {HASHES_MAX} hashes", str(len(self.proof)))
        if any(len(sibling) != DIGEST_SIZE for sibling in self.proof):
            raise LogProofError(f"hashes of {DIGEST_SIZE} bytes", "another size")
        if len(self.extra) > EXTRA_SIZE_MAX:
            raise LogProofError(
                f"at most {EXTRA_SIZE_MAX} bytes of extra data", str(len(self.extra))
            )


def leaf_hashes(directory: Path, size: int | None = None) -> list[Digest]:
    """The leaf hashes of the first records of a replica; of all if no size is given.

    An unfinished record at the end is not a leaf.

    Raises:
        ReadError: A file breaks the framing.
        StoreError: A file cannot be read, or there are too few records.
    """
    leaves = list(islice(_leaves(directory), None if size is None else max(size, 0)))
    if size is not None and len(leaves) != size:
        raise StoreError(f"expected {size} blocks in {directory}, found {len(leaves)}")
    return leaves


def prove_inclusion(directory: Path, height: int, size: int | None = None) -> InclusionProof:
    """Prove that a record is in a replica, at a given size or at the current one.

    Raises:
        ReadError: A file breaks the framing.
        StoreError: A file cannot be read, or there are too few records.
        LogProofError: There is no record of this height.
    """
    leaves = leaf_hashes(directory, size)
    try:
        proof = inclusion_proof(leaves, height)
    except MerkleError as error:
        raise LogProofError(f"the height of a block of {directory}", str(error)) from None
    return InclusionProof(height, len(leaves), leaves[height], proof)


def proof_file(included: InclusionProof, note: Note, extra: bytes = b"") -> LogProofFile:
    """Combine an inclusion proof with a checkpoint of the same log.

    Raises:
        LogProofError: The proof and the checkpoint do not belong together.
    """
    file = LogProofFile(included.height, included.proof, note, extra)
    if note.checkpoint.size != included.size:
        raise LogProofError(f"a checkpoint of size {included.size}", str(note.checkpoint.size))
    check_inclusion(file, included.leaf)
    return file


def verify_proof(file: LogProofFile, payload: bytes, origin: str, policy: Policy) -> None:
    """Check that a record is in a log, trusting only the witnesses of a policy.

    Args:
        payload: The record as it is stored, without its header.
        origin: The expected log.
        policy: The signatures that the checkpoint needs.

    Raises:
        CheckpointError: The checkpoint has too few signatures; its subclass `LogProofError` if they
            are valid but the record is not included.
    """
    checkpoint = file.note.checkpoint
    if checkpoint.origin != origin:
        raise LogProofError(
            f"a checkpoint of {origin}", f"one of {quote_untrusted(checkpoint.origin)}"
        )
    check_policy(policy, checkpoint, file.note.cosignatures)
    check_inclusion(file, leaf_hash(payload))


def format_proof(file: LogProofFile) -> bytes:
    """The bytes of a proof file."""
    lines = [_FORMAT]
    if file.extra:
        lines.append(f"{_EXTRA}{format_base64(file.extra)}")
    lines.append(f"{_INDEX}{file.index}")
    lines += map(format_base64, file.proof)
    return "".join(f"{line}\n" for line in lines).encode() + b"\n" + format_note(file.note)


def parse_proof(data: bytes) -> LogProofFile:
    """Read a proof file; nothing is verified.

    Raises:
        CheckpointError: The file is not in canonical form, or exceeds a limit.
    """
    if len(data) > PROOF_SIZE_MAX:
        raise LogProofError(f"a proof of at most {PROOF_SIZE_MAX} bytes", str(len(data)))
    before, separator, note = data.partition(b"\n\n")
    if not separator:
        raise LogProofError("a proof, an empty line and a note", "no empty line")
    try:
        lines = before.decode("ascii").split("\n")
    except UnicodeDecodeError as error:
        raise LogProofError("ASCII before the note", f"byte {error.start} that is not") from None
    if lines.pop(0) != _FORMAT:
        raise LogProofError(f"{_FORMAT} as the first line", "another")
    extra = b""
    if lines and lines[0].startswith(_EXTRA):
        extra = parse_base64(lines.pop(0).removeprefix(_EXTRA), "extra data")
    if not lines or not lines[0].startswith(_INDEX):
        raise LogProofError("the index of the block", "another line")
    index = parse_decimal(lines.pop(0).removeprefix(_INDEX), "an index")
    if len(lines) > HASHES_MAX:
        raise LogProofError(f"at most {HASHES_MAX} hashes", str(len(lines)))
    hashes = tuple(parse_digest(line, "a hash") for line in lines)
    return LogProofFile(index, hashes, parse_note(note), extra)


def _leaves(directory: Path) -> Iterator[Digest]:
    for record in read_records(directory):
        if isinstance(record, StoredRecord):
            yield leaf_hash(record.payload)


def check_inclusion(file: LogProofFile, leaf: Digest) -> None:
    """Check that a proof leads from a leaf to the root that it states; signatures are not read.

    Raises:
        LogProofError: It does not.
    """
    checkpoint = file.note.checkpoint
    try:
        verify_inclusion(leaf, file.index, checkpoint.size, file.proof, checkpoint.root)
    except MerkleError as error:
        expected = f"the block with leaf hash {leaf.hex()} in {quote_untrusted(checkpoint.origin)}"
        raise LogProofError(expected, str(error)) from None
