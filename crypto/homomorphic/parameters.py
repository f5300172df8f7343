"""The parameters of encrypted sums, and every bound that follows from them.

Every ciphertext contains *noise*, which would reveal something about single updates when a sum is
decrypted. Each member therefore adds much larger noise to its decryption share, called *flooding*.
A *response* is the masked secret that a proof about a ciphertext sends.

The width of a response bounds the noise of a proven ciphertext. The flooding has to hide that
noise, and has to fit below a step of the plaintext. This decides how densely integers are packed.

Source: docs/spec/ciphertext-proofs.md, which derives each bound and has the same letters.
"""

import math
from dataclasses import dataclass, replace
from functools import cache, cached_property
from typing import Final

from ..errors import HomomorphicError
from ..norm_proof.parameters import PAIRS, TAIL
from .seal import sealapi

DEGREE: Final = 8192
"""N: the coefficients of a polynomial."""
PRIME_BITS: Final = (54, 54, 55, 20)
"""The bit lengths of SEAL's primes. The last prime only lets the encrypting party recover its
randomness (see `bfv`), and is never sent."""
TERNARY_VARIANCE: Final = 2 / 3
"""The variance of a coefficient of the encryption randomness u, and of a member's secret key."""
ERROR_VARIANCE: Final = 10.5
"""The variance of a coefficient of an error, which is a centred binomial of -21 to 21."""

ROWS: Final = 10
"""The number of responses in a proof of knowledge. Each divides its soundness error by 2 N =
2^14."""
SLACK: Final = 2
"""The factor by which a proof of knowledge is relaxed: it covers this multiple of a ciphertext, so
the members decrypt that multiple."""
WIDTH: Final = 2**32
"""W: the number of values that an entry of a proof's response can take. It is also the range of the
low digit of c_1, which the proof does not hash."""
CHALLENGE_WEIGHT: Final = 2 * PAIRS
"""The number of nonzero coefficients in a challenge of the proof of content."""
PROOF_ATTEMPTS_MAX: Final = 2048
"""The maximum number of masks that a prover tries. The longest update takes about 15 on average."""

FLOODING_BITS_MIN: Final = 30
"""The minimum noise flooding, in bits (see `flooding_bits`). With less, a sum is not decrypted."""
_FLOODING_BITS_GOOD: Final = 43
"""If one decryption has this many bits of flooding, 2^13 decryptions still have the minimum."""
_KEY_TAIL: Final = 8
"""A tail bound: the values of a key's secret and error at the roots of X^N + 1 are at most this
multiple of their root mean square, for all but about one key in 2^79."""


@cache
def key_primes() -> tuple[int, ...]:
    """Return the primes of the key that SEAL encrypts under."""
    moduli = sealapi().CoeffModulus.Create(DEGREE, list(PRIME_BITS))
    return tuple(prime.value() for prime in moduli)


def primes() -> tuple[int, ...]:
    """Return q_0, q_1 and q_2, the primes of ciphertexts."""
    return key_primes()[:-1]


def modulus() -> int:
    """Return the modulus q of ciphertexts: the product of their primes."""
    return math.prod(primes())


@dataclass(frozen=True)  # no slots: the base is searched once
class Packing:
    """How integers are laid out in plaintexts, so that a sum of vectors unpacks correctly."""

    largest: int
    """The largest magnitude of an integer."""
    terms: int
    """The maximum number of vectors in a sum."""
    together: int = 1
    """How many integers share a coefficient. More save ciphertexts, but weaken the flooding."""
    blocks: int = 1
    """R: equal parts of a vector, each in ciphertexts of its own."""

    @cached_property
    def base(self) -> int:
        """p: the prime base in which integers are packed; it exceeds the range of their sums.

        The proof of content divides by differences of challenges. They are invertible modulo a
        prime that is 5 modulo 8 and exceeds their squared norm.
        """
        base = max(2 * self.largest * self.terms, 4 * CHALLENGE_WEIGHT) + 1
        while base % 8 != 5 or not _is_prime(base):
            base += 1
        return base

    @property
    def modulus(self) -> int:
        """t: the modulus of plaintexts."""
        return math.prod([self.base] * self.together)

    def ciphertext_count(self, value_count: int) -> int:
        """Return K, the number of ciphertexts of a vector of `value_count` integers."""
        return self.blocks * self.block_ciphertext_count(value_count // self.blocks)

    def block_ciphertext_count(self, value_count: int) -> int:
        """Return the number of ciphertexts of a block of `value_count` integers."""
        return -(-value_count // (self.together * DEGREE))


def packing_for(largest: int, value_count: int, member_count: int, blocks: int = 1) -> Packing:
    """Return the packing for a joint key: two integers per coefficient if flooding allows it.

    Args:
        largest: The largest magnitude of an integer.
        value_count: Integers in a vector.
        member_count: Members, each with a vector.
        blocks: The blocks of the commitment to a vector.
    """
    dense = Packing(largest, member_count, 2, blocks)
    has_room = flooding_bits(dense, value_count, member_count) >= _FLOODING_BITS_GOOD
    if has_room:
        return dense
    return replace(dense, together=1)


def rejection_margin(variance: float, weight: int) -> int:
    """Return a bound on a signed sum of `weight` secret coefficients; one in 2^140 exceeds it."""
    return math.ceil(TAIL * math.sqrt(variance * weight))


def proven_noise(member_count: int) -> float:
    """Return nu, a bound on the decryption noise of twice a ciphertext with a valid proof.

    It bounds the root mean square of the coefficients, also for an author that knows the key.
    """
    stretch = 1 / math.sin(math.pi / (2 * DEGREE))  # the most that 2 / (X^i - X^k) stretches
    key_error = _KEY_TAIL * math.sqrt(DEGREE * member_count * ERROR_VARIANCE)
    key_secret = _KEY_TAIL * math.sqrt(DEGREE * member_count * TERNARY_VARIANCE)
    return WIDTH * stretch * (key_error + key_secret)


def flooding_exponent(packing: Packing, member_count: int) -> int:
    """Return r: a member adds uniform noise between -2^r and 2^r to its decryption share."""
    step = modulus() // packing.modulus
    room = step // (4 * member_count)  # all together take half of what rounding forgives
    return room.bit_length() - 1


def flooding_bits(
    packing: Packing, value_count: int, member_count: int, openings: int = 1
) -> float:
    """Return how well decryption shares hide the noise of a sum, even if every author cheats.

    The statistical distance between one member's flooding with and without the noise of the sum is
    at most 2^-bits, over all coefficients and decryptions.

    Args:
        value_count: Integers in a vector.
        member_count: Members of the joint key.
        openings: Sums decrypted under one key.
    """
    coefficient_count = openings * packing.ciphertext_count(value_count) * DEGREE
    noise = packing.terms * proven_noise(member_count)
    return flooding_exponent(packing, member_count) + 1 - math.log2(coefficient_count * noise)


def check_flooding(bits: float) -> None:
    """Refuse to decrypt if the flooding is too weak.

    Raises:
        HomomorphicError: There are fewer than 30 bits.
    """
    if bits < FLOODING_BITS_MIN:
        raise HomomorphicError(
            f"expected {FLOODING_BITS_MIN} bits of flooding or more, found {bits:.1f}: open "
            "fewer sums under one key, or hide updates by masking"
        )


def _is_prime(number: int) -> bool:
    return all(number % divisor for divisor in range(2, math.isqrt(number) + 1))
