"""A checksum (*functional*) that tests if a masked vector is the proven one, without revealing it.

A vector is a matrix V of m + 16 rows, each an element of R_256 = Z[X]/(X^256 + 1). For an author
with the challenges c_1..c_R of its norm proof, and a_r, b_r drawn after all that the author could
choose is fixed,

    F_r(V_1..V_R | V_y) = a_r^T (V_y + sum_k c_k V_k) b_r      mod p,   r = 1..4

is linear, and F(x | y) = a^T z b: the response z is part of the proof. (A challenge is its own
image under sigma, so <c v, b> = <v, c b>, and only b is multiplied.) Each F_r misses a nonzero
difference with a probability of at most 2/p, and all four with 2^-124 (Schwartz-Zippel).

Products are those of 16-bit limbs in double precision: every partial sum is an integer below 2^53,
so that the result is exact whatever the order of summation.

Source: docs/spec/secure-aggregation.md, disputes.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ..norm_proof import Params, response_challenges
from ..norm_proof.residues import modulo
from ..norm_proof.ring import N, inverse, transform
from .field import Ints, P, Words, uniform_words
from .masks import Mask

VALUE_COUNT: Final = 4
"""The number of values in a checksum."""

Values: TypeAlias = tuple[int, ...]
"""The `VALUE_COUNT` results of a functional, each a residue modulo p."""

_LIMB_BITS: Final = 16


@dataclass(frozen=True, slots=True, eq=False)
class Functional:
    """The linear checksum F of one author's masks and masked vectors."""

    params: Params
    """The parameters of the author's norm proof."""
    left: NDArray[np.float64] = field(repr=False)
    """The random vectors a_r, split into 16-bit halves, the low ones first: float64[8, m + 16]."""
    right: Ints = field(repr=False)
    """The random vectors b_r times each challenge c_1..c_R, and then b_r itself: residues int64[R +
    1, 4, 256]."""

    def of(self, mask: Mask) -> Values:
        """Return the checksum F of a mask, or of masked vectors."""
        blocks = np.concatenate([mask.payload, mask.response])
        return self._apply(blocks.reshape(self.params.blocks + 1, -1, N), self.right)

    def of_response(self, response: Ints) -> Values:
        """Return the checksum a^T z b of a norm proof's response z, int64[m + 16, 256]."""
        return self._apply(modulo(response, P)[None], self.right[-1:])

    def _apply(self, blocks: Words | Ints, right: Ints) -> Values:
        """Return the sum over the blocks k of a_r^T blocks[k] right[k, r], for each r."""
        low, high = (
            _combine_limbs(*np.split(self.left @ limb, 2, 1)) for limb in _split_limbs(blocks)
        )
        rows = modulo(low + (high << _LIMB_BITS), P)  # a_r^T V, int64[R + 1, 4, 256]
        products = modulo(rows.astype(np.uint64) * right.astype(np.uint64), P)
        return tuple(int(total) % P for total in products.sum(axis=(0, 2)))


def functional(params: Params, seed: bytes, proof: bytes) -> Functional:
    """Derive the random linear checksum of an author from a seed and its norm proof.

    Args:
        seed: 32 bytes that follow from all that the author has signed in the slot.
        proof: The author's norm proof.

    Raises:
        ProofError: The bytes are not a proof.
    """
    challenges = response_challenges(params, proof)
    coefficients = uniform_words(seed, VALUE_COUNT * (params.payload + N))
    left, right = np.split(coefficients.reshape(VALUE_COUNT, -1), [params.payload], 1)
    # Multiply each b_r by each challenge, limb by limb so that the transforms stay exact.
    low, high = (
        inverse(transform(challenges)[:, None] * transform(limb)) for limb in _split_limbs(right)
    )
    products = _combine_limbs(low, high)
    weights = np.concatenate([products, right.astype(np.int64)[None]])
    return Functional(params, np.concatenate(_split_limbs(left)), weights)


def sum_results(values: Sequence[Values]) -> Values:
    """Add checksums modulo p, number by number."""
    return tuple(sum(column) % P for column in zip(*values, strict=True))


def _split_limbs(words: Words | Ints) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Split residues into limbs, least significant first."""
    low = words & ((1 << _LIMB_BITS) - 1)
    high = words >> _LIMB_BITS
    return low.astype(np.float64), high.astype(np.float64)


def _combine_limbs(low: NDArray[np.float64] | Ints, high: NDArray[np.float64] | Ints) -> Ints:
    """Return low + 2^16 high modulo p, for integers of any sign below 2^53."""
    upper = modulo(high.astype(np.int64), P) << _LIMB_BITS
    return modulo(low.astype(np.int64) + upper, P)
