"""Recovers from a proof the challenges c_i of its response z = y + sum_i c_i x_i.

A dispute about a masked sum takes the same combination of an author's masks, and compares it with
z. That reveals nothing, because z is public already.

Source: docs/spec/norm-proof.md.
"""

from .challenges import joint_challenges
from .parameters import Params
from .residues import Ints
from .wire import decode_proof


def response_challenges(params: Params, proof: bytes) -> Ints:
    """Return the coefficients c_i of the combination, int64[R, 256], each -1, 0 or 1.

    Raises:
        ProofError: The bytes are not a proof.
    """
    return joint_challenges("c", decode_proof(params, proof).tau_4, params.blocks, params.edition)
