"""Integers modulo the prime q, elementwise: int64 arrays in, int64 arrays out, always exact.

Products of two 54-bit residues do not fit in 64 bits. They are taken modulo 2^64, where numpy
wraps, and so is the multiple of q next to them, whose quotient comes from a rounded double: both
errors cancel, because the difference is smaller than 2^59.

Source: docs/spec/norm-proof.md; Lyubashevsky and Seiler, EUROCRYPT 2018, for
primes that are 5 modulo 8.
"""

from collections.abc import Sequence
from functools import cache
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ..errors import ProofError

Ints: TypeAlias = NDArray[np.int64]
"""Integers, residues or small ones; each docstring gives the kind and the shape."""


Q_BITS: Final = 54
Q: Final = 2**Q_BITS - 131
"""The modulus: prime, and 5 modulo 8, so that X^256 + 1 has two factors modulo q."""

NORM_ENTRY_MAX: Final = 2**40
"""`squared_norm` refuses entries of this size or more, because its sums could overflow."""

_NORM_CHUNK: Final = 2**20


def modulo[Integer: (np.int64, np.uint64)](
    a: NDArray[Integer], modulus: int = Q
) -> NDArray[Integer]:
    """Return ``a % modulus`` through numpy's ``//``, which is five times as fast as its ``%``."""
    quotients = a // modulus
    quotients *= modulus
    return np.subtract(a, quotients, out=quotients)


def multiply(a: Ints, b: Ints) -> Ints:
    """Return the elementwise product modulo q of residues in (-q, q); the shapes broadcast."""
    # The quotient is off by 12 at most: it is below 2^54, and five roundings of 2^-53 lead to it.
    quotient = np.rint(a.astype(np.float64) * b.astype(np.float64) * (1.0 / Q))
    return modulo(a * b - quotient.astype(np.int64) * Q)


def fold(limbs: Sequence[Ints] | Ints, bits: int, modulus: int = Q) -> Ints:
    """Return the sum of limbs[l] * 2^(bits * l) modulo q, or another prime of 54 or 55 bits.

    Args:
        limbs: Along the first axis, least significant first; of any sign. Their absolute values
            add up to less than 2^56.
        bits: Bits between one limb and the next.
        modulus: The prime.
    """
    stacked = np.asarray(limbs)
    powers, shares = _list_powers(len(stacked), bits, modulus)
    # As in `multiply`: the quotient is below 2^55, so with up to 8 limbs it is off by less than 64.
    quotient = np.einsum("l,l...->...", shares, stacked.astype(np.float64))
    total: Ints = np.einsum("l,l...->...", powers, stacked)
    total -= quotient.astype(np.int64) * modulus
    return modulo(total, modulus)


@cache
def _list_powers(count: int, bits: int, modulus: int) -> tuple[Ints, NDArray[np.float64]]:
    """Return the powers 2^(bits * l) as centred residues, and each divided by the modulus."""
    powers = centre(np.array([pow(2, bits * place, modulus) for place in range(count)]), modulus)
    return powers, powers / modulus


def sum_residues(terms: Ints, axis: int) -> Ints:
    """Return the sum modulo q along an axis of at most 500 residues in (-q, q)."""
    total: Ints = terms.sum(axis=axis)
    return modulo(total)


def centre(a: Ints, modulus: int = Q) -> Ints:
    """Return the residues nearest to zero: in [-(q - 1)/2, (q - 1)/2]."""
    return a - (a + modulus // 2) // modulus * modulus


def largest(a: Ints) -> int:
    """Return the largest absolute value; numpy's ``abs`` would leave the least int64 negative."""
    if not a.size:
        return 0
    return max(int(a.max()), -int(a.min()))


def is_ints(value: object, shape: tuple[int, ...]) -> bool:
    """Return whether this is an array of int64 of a shape."""
    return isinstance(value, np.ndarray) and value.dtype == np.int64 and value.shape == shape


def describe_array(value: object) -> str:
    """Describe a value that should be an array, without its entries."""
    if isinstance(value, np.ndarray):
        return f"{value.dtype}{list(value.shape)}"
    return type(value).__name__


def squared_norm(a: Ints) -> int:
    """Return the exact sum of squares.

    Raises:
        ProofError: An entry is 2^40 or larger.
    """
    entry = largest(a)
    if entry >= NORM_ENTRY_MAX:
        raise ProofError(f"expected entries below 2^40, found one of {entry}")
    # A chunk's sum of squares fits into int64 if its entries have 20 bits. Larger entries are
    # split into two such halves, and the partial sums are joined as Python integers.
    flat = a.reshape(-1)
    small = entry < 2**20
    total = 0
    for start in range(0, flat.size, _NORM_CHUNK):
        part = flat[start : start + _NORM_CHUNK]
        if small:
            total += int(part @ part)
            continue
        high = part >> 20
        low = part - (high << 20)
        total += (int(high @ high) << 40) + (int(high @ low) << 21) + int(low @ low)
    return total
