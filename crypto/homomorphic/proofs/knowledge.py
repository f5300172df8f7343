"""A zero-knowledge proof that ciphertexts are well formed, up to a factor of two.

This *proof of knowledge* shows that the encrypting party can open twice each ciphertext.

The challenges are monomials, because 2 / (X^i - X^k) is short. That leaves the factor 2, so
`threshold` decrypts twice a sum. There are only 2^14 monomials, so the proof has ten rows. One row
of larger challenges would be unsound: some of them cancel a large error.

Sources: docs/spec/ciphertext-proofs.md; Benhamouda, Camenisch, Krenn, Lyubashevsky and Neven,
ASIACRYPT 2014; Baum, Cozzo and Smart, SAC 2019 (TopGear, with the same rows and doubling).
"""

from typing import Final

import numpy as np

from ...errors import HomomorphicError
from ...norm_proof.hashing import expand_bytes, hash_parts
from ...norm_proof.residues import modulo
from ...norm_proof.sampling import Stream
from ..negacyclic import Ints, multiply_words
from ..parameters import DEGREE, PROOF_ATTEMPTS_MAX, ROWS, primes
from .digits import high_digits, respond
from .statement import Statement, hash_arrays
from .wire import KNOWLEDGE_SIZE, decode_proof, draw_masks, encode_proof

_UNREDUCED_MAX: Final = 128
"""The most residues of 55 bits that are added before a reduction."""


def prove_knowledge(statement: Statement, randomness: Ints) -> bytes:
    """Prove that ciphertexts are well formed, given the randomness of their `Encryption`.

    Raises:
        HomomorphicError: The randomness is far too long.
    """
    # The masks depend on the whole statement, so none ever answers two challenges.
    stream = Stream(hash_parts("knowledge-masks", statement.digest, hash_arrays(randomness)))
    for _ in range(PROOF_ATTEMPTS_MAX):
        masks = draw_masks(stream, ROWS)
        images = multiply_words(statement.key.factors, masks)
        seed = derive_seed(statement, images)
        shifts = combine(draw_exponents(seed, len(randomness)), randomness)
        responses = respond(masks, images, shifts, weight=len(randomness))
        if responses is not None:
            return encode_proof(seed, responses)
    raise HomomorphicError("expected the short randomness of an encryption")


def check_knowledge(statement: Statement, proof: bytes) -> None:
    """Check a proof of knowledge.

    1. Read the seed and the responses z, which their encoding keeps short.
    2. Compute the images (b z, a z) - sum c_j C_j, with the challenges of that seed.
    3. Check that their high digits give the same seed.

    Raises:
        HomomorphicError: The proof is false.
    """
    seed, words = decode_proof(proof, KNOWLEDGE_SIZE)

    exponents = draw_exponents(seed, len(statement.ciphertexts))
    images = multiply_words(statement.key.factors, words.reshape(ROWS, DEGREE))
    for start in range(0, len(exponents), _UNREDUCED_MAX):
        batch = slice(start, start + _UNREDUCED_MAX)
        for part, row in np.ndindex(images.shape[1:3]):
            combined = combine(exponents[batch], statement.ciphertexts[batch, part, row])
            images[:, part, row] = modulo(images[:, part, row] - combined, primes()[row])

    if derive_seed(statement, images) != seed:
        raise HomomorphicError("expected ciphertexts that are proven well formed")


def derive_seed(statement: Statement, images: Ints) -> bytes:
    """Return the Fiat-Shamir seed of the challenges, from the encrypted masks (`images`).

    Multiplying by the plaintext modulus t removes any plaintext from the images.
    """
    digits = high_digits(images, statement.packing.modulus)
    return hash_parts("knowledge", statement.digest, hash_arrays(digits))


def draw_exponents(seed: bytes, ciphertext_count: int) -> Ints:
    """Return the i of each challenge X^-i, uniform below 2 N: int64[ciphertexts, rows]."""
    draws = np.frombuffer(expand_bytes("monomials", seed, 2 * ciphertext_count * ROWS), "<u2")
    return draws.astype(np.int64).reshape(ciphertext_count, ROWS) % (2 * DEGREE)


def combine(exponents: Ints, terms: Ints) -> Ints:
    """Return sum c_j terms[j] for each row of challenges, int64[rows, ..., 8192]."""
    sums = np.zeros((ROWS, *terms.shape[1:]), np.int64)
    for term, starts in zip(terms, exponents, strict=True):
        # As X^N = -1, every product with a monomial is a window of this sequence.
        cycle = np.concatenate([term, -term, term], axis=-1)
        for row, start in enumerate(starts):
            sums[row] += cycle[..., start : start + DEGREE]
    return sums
