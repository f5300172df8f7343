"""The proof of content: shows that ciphertexts encrypt the opening x of a commitment.

One response z_x = y_x + sum c_i x_i opens the commitments of all blocks, as in the norm proof. With
a second one for the randomness, it also opens the same combination of their ciphertexts.

**It counts only together with the norm proof and the proof of knowledge.** Alone, it admits large
errors that its challenges cancel.

Source: docs/spec/ciphertext-proofs.md.
"""

import math

import numpy as np

from ...errors import HomomorphicError, ProofError
from ...norm_proof import Opening, Params
from ...norm_proof.challenges import joint_challenges
from ...norm_proof.commitment import commit_payload
from ...norm_proof.hashing import hash_parts
from ...norm_proof.residues import centre, largest, modulo, squared_norm
from ...norm_proof.ring import N, inverse, small_inner_product, transform
from ...norm_proof.sampling import Stream, accept_response, gaussian
from ...norm_proof.wire import decode_commitment
from ..negacyclic import Ints, multiply_short, multiply_words, reduce
from ..packing import STRIDE, pack_block, scale
from ..parameters import CHALLENGE_WEIGHT, DEGREE, PROOF_ATTEMPTS_MAX, primes
from .digits import high_digits, respond
from .statement import Statement, hash_arrays
from .wire import content_size, decode_proof, draw_masks, encode_proof


def prove_content(statement: Statement, randomness: Ints, opening: Opening) -> bytes:
    """Prove that ciphertexts encrypt a commitment's opening, given their encryption randomness.

    Raises:
        HomomorphicError: The opening is too long for the masks, or the randomness far too long.
    """
    params = opening.params
    if squared_norm(opening.payload) > params.witness2:
        raise HomomorphicError("expected an opening within the bounds of its norm proof")
    variance = float(params.sigma_1_2)
    blocks = transform(opening.payload)
    q = primes()[0]

    # The masks depend on all that is hashed, so none ever answers two challenges.
    subject = _hash_subject(statement, params, opening.commitment)
    stream = Stream(hash_parts("content-masks", subject, hash_arrays(randomness)))
    for _ in range(PROOF_ATTEMPTS_MAX):
        y_x = gaussian(stream, (params.payload, N), math.sqrt(variance))
        y_u = draw_masks(stream, len(randomness) // params.blocks)
        images = _encrypt_without_error(statement, y_x, y_u)
        seed = derive_seed(subject, _commit_block(params, y_x), images)
        challenges = draw_challenges(seed, params)

        shift = inverse((transform(challenges)[:, None] * blocks).sum(axis=0))
        z_x = y_x + shift
        is_independent = accept_response(stream, z_x, shift, variance, params.edition.gamma_1)
        if not (is_independent and _is_short(params, z_x)):
            continue

        shifts = centre(_combine(challenges, randomness, q), q)
        z_u = respond(y_u, images, shifts, weight=CHALLENGE_WEIGHT * params.blocks)
        if z_u is not None:
            return encode_proof(seed, z_x, z_u)
    raise HomomorphicError("expected the short randomness of an encryption")


def check_content(statement: Statement, params: Params, commitment: bytes, proof: bytes) -> None:
    """Check a proof of content.

    1. Read the seed and the responses, and check that z_x is short enough to be binding.
    2. Compute A z_x - sum c_i t_i, with the challenges of that seed.
    3. Compute the images: z_x encrypted with z_u, less sum c_i(X^32) C_i.
    4. Check that the first and the high digits of the second give the same seed.

    Raises:
        HomomorphicError: The proof is false, or the commitment is malformed.
    """
    seed, words = decode_proof(proof, content_size(statement.packing, params))
    z_x = words[: params.payload * N].reshape(-1, N)
    z_u = words[params.payload * N :].reshape(-1, DEGREE)
    if not _is_short(params, z_x):
        raise HomomorphicError("expected a shorter response in the proof of content")

    try:
        commitments = decode_commitment(params, commitment)
    except ProofError as error:
        raise HomomorphicError(str(error)) from None
    challenges = draw_challenges(seed, params)
    combined = small_inner_product(challenges[:, None], commitments)
    mask_commitment = modulo(_commit_block(params, z_x) - combined)

    images = _encrypt_without_error(statement, z_x, z_u)
    for row, q in enumerate(primes()):
        images[:, :, row] -= _combine(challenges, statement.ciphertexts[:, :, row], q)

    subject = _hash_subject(statement, params, commitment)
    if derive_seed(subject, mask_commitment, images) != seed:
        raise HomomorphicError("expected ciphertexts that hold the proven update")


def derive_seed(subject: bytes, mask_commitment: Ints, images: Ints) -> bytes:
    """Return the Fiat-Shamir seed, from the commitment to the mask y_x and its encryption."""
    return hash_parts("content", subject, mask_commitment, hash_arrays(high_digits(images, 1)))


def draw_challenges(seed: bytes, params: Params) -> Ints:
    """Return one of the norm proof's challenges for each block, int64[R, 256]."""
    return joint_challenges("content", seed, params.blocks)


def _hash_subject(statement: Statement, params: Params, commitment: bytes) -> bytes:
    return hash_parts("content-subject", statement.digest, params.tag, commitment)


def _commit_block(params: Params, block: Ints) -> Ints:
    """Commit to one block with the norm proof's matrix A: residues int64[kappa, 256]."""
    residues: Ints = commit_payload(params, block[None]).residues[0]
    return residues


def _encrypt_without_error(statement: Statement, block: Ints, u: Ints) -> Ints:
    """Return (b u + [q m / t], a u) for each plaintext m of a block: int64[K / R, 2, 3, 8192]."""
    images = multiply_words(statement.key.factors, u)
    images[:, 0] += scale(statement.packing, pack_block(statement.packing, block))
    return reduce(images)


def _combine(challenges: Ints, terms: Ints, q: int) -> Ints:
    """Return the sum over the blocks i of c_i(X^32) times the terms of block i, modulo q."""
    spread = np.zeros((len(challenges), DEGREE), np.int64)
    spread[:, ::STRIDE] = challenges
    blocks = np.split(terms, len(challenges))
    products = [multiply_short(block, c, q) for block, c in zip(blocks, spread, strict=True)]
    return modulo(np.sum(products, axis=0), q)


def _is_short(params: Params, z_x: Ints) -> bool:
    return largest(z_x) <= params.z_entry_max and squared_norm(z_x) <= params.z_norm2_max
