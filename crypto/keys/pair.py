"""Key pairs as values, for ``crypto.keys.signature``.

These classes only hold the key material and check its length. `signature` generates keys, signs and
verifies. A *provider* is the library that does the work, such as OpenSSL.
"""

from dataclasses import dataclass, field

from ..digest import sha256
from ..errors import SignatureError
from .algorithm import Algorithm
from .providers.interface import Sign


@dataclass(frozen=True, slots=True, repr=False)
class PublicKey:
    """A public key of the right length; this does not show that a private key exists.

    Raises:
        SignatureError: The length is not that of the algorithm.
    """

    algorithm: Algorithm
    """The key's signature algorithm."""
    raw: bytes
    """The encoding of FIPS 204 or RFC 8032, without any wrapping."""

    def __post_init__(self) -> None:
        size = self.algorithm.public_key_size
        if len(self.raw) != size:
            raise SignatureError(
                f"{self.algorithm} public key: expected {size} bytes, found {len(self.raw)}",
                found=f"one of {len(self.raw)} bytes instead of {size}",
            )

    @property
    def fingerprint(self) -> str:
        """The first half of the SHA-256 digest in hexadecimal, for messages and reports."""
        return sha256(self.raw).hex()[:32]

    def __str__(self) -> str:
        return f"{self.algorithm} key {self.fingerprint}"

    def __repr__(self) -> str:
        return f"<{self}>"


def parse_public_key(algorithm: str, raw: bytes) -> PublicKey:
    """Return a public key from its stored form.

    Raises:
        SignatureError: The algorithm is unknown, or the length is not the one it has.
    """
    algorithms = {known.value: known for known in Algorithm}
    if algorithm not in algorithms:
        raise SignatureError(f"expected one of {', '.join(algorithms)}, found {algorithm[:64]!r}")
    return PublicKey(algorithms[algorithm], raw)


@dataclass(frozen=True, slots=True)
class PrivateKey:
    """A key pair, made by ``crypto.keys.signature.private_key``; no text form shows its secret."""

    public_key: PublicKey
    """The matching public key."""
    provider: str
    """The name of the provider that signs."""
    seed: bytes = field(repr=False)
    """The 32 bytes that the key pair is made from: the secret."""
    signer: Sign = field(repr=False, compare=False)
    """The loaded private key, owned by its provider."""

    @property
    def algorithm(self) -> Algorithm:
        """The key's signature algorithm."""
        return self.public_key.algorithm
