"""Confidential messages between members: sealed once to a key, or record after record in a session.

    suites       HPKE (RFC 9180), with X-Wing or with X25519 alone
    handshake    two signed messages that give a pair of members a key for each direction
    records      numbered messages under such a key
    broadcast    one message to many members

Whoever records the messages and later gets a member's signing key opens nothing: the keys of a
session follow from a fresh one that is forgotten. `Suite.HYBRID` stays closed as long as X25519 or
ML-KEM-768 stands; `Suite.CLASSICAL` is for comparison, and falls with X25519.
"""

from ..errors import ChannelError
from .broadcast import COPY_OVERHEAD, open_broadcast, seal_for_all
from .handshake import Link, PendingSession, SessionKeys, accept, answer, offer
from .records import Channel, Receiver, Sender
from .suites import KemPrivateKey, KemPublicKey, Suite, kem_key, open_sealed, seal, x25519_part

__all__ = [
    "COPY_OVERHEAD",
    "Channel",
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
    "kem_key",
    "offer",
    "open_broadcast",
    "open_sealed",
    "seal",
    "seal_for_all",
    "x25519_part",
]
