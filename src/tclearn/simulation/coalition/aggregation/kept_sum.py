"""The stored form of an encrypted sum whose decryption a leader has requested.

The updates are kept as files by their digests, as those of a proposal are (`kept_proposal`), and
the rest in the leader's log of decrypted sums. After a crash, the leader asks for the same sum
again. The *holders* are the hospitals that have a share of the decryption key.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from tclearn.crypto.digest import Digest
from tclearn.crypto.encoding import decode, encode
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.candidate import UpdateEntry
from tclearn.ledger.format.codec import codec
from tclearn.ledger.format.data_blocks import DataStatement
from tclearn.ledger.format.scalars import Positive
from tclearn.ledger.storage.stores import Blobs

from .base import Contribution


@dataclass(frozen=True, slots=True)
class _StoredUpdate:
    """A contribution to the sum; `payload` is the digest of the file with its ciphertexts."""

    author: NodeId
    update: Digest
    sample_count: Positive
    signature: bytes
    proof: Digest
    payload: Digest
    payload_signature: bytes
    data: DataStatement | None = None
    """The statement on its training data that the author signed with the update."""


@dataclass(frozen=True, slots=True)
class _StoredAttempt:
    """One attempt to decrypt the sum, with the holders that were asked."""

    number: int
    responders: tuple[NodeId, ...]


@dataclass(frozen=True, slots=True)
class _StoredSum:
    parts: tuple[_StoredUpdate, ...]
    attempts: tuple[_StoredAttempt, ...]


_STORED_SUM = codec(_StoredSum)


def write_sum(
    parts: Sequence[Contribution], tried: Sequence[tuple[NodeId, ...]], blobs: Blobs
) -> bytes:
    """Store the files of a sum, and encode the rest with the sets of holders `tried`."""
    stored_parts = tuple(
        _StoredUpdate(
            author=part.entry.author,
            update=part.entry.update,
            sample_count=part.entry.sample_count,
            signature=part.signature,
            proof=blobs.put(part.proof),
            payload=blobs.put(part.payload),
            payload_signature=part.payload_signature,
            data=part.entry.data,
        )
        for part in parts
    )
    attempts = tuple(_StoredAttempt(number, holders) for number, holders in enumerate(tried))
    return encode(_STORED_SUM.write(_StoredSum(stored_parts, attempts)))


def forget_sum(content: bytes, blobs: Blobs) -> None:
    """Delete the encrypted updates of a sum that is no longer needed; no block refers to them."""
    for part in _STORED_SUM.read(decode(content)).parts:
        blobs.forget(part.payload)


def read_sum(
    content: bytes, blobs: Blobs
) -> tuple[Sequence[Contribution], Sequence[tuple[NodeId, ...]]]:
    """The encrypted updates that `write_sum` wrote, and the holders that were asked.

    Raises:
        BlobError: A file is missing.
        EncodingError: The content is damaged.
        Violation: The content does not have the expected fields.
    """
    stored = _STORED_SUM.read(decode(content))
    if not stored.attempts:
        raise Violation(Code.BAD_SCHEMA, "somebody who was asked", "nobody")
    parts = [
        Contribution(
            None,
            UpdateEntry(part.author, part.update, part.sample_count, part.proof, part.data),
            part.signature,
            blobs.get(part.proof),
            blobs.get(part.payload),
            payload_signature=part.payload_signature,
        )
        for part in stored.parts
    ]
    return parts, [attempt.responders for attempt in stored.attempts]
