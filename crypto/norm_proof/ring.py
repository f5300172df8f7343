"""Exact arithmetic in R_q = Z_q[X]/(X^256 + 1), by transforms of small limbs in double precision.

An element is an int64 array whose last axis has its 256 coefficients. Its transform has 128 complex
values along the last axis: the element at every second primitive root of -1; the other half are
their conjugates. Operands are split into limbs so small that every product is an integer below
2^51, and comes out of the inverse transform next to that integer: the distance is checked, and
rounding gives the same result on every machine, whatever the order of its sums.

sigma is the automorphism X -> X^-1. In the transform it is complex conjugation, and the constant
coefficient of sigma(a) b is the inner product of a and b.

Source: docs/spec/norm-proof.md; Lyubashevsky, Nguyen and Plancon, CRYPTO 2022, for sigma.
"""

from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ..errors import ProofError
from .residues import Ints, centre, fold

Hat: TypeAlias = NDArray[np.complex128]
"""Ring elements after `transform`, with 128 complex values along the last axis."""

N: Final = 256
"""The number of coefficients of a ring element."""

H: Final = N // 2
"""The number of complex values of a transformed element."""

Q_LIMBS: Final = 3
Q_LIMB_BITS: Final = 18
"""A residue is three balanced limbs of 18 bits."""

Z_LIMBS: Final = 2
Z_LIMB_BITS: Final = 13
"""A masked response is two balanced limbs of 13 bits: its entries are below 2^28."""

ROUNDING_MAX: Final = 0.125
"""The largest distance of an inverse transform from an integer."""

INTEGER_MAX: Final = 2.0**51
"""The largest result of an inverse transform; from 2^53 on, every double is an integer."""

SUMMED_MAX: Final = 1024
"""The maximum number of products that are added up as transforms; longer sums use integers.

The rounding error grows with the terms, and must stay far below `ROUNDING_MAX` for every response.
"""

_TWIST: Final = np.exp(-2j * np.pi * np.arange(H) / (2 * N))
_UNTWIST: Final = _TWIST.conj() / H


def transform(a: NDArray[Any]) -> Hat:
    """Return the transforms, complex[..., 128], of elements, int64 or float[..., 256]."""
    # At these roots X^128 is -i, so the upper coefficients become imaginary parts.
    folded = np.empty((*a.shape[:-1], H), dtype=np.complex128)
    folded.real = a[..., :H]
    np.negative(a[..., H:], out=folded.imag)
    folded *= _TWIST
    return np.fft.fft(folded, axis=-1, out=folded)


def inverse(a: Hat) -> Ints:
    """Return the integer elements, int64[..., 256], that transforms complex[..., 128] come from.

    Raises:
        ProofError: An entry is not near an integer, or is too large to tell.
    """
    folded = np.fft.ifft(a, norm="forward", out=np.empty(a.shape, np.complex128))
    folded *= _UNTWIST
    exact = folded.view(np.float64)  # real and imaginary parts alternate
    rounded = np.rint(exact)
    exact -= rounded
    distance = np.abs(exact, out=exact).max(initial=0)
    size = np.abs(rounded, out=exact).max(initial=0)
    if not (distance < ROUNDING_MAX and size < INTEGER_MAX):  # a NaN fails as well
        raise ProofError(
            "arithmetic out of range: expected integers below 2^51, found one of about "
            f"{size:.3g} that is {distance:.3g} from an integer"
        )
    return np.concatenate([rounded[..., ::2], -rounded[..., 1::2]], axis=-1).astype(np.int64)


def matrix_product(left: Hat, right: Hat) -> Ints:
    """Return the integers int64[a, b, 256] of complex[128, a, n] times complex[128, n, b]."""
    total = np.zeros((left.shape[1], right.shape[2], N), np.int64)
    for start in range(0, left.shape[2], SUMMED_MAX):
        run = slice(start, start + SUMMED_MAX)
        total += inverse(np.matmul(left[:, :, run], right[:, run]).transpose(1, 2, 0))
    return total


def q_limbs(a: Ints) -> Ints:
    """Split residues int64[...] into three limbs, int64[3, ...], least significant first."""
    return balanced_limbs(centre(a), Q_LIMBS, Q_LIMB_BITS)


def z_limbs(a: Ints) -> Ints:
    """Split integers int64[...] below 2^28 into int64[2, ...], least significant first."""
    return balanced_limbs(a, Z_LIMBS, Z_LIMB_BITS)


def balanced_limbs(a: Ints, count: int, bits: int) -> Ints:
    """Split integers into signed digits of base 2^bits, int64[count, ...], the lowest first.

    Each digit is in [-2^(bits - 1), 2^(bits - 1)), except the last, which takes all that remains.
    """
    half = 1 << (bits - 1)
    places = range(0, count * bits, bits)
    # With half of the base added to each lower digit, these are ordinary digits.
    raised = a + sum(half << place for place in places[:-1])
    limbs: Ints = raised >> np.array(places).reshape(count, *[1] * a.ndim)
    limbs[:-1] &= 2 * half - 1
    limbs[:-1] -= half
    return limbs


def product(a: Ints, b: Ints) -> Ints:
    """Return the products in R_q of residues int64[..., 256]; the leading axes broadcast."""
    return fold(inverse(_products(a, b)), Q_LIMB_BITS)


def inner_product(a: Ints, b: Ints) -> Ints:
    """Return the sum of n <= 100 products in R_q of residues int64[n, ..., 256]."""
    return fold(inverse(_products(a, b).sum(axis=1)), Q_LIMB_BITS)


def _products(a: Ints, b: Ints) -> Hat:
    """Return the transforms of products of residues: complex[5, ..., 128], by limbs."""
    a_hat = transform(q_limbs(a))
    b_hat = transform(q_limbs(b))
    products = np.zeros(
        (2 * Q_LIMBS - 1, *np.broadcast_shapes(a_hat[0].shape, b_hat[0].shape)), complex
    )
    for index, limb in enumerate(a_hat):
        products[index : index + Q_LIMBS] += limb * b_hat
    return products


def small_product(a: Ints, b: Ints) -> Ints:
    """Return the products in R_q of small integers, below 2^13, and residues int64[..., 256]."""
    return fold(inverse(transform(a) * transform(q_limbs(b))), Q_LIMB_BITS)


def small_inner_product(a: Ints, b: Ints) -> Ints:
    """Return the sum of n <= 100 products of small integers and residues int64[n, ..., 256]."""
    parts = transform(a) * transform(q_limbs(b))
    return fold(inverse(parts.sum(axis=1)), Q_LIMB_BITS)


def sigma(a: Ints) -> Ints:
    """Apply the automorphism X -> 1/X: coefficient i > 0 moves to 256 - i, and is negated."""
    return np.concatenate([a[..., :1], -a[..., :0:-1]], axis=-1)
