"""BFV: sums of encrypted integers, exact.

A vector of integers is packed into polynomial coefficients, 8,192 per ciphertext, with one or two
integers in each (`Packing`). SEAL encrypts. Received ciphertexts are parsed, checked and added
without it, so SEAL never sees untrusted input. All ciphertexts of one length have the same size.

Sources: Fan and Vercauteren (2012); the parameters have 128 bits of security by the Homomorphic
Encryption Standard's table, which SEAL checks.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any, Final

import numpy as np

from ..errors import HomomorphicError
from .negacyclic import DEGREE, Ints
from .seal import (
    WORD_SIZE,
    ciphertext_size,
    decompress,
    load,
    plaintext_body,
    save,
    seal_errors,
    sealapi,
)

PRIME_BITS: Final = (54, 54, 55)
"""Bits of SEAL's primes; the last one is used only during encryption."""

_RESIDUE: Final = np.dtype([("low", "<u4"), ("middle", "<u2"), ("high", "u1")])
"""A residue on the wire: 54 bits in seven bytes, little endian."""

_TERMS_MAX: Final = 256
"""The most vectors in a sum; more residues of 54 bits would not fit into 63."""


@dataclass(frozen=True, slots=True)
class Packing:
    """The packing of integers into coefficients, such that a sum of vectors unpacks correctly."""

    largest: int
    """The largest magnitude of an integer."""
    terms: int
    """The most vectors in a sum."""
    together: int = 1
    """Integers in a coefficient, as the digits of a number: fewer ciphertexts, less flooding."""

    @property
    def base(self) -> int:
        """The number of values that an integer of a sum may have."""
        return 2 * self.largest * self.terms + 1

    @property
    def modulus(self) -> int:
        """The modulus of plaintexts."""
        return math.prod([self.base] * self.together)

    def ciphertext_count(self, value_count: int) -> int:
        """Return the number of ciphertexts needed for a number of integers."""
        return -(-value_count // (self.together * DEGREE))

    def pack(self, values: Ints) -> Ints:
        """Return the coefficients that encode integers, int64[ciphertexts, 8192].

        Raises:
            HomomorphicError: One of the integers is too large.
        """
        largest = int(np.abs(values).max(initial=0))
        if largest > self.largest:
            raise HomomorphicError(f"expected integers up to {self.largest}, found {largest}")
        digits = np.zeros((self.together, self.ciphertext_count(len(values)) * DEGREE), np.int64)
        digits.reshape(-1)[: len(values)] = values
        packed = sum(digit * self.base**place for place, digit in enumerate(digits))
        return np.asarray(packed).reshape(-1, DEGREE)

    def unpack(self, coefficients: Ints, value_count: int) -> Ints:
        """Return the integers that coefficients of any sign encode, int64[value_count]."""
        rest, digits = coefficients.reshape(-1), []
        for _ in range(self.together):
            digit = (rest + self.base // 2) % self.base - self.base // 2
            rest = (rest - digit) // self.base
            digits.append(digit)
        return np.concatenate(digits)[:value_count]


@cache
def context(plain_modulus: int) -> Any:
    """Return SEAL's context of the parameters above, and of a modulus of plaintexts."""
    seal = sealapi()
    seal_parameters = seal.EncryptionParameters(seal.SCHEME_TYPE.BFV)
    seal_parameters.set_poly_modulus_degree(DEGREE)
    seal_parameters.set_coeff_modulus(seal.CoeffModulus.Create(DEGREE, list(PRIME_BITS)))
    seal_parameters.set_plain_modulus(plain_modulus)
    seal_context = seal.SEALContext(seal_parameters, True, seal.SEC_LEVEL_TYPE.TC128)
    if not seal_context.parameters_set():
        raise HomomorphicError(f"BFV: SEAL says {seal_context.parameters_error_message()}")
    return seal_context


@cache
def key_primes() -> tuple[int, ...]:
    """Return the primes of keys."""
    primes = sealapi().CoeffModulus.Create(DEGREE, list(PRIME_BITS))
    return tuple(prime.value() for prime in primes)


def primes() -> tuple[int, ...]:
    """Return the primes of ciphertexts."""
    return key_primes()[:-1]


def modulus() -> int:
    """Return the modulus q of ciphertexts: the product of their primes."""
    return math.prod(primes())


def encrypt(public_key: Any, packing: Packing, values: Ints) -> Ints:
    """Encrypt integers under a public key that SEAL has loaded.

    Args:
        values: int64[count], of any sign.

    Returns:
        Residues, int64[ciphertexts, 2, primes, 8192].

    Raises:
        HomomorphicError: One of the integers is too large.
    """
    seal, seal_context = sealapi(), context(packing.modulus)
    encryptor, sealed = seal.Encryptor(seal_context, public_key), []
    for coefficients in packing.pack(values) % packing.modulus:
        body, encrypted = plaintext_body(coefficients.astype("<u8")), seal.Ciphertext()
        with seal_errors("encrypting"):
            encryptor.encrypt(load(seal.Plaintext(), seal_context, body), encrypted)
        sealed.append(_extract_residues(encrypted))
    return np.stack(sealed)


def write(residues: Ints) -> bytes:
    """Return residues of any shape as they are sent: seven bytes each, little endian."""
    flat = residues.reshape(-1)
    packed = np.empty(flat.size, _RESIDUE)
    packed["low"], packed["middle"], packed["high"] = flat, flat >> 32, flat >> 48
    return packed.tobytes()


def read(data: bytes, packing: Packing, value_count: int) -> Ints:
    """Read the ciphertexts of a number of integers, int64[ciphertexts, 2, primes, 8192].

    Raises:
        HomomorphicError: They have another size, are malformed, or are not encrypted.
    """
    count = packing.ciphertext_count(value_count)
    residues = read_residues(data, (count, 2, len(primes()), DEGREE))
    if not residues[:, 1].any(axis=(1, 2)).all():
        raise HomomorphicError("expected ciphertexts, found numbers that are not encrypted")
    return residues


def read_residues(data: bytes, shape: tuple[int, ...]) -> Ints:
    """Read residues modulo the primes of ciphertexts, int64[..., primes, 8192].

    Raises:
        HomomorphicError: Their number is wrong, or one is not below its prime.
    """
    count = math.prod(shape)
    if len(data) != _RESIDUE.itemsize * count:
        raise HomomorphicError(f"expected {_RESIDUE.itemsize * count} bytes, found {len(data)}")
    parts = np.frombuffer(data, _RESIDUE).reshape(shape)
    residues: Ints = parts["high"].astype(np.int64)
    for name, bits in (("middle", 16), ("low", 32)):
        residues <<= bits
        residues |= parts[name]
    if not (residues < np.asarray(primes())[:, None]).all():
        raise HomomorphicError("expected residues below their primes")
    return residues


def add_ciphertexts(terms: Sequence[Ints]) -> Ints:
    """Return the sum of encrypted vectors; plaintexts add up, and so does the noise."""
    if len(terms) > _TERMS_MAX:
        raise HomomorphicError(f"expected at most {_TERMS_MAX} vectors in a sum, found more")
    total = terms[0].copy()
    for term in terms[1:]:
        total += term
    total %= np.asarray(primes())[:, None]
    return total


def _extract_residues(encrypted: Any) -> Ints:
    """Return the coefficients of a ciphertext that SEAL has just made."""
    count = len(primes())
    size = ciphertext_size(DEGREE, count)
    words = np.frombuffer(
        decompress(save(encrypted), size)[-2 * count * DEGREE * WORD_SIZE :], "<i8"
    )
    return words.reshape(2, count, DEGREE)
