"""Verifier keys: the named public keys of signed notes.

    vkey   = name "+" hex(key_id) "+" base64(type || public key)
    key_id = SHA-256(name || 0x0a || type || public key)[:4]

Type 0x01 is Ed25519, for plain signatures of notes, and 0x06 is ML-DSA-44, for cosignatures.
Source: C2SP signed-note and tlog-cosignature.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

from tclearn.crypto.digest import sha256
from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.algorithm import Algorithm
from tclearn.crypto.keys.pair import PublicKey

from .note_fields import CheckpointError, check_name, format_base64, parse_base64, quote_untrusted

KEY_ID_SIZE: Final = 4
"""Bytes of a key id."""

_TYPES: Final[Mapping[Algorithm, int]] = {Algorithm.ED25519: 0x01, Algorithm.ML_DSA_44: 0x06}


@dataclass(frozen=True, slots=True)
class VerifierKey:
    """A public key under the name that its signatures carry.

    Raises:
        CheckpointError: The name is not valid in a note, or the algorithm signs no notes here.
    """

    name: str
    """The owner's name."""
    public_key: PublicKey
    """Ed25519 for plain signatures of notes, ML-DSA-44 for cosignatures."""

    def __post_init__(self) -> None:
        key_id(self.name, self.public_key)

    @property
    def key_id(self) -> bytes:
        """The 4 bytes that identify the key in signature lines."""
        return key_id(self.name, self.public_key)


@lru_cache(maxsize=1024)
def key_id(name: str, public_key: PublicKey) -> bytes:
    """The 4 bytes that name a key in a signature line.

    Raises:
        CheckpointError: The name is not valid in a note, or the algorithm signs no notes here.
    """
    check_name(name)
    return sha256(name.encode() + b"\n" + _typed_key(public_key))[:KEY_ID_SIZE]


def format_vkey(key: VerifierKey) -> str:
    """The text of a verifier key."""
    return f"{key.name}+{key.key_id.hex()}+{format_base64(_typed_key(key.public_key))}"


def parse_vkey(text: str) -> VerifierKey:
    """Read the text of a verifier key.

    Raises:
        CheckpointError: The text is malformed, its key id is not that of the key, or its type is
            not known.
    """
    parts = text.split("+", 2)
    if len(parts) != 3:
        raise CheckpointError("a verifier key: name+key id+key", quote_untrusted(text))
    name, id_text, encoded = parts
    typed = parse_base64(encoded, "a verifier key")
    algorithm = next(
        (known for known, number in _TYPES.items() if typed[:1] == bytes([number])), None
    )
    if algorithm is None:
        supported = " or ".join(f"0x{number:02x} ({known})" for known, number in _TYPES.items())
        raise CheckpointError(f"a verifier key of type {supported}", f"0x{typed[:1].hex()}")
    try:
        key = VerifierKey(name, PublicKey(algorithm, typed[1:]))
    except SignatureError as error:
        raise CheckpointError(f"a public key of {algorithm}", error.found) from None
    if id_text != key.key_id.hex():
        raise CheckpointError(
            f"the key id {key.key_id.hex()} of {quote_untrusted(name)}", quote_untrusted(id_text)
        )
    return key


def _typed_key(public_key: PublicKey) -> bytes:
    number = _TYPES.get(public_key.algorithm)
    if number is None:
        raise CheckpointError(f"a key of {' or '.join(_TYPES)}", str(public_key))
    return bytes([number]) + public_key.raw
