"""The handshake of a session: a signed key exchange of two messages.

    1  low  -> high   offer: chain, epoch, both names, a fresh KEM key          signed by low
    2  high -> low    answer: digest of the offer, 32 bytes encrypted to it     signed by high

The member whose name sorts first begins. The keys of both directions derive from the 32 bytes and
the two messages. The ephemeral key is discarded after the answer, so no stored key decrypts the
session later. Session keys are not stored either: a crash leads to a new session, and no record
number is reused under an old key.

Source: a signed KEM, as TLS 1.3 (RFC 8446, section 4) with a KEM instead of its key exchange.
"""

import hmac
from dataclasses import dataclass, field
from typing import Final

from ..digest import DIGEST_SIZE, Digest, digest, digest_encoded, sha256
from ..encoding import Value, decode, encode
from ..errors import ChannelError, EncodingError, SignatureError
from ..keys.algorithm import Algorithm
from ..keys.envelope import sign_value, verify_value
from ..keys.identity import NodeId
from ..keys.pair import PrivateKey, PublicKey
from .suites import KemPrivateKey, KemPublicKey, Suite, hpke_decrypt, hpke_encrypt, kem_key

OFFER_LABEL: Final = "tclearn/channel-offer/v1"
ANSWER_LABEL: Final = "tclearn/channel-answer/v1"
KEYS_LABEL: Final = "tclearn/channel/v1"

MESSAGE_SIZE_MAX: Final = 8192
"""The longest message of a handshake, in bytes: a KEM key and an ML-DSA-87 signature."""

SECRET_SIZE: Final = 32
"""The size of the shared secret from which a session's keys derive, in bytes."""


@dataclass(frozen=True, slots=True)
class Link:
    """The two members and the epoch of a session."""

    chain: Digest
    """The id of the coalition's chain."""
    epoch: int
    """The key epoch. A session's keys are valid in one epoch only."""
    low: NodeId
    """The initiator: the member whose name sorts first."""
    high: NodeId
    """The responder: the member whose name sorts last."""
    suite: Suite = Suite.HYBRID
    """The suite that encrypts the secret."""

    def __post_init__(self) -> None:
        if not self.low < self.high:
            raise ChannelError(f"expected two names in order, found {self.low} and {self.high}")

    @property
    def fields(self) -> list[Value]:
        """The fields that both members sign."""
        return [self.chain, self.epoch, self.low, self.high, self.suite.value]


@dataclass(frozen=True, slots=True)
class SessionKeys:
    """The two keys of a session. Secret."""

    link: Link
    """The session that the keys belong to."""
    upward: bytes = field(repr=False)
    """The key for messages from ``low``."""
    downward: bytes = field(repr=False)
    """The key for messages from ``high``."""

    def key_of(self, sender: NodeId) -> bytes:
        """The key under which a member sends."""
        return self.upward if sender == self.link.low else self.downward


class PendingSession:
    """The initiator's side of an unanswered handshake; it holds the ephemeral private key.

    `accept` takes the key out.
    """

    def __init__(self, link: Link, message: bytes, key: KemPrivateKey) -> None:
        self.link = link
        self.message = message
        self._key: KemPrivateKey | None = key

    def take_key(self) -> KemPrivateKey:
        """Return the fresh key and forget it.

        Raises:
            ChannelError: The key was taken before.
        """
        key = self._key
        self._key = None
        if key is None:
            raise ChannelError(f"expected an open offer to {self.link.high}, found an answered one")
        return key


def offer(link: Link, seed: bytes, signer: PrivateKey) -> PendingSession:
    """Begin a session; the result's ``message`` goes to the other member.

    Args:
        seed: 32 fresh secret bytes.
        signer: The signing key of ``link.low``.
    """
    key = kem_key(link.suite, seed)
    fields = [*link.fields, key.public_key.raw]
    message = encode([*fields, sign_value(signer, OFFER_LABEL, fields)])
    return PendingSession(link, message, key)


def answer(
    link: Link, offered: bytes, secret: bytes, signer: PrivateKey, offerer: PublicKey
) -> tuple[bytes, SessionKeys]:
    """Answer an offer.

    Args:
        link: The session that is expected.
        offered: The message of ``link.low``.
        secret: 32 fresh secret bytes.
        signer: The signing key of ``link.high``.
        offerer: The public key of ``link.low``.

    Raises:
        ChannelError: The offer is malformed, of another session, or not signed by that key.
    """
    offer_fields = _verify_fields(offered, OFFER_LABEL, offerer, link.low)
    if not offer_fields:
        raise ChannelError(f"expected an offer of {_name(link)}, found only a signature")
    *link_fields, raw = offer_fields
    if link_fields != link.fields or not isinstance(raw, bytes):
        raise ChannelError(f"expected an offer of {_name(link)}, found one of {link_fields[1:]}")
    offer_digest = digest_encoded(OFFER_LABEL, offered)
    fields = [
        offer_digest,
        hpke_encrypt(KemPublicKey(link.suite, raw), [ANSWER_LABEL, offer_digest], secret),
    ]
    message = encode([*fields, sign_value(signer, ANSWER_LABEL, fields)])
    return message, _derive_keys(link, secret, offered, message)


def accept(pending: PendingSession, answered: bytes, answerer: PublicKey) -> SessionKeys:
    """Finish a handshake at the initiator: return the session keys, and drop the ephemeral key.

    Raises:
        ChannelError: If the answer is malformed, answers another offer, or is not signed by that
            key, the offer stays open. If it is signed but fails to decrypt, or another answer was
            accepted, the offer is spent.
    """
    link = pending.link
    fields = _verify_fields(answered, ANSWER_LABEL, answerer, link.high)
    offer_digest = digest_encoded(OFFER_LABEL, pending.message)
    if len(fields) != 2 or fields[0] != offer_digest or not isinstance(fields[1], bytes):
        raise ChannelError(f"expected an answer to this offer of {_name(link)}, found another")
    secret = hpke_decrypt(pending.take_key(), [ANSWER_LABEL, offer_digest], fields[1])
    if len(secret) != SECRET_SIZE:
        raise ChannelError(f"expected a secret of {SECRET_SIZE} bytes, found {len(secret)}")
    return _derive_keys(link, secret, pending.message, answered)


def handshake_size(link: Link, sender: NodeId, algorithm: Algorithm) -> int:
    """Return the size of a member's handshake message in bytes, without building or signing it."""
    if sender == link.low:
        fields = [*link.fields, bytes(link.suite.public_key_size)]
    else:
        fields = [bytes(DIGEST_SIZE), bytes(SECRET_SIZE + link.suite.overhead)]
    return len(encode([*fields, bytes(algorithm.signature_size)]))


def _verify_fields(message: bytes, label: str, key: PublicKey, node: NodeId) -> list[Value]:
    """Decode a handshake message, verify its final signature, and return the signed fields."""
    try:
        value = decode(message, size_max=MESSAGE_SIZE_MAX)
        if not isinstance(value, list) or not value or not isinstance(value[-1], bytes):
            raise ChannelError(f"expected a signed message of {node}, found none")
        verify_value(key, label, value[:-1], value[-1])
    except (EncodingError, SignatureError) as error:
        raise ChannelError(f"handshake with {node}: {error}") from None
    return value[:-1]


def _derive_keys(link: Link, secret: bytes, offered: bytes, answered: bytes) -> SessionKeys:
    """Derive a key for each direction, bound to both messages of the handshake."""
    transcript = digest(KEYS_LABEL, [sha256(offered), sha256(answered)])

    def key(sender: NodeId, receiver: NodeId) -> bytes:
        info = encode([KEYS_LABEL, sender, receiver, transcript])
        return hmac.digest(secret, info + b"\x01", "sha256")  # RFC 5869, section 2.3: HKDF-Expand

    return SessionKeys(link, key(link.low, link.high), key(link.high, link.low))


def _name(link: Link) -> str:
    return f"{link.low} and {link.high} in epoch {link.epoch}"
