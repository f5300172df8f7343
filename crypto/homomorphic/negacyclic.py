"""Products of polynomials modulo X^8192 + 1 and one of SEAL's primes, of 54 or 55 bits.

Arrays of polynomials are int64[..., 8192] with residues in [0, q), and are multiplied one by one,
which stays in the cache. Products go over complex numbers, with factors in digits so short that
rounding is exact. SEAL keeps public keys in the order of its own transform, which
``seal_transform`` computes once for a key.

Sources: SEAL 4.3, ``util/ntt.cpp`` and ``util/dwthandler.h`` (the order); Longa and Naehrig, CANS
2016 (the transform).
"""

from functools import lru_cache
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from ..norm_proof.residues import centre, fold, modulo
from ..norm_proof.ring import balanced_limbs

Ints: TypeAlias = NDArray[np.int64]
"""Residues or small integers; each docstring says which."""

DEGREE: Final = 8192
"""Coefficients of a polynomial."""

_HALF: Final = DEGREE // 2
_TWIST: Final = np.exp(-1j * np.pi * np.arange(_HALF) / DEGREE)

# For products with uniform residues, such as key shares: sums of 3 * 8192 products are near 2^42,
# and less than 2^-8 from an integer. For the largest possible sums, 2^49, the error is a quarter.
_LONG_DIGITS, _LONG_BITS = 3, 18
_SHORT_DIGITS, _SHORT_BITS = 2, 27  # times coefficients of -1, 0 and 1: below 2^39


def multiply_elementwise(a: Ints, b: Ints | int, q: int) -> Ints:
    """Return the elementwise product modulo q of residues."""
    # The quotient is off by a dozen at most, so the difference fits although both products wrap.
    quotient = np.rint(a.astype(np.float64) * (np.float64(1) * b / q)).astype(np.int64)
    return modulo(a * np.asarray(b, np.int64) - quotient * np.int64(q), q)


def multiply_short(a: Ints, short: Ints, q: int) -> Ints:
    """Return the products of polynomials with one whose coefficients are -1, 0 and 1."""
    factor = _forward(short)

    def product(polynomial: Ints) -> Ints:
        digits = _forward(_digits(polynomial, q, _SHORT_DIGITS, _SHORT_BITS))
        return fold(_inverse(digits * factor), _SHORT_BITS, q)

    return np.apply_along_axis(product, -1, a)


def multiply(a: Ints, b: Ints, q: int) -> Ints:
    """Return the products of polynomials with one polynomial."""
    factor = _forward(_digits(b, q, _LONG_DIGITS, _LONG_BITS))

    def product(polynomial: Ints) -> Ints:
        digits = _forward(_digits(polynomial, q, _LONG_DIGITS, _LONG_BITS))
        products = np.zeros((2 * _LONG_DIGITS - 1, _HALF), np.complex128)
        for place, digit in enumerate(factor):
            products[place : place + _LONG_DIGITS] += digits * digit
        return fold(_inverse(products), _LONG_BITS, q)

    return np.apply_along_axis(product, -1, a)


def seal_transform(polynomial: Ints, q: int) -> Ints:
    """Return the values of a polynomial at the odd powers of a root of -1, in SEAL's order."""
    values, powers = polynomial.reshape(1, DEGREE), _root_powers(q)
    count = 1
    while count < DEGREE:
        pairs = values.reshape(count, 2, -1)
        left, right = (
            pairs[:, 0],
            multiply_elementwise(pairs[:, 1], powers[count : 2 * count, None], q),
        )
        values = modulo(np.stack([left + right, left - right], axis=1), q)
        count *= 2
    transformed: Ints = values.reshape(DEGREE)
    return transformed


def _forward(polynomials: Ints) -> NDArray[np.complex128]:
    """Return the values at half of the roots of -1; the others are their conjugates."""
    folded = np.empty((*polynomials.shape[:-1], _HALF), np.complex128)
    folded.real = polynomials[..., :_HALF]
    np.negative(polynomials[..., _HALF:], out=folded.imag)
    folded *= _TWIST
    return np.fft.fft(folded, out=folded)


def _inverse(values: NDArray[np.complex128]) -> Ints:
    folded = np.fft.ifft(values)
    folded *= _TWIST.conj()
    coefficients = np.empty((*values.shape[:-1], DEGREE))
    np.rint(folded.real, out=coefficients[..., :_HALF])
    np.rint(-folded.imag, out=coefficients[..., _HALF:])
    return coefficients.astype(np.int64)


def _digits(residues: Ints, q: int, count: int, bits: int) -> Ints:
    """Return digits of the residues nearest to zero, lowest first, along a new first axis."""
    return balanced_limbs(centre(residues, q), count, bits)


@lru_cache(maxsize=8)
def _root_powers(q: int) -> Ints:
    """Return the powers of the smallest root of X^8192 + 1, in bit-reversed order."""
    candidates = (pow(base, (q - 1) // (2 * DEGREE), q) for base in range(2, q))
    root = next(each for each in candidates if pow(each, DEGREE, q) == q - 1)
    powers = np.ones(2 * DEGREE, np.int64)
    for filled in (1 << bit for bit in range(DEGREE.bit_length())):
        powers[filled : 2 * filled] = multiply_elementwise(powers[:filled], pow(root, filled, q), q)
    least = int(powers[1::2].min())  # every odd power is such a root, and SEAL takes the smallest
    exponent = int(np.flatnonzero(powers == least)[0])
    bits = DEGREE.bit_length() - 1
    places = [int(f"{place:0{bits}b}"[::-1], 2) for place in range(DEGREE)]
    ordered: Ints = powers[np.asarray(places) * exponent % (2 * DEGREE)]
    return ordered
