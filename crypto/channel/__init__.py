"""Encrypted messages between members: single ones to a public key, or records in a session.

    suites       HPKE (RFC 9180), with X-Wing or with X25519 alone
    handshake    two signed messages that give a pair of members a key for each direction
    records      numbered messages under such a key
    broadcast    one message to many members

Sessions have forward secrecy: their keys derive from an ephemeral key, so a signing key that is
stolen later decrypts no recorded traffic. `Suite.HYBRID` is secure as long as X25519 or ML-KEM-768
is. `Suite.CLASSICAL` is for comparison, and depends on X25519 alone.
"""

from ..errors import ChannelError
from .broadcast import COPY_OVERHEAD, decrypt_broadcast, encrypt_broadcast
from .handshake import Link, PendingSession, SessionKeys, accept, answer, handshake_size, offer
from .records import Receiver, Sender
from .suites import (
    KemPrivateKey,
    KemPublicKey,
    Suite,
    hpke_decrypt,
    hpke_encrypt,
    kem_key,
    x25519_part,
)

__all__ = [
    "COPY_OVERHEAD",
    "ChannelError",
    "KemPrivateKey",
    "KemPublicKey",
    "Link",
    "PendingSession",
    "Receiver",
    "Sender",
    "SessionKeys",
    "Suite",
    "accept",
    "answer",
    "decrypt_broadcast",
    "encrypt_broadcast",
    "handshake_size",
    "hpke_decrypt",
    "hpke_encrypt",
    "kem_key",
    "offer",
    "x25519_part",
]
