"""Encrypted seed shares, from which others reconstruct the seeds of an author that drops out.

The author of a masked vector shares its own seed and its pairwise seeds among all members. Each
member receives an encrypted packet of its shares, and the SHA-256 of every share. A revealed share
counts only if it matches that digest.

Source: Bonawitz et al. (CCS 2017), the second round; RFC 8439 for the encryption.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from ..digest import DIGEST_SIZE, Digest, sha256
from ..errors import MaskingError
from .seeds import derive_secret
from .shares import SHARE_SIZE, split

_KEY_LABEL: Final = "tclearn/mask-packet/v1"
_COEFFICIENTS_LABEL: Final = "tclearn/mask-shares/v1"
_NONCE: Final = bytes(12)
"""A fixed nonce is safe, because each key encrypts one packet."""


@dataclass(frozen=True, slots=True)
class Dealing:
    """The Shamir shares of several secrets, grouped by holder."""

    bodies: Sequence[bytes] = field(repr=False)
    """The packet of each holder: its share of each secret, in order."""
    digests: bytes
    """The SHA-256 of each share, holder after holder."""


def deal(secrets: Sequence[bytes], holder_count: int, threshold: int, randomness: bytes) -> Dealing:
    """Share secrets of 32 bytes among holders.

    Args:
        threshold: The number of holders needed to rebuild a secret.
        randomness: 32 secret bytes that are used for nothing else.
    """
    columns = [
        split(
            secret, holder_count, threshold, derive_secret(randomness, _COEFFICIENTS_LABEL, number)
        )
        for number, secret in enumerate(secrets)
    ]
    bodies = [b"".join(shares) for shares in zip(*columns, strict=True)]
    digests = b"".join(sha256(share) for body in bodies for share in shares_in(body))
    return Dealing(bodies, digests)


def shares_in(body: bytes) -> Sequence[bytes]:
    """Return the shares in a packet."""
    return [body[start : start + SHARE_SIZE] for start in range(0, len(body), SHARE_SIZE)]


def share_digest(digests: bytes, secret_count: int, holder: int, secret: int) -> Digest:
    """Look up a share's digest in `Dealing.digests`, by the indices of holder and secret."""
    start = DIGEST_SIZE * (holder * secret_count + secret)
    return Digest(digests[start : start + DIGEST_SIZE])


def encrypt_packet(root: bytes, slot: int, author: str, body: bytes) -> bytes:
    """Encrypt an author's packet of a slot for the holder with whom it shares the secret `root`."""
    return ChaCha20Poly1305(_key(root, slot, author)).encrypt(_NONCE, body, None)


def decrypt_packet(root: bytes, slot: int, author: str, ciphertext: bytes) -> bytes:
    """Decrypt the packet of secret shares that an author sent to this holder.

    Raises:
        MaskingError: This author did not encrypt it for this slot and holder.
    """
    try:
        return ChaCha20Poly1305(_key(root, slot, author)).decrypt(_NONCE, ciphertext, None)
    except InvalidTag:
        raise MaskingError(f"packet of {author}: expected one for slot {slot}") from None


def check_packet(body: bytes, digests: bytes, secret_count: int, holder: int) -> None:
    """Check that a packet contains the shares that were dealt to a holder.

    Raises:
        MaskingError: The packet does not contain those shares.
    """
    dealt = digests[DIGEST_SIZE * secret_count * holder :][: DIGEST_SIZE * secret_count]
    if len(body) != SHARE_SIZE * secret_count or dealt != b"".join(map(sha256, shares_in(body))):
        raise MaskingError(f"packet: expected the shares that were dealt to holder {holder}")


def _key(root: bytes, slot: int, author: str) -> bytes:
    return derive_secret(root, _KEY_LABEL, slot, author)
