"""Signed values: a statement, its signer and the signature.

The signed message is the encoding of ``[label, *fields]``. The label is also the FIPS 204 context,
so a signature is valid for one kind of statement only. The fields name the chain, the slot and the
node, so it cannot be replayed elsewhere.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from ..digest import label_bytes
from ..encoding import Value, encode
from .identity import NodeId
from .signature import PrivateKey, PublicKey, sign, verify


@dataclass(frozen=True, slots=True)
class Signed[T]:
    """A statement with its node's signature. Construction doesn't verify the signature."""

    statement: T
    """The signed statement."""
    node: NodeId
    """The signer."""
    signature: bytes
    """The signature of the statement's fields under its label, by the key of the node."""


def sign_value(key: PrivateKey, label: str, fields: Sequence[Value]) -> bytes:
    """Sign the fields of a statement under a label such as ``tclearn/verdict/v1``.

    Raises:
        EncodingError: The label is malformed, or a field has no encoding.
    """
    return sign(key, preimage(label, fields), label_bytes(label))


def verify_value(
    public_key: PublicKey, label: str, fields: Sequence[Value], signature: bytes
) -> None:
    """Check that a signature of these fields under this label verifies under a public key.

    Raises:
        SignatureError: The signature is invalid.
        EncodingError: The label is malformed, or a field has no encoding.
    """
    verify(public_key, signature, preimage(label, fields), label_bytes(label))


def preimage(label: str, fields: Sequence[Value]) -> bytes:
    """Return the bytes that are signed for the fields of a statement.

    Raises:
        EncodingError: A field has no encoding.
    """
    return encode([label, *fields])
