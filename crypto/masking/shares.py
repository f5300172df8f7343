"""Threshold sharing of 32-byte secrets. Fewer holders than the threshold learn nothing.

Source: Shamir, How to share a secret (CACM 1979), modulo the prime 2^256 + 297.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from ..errors import MaskingError
from ..prg import SEED_SIZE, expand_seed

MODULUS: Final = 2**256 + 297
"""The smallest prime above every secret."""
SHARE_SIZE: Final = 33
"""Bytes of a share."""

_COEFFICIENT_SIZE = 48
"""Bytes drawn for a coefficient: its distance from uniform is below 2^-127."""


def split(secret: bytes, holder_count: int, threshold: int, randomness: bytes) -> Sequence[bytes]:
    """Return the share of each holder, in their order.

    Args:
        secret: 32 bytes.
        threshold: The number of shares needed to rebuild the secret.
        randomness: 32 secret bytes that are used for nothing else.
    """
    random_bytes = expand_seed(randomness, _COEFFICIENT_SIZE * (threshold - 1))
    coefficients = [
        int.from_bytes(random_bytes[start : start + _COEFFICIENT_SIZE], "little") % MODULUS
        for start in range(0, len(random_bytes), _COEFFICIENT_SIZE)
    ]
    coefficients.append(int.from_bytes(secret, "little"))
    shares = []
    for point in range(1, holder_count + 1):
        value = 0
        for coefficient in coefficients:  # Horner's scheme
            value = value * point + coefficient
        shares.append((value % MODULUS).to_bytes(SHARE_SIZE, "little"))
    return shares


def reconstruct_secret(shares: Mapping[int, bytes]) -> bytes:
    """Rebuild a secret from its shares, which are keyed by their holders' indices, from 0.

    The caller must compare the result with the dealer's commitment: too few or false shares give
    another value.

    Raises:
        MaskingError: The result does not fit into 32 bytes.
    """
    points = [holder + 1 for holder in shares]
    secret = 0
    for point, share in zip(points, shares.values(), strict=True):
        # Lagrange interpolation at 0.
        numerator = 1
        denominator = 1
        for other in points:
            if other != point:
                numerator = numerator * other % MODULUS
                denominator = denominator * (other - point) % MODULUS
        secret += int.from_bytes(share, "little") * numerator * pow(denominator, -1, MODULUS)
    secret %= MODULUS
    if secret >= 1 << (8 * SEED_SIZE):
        raise MaskingError("shares: expected those of one secret of 32 bytes")
    return secret.to_bytes(SEED_SIZE, "little")
