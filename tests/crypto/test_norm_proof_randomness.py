"""The proof bounds the randomness of the commitment: valid proofs give a sum that opens."""

import numpy as np
import pytest

from tclearn.crypto.norm_proof import ProofError, check_sum, commit, prove, verify
from tclearn.crypto.norm_proof.commitment import commit_payload
from tclearn.crypto.norm_proof.matrices import public_matrices
from tclearn.crypto.norm_proof.residues import Q
from tclearn.crypto.norm_proof.verifier import check_proof
from tests.support.norm_proof_faults import slack_for
from tests.support.norm_proof_forger import (
    CONTEXT,
    ONE,
    THREE,
    TOYS,
    Cheat,
    forge,
    four_large_squares,
    hiding_of_norm2,
    secret,
    vector,
)
from tests.support.norm_proof_verdicts import both_accept_forgery

pytestmark = pytest.mark.slow


def forged(params, hiding, **how):
    """An honest vector with honest slack, under other randomness."""
    values = vector(params)
    return forge(params, values, Cheat(slack=slack_for(params, values), hiding=hiding, **how))


@pytest.mark.parametrize("params", [ONE, THREE], ids=["one block", "three blocks"])
@pytest.mark.parametrize("excess", [0, 1])
def test_both_verifiers_accept_randomness_up_to_its_bound_exactly(params, excess):
    made = forged(params, hiding_of_norm2(params.block_randomness2 + excess), hide_constant=True)
    assert both_accept_forgery(params, made) is (excess == 0)


@pytest.mark.parametrize(
    ("how", "caught_by"),
    [
        ({}, "constant coefficients"),
        ({"hide_constant": True}, "V3"),
        ({"hide_constant": True, "patch_garbage": True}, "V3"),
    ],
)
def test_randomness_twelve_times_as_wide_is_refused(how, caught_by):
    made = forged(THREE, lambda randomness: 12 * randomness, **how)
    with pytest.raises(ProofError, match=caught_by):
        check_proof(public_matrices(THREE), made.commitment, made.proof, CONTEXT)


def test_its_slack_cannot_wrap_modulo_q():
    hiding = hiding_of_norm2(ONE.block_randomness2 + 12345)
    made = forged(ONE, hiding, hiding_slack=four_large_squares(Q - 12345), large=True)
    assert made.constants == [0, 0, 0]
    with pytest.raises(ProofError, match="z_3: expected a shorter"):
        check_proof(public_matrices(ONE), made.commitment, made.proof, CONTEXT)


def test_the_prover_refuses_long_randomness():
    payload = commit(ONE, vector(ONE), secret()).payload
    payload[:, ONE.width :] *= 2
    with pytest.raises(ProofError, match="shorter randomness"):
        prove(commit_payload(ONE, payload), CONTEXT, secret())


@pytest.mark.parametrize("name", TOYS)
def test_the_longest_payloads_that_can_be_proven_add_up_to_a_sum_that_opens(name):
    """Every part is at its bound, in a single entry, and all members send the same."""
    params = TOYS[name]
    payload = np.zeros((params.blocks, params.payload, 256), np.int64)
    payload[0, np.cumsum(params.widths) - params.widths, 0] = [
        layer.bound for layer in params.layers
    ]
    payload[:, params.width :] = hiding_of_norm2(params.block_randomness2)(
        payload[:, params.width :]
    )
    opening = commit_payload(params, payload)
    verify(params, opening.commitment, prove(opening, CONTEXT, secret()), CONTEXT)
    for members in (1, 7):
        summed = check_sum(params, [opening.commitment] * members, members * payload)
        assert summed.sum() == members * sum(layer.bound for layer in params.layers)
