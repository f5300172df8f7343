"""The verifier: returns nothing for a valid proof, and raises `ProofError` otherwise.

All arithmetic is exact, and everything that was not sent is recomputed. A proof contains only
residues and short integers, and no flag or norm that would have to be trusted.

Source: docs/spec/norm-proof.md.
"""

from collections.abc import Sequence
from itertools import islice
from typing import Final

import numpy as np

from ..digest import DIGEST_SIZE, Digest
from ..errors import ProofError
from . import transcript
from .challenges import joint_challenges, single_challenges
from .commitment import Centre, shift_commitments
from .context import Context
from .inequalities import HalfSpace, split_linear_terms
from .matrices import Matrices, public_matrices, split_vectors
from .opening import open_blocks, open_garbage
from .parameters import KAPPA, KAPPA_0, PROJECTIONS, REPETITIONS, Params
from .projection import all_forms, inner_products, projection_chunks
from .relations import (
    Mixture,
    Weights,
    apply_forms,
    draw_mixture,
    draw_weights,
    linear_forms,
    split_squares,
    target,
    weighted_norms,
)
from .residues import (
    Ints,
    Q,
    describe_array,
    is_ints,
    largest,
    modulo,
    multiply,
    squared_norm,
    sum_residues,
)
from .ring import Hat, N, small_inner_product, small_product
from .wire import Proof, decode_commitment, decode_proof

_CHUNKS_TOGETHER: Final = 16
"""The number of chunks of R' whose linear forms are in memory at a time: 3 MB."""


def verify(
    params: Params,
    commitment: bytes,
    proof: bytes,
    context: Context,
    *,
    around: Centre | None = None,
    within: Sequence[HalfSpace] = (),
) -> None:
    """Check that a committed vector is within the bounds.

    Args:
        params: The verifier's own parameters.
        commitment: The commitment, as it was sent.
        proof: The proof, as it was sent.
        context: The verifier's own context, which the proof must be bound to.
        around: The centre, if the norm is that of a difference.
        within: The half-spaces that the vector, less any centre, must be in.

    Raises:
        ProofError: The proof is invalid.
    """
    residues = decode_commitment(params, commitment)
    decoded = decode_proof(params, proof)
    check_proof(public_matrices(params), residues, decoded, context, around=around, within=within)


def check_proof(
    matrices: Matrices,
    commitment: Ints,
    proof: Proof,
    context: Context,
    *,
    around: Centre | None = None,
    within: Sequence[HalfSpace] = (),
) -> None:
    """Check a decoded proof.

    V0. The arrays are well formed, the responses short, and the constant coefficients of h zero.
    V1. z opens the commitments: the mask's commitment that it implies gives the stated tau_4.
    V2. Compute the values v1 and v2 that h and z demand of the committed garbage terms.
    V3. z_s shows that the terms have these values: what it implies gives the stated tau_5.

    Args:
        commitment: t_i, residues int64[R, kappa, 256].
        around: The centre, if the norm is that of a difference.
        within: The half-spaces that the vector, less any centre, must be in.

    Raises:
        ProofError: The proof is invalid.
    """
    params = matrices.params
    edition = matrices.params.edition

    # V0 comes first, because the arithmetic below is exact only for bounded entries.
    check_form(params, commitment, proof)
    check_norms(params, proof)

    # Replay the transcript, to draw the same weights as the prover.
    h0 = transcript.h_0(matrices, around, context, within)
    h1 = transcript.h_1(h0, commitment, proof.t_a, edition)
    tau_1 = transcript.tau_1(h1, proof.t_0, proof.t_b1, edition)
    tau_2 = transcript.tau_2(tau_1, proof.z_3, edition)
    tau_3 = transcript.tau_3(tau_2, proof.h, edition)
    weights = draw_weights(params, tau_2)
    mixture = draw_mixture(weights, tau_3, edition)

    # V1: z opens the commitments.
    challenges = joint_challenges("c", proof.tau_4, params.blocks, edition)
    hats = split_vectors(proof.z[None])
    w = masked_opening(matrices, shift_commitments(commitment, around), proof, challenges, hats)
    recomputed = transcript.tau_4(tau_3, proof.t_b2, w, proof.mask_digest, edition)
    _check_digest("opening of the blocks (V1)", expected=proof.tau_4, actual=recomputed)

    # V2: h and z each demand a value of the garbage terms.
    inner = masked_projections(params, tau_1, weights, hats)
    v_1 = target(params, weights, mixture, proof.h, proof.z_3, within)
    v_2 = opened_square(params, weights, mixture, challenges, inner, hats, within)

    # V3: the committed terms have these values.
    w_0, f_1, f_2 = masked_relations(matrices, weights, mixture, challenges, proof, (v_1, v_2))
    recomputed = transcript.tau_5(proof.tau_4, proof.z, w_0, f_1, f_2, edition)
    _check_digest("relations between the terms (V3)", expected=proof.tau_5, actual=recomputed)


def check_form(params: Params, commitment: Ints, proof: Proof) -> None:
    """V0: the arrays have their types and shapes, and residues are those of [0, q).

    A result of `decode_proof` always passes, but a caller can also build a `Proof` directly.

    Raises:
        ProofError: An array or a digest is malformed.
    """
    residues = {
        "t": (commitment, (params.blocks, KAPPA, N)),
        "t_a": (proof.t_a, (KAPPA, N)),
        "t_0": (proof.t_0, (KAPPA_0, N)),
        "t_B1": (proof.t_b1, (params.rows_1, N)),
        "h": (proof.h, (REPETITIONS, N)),
        "t_B2": (proof.t_b2, (params.rows_2, N)),
    }
    integers = {
        "z_3": (proof.z_3, (params.blocks, PROJECTIONS)),
        "z": (proof.z, (params.columns, N)),
        "z_s": (proof.z_s, (params.hiding_columns, N)),
    }
    for name, (array, shape) in {**residues, **integers}.items():
        if not is_ints(array, shape):
            raise ProofError(f"{name}: expected int64{list(shape)}, found {describe_array(array)}")
    for name, (array, _) in residues.items():
        if array.min() < 0 or array.max() >= Q:
            raise ProofError(f"{name}: expected residues below q, found others")
    for digest in (proof.mask_digest, proof.tau_4, proof.tau_5):
        if type(digest) is not bytes or len(digest) != DIGEST_SIZE:
            raise ProofError(f"expected digests of {DIGEST_SIZE} bytes, found something else")


def check_norms(params: Params, proof: Proof) -> None:
    """V0: the responses are short and the constant coefficients of h are zero.

    Raises:
        ProofError: A response is too long, or a constant coefficient is not zero.
    """
    limits = (
        ("z_3", proof.z_3, params.z3_norm2_max, params.z3_norm2_max),
        ("z", proof.z, params.z_entry_max**2, params.z_norm2_max),
        ("z_s", proof.z_s, params.z_s_entry_max**2, params.z_s_norm2_max),
    )
    for name, array, entry2_max, norm2_max in limits:
        # The entries come first, because `squared_norm` cannot take very large ones.
        if largest(array) ** 2 > entry2_max or squared_norm(array) > norm2_max:
            raise ProofError(f"{name}: expected a shorter vector")
    if proof.h[:, 0].any():
        raise ProofError("h: expected constant coefficients of zero")


def masked_opening(
    matrices: Matrices, commitment: Ints, proof: Proof, challenges: Ints, hats: Hat
) -> Ints:
    """Recompute the commitment w to the prover's mask from the response z (step V1).

    w = (A z - sum_i c_i t_i | S z_a - c_R t_a), residues int64[2 * kappa, 256].
    """
    w = open_blocks(matrices, hats, proof.z)
    w[:KAPPA] -= small_inner_product(challenges[:, None], commitment)
    w[KAPPA:] -= small_product(challenges[-1], proof.t_a)
    return modulo(w)


def masked_projections(params: Params, tau_1: Digest, weights: Weights, hats: Hat) -> Ints:
    """Apply the weighted projections to the response: <phi_k, z>, residues int64[3, 256].

    The matrix R' is expanded from its seed piece by piece.
    """
    total = np.zeros((REPETITIONS, N), np.int64)
    chunks = projection_chunks(params, tau_1)
    while run := list(islice(chunks, _CHUNKS_TOGETHER)):
        columns = hats[:, run[0].start : run[-1].start + run[-1].count]
        inner = inner_products(all_forms(run, weights.rho), columns, split=True)
        total = modulo(total + inner[:, 0])
    return total


def opened_square(
    params: Params,
    weights: Weights,
    mixture: Mixture,
    challenges: Ints,
    inner: Ints,
    hats: Hat,
    within: Sequence[HalfSpace] = (),
) -> Ints:
    """Evaluate the combined quadratic equation on the response z (step V2).

    The result is v2 = M sigma(z)^T z + sum_i c_i sum_k theta_ki nu_k <phi_k, z>.

    Each inequality subtracts sum_i c_i M sigma(v_i)^T z.
    """
    linear = small_product(mixture.nu, inner)
    by_block = sum_residues(multiply(weights.theta[:, :, None], linear[:, None]), 0)
    if within:
        normals = weighted_norms(mixture, split_linear_terms(params, within, hats))
        by_block = modulo(by_block - normals)
    square = weighted_norms(mixture, split_squares(params, hats))
    return modulo(square + small_inner_product(challenges, by_block))


def masked_relations(
    matrices: Matrices,
    weights: Weights,
    mixture: Mixture,
    challenges: Ints,
    proof: Proof,
    targets: tuple[Ints, Ints],
) -> tuple[Ints, Ints, Ints]:
    """V3: recompute from z_s what the prover hashed into tau_5, given the `targets` v1 and v2.

    Returns:
        w_0, residues int64[kappa_0, 256], and f1 and f2, residues int64[256].
    """
    c_0 = single_challenges("c0", proof.tau_5, 1, matrices.params.edition)
    top, opened = open_garbage(matrices, split_vectors(proof.z_s[None]), proof.z_s, split=True)
    public = np.concatenate([proof.t_0, proof.t_b1, proof.t_b2, targets])
    t_0, t_b, (v_1, v_2) = np.split(small_product(c_0, public), [KAPPA_0, -len(targets)])
    f_1, f_2 = apply_forms(linear_forms(weights, mixture, challenges), modulo(t_b - opened))
    return modulo(top - t_0), modulo(f_1 - v_1), modulo(f_2 - v_2)


def _check_digest(what: str, *, expected: bytes, actual: bytes) -> None:
    if actual != expected:
        raise ProofError(f"{what}: expected challenge {expected.hex()}, found {actual.hex()}")
