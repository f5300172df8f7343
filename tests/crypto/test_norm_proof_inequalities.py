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
from tests.support.norm_proof_verdicts import both_accept_forgery

pytestmark = pytest.mark.slow

BOUND = 4096
BASE, HIGH_MAX = 4097, 4095
"""K and U of a margin of 2^24."""


def statement(margin, blocks=3):
    """Parameters, a vector, and a half-space in which the vector has this margin."""
    params = layered_parameters([Layer(1500, BOUND)], blocks=blocks, margins=[2**24])
    values = vector(params)
    normal = np.random.default_rng(1).integers(-40, 41, params.length) - values // 16
    return params, values, half_space(params, normal, margin - int(normal @ values))


def squares(*norms2):
    return [four_squares(Stream(b"slack"), each) for each in norms2]


def forgery(margin, digits, **how):
    """`digits` are b, c and e; by default those of a margin of zero."""
    params, values, space = statement(margin)
    slack = [*squares(BOUND**2 - int(values @ values)), *(digits or squares(0, HIGH_MAX, 0))]
    return params, forge(params, values, Cheat(slack=slack, **how), within=[space]), [space]


def check_forgery(margin, digits=None, **how):
    params, made, within = forgery(margin, digits, **how)
    check_proof(public_matrices(params), made.commitment, made.proof, CONTEXT, within=within)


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
    check_forgery(0, **how)
    with pytest.raises(ProofError, match=caught_by):
        check_forgery(-1, **how)


def test_slack_that_wraps_modulo_q_is_caught_by_the_projections():
    with pytest.raises(ProofError, match="z_3: expected a shorter"):
        check_forgery(-1, [*squares(0, HIGH_MAX), four_large_squares(Q - 1)], large=True)


@pytest.mark.parametrize("hide", [False, True])
def test_a_high_digit_that_wraps_modulo_q_is_caught_by_its_own_equation(hide):
    """K |b|^2 + |e|^2 = q - 1 with a b that is short enough for the projections."""
    high, low = divmod(Q - 1, BASE)
    digits = [four_large_squares(high), *squares(0, low)]
    params, made, within = forgery(-1, digits, large=True, hide_constant=hide)
    assert high < params.shortness2 / 100
    assert any(made.constants)
    assert not both_accept_forgery(params, made, within)


@pytest.mark.parametrize(
    ("margin", "norms2", "accepted"),
    [
        (3 * BASE + 5, (3, HIGH_MAX - 3, 5), True),
        (3 * BASE + 5, (3, HIGH_MAX - 2, 5), False),
        (3 * BASE + 5, (3, HIGH_MAX - 3, 6), False),
        (3 * BASE + 5, (3, HIGH_MAX - 2, 4), False),  # the errors cancel under equal weights
        (-1, (0, HIGH_MAX, 0), False),
    ],
)
def test_both_verifiers_demand_both_equations_of_an_inequality(margin, norms2, accepted):
    assert both_accept_forgery(*forgery(margin, squares(*norms2), hide_constant=True)) is accepted


def test_the_longest_normal_is_proven_at_both_ends_and_barely_widens_the_masks():
    bound, norm = 2**14, 2**22
    params = layered_parameters([Layer(4096, bound)], blocks=12, margins=[2 * norm * bound])
    assert params.witness2 < 1.003 * replace(params, margins=()).witness2
    space = half_space(params, np.full(4096, norm // 64), norm * bound)
    for sign in (1, -1):
        opening = commit(params, np.full(4096, sign * bound // 64), secret())
        proof = prove(opening, CONTEXT, secret(1), within=[space])
        verify(params, opening.commitment, proof, CONTEXT, within=[space])
    with pytest.raises(ProofError, match="a norm of at most"):
        half_space(params, space.normal + 1, 0)


def test_a_half_space_beyond_the_margin_of_the_parameters_is_refused():
    params, values, space = statement(2**24)
    with pytest.raises(ProofError, match="expected margins up to"):
        prove(commit(params, values, secret()), CONTEXT, secret(1), within=[space])
