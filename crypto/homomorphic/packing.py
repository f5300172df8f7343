"""Packs vectors of integers into BFV plaintexts, and scales those for encryption.

*Packing* writes several integers into one coefficient, as digits, to save ciphertexts. *Scaling*
moves a plaintext to the high bits of a ciphertext's coefficients, above the noise.

A plaintext interleaves 32 elements of the norm proof's ring: coefficient i of element k is at
32 i + k. Multiplying it by X^32 then multiplies each element by X, so that one challenge can act on
a commitment and on ciphertexts alike.

Source: docs/spec/ciphertext-proofs.md.
"""

from typing import Final

import numpy as np

from ..errors import HomomorphicError
from ..norm_proof.residues import largest, modulo
from ..norm_proof.ring import N
from .negacyclic import Ints, multiply_elementwise
from .parameters import DEGREE, Packing, modulus, primes

STRIDE: Final = DEGREE // N
"""The number of the norm proof's ring elements that are interleaved in one plaintext."""


def pack(packing: Packing, values: Ints) -> Ints:
    """Return the plaintexts of a vector, block after block: int64[ciphertexts, 8192].

    Raises:
        HomomorphicError: One of the integers is too large.
    """
    if (found := largest(values)) > packing.largest:
        raise HomomorphicError(f"expected integers up to {packing.largest}, found {found}")
    blocks = np.split(values, packing.blocks)
    return np.concatenate([pack_block(packing, block) for block in blocks])


def pack_block(packing: Packing, values: Ints) -> Ints:
    """Return the plaintexts of one block. The map is linear, and takes integers below 2^32."""
    coefficient_count = packing.block_ciphertext_count(values.size) * DEGREE
    digits = np.zeros((packing.together, coefficient_count), np.int64)
    digits.reshape(-1)[: values.size] = values.reshape(-1)
    packed = sum(digit * packing.base**position for position, digit in enumerate(digits))
    return np.reshape(packed, (-1, STRIDE, N)).swapaxes(1, 2).reshape(-1, DEGREE)


def unpack(packing: Packing, plaintexts: Ints, value_count: int) -> Ints:
    """Return the vector that plaintexts modulo t hold, int64[value_count]."""
    base = packing.base
    rest = plaintexts.reshape(-1, N, STRIDE).swapaxes(1, 2).reshape(packing.blocks, -1)
    digits = []
    for _ in range(packing.together):
        digit = modulo(rest + base // 2, base) - base // 2
        rest = (rest - digit) // base
        digits.append(digit)
    padded_blocks = np.concatenate(digits, axis=1)
    return padded_blocks[:, : value_count // packing.blocks].reshape(-1)


def scale(packing: Packing, plaintexts: Ints) -> Ints:
    """Scale plaintexts m to the ciphertext modulus: floor(q m / t), int64[count, 3, 8192]."""
    t = packing.modulus
    # That is (q m - rest) / t, and q m vanishes modulo each prime.
    rest = multiply_elementwise(modulo(plaintexts, t), modulus() % t, t)
    return np.stack([multiply_elementwise(rest, pow(-t, -1, q), q) for q in primes()], axis=1)
