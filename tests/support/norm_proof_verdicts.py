"""Checks a norm proof with both the program's verifier and the reference verifier."""

from collections.abc import Sequence
from dataclasses import asdict

from tclearn.crypto.norm_proof import Context, HalfSpace, Params, ProofError, centre, verify
from tclearn.crypto.norm_proof.residues import Ints
from tclearn.crypto.norm_proof.versions import LATEST
from tclearn.crypto.norm_proof.wire import encode_commitment, encode_proof
from tests.support import norm_proof_reference as reference
from tests.support.norm_proof_forger import CONTEXT, Forgery


def both_accept(
    params: Params,
    commitment: bytes,
    proof: bytes,
    context: Context = CONTEXT,
    around: Ints | None = None,
    within: Sequence[HalfSpace] = (),
) -> bool:
    """Whether both verifiers accept; a test fails if they disagree."""
    statement = reference.Statement(
        layers=[(layer.length, layer.bound) for layer in params.layers],
        blocks=params.blocks,
        context=asdict(context),
        centre=None if around is None else around.tolist(),
        inequalities=[
            (space.normal.tolist(), space.offset, margin)
            for space, margin in zip(within, params.margins, strict=True)
        ],
        edition=3 if params.edition == LATEST else 2,
    )
    refusals: list[Exception] = []
    try:
        reference.verify(statement, commitment, proof)
    except reference.RejectedError as error:
        refusals.append(error)
    try:
        public = None if around is None else centre(params, around)
        verify(params, commitment, proof, context, around=public, within=within)
    except ProofError as error:
        refusals.append(error)
    assert len(refusals) != 1, refusals
    return not refusals


def both_accept_forgery(params: Params, made: Forgery, within: Sequence[HalfSpace] = ()) -> bool:
    """Whether both verifiers accept a forged proof."""
    commitment, proof = encode_commitment(made.commitment), encode_proof(params, made.proof)
    return both_accept(params, commitment, proof, within=within)
