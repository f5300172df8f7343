r"""Checkpoints of a Merkle log: notes with ML-DSA-44 cosignatures, byte for byte those of C2SP.

    note    = origin "\n" size "\n" base64(root) "\n" (extension "\n")* "\n" line+
    line    = "— " name " " base64(key_id || u64be timestamp || signature[2420]) "\n"
    message = "subtree/v1\n\0" || u8 len || name || u64be timestamp
              || u8 len || origin || u64be 0 || u64be size || root[32]

The message is signed under the empty context of FIPS 204; extension lines are not signed. A line of
another type is kept as it is: a verifier without its key ignores it. Plain Ed25519 signatures (type
0x01, over the text of the note) are neither made nor verified. `verifier_key` has the keys, and
`ledger.transparency.policy` says which signatures are enough. A note has a canonical form:
`format_note` inverts `parse_note`. Source: C2SP signed-note, tlog-checkpoint and tlog-cosignature.
"""

from base64 import b64encode
from dataclasses import dataclass, field
from typing import Final

from tclearn.crypto.digest import DIGEST_SIZE, Digest
from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.algorithm import Algorithm
from tclearn.crypto.keys.pair import PrivateKey, PublicKey
from tclearn.crypto.keys.signature import sign, verify
from tclearn.crypto.merkle import LEAVES_MAX

from .note_fields import (
    NAME_SIZE_MAX,
    UINT64_MAX,
    CheckpointError,
    check_count,
    check_line,
    check_name,
    format_base64,
    parse_base64,
    parse_decimal,
    parse_digest,
    quote_untrusted,
)
from .verifier_key import KEY_ID_SIZE, key_id

NOTE_SIZE_MAX: Final = 4 * 1024 * 1024
"""The maximum size of a note, in bytes."""
SIGNATURES_MAX: Final = 1000
"""The maximum number of signature lines in a note: as many as a quorum set may name nodes."""
EXTENSIONS_MAX: Final = 16
"""The maximum number of extension lines in a note."""
EXTENSION_SIZE_MAX: Final = 1024
"""The maximum size of an extension line, in bytes."""
BODY_SIZE_MAX: Final = 8192
"""The maximum size of a signature that is not a cosignature, in bytes."""
TIMESTAMP_MAX: Final = 2**63 - 1
"""The latest time of a cosignature, in seconds since 1970."""
_COSIGNATURE_SIZE: Final = 8 + Algorithm.ML_DSA_44.signature_size
_MESSAGE_LABEL: Final = b"subtree/v1\n\0"
_DASH: Final = "\u2014 ".encode()


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """The tree head of a Merkle log.

    Raises:
        CheckpointError: A field is not valid in a note.
    """

    origin: str
    """The name of the log, which is the first line of the note."""
    size: int
    """The number of leaves in the log."""
    root: Digest
    """The Merkle root over the leaves."""

    def __post_init__(self) -> None:
        check_line(self.origin, "an origin", NAME_SIZE_MAX)
        if not 0 <= self.size <= LEAVES_MAX:
            raise CheckpointError(f"a tree size of 0 to {LEAVES_MAX}", str(self.size))
        if len(self.root) != DIGEST_SIZE:
            raise CheckpointError(f"a root of {DIGEST_SIZE} bytes", str(len(self.root)))


@dataclass(frozen=True, slots=True)
class Cosignature:
    """A signature line with the size of an ML-DSA-44 cosignature. Construction doesn't verify it.

    Raises:
        CheckpointError: A field is not valid in a note.
    """

    name: str
    """The signer's name."""
    key_id: bytes
    """The 4 bytes that identify the key and the type of signature."""
    timestamp: int
    """The time in seconds since 1970, or in simulated seconds from 1; 0 means no time."""
    signature: bytes = field(repr=False)
    """The ML-DSA-44 signature."""

    def __post_init__(self) -> None:
        _check_signer(self.name, self.key_id)
        if not 0 <= self.timestamp <= UINT64_MAX:
            raise CheckpointError(f"a timestamp of 0 to {UINT64_MAX}", str(self.timestamp))
        size = Algorithm.ML_DSA_44.signature_size
        if len(self.signature) != size:
            raise CheckpointError(f"a signature of {size} bytes", str(len(self.signature)))

    @property
    def body(self) -> bytes:
        """The timestamp and the signature, as they follow the key id in the signature line."""
        return self.timestamp.to_bytes(8) + self.signature


@dataclass(frozen=True, slots=True)
class OtherSignature:
    """A signature line that is not a cosignature, kept unparsed.

    Raises:
        CheckpointError: A field is not valid in a note, or the size is that of a cosignature.
    """

    name: str
    """The signer's name in the line."""
    key_id: bytes
    """The 4 bytes that identify the key and the type of signature."""
    body: bytes = field(repr=False)
    """The bytes after the key id."""

    def __post_init__(self) -> None:
        _check_signer(self.name, self.key_id)
        size = len(self.body)
        if not 1 <= size <= BODY_SIZE_MAX or size == _COSIGNATURE_SIZE:
            raise CheckpointError(
                f"a signature of 1 to {BODY_SIZE_MAX} bytes, not {_COSIGNATURE_SIZE}", str(size)
            )


@dataclass(frozen=True, slots=True)
class Note:
    """A checkpoint with its signature lines. Construction doesn't verify them.

    Raises:
        CheckpointError: There are too many lines or no signature, or a line is not valid.
    """

    checkpoint: Checkpoint
    """The signed checkpoint."""
    signatures: tuple[Cosignature | OtherSignature, ...]
    """The signature lines in their order."""
    extensions: tuple[str, ...] = ()
    """The lines between the root and the signatures; cosignatures do not cover them."""

    def __post_init__(self) -> None:
        check_count("signature lines", len(self.signatures), 1, SIGNATURES_MAX)
        check_count("extension lines", len(self.extensions), 0, EXTENSIONS_MAX)
        for extension in self.extensions:
            check_line(extension, "an extension line", EXTENSION_SIZE_MAX)

    @property
    def cosignatures(self) -> tuple[Cosignature, ...]:
        """The signature lines that have the size of an ML-DSA-44 cosignature, in order."""
        return tuple(line for line in self.signatures if isinstance(line, Cosignature))


def log_origin(chain_id: Digest, node: str) -> str:
    """Return the name (C2SP *origin*) of a node's log, under which it also signs checkpoints.

    C2SP tlog-checkpoint and tlog-policy ask that a log's key has the name of the log. The node has
    one key for its own log and those of others, and so it signs them all by this name.
    """
    return f"tclearn.invalid/{chain_id.hex()}/{node}"


def cosign(key: PrivateKey, name: str, checkpoint: Checkpoint, timestamp: int) -> Cosignature:
    """Sign a checkpoint.

    Args:
        key: An ML-DSA-44 key that signs nothing else.
        name: The signer's name.
        timestamp: As in `Cosignature`.

    Raises:
        CheckpointError: The key is of another algorithm, or the name or the time cannot be signed.
    """
    _check_cosigning(key.public_key)
    message = _build_message(name, checkpoint, timestamp)
    return Cosignature(name, key_id(name, key.public_key), timestamp, sign(key, message))


def verify_cosignature(
    public_key: PublicKey, name: str, checkpoint: Checkpoint, cosignature: Cosignature
) -> None:
    """Check that a cosignature is of this checkpoint, by this key under this name.

    Raises:
        CheckpointError: The cosignature is for another checkpoint, key or name, or is invalid.
    """
    _check_cosigning(public_key)
    _check_known(name, key_id(name, public_key), cosignature)
    message = _build_message(name, checkpoint, cosignature.timestamp)
    try:
        verify(public_key, cosignature.signature, message)
    except SignatureError as error:
        raise CheckpointError(
            f"a cosignature by {quote_untrusted(name)} of {_describe(checkpoint)}", error.found
        ) from None


def note_text(note: Note) -> bytes:
    """The text of a note, which plain signatures cover: everything before the empty line."""
    checkpoint = note.checkpoint
    lines = (
        checkpoint.origin,
        str(checkpoint.size),
        format_base64(checkpoint.root),
        *note.extensions,
    )
    return "".join(f"{line}\n" for line in lines).encode()


def format_note(note: Note) -> bytes:
    """The bytes of a note.

    Raises:
        CheckpointError: There are more than `NOTE_SIZE_MAX`.
    """
    lines = (
        b"%b%b %b\n" % (_DASH, line.name.encode(), b64encode(line.key_id + line.body))
        for line in note.signatures
    )
    data = b"".join([note_text(note), b"\n", *lines])
    check_count("bytes of a note", len(data), 0, NOTE_SIZE_MAX)
    return data


def parse_note(data: bytes) -> Note:
    """Read a note; no signature is verified.

    Raises:
        CheckpointError: The note is not a signed checkpoint in canonical form, or exceeds a limit.
    """
    check_count("bytes of a note", len(data), 0, NOTE_SIZE_MAX)
    try:
        data.decode()
    except UnicodeDecodeError as error:
        raise CheckpointError("a note in UTF-8", f"byte {error.start} that is not") from None
    # C2SP signed-note: the text ends at the last empty line.
    head, separator, tail = data.rpartition(b"\n\n")
    if not separator or not tail.endswith(b"\n"):
        raise CheckpointError("a text, an empty line and signature lines", "another form")
    *lines, rest = tail.split(b"\n", SIGNATURES_MAX)
    check_count("signature lines", len(lines) + rest.count(b"\n"), 1, SIGNATURES_MAX)
    check_count("lines before the signatures", head.count(b"\n") + 1, 3, 3 + EXTENSIONS_MAX)
    origin, size, root, *extensions = head.decode().split("\n")
    checkpoint = Checkpoint(
        origin, parse_decimal(size, "a tree size"), parse_digest(root, "a root")
    )
    return Note(checkpoint, tuple(map(_parse_signature, lines)), tuple(extensions))


def _parse_signature(line: bytes) -> Cosignature | OtherSignature:
    name, separator, encoded = line.removeprefix(_DASH).decode().partition(" ")
    if not line.startswith(_DASH) or not separator:
        raise CheckpointError(
            "a signature line: em dash, name, base64", quote_untrusted(line.decode())
        )
    value = parse_base64(encoded, f"a signature of {quote_untrusted(name)}")
    stated_id = value[:KEY_ID_SIZE]
    body = value[KEY_ID_SIZE:]
    if len(body) != _COSIGNATURE_SIZE:
        return OtherSignature(name, stated_id, body)
    return Cosignature(name, stated_id, int.from_bytes(body[:8]), body[8:])


def _build_message(name: str, checkpoint: Checkpoint, timestamp: int) -> bytes:
    """Build the message that a cosignature covers (C2SP tlog-cosignature), for a whole tree."""
    check_name(name)
    if not 0 <= timestamp <= TIMESTAMP_MAX:
        raise CheckpointError(f"a timestamp of 0 to {TIMESTAMP_MAX}", str(timestamp))
    return b"".join(
        (
            _MESSAGE_LABEL,
            _prefix_length(name),
            timestamp.to_bytes(8),
            _prefix_length(checkpoint.origin),
            (0).to_bytes(8),
            checkpoint.size.to_bytes(8),
            checkpoint.root,
        )
    )


def _prefix_length(text: str) -> bytes:
    data = text.encode()
    return len(data).to_bytes(1) + data


def _check_cosigning(public_key: PublicKey) -> None:
    if public_key.algorithm is not Algorithm.ML_DSA_44:
        raise CheckpointError(
            f"an {Algorithm.ML_DSA_44} key, which signs nothing but checkpoints", str(public_key)
        )


def _check_known(name: str, known_id: bytes, cosignature: Cosignature) -> None:
    if cosignature.name != name:
        raise CheckpointError(
            f"a cosignature by {quote_untrusted(name)}", quote_untrusted(cosignature.name)
        )
    if cosignature.key_id != known_id:
        expected = f"the key id {known_id.hex()} of {quote_untrusted(name)}"
        raise CheckpointError(expected, cosignature.key_id.hex())


def _check_signer(name: str, stated_id: bytes) -> None:
    check_name(name)
    if len(stated_id) != KEY_ID_SIZE:
        raise CheckpointError(f"a key id of {KEY_ID_SIZE} bytes", str(len(stated_id)))


def _describe(checkpoint: Checkpoint) -> str:
    return (
        f"{quote_untrusted(checkpoint.origin)} at size {checkpoint.size} with root "
        f"{checkpoint.root.hex()}"
    )
