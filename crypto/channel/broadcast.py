"""Broadcast encryption: a message is encrypted once, and its key for each recipient.

Every recipient learns the key, and could encrypt another message under it. Only a signature in the
message shows who wrote it.
"""

from collections.abc import Sequence
from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from ..errors import ChannelError
from .records import OVERHEAD, Receiver, Sender

COPY_OVERHEAD: Final = OVERHEAD + 32 + 16
"""The bytes that each receiver gets in addition to the message: the record with the message's key,
and an authentication tag."""

_NONCE: Final = bytes(12)
"""A fixed nonce is safe, because each key encrypts one message."""


def encrypt_broadcast(
    senders: Sequence[Sender], kind: str, data: bytes, key: bytes
) -> tuple[bytes, tuple[bytes, ...]]:
    """Encrypt a message to all receivers of some sessions.

    Args:
        senders: This member's end of each session.
        kind: The type of the message.
        data: The message.
        key: 32 fresh secret bytes that are used for nothing else.

    Returns:
        The ciphertext for all receivers, and the additional record for each.
    """
    ciphertext = ChaCha20Poly1305(key).encrypt(_NONCE, data, kind.encode())
    return ciphertext, tuple(sender.encrypt(kind, key) for sender in senders)


def decrypt_broadcast(receiver: Receiver, kind: str, record: bytes, ciphertext: bytes) -> bytes:
    """Decrypt a broadcast message, using one receiver's record.

    Raises:
        ChannelError: The record is refused, or its key does not decrypt the message.
    """
    key = receiver.decrypt(kind, record)
    try:
        return ChaCha20Poly1305(key).decrypt(_NONCE, ciphertext, kind.encode())
    except InvalidTag, ValueError:
        raise ChannelError(f"expected the {kind} that this record belongs to") from None
