"""Linear inequalities in a norm proof: exact at the boundary, and bound to their statement."""

from dataclasses import replace

import numpy as np
import pytest

from tclearn.crypto.norm_proof import (
    Layer,
    ProofError,
    commit,
    half_space,
    layered_parameters,
    prove,
    verify,
)
from tclearn.crypto.norm_proof.matrices import public_matrices
from tclearn.crypto.norm_proof.residues import Q
from tclearn.crypto.norm_proof.sampling import Stream, four_squares
from tclearn.crypto.norm_proof.verifier import check_proof
from tests.support.norm_proof_forger import (
    CONTEXT,
    Cheat,
    forge,
    four_large_squares,
    secret,
    vector,
)

BOUND = 4096


def statement(margin, blocks=3):
    """Parameters, a vector, and a half-space in which the vector has this margin."""
    params = layered_parameters([Layer(1500, BOUND)], blocks=blocks, margins=[2**24])
    values = vector(params)
    normal = np.random.default_rng(1).integers(-40, 41, params.length) - values // 16
    return params, values, half_space(params, normal, margin - int(normal @ values))


def forged(margin, squares, **how):
    params, values, space = statement(margin)
    slack = [four_squares(Stream(b"slack"), BOUND**2 - int(values @ values)), squares]
    made = forge(params, values, Cheat(slack=slack, **how), within=[space])
    return made, lambda: check_proof(
        public_matrices(params), made.commitment, made.proof, CONTEXT, within=[space]
    )


@pytest.mark.parametrize("blocks", [1, 3])
@pytest.mark.parametrize("margin", [0, 7, 5_000_000])
def test_a_vector_inside_is_proven_up_to_the_boundary(margin, blocks):
    params, values, space = statement(margin, blocks)
    opening = commit(params, values, secret())
    proof = prove(opening, CONTEXT, secret(1), within=[space])
    verify(params, opening.commitment, proof, CONTEXT, within=[space])
    # With the digest kept, only the equations can tell the statements apart.
    for normal, offset in ((space.normal, space.offset + 1), (-space.normal, space.offset)):
        other = half_space(params, normal, offset)
        assert other.digest != space.digest
        with pytest.raises(ProofError, match="V3"):
            verify(
                params,
                opening.commitment,
                proof,
                CONTEXT,
                within=[replace(other, digest=space.digest)],
            )
    with pytest.raises(ProofError, match="V1"):
        verify(
            params, opening.commitment, proof, CONTEXT, within=[replace(space, digest=bytes(32))]
        )
    with pytest.raises(ProofError, match="expected 1 half-spaces"):
        verify(params, opening.commitment, proof, CONTEXT)


def test_the_prover_refuses_a_vector_just_outside():
    params, values, space = statement(-1)
    with pytest.raises(ProofError, match="inside it"):
        prove(commit(params, values, secret()), CONTEXT, secret(1), within=[space])


@pytest.mark.parametrize(
    ("how", "caught_by"),
    [
        ({}, "constant coefficients"),
        ({"hide_constant": True}, "V3"),
        ({"hide_constant": True, "patch_garbage": True}, "V3"),
    ],
)
def test_a_forger_succeeds_on_the_boundary_and_fails_just_outside(how, caught_by):
    forged(0, [0, 0, 0, 0], **how)[1]()
    with pytest.raises(ProofError, match=caught_by):
        forged(-1, [0, 0, 0, 0], **how)[1]()


def test_slack_that_wraps_modulo_q_is_caught_by_the_projections():
    _, check = forged(-1, four_large_squares(Q - 1), large=True)
    with pytest.raises(ProofError, match="z_3: expected a shorter"):
        check()


def test_a_half_space_beyond_the_margin_of_the_parameters_is_refused():
    params, values, space = statement(2**24)
    with pytest.raises(ProofError, match="expected margins up to"):
        prove(commit(params, values, secret()), CONTEXT, secret(1), within=[space])
