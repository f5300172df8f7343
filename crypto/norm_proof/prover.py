"""The prover: from an opening to a proof, in four steps.

    1  `project_masked`   z_3 shows that the witness is short, so that nothing wraps modulo q
    2  `combine`          h_k shows that the equations hold
    3  `open_masked`      z opens all blocks at once
    4  `relate`           z_s shows that the garbage terms fit h_k and z

The specification counts the commitment to the slack (`witness`) as a step too, so its numbers are
one higher. *Garbage terms* are the masks and coefficients that the prover commits to on the way.
Steps 1, 3 and 4 start again if their mask would not hide the secret, less than once on average.

Source: docs/spec/norm-proof.md.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Final

import numpy as np

from ..digest import DIGEST_SIZE, Digest
from ..errors import ProofError
from . import transcript
from .challenges import joint_challenges, single_challenges
from .commitment import Centre, Opening, checked_randomness
from .context import Context
from .hashing import hash_parts
from .inequalities import HalfSpace, linear_terms, split_linear_terms
from .matrices import Matrices, public_matrices, split_vectors, vectors
from .opening import open_blocks, open_garbage
from .parameters import GAMMA_1, GAMMA_S, PROJECTIONS, REPETITIONS, STRETCH_MAX
from .projection import Chunk, all_forms, inner_products, project, projection_chunks
from .relations import (
    Mixture,
    Weights,
    apply_forms,
    constants,
    draw_mixture,
    draw_weights,
    linear_forms,
    pairs,
    split_squares,
    squares,
    weighted_norms,
)
from .residues import Ints, fold, largest, modulo, multiply, squared_norm, sum_residues
from .ring import Z_LIMB_BITS, Hat, N, inverse, product, sigma, small_product, transform
from .sampling import Stream, accept_response, binomial, gaussian, uniform
from .versions import LATEST
from .wire import Proof, encode_proof
from .witness import Witness, make_witness

EncryptMask = Callable[[Ints], bytes]
"""Encrypts the mask y of the payload, int64[m + 16, 256], and returns the digest of the result."""

NO_MASK: Final = bytes(DIGEST_SIZE)
"""The `mask_digest` of a proof that has no encrypted mask."""

ATTEMPTS_MAX: Final = 2000
"""The maximum number of attempts per step; an honest prover needs more with probability below
2^-800."""


def prove(
    opening: Opening,
    context: Context,
    randomness: bytes,
    *,
    around: Centre | None = None,
    within: Sequence[HalfSpace] = (),
    encrypt_mask: EncryptMask | None = None,
) -> bytes:
    """Prove that a committed vector is within the bounds of its parameters.

    Args:
        opening: The result of `commit`.
        randomness: 32 fresh secret bytes. Everything secret is drawn from them and the context;
            the same bytes with another ``encrypt_mask`` for the same context reveal the vector.
        around: Prove the norm of the difference to this public vector.
        within: Prove that the vector, less any centre, is in these half-spaces.
        encrypt_mask: Hides the mask y at each attempt at step 3. The proof binds the digest that
            it returns, so that a dispute can compare the masked update with the response z.

    Returns:
        The proof, as it is sent.

    Raises:
        ProofError: The vector is not within the bounds, or its parameters are of an old edition.
    """
    if opening.params.edition != LATEST:
        raise ProofError("expected parameters of the latest edition, found those of another")
    matrices = public_matrices(opening.params)
    h0 = transcript.h_0(matrices, around, context, within)
    stream = Stream(hash_parts("prove", checked_randomness(randomness), h0, opening.residues))
    witness = make_witness(matrices, opening, around, stream, within)
    h1 = transcript.h_1(h0, opening.residues, witness.t_a)
    return encode_proof(opening.params, prove_witness(matrices, witness, h1, stream, encrypt_mask))


def prove_witness(
    matrices: Matrices,
    witness: Witness,
    h1: Digest,
    stream: Stream,
    encrypt_mask: EncryptMask | None = None,
) -> Proof:
    """Go through the four steps; whether the proof verifies depends on the witness."""
    garbage = hide(matrices, stream)
    projected = project_masked(matrices, witness, garbage, h1, stream)
    combined = combine(matrices, witness, projected)
    opened = open_masked(matrices, witness, garbage, combined, stream, encrypt_mask)
    z_s, tau_5 = relate(matrices, garbage, combined, opened, stream)
    return Proof(
        mask_digest=opened.mask_digest,
        tau_4=opened.tau_4,
        tau_5=tau_5,
        t_a=witness.t_a,
        t_0=garbage.t_0,
        t_b1=projected.t_b1,
        h=combined.h,
        t_b2=opened.t_b2,
        z_3=projected.z_3,
        z=opened.z,
        z_s=z_s,
    )


@dataclass(frozen=True, slots=True, eq=False)
class Garbage:
    """The commitment to the garbage terms before any term is added to it, with its randomness."""

    s: Ints = field(repr=False)
    """Secret: (s_0 | s_e | s'), int64[m_s, 256]."""
    t_0: Ints = field(repr=False)
    """s_0 + A_0 (s_e | s'), residues int64[kappa_0, 256]."""
    rows: Ints = field(repr=False)
    """Secret: s_e + B' s', to which the terms are added, residues int64[rows, 256]."""


def hide(matrices: Matrices, stream: Stream) -> Garbage:
    """Draw the randomness that hides the prover's auxiliary (*garbage*) terms, and commit to it."""
    params = matrices.params
    for _ in range(ATTEMPTS_MAX):
        s = binomial(stream, (params.hiding_columns, N))
        if squared_norm(s) <= params.hiding2:
            return Garbage(s, *open_garbage(matrices, vectors(s[None]), s, split=False))
    raise _exhausted_error("hiding")


@dataclass(frozen=True, slots=True, eq=False)
class Projected:
    """The result of the prover's step 1: masked random projections of the witness."""

    chunks: tuple[Chunk, ...] = field(repr=False)
    """R': the matrix of the projections."""
    y_3: Ints = field(repr=False)
    """Secret: the masks y3_i, int64[R, 256]."""
    masks: Ints = field(repr=False)
    """Secret: m_k, residues int64[3, 256] with constant 0."""
    t_b1: Ints = field(repr=False)
    """The commitment to y3_i and m_k, residues int64[R + 3, 256]."""
    z_3: Ints = field(repr=False)
    """y3_i + R' x_i, int64[R, 256]."""
    tau_2: Digest
    """The hash of the transcript up to and including z_3."""


def project_masked(
    matrices: Matrices, witness: Witness, garbage: Garbage, h1: Digest, stream: Stream
) -> Projected:
    """Step 1: project the witness at random and mask the result, z_3 = y3 + R' x."""
    params = matrices.params
    stretched = math.floor(STRETCH_MAX * params.witness2)
    for _ in range(ATTEMPTS_MAX):
        y_3 = gaussian(stream, (params.blocks, PROJECTIONS), math.sqrt(params.sigma_3_2))
        masks = uniform(stream, (REPETITIONS, N))
        masks[:, 0] = 0  # the verifier must see the constant coefficients of h_k unmasked
        t_b1 = modulo(garbage.rows[: params.rows_1] + np.concatenate([y_3, masks]))
        tau_1 = transcript.tau_1(h1, garbage.t_0, t_b1)
        chunks = tuple(projection_chunks(params, tau_1))
        shift = project(chunks, witness.blocks)
        z_3 = y_3 + shift
        if (
            squared_norm(shift) <= stretched
            and accept_response(stream, z_3, shift, float(params.sigma_3_2), params.gamma_3)
            and squared_norm(z_3) <= params.z3_norm2_max
        ):
            return Projected(chunks, y_3, masks, t_b1, z_3, transcript.tau_2(tau_1, z_3))
    raise _exhausted_error("projecting")


@dataclass(frozen=True, slots=True, eq=False)
class Combined:
    """The result of step 2: all equations, combined into polynomials h_k with constant term 0."""

    weights: Weights
    """rho, theta and mu: the random weights of the equations."""
    mixture: Mixture
    """nu: the challenges that merge the three repetitions."""
    phi: Hat = field(repr=False)
    """The linear forms phi_k of the weighted projections, complex[128, 12, columns], by limbs of
    rho."""
    h: Ints = field(repr=False)
    """h_k, residues int64[3, 256]."""
    terms: Ints = field(repr=False)
    """Secret: D_i and E_ij, residues int64[R + R (R - 1)/2, 256]."""
    tau_3: Digest
    """The hash of the transcript up to and including h."""


def combine(matrices: Matrices, witness: Witness, projected: Projected) -> Combined:
    """Step 2: combine all equations with random weights into the masked polynomials h_k.

    This also computes the garbage terms that do not depend on the mask y.
    """
    params = matrices.params

    # Evaluate all equations on the witness, and add them up with random weights.
    weights = draw_weights(params, projected.tau_2)
    phi = all_forms(projected.chunks, weights.rho)
    inner = inner_products(phi, witness.hats, split=False)  # <phi_k, x_i>
    norms = squares(params, witness.hats, witness.hats)  # sigma(x_i)^T x_j by layers
    norms = norms - linear_terms(params, witness.within, witness.hats)
    diagonal = np.einsum("liin->lin", norms)
    h = _masked_sums(weights, projected, inner, diagonal)
    h[:, 0] = modulo(h[:, 0] - constants(params, weights, projected.z_3, witness.within))
    tau_3 = transcript.tau_3(projected.tau_2, h)

    # Evaluated on z, they become a polynomial in the challenges. Its coefficients of c_i^2 are
    # the D_i (`squared`), and those of c_i c_j are the E_ij (`crossed`).
    mixture = draw_mixture(weights, tau_3)
    linear = small_product(mixture.nu[:, None], inner)  # nu_k <phi_k, x_i>
    first, second = pairs(params.blocks)
    squared = weighted_norms(mixture, diagonal) + _weighted_sum(weights.theta, linear)
    crossed = (
        weighted_norms(mixture, norms[:, first, second] + norms[:, second, first])
        + _weighted_sum(weights.theta[:, first], linear[:, second])
        + _weighted_sum(weights.theta[:, second], linear[:, first])
    )
    terms = modulo(np.concatenate([squared, crossed]))
    return Combined(weights, mixture, phi, h, terms, tau_3)


def _masked_sums(weights: Weights, projected: Projected, inner: Ints, diagonal: Ints) -> Ints:
    """Evaluate the weighted equations without their constants, and mask them.

    The result is h_k before the constants are subtracted, residues int64[3, 256].
    """
    squared = sum_residues(diagonal, 1)
    norms = sum_residues(multiply(weights.mu[:, :, None], squared[None]), 1)
    mixed = sum_residues(multiply(weights.theta[:, :, None], modulo(projected.y_3)[None]), 1)
    masked = product(modulo(sigma(weights.rho)), mixed)
    forms = sum_residues(multiply(weights.theta[:, :, None], inner), 1)
    return modulo(projected.masks + norms + forms + masked)


def _weighted_sum(theta: Ints, parts: Ints) -> Ints:
    """Sum `parts` over the three repetitions k, weighted by theta_ki: residues int64[..., 256]."""
    return sum_residues(multiply(theta[:, :, None], parts), 0)


@dataclass(frozen=True, slots=True, eq=False)
class Opened:
    """The result of the prover's step 3: one response z that opens all blocks at once."""

    challenges: Ints = field(repr=False)
    """The challenges c_1..c_R, int64[R, 256]."""
    mask_digest: bytes
    """mh: the digest of the encrypted mask y, or `NO_MASK`."""
    t_b2: Ints = field(repr=False)
    """The commitment to D, E, E_0 and E_00, residues int64[rows_2, 256]."""
    z: Ints = field(repr=False)
    """y + sum_i c_i x_i, int64[columns, 256]."""
    tau_4: Digest
    """The seed of the challenges."""


def open_masked(
    matrices: Matrices,
    witness: Witness,
    garbage: Garbage,
    combined: Combined,
    stream: Stream,
    encrypt_mask: EncryptMask | None,
) -> Opened:
    """Step 3: open all blocks x_i at once with the masked response z = y + sum_i c_i x_i."""
    params = matrices.params
    for _ in range(ATTEMPTS_MAX):
        y = gaussian(stream, (params.columns, N), math.sqrt(params.sigma_1_2))
        hats = split_vectors(y[None])
        w = open_blocks(matrices, hats, y)
        terms = np.concatenate([combined.terms, mask_terms(matrices, witness, combined, hats)])
        t_b2 = modulo(garbage.rows[params.rows_1 :] + terms)
        mask_digest = NO_MASK if encrypt_mask is None else encrypt_mask(y[: params.payload])
        tau_4 = transcript.tau_4(combined.tau_3, t_b2, w, mask_digest)
        challenges = joint_challenges("c", tau_4, params.blocks)
        shift = apply_challenges(challenges, witness)
        z = y + shift
        if (
            accept_response(stream, z, shift, float(params.sigma_1_2), GAMMA_1)
            and largest(z) <= params.z_entry_max
            and squared_norm(z) <= params.z_norm2_max
        ):
            return Opened(challenges, mask_digest, t_b2, z, tau_4)
    raise _exhausted_error("opening")


def mask_terms(matrices: Matrices, witness: Witness, combined: Combined, hats: Hat) -> Ints:
    """Compute the garbage terms that depend on the mask y.

    They are E_0i and E_00, residues int64[R + 1, 256].
    """
    params = matrices.params
    mixture = combined.mixture
    inner = inner_products(combined.phi, hats, split=True)[:, 0]  # <phi_k, y>
    linear = small_product(mixture.nu, inner)
    by_limb = squares(params, hats, witness.hats)
    crossed = fold((by_limb[:, 0], by_limb[:, 1]), Z_LIMB_BITS)  # sigma(y)^T x_i
    normals = split_linear_terms(params, witness.within, hats)  # sigma(v_i)^T y
    e_0 = weighted_norms(mixture, modulo(crossed + sigma(crossed) - normals))
    e_0 = modulo(e_0 + _weighted_sum(combined.weights.theta, linear[:, None]))
    e_00 = weighted_norms(mixture, split_squares(params, hats))
    return np.concatenate([e_0, e_00[None]])


def apply_challenges(challenges: Ints, witness: Witness) -> Ints:
    """Combine the witness's blocks with the challenges: sum_i c_i x_i, int64[columns, 256]."""
    hats = transform(challenges).T
    return inverse(np.matmul(witness.hats, hats[:, :, None])[:, :, 0].T)


def relate(
    matrices: Matrices, garbage: Garbage, combined: Combined, opened: Opened, stream: Stream
) -> tuple[Ints, Digest]:
    """Step 4: prove that the committed garbage terms satisfy both linear relations.

    The response is z_s = y_s + c_0 s.

    Returns:
        z_s, int64[m_s, 256], and tau_5.
    """
    params = matrices.params
    forms = linear_forms(combined.weights, combined.mixture, opened.challenges)
    for _ in range(ATTEMPTS_MAX):
        y_s = gaussian(stream, (params.hiding_columns, N), math.sqrt(params.sigma_s2))
        w_0, rows = open_garbage(matrices, split_vectors(y_s[None]), y_s, split=True)
        f_1, f_2 = apply_forms(forms, rows)
        tau_5 = transcript.tau_5(opened.tau_4, opened.z, w_0, modulo(-f_1), modulo(-f_2))
        c_0 = single_challenges("c0", tau_5, 1)
        shift = inverse(transform(garbage.s) * transform(c_0))
        z_s = y_s + shift
        if (
            accept_response(stream, z_s, shift, float(params.sigma_s2), GAMMA_S)
            and largest(z_s) <= params.z_s_entry_max
            and squared_norm(z_s) <= params.z_s_norm2_max
        ):
            return z_s, tau_5
    raise _exhausted_error("relating")


def _exhausted_error(step: str) -> ProofError:
    return ProofError(f"{step}: expected to hide the witness within {ATTEMPTS_MAX} attempts")
