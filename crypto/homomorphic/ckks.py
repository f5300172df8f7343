"""CKKS: approximate arithmetic on encrypted vectors of real numbers.

A ``CkksKey`` encrypts and decrypts. Its ``public_key`` only encrypts, and its ``evaluation_keys``
only compute (``CkksEvaluator``). Parties exchange ciphertexts and keys as bytes.

A vector has ``slots`` numbers. Every product uses up one *level*; sums and rotations use none. A
ciphertext without levels can still be added and decrypted. All ciphertexts of a level have one
scale, so that sums across levels are as exact as any (Kim, Papadimitriou and Polyakov, CT-RSA
2022).

The exact result of a decryption leaks information about the key (Li and Micciancio, Eurocrypt
2021), so results are rounded before they are shared.

Source: Cheon, Kim, Kim and Song, Asiacrypt 2017. Callers choose a modulus within the "Security
Guidelines for Implementing Homomorphic Encryption" (ePrint 2024/463), which are stricter than SEAL.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final

import numpy as np
from numpy.typing import ArrayLike, NDArray

from ..errors import HomomorphicError
from .seal import (
    KEY_SLACK,
    WORD_SIZE,
    check_evaluation_keys,
    ciphertext_form,
    ciphertext_size,
    decompress,
    load,
    save,
    seal_errors,
    sealapi,
)

STEPS_MAX: Final = 64
"""The maximum number of rotation keys in one evaluator; each takes up to 14 MB."""


@dataclass(frozen=True, slots=True)
class CkksParameters:
    """The range and precision of the numbers, and the multiplicative depth."""

    degree: int
    """Coefficients in a polynomial: a power of two."""
    depth: int
    """The multiplicative depth."""
    scale_bits: int
    """The fractional bits of a number; about the last fifteen are noise."""
    integer_bits: int
    """The bits of the integer part of the largest result."""

    @property
    def slots(self) -> int:
        """Numbers in one ciphertext."""
        return self.degree // 2

    @property
    def prime_bits(self) -> tuple[int, ...]:
        """The bit length of each prime: the base prime, one per product, and one for the keys."""
        end = self.scale_bits + self.integer_bits
        return (end, *(self.scale_bits,) * self.depth, end)


@dataclass(frozen=True, slots=True)
class EvaluationKeys:
    """The keys for multiplication and rotation; they cannot decrypt."""

    relinearisation: bytes
    """Makes the product of two ciphertexts a ciphertext of two polynomials again."""
    rotations: bytes
    """The keys for the requested steps; empty if there are none."""

    @property
    def size(self) -> int:
        """The size of the relinearisation and rotation keys together, in bytes."""
        return len(self.relinearisation) + len(self.rotations)


@dataclass(frozen=True, slots=True)
class Encrypted:
    """An encrypted vector as an evaluator computes with it."""

    parameters: CkksParameters
    handle: Any
    """SEAL's ciphertext."""
    levels: int
    """The number of multiplications left before the noise would overwhelm the numbers."""


class CkksKey:
    """The secret key of one owner: it derives the other keys, encrypts and decrypts."""

    def __init__(self, parameters: CkksParameters, secret: bytes | None = None) -> None:
        """Make a new key, or the one whose backup is ``secret``.

        Raises:
            HomomorphicError: The backup is not a key of these parameters.
        """
        seal = sealapi()
        context = _context(parameters)
        if secret is None:
            self._generator = seal.KeyGenerator(context)
        else:
            body = decompress(secret, _key_size(parameters, 1))
            key = load(seal.SecretKey(), context, body)
            self._generator = seal.KeyGenerator(context, key)
        self.parameters = parameters
        self._encryptor = seal.Encryptor(context, self._generator.secret_key())
        self._decryptor = seal.Decryptor(context, self._generator.secret_key())

    def __repr__(self) -> str:
        return f"<CKKS key of degree {self.parameters.degree}>"

    def secret(self) -> bytes:
        """Return the serialised secret key, as a backup. It decrypts everything."""
        return save(self._generator.secret_key())

    def public_key(self) -> bytes:
        """Return the key by which others encrypt for the owner."""
        key = sealapi().PublicKey()
        self._generator.create_public_key(key)
        return save(key)

    def evaluation_keys(self, steps: Sequence[int] = ()) -> EvaluationKeys:
        """Return the keys to multiply, and to rotate by each of ``steps`` slots to the left.

        Raises:
            HomomorphicError: There are too many steps, or one is not a rotation.
        """
        if len(steps) > STEPS_MAX:
            raise HomomorphicError(f"expected at most {STEPS_MAX} steps, found {len(steps)}")
        elements = sorted({_galois_element(self.parameters, step) for step in steps})
        rotations = save(self._generator.create_galois_keys(elements)) if elements else b""
        return EvaluationKeys(save(self._generator.create_relin_keys()), rotations)

    def encrypt(self, values: ArrayLike) -> bytes:
        """Encrypt up to ``slots`` numbers, in half the bytes of a public-key encryption.

        Raises:
            HomomorphicError: There are too many numbers, or one is too large.
        """
        with seal_errors("encrypting"):
            return save(self._encryptor.encrypt_symmetric(_encode(self.parameters, values)))

    def decrypt(self, data: bytes) -> NDArray[np.float64]:
        """Return the ``slots`` numbers of a ciphertext, whoever computed it.

        Another key yields noise: CKKS has no integrity check.

        Raises:
            HomomorphicError: The ciphertext is malformed or of other parameters.
        """
        plain = sealapi().Plaintext()
        with seal_errors("decrypting"):
            self._decryptor.decrypt(_read(self.parameters, data).handle, plain)
            numbers = _encoder(self.parameters).decode_double(plain)
        return np.asarray(numbers, np.float64)


def encrypt_to(parameters: CkksParameters, public_key: bytes, values: ArrayLike) -> bytes:
    """Encrypt up to ``slots`` numbers for the owner of a public key.

    Raises:
        HomomorphicError: The key is malformed, or the numbers do not fit.
    """
    seal = sealapi()
    context = _context(parameters)
    body = decompress(public_key, _key_size(parameters, 2))
    ciphertext_form(body)  # a public key is an encryption of zero
    key = load(seal.PublicKey(), context, body)
    encrypted = seal.Ciphertext()
    with seal_errors("encrypting"):
        seal.Encryptor(context, key).encrypt(_encode(parameters, values), encrypted)
    return save(encrypted)


class CkksEvaluator:
    """Computes on ciphertexts of one owner. Operands of different levels are brought to the lower.

    Every method raises ``HomomorphicError`` if the operation is impossible.
    """

    def __init__(self, parameters: CkksParameters, keys: EvaluationKeys) -> None:
        """Load the evaluation keys."""
        seal = sealapi()
        context = _context(parameters)
        size = _key_size(parameters, 2 * len(parameters.prime_bits))  # of one key
        self.parameters = parameters
        self.operations = Counter[str]()
        """How often each operation was carried out, by its name in SEAL."""
        self._evaluator = seal.Evaluator(context)
        body = decompress(keys.relinearisation, size)
        check_evaluation_keys(body, 1, parameters.depth + 1)
        self._relinearisation = load(seal.RelinKeys(), context, body)
        self._rotations = None
        if keys.rotations:
            body = decompress(keys.rotations, STEPS_MAX * size + parameters.degree * WORD_SIZE)
            check_evaluation_keys(body, parameters.degree, parameters.depth + 1)
            self._rotations = load(seal.GaloisKeys(), context, body)

    def read(self, data: bytes) -> Encrypted:
        """Load a received ciphertext."""
        return _read(self.parameters, data)

    def write(self, vector: Encrypted) -> bytes:
        """Return a ciphertext as bytes; fewer levels give fewer bytes."""
        return save(vector.handle)

    def add(self, left: Encrypted, right: Encrypted) -> Encrypted:
        """Add slot by slot."""
        levels = min(left.levels, right.levels)
        return self._apply(
            "add", levels, self._handle_at_level(left, levels), self._handle_at_level(right, levels)
        )

    def subtract(self, left: Encrypted, right: Encrypted) -> Encrypted:
        """Subtract slot by slot."""
        levels = min(left.levels, right.levels)
        return self._apply(
            "sub", levels, self._handle_at_level(left, levels), self._handle_at_level(right, levels)
        )

    def add_plain(self, vector: Encrypted, values: ArrayLike) -> Encrypted:
        """Add plaintext numbers, slot by slot."""
        plain = _encode(self.parameters, values, vector)
        return self._apply("add_plain", vector.levels, vector.handle, plain)

    def multiply(self, left: Encrypted, right: Encrypted) -> Encrypted:
        """Multiply slot by slot; the product has one level less."""
        levels = min(left.levels, right.levels)
        self._require_level(levels)
        product = self._apply(
            "multiply",
            levels,
            self._handle_at_level(left, levels),
            self._handle_at_level(right, levels),
        )
        with seal_errors("multiplying"):
            self._evaluator.relinearize_inplace(product.handle, self._relinearisation)
        return self._rescale(product)

    def multiply_plain(self, vector: Encrypted, values: ArrayLike) -> Encrypted:
        """Multiply by plaintext numbers, slot by slot; the product has one level less."""
        self._require_level(vector.levels)
        plain = _encode(self.parameters, values, vector)
        return self._rescale(self._apply("multiply_plain", vector.levels, vector.handle, plain))

    def rotate(self, vector: Encrypted, steps: int) -> Encrypted:
        """Move every number ``steps`` slots to the left, the first ones to the end."""
        element = _galois_element(self.parameters, steps)
        if self._rotations is None or not self._rotations.has_key(element):
            raise HomomorphicError(f"expected a key to rotate by {steps}, found none")
        return self._apply("apply_galois", vector.levels, vector.handle, element, self._rotations)

    def _apply(self, operation: str, levels: int, *operands: Any) -> Encrypted:
        """Call a method of SEAL's evaluator by name and count it; the result has `levels` left."""
        result = sealapi().Ciphertext()
        with seal_errors(operation.replace("_", " ")):
            getattr(self._evaluator, operation)(*operands, result)
        self.operations[operation] += 1
        return Encrypted(self.parameters, result, levels)

    def _handle_at_level(self, vector: Encrypted, levels: int) -> Any:
        """Return SEAL's ciphertext of a vector, lowered until it has `levels` left."""
        if vector.parameters != self.parameters or not 0 <= levels <= vector.levels:
            raise HomomorphicError(
                f"expected a ciphertext of {self.parameters} with {levels} levels, found one of "
                f"{vector.parameters} with {vector.levels}"
            )
        for level in range(vector.levels, levels, -1):
            vector = self._lower_level(vector, level)
        return vector.handle

    def _lower_level(self, vector: Encrypted, level: int) -> Encrypted:
        """Give up a level by multiplying by one, so that the result has the next level's scale."""
        scales = _scales(self.parameters)
        seal = sealapi()
        one = seal.Plaintext()
        product = seal.Ciphertext()
        scale = scales[level - 1] * _primes(self.parameters)[level] / scales[level]
        with seal_errors("giving up a level"):
            encoder = _encoder(self.parameters)
            encoder.encode(1.0, vector.handle.parms_id(), scale, one)
            self._evaluator.multiply_plain(vector.handle, one, product)
        return self._rescale(Encrypted(self.parameters, product, level))

    def _require_level(self, levels: int) -> None:
        """Raise an error if the operands have no level left for a multiplication."""
        if levels == 0:
            raise HomomorphicError(
                f"expected at most {self.parameters.depth} levels of multiplication, found one more"
            )

    def _rescale(self, product: Encrypted) -> Encrypted:
        """Divide a product by its last prime, which uses up a level."""
        handle = sealapi().Ciphertext()
        with seal_errors("rescaling"):
            self._evaluator.rescale_to_next(product.handle, handle)
        handle.scale = _scales(self.parameters)[product.levels - 1]  # equal up to the last bit
        return Encrypted(self.parameters, handle, product.levels - 1)


@lru_cache(maxsize=8)
def _context(parameters: CkksParameters) -> Any:
    seal = sealapi()
    seal_parameters = seal.EncryptionParameters(seal.SCHEME_TYPE.CKKS)
    with seal_errors(f"setting up {parameters}"):
        seal_parameters.set_poly_modulus_degree(parameters.degree)
        primes = seal.CoeffModulus.Create(parameters.degree, list(parameters.prime_bits))
        seal_parameters.set_coeff_modulus(primes)
        context = seal.SEALContext(seal_parameters, True, seal.SEC_LEVEL_TYPE.TC128)
    if not context.parameters_set():
        raise HomomorphicError(f"{parameters}: {context.parameters_error_message()}")
    return context


@lru_cache(maxsize=8)
def _encoder(parameters: CkksParameters) -> Any:
    return sealapi().CKKSEncoder(_context(parameters))


def _primes(parameters: CkksParameters) -> list[int]:
    """Return the primes that ciphertexts have: number ``i`` is divided out at level ``i``."""
    seal_parameters = _context(parameters).first_context_data().parms()
    return [prime.value() for prime in seal_parameters.coeff_modulus()]


@lru_cache(maxsize=8)
def _scales(parameters: CkksParameters) -> tuple[float, ...]:
    """Return the CKKS scale of each level: the square of the scale above, divided by its prime."""
    scales = [2.0**parameters.scale_bits]
    for prime in reversed(_primes(parameters)[1:]):
        scales.append(scales[-1] ** 2 / prime)
    if not 0.5 < scales[-1] / scales[0] < 2:
        raise HomomorphicError(
            f"expected more than {parameters.scale_bits} bits of scale for {parameters.depth} "
            "levels of multiplication: no primes are close enough to it"
        )
    return tuple(reversed(scales))


def _encode(parameters: CkksParameters, values: ArrayLike, operand: Encrypted | None = None) -> Any:
    """Encode numbers as a plaintext of the top level, or of the level of `operand`."""
    numbers = np.asarray(values, np.float64)
    if numbers.ndim != 1 or not 0 < len(numbers) <= parameters.slots:
        raise HomomorphicError(
            f"expected a vector of 1 to {parameters.slots} numbers, found shape {numbers.shape}"
        )
    bound = 2.0 ** (parameters.integer_bits - 1)
    if not (np.abs(numbers) < bound).all():  # also false for NaN
        raise HomomorphicError(f"expected numbers between -{bound:g} and {bound:g}")
    plain = sealapi().Plaintext()
    scales = _scales(parameters)
    with seal_errors("encoding"):
        encoder = _encoder(parameters)
        if operand is None:
            encoder.encode(numbers.tolist(), scales[parameters.depth], plain)
        else:
            encoder.encode(
                numbers.tolist(), operand.handle.parms_id(), scales[operand.levels], plain
            )
    return plain


def _read(parameters: CkksParameters, data: bytes) -> Encrypted:
    """Load an untrusted ciphertext, after checking its degree and the scale of its level."""
    primes = parameters.depth + 1
    body = decompress(data, ciphertext_size(parameters.degree, primes))
    form = ciphertext_form(body)
    scales = dict(enumerate(_scales(parameters), start=1))
    if (form.degree, form.scale) != (parameters.degree, scales.get(form.primes)):
        raise HomomorphicError(
            f"expected a ciphertext of {parameters}, found one of degree {form.degree} with "
            f"{form.primes - 1} levels at the scale {form.scale:g}"
        )
    handle = load(sealapi().Ciphertext(), _context(parameters), body)
    if handle.is_transparent():
        raise HomomorphicError("expected a ciphertext, found numbers that are not encrypted")
    return Encrypted(parameters, handle, form.primes - 1)


def _key_size(parameters: CkksParameters, polynomials: int) -> int:
    """Return the maximum size of a decompressed key with this many polynomials, in bytes."""
    words = len(parameters.prime_bits) * parameters.degree
    return polynomials * (words * WORD_SIZE + KEY_SLACK)


def _galois_element(parameters: CkksParameters, steps: int) -> int:
    """Return the Galois element for a rotation by `steps` slots (SEAL, ``util/galois.cpp``)."""
    if steps % parameters.slots == 0:
        raise HomomorphicError(f"expected a rotation by no multiple of {parameters.slots} slots")
    return pow(3, steps % parameters.slots, 2 * parameters.degree)
