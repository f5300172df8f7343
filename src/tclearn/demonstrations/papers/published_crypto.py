"""The norm proof and the encryption of ZKFL-PQ as its authors published them. Both are insecure.

They are here as comparators, so that their failures can be run. Nothing else may use them.

Source: the scheme and parameters of github.com/edlansiaux/pq-zkfl-medical at b1aa9d6 (March 2026),
the code of arXiv 2603.03398. This is an independent implementation.
"""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

Ints: TypeAlias = NDArray[np.int64]
Floats: TypeAlias = NDArray[np.float64]

PROVEN: Final = 256
"""The number of leading parameters of an update that the proof covers."""
ENCRYPTED: Final = 512
"""The number of leading parameters that are encrypted; the server reads all others."""

_PROOF_MODULUS, _PROOF_SCALE, _BLINDING_COUNT, _ATTEMPTS_MAX = 7681, 1000, 128, 10
_GUESSES_MAX: Final = 10_000
_CIPHER_MODULUS, _PLAIN_MODULUS, _PLAIN_SCALE, _NOISE = 2**32 - 5, 2**16, 100, 3.2


@dataclass(frozen=True, slots=True)
class Proof:
    """A transcript of the Sigma protocol. It names no author, round, model or ciphertext."""

    commitment: Ints
    """The commitment to the update, C = A (update, blinding)."""
    announcement: Ints
    """The commitment to the prover's mask, T = A (mask, blinding)."""
    response: Ints
    """The mask plus the challenge times the witness."""


class NormProof:
    """The paper's Sigma proof that an update's first `PROVEN` parameters have a small norm.

    Its challenge has eight bits.
    """

    def __init__(self, norm_bound: float, random: np.random.Generator) -> None:
        self._random, self._deviation = random, 12 * norm_bound
        self._matrix = random.integers(_PROOF_MODULUS, size=(PROVEN, PROVEN + _BLINDING_COUNT))

    def prove(self, update: Floats) -> Proof:
        """Prove an update honestly: retry until the response is short, at most ten times."""
        witness = self._blinded(_PROOF_SCALE * update[:PROVEN])
        commitment = self._commit(witness)
        for _ in range(_ATTEMPTS_MAX):
            mask = self._mask()
            announcement = self._commit(mask)
            response = mask + _challenge(commitment, announcement) * witness
            if self._is_short(response):
                break
        return Proof(commitment, announcement, response)

    def forge(self, update: Floats) -> Proof:
        """Forge a proof of any update: assume the challenge 1, and retry until it is drawn."""
        commitment = self._commit(self._blinded(_PROOF_SCALE * update[:PROVEN]))
        for _ in range(_GUESSES_MAX):
            response = self._mask()
            announcement = (self._commit(response) - commitment) % _PROOF_MODULUS
            if _challenge(commitment, announcement) == 1:
                break
        return Proof(commitment, announcement, response)

    def verify(self, proof: Proof) -> bool:
        """Check a proof as the paper's server does, except two flags that the prover sets."""
        challenge = _challenge(proof.commitment, proof.announcement)
        expected = (proof.announcement + challenge * proof.commitment) % _PROOF_MODULUS
        return self._is_short(proof.response) and np.array_equal(
            self._commit(proof.response), expected
        )

    def _is_short(self, response: Ints) -> bool:
        return bool(np.linalg.norm(response[:PROVEN]) <= 1.5 * self._deviation * PROVEN**0.5)

    def _mask(self) -> Ints:
        return self._blinded(self._random.normal(0, self._deviation, PROVEN))

    def _blinded(self, values: Floats) -> Ints:
        return _round(np.append(values, self._random.normal(0, 3, _BLINDING_COUNT)))

    def _commit(self, vector: Ints) -> Ints:
        return np.asarray(self._matrix @ (vector % _PROOF_MODULUS) % _PROOF_MODULUS)


def plaintext(update: Floats) -> Ints:
    """The encrypted part of an update: `ENCRYPTED` parameters in steps of 0.01."""
    return _round(_PLAIN_SCALE * update[:ENCRYPTED]) % _PLAIN_MODULUS


def encrypted_mean(updates: Sequence[Floats], random: np.random.Generator) -> Floats:
    """Average the leading parameters under BFV of degree 512; the server holds the secret key."""

    def ternary() -> Ints:
        return random.integers(-1, 2, ENCRYPTED)

    def noise() -> Ints:
        return _round(random.normal(0, _NOISE, ENCRYPTED))

    step = _CIPHER_MODULUS // _PLAIN_MODULUS
    secret, uniform = ternary(), random.integers(_CIPHER_MODULUS, size=ENCRYPTED)
    public = noise() - _multiply(uniform, secret)
    total = np.zeros((2, ENCRYPTED), np.int64)
    for update in updates:
        blinding = ternary()
        total[0] += _multiply(public, blinding) + noise() + step * _centre(plaintext(update))
        total[1] += _multiply(uniform, blinding) + noise()
    phase = (total[0] + _multiply(total[1], secret)) % _CIPHER_MODULUS
    summed = _centre(_round(phase * (_PLAIN_MODULUS / _CIPHER_MODULUS)))
    return summed / (_PLAIN_SCALE * len(updates))


def _challenge(commitment: Ints, announcement: Ints) -> int:
    return hashlib.sha3_256(commitment.tobytes() + announcement.tobytes()).digest()[0] + 1


def _multiply(polynomial: Ints, ternary: Ints) -> Ints:
    """Multiply modulo X^512 + 1 and the ciphertext modulus."""
    full = np.append(np.convolve(polynomial, ternary), 0)
    return np.asarray((full[:ENCRYPTED] - full[ENCRYPTED:]) % _CIPHER_MODULUS)


def _centre(values: Ints) -> Ints:
    return (values + _PLAIN_MODULUS // 2) % _PLAIN_MODULUS - _PLAIN_MODULUS // 2


def _round(values: Floats) -> Ints:
    """Round to integers; diverged training yields values outside the integer range."""
    return np.asarray(np.rint(np.clip(np.nan_to_num(values), -(2**40), 2**40)), np.int64)
