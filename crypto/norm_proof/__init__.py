"""A zero-knowledge proof that a committed vector of integers has a norm of at most B, exactly.

`commit` to the values, encrypt the payload, `prove` with a context that names author, round, parent
block, model and ciphertext; everybody can `verify`. The honest bound and the proven bound are the
same integer. Bounds can be given layer by layer, or around a public `centre`. `check_sum` ties a
decrypted sum to the commitments. The same proof can show that the vector is in a public
`half_space`.

Read `parameters` for the notation, then `commitment`, `prover` and `verifier`. A *hat* is the
Fourier transform of a ring element (`ring`), a *limb* is a digit of a large integer, and a name
that ends in 2 is a square. The *payload* is the committed vector together with its randomness.

The proof is that of Lyubashevsky, Nguyen and Plancon (CRYPTO 2022) with four-square slack, opening
amortised over blocks, and projections that exclude wrapping modulo q. docs/spec/norm-proof.md
states relation, parameters, security and what is not claimed. This is a research prototype: it has
had no external review.
"""

from ..errors import ProofError
from .aggregate import check_sum, decode_payload, encode_payload
from .commitment import RANDOMNESS_SIZE, Centre, Opening, centre, commit
from .context import Context
from .estimate import Hardness, Security, security
from .inequalities import HalfSpace, decode_normal, half_space
from .parameters import Layer, Params, layered_parameters, parameters, size_estimate
from .prover import EncryptMask, prove
from .response import response_challenges
from .verifier import verify
from .wire import commitment_size, proof_size_max

__all__ = [
    "RANDOMNESS_SIZE",
    "Centre",
    "Context",
    "EncryptMask",
    "HalfSpace",
    "Hardness",
    "Layer",
    "Opening",
    "Params",
    "ProofError",
    "Security",
    "centre",
    "check_sum",
    "commit",
    "commitment_size",
    "decode_normal",
    "decode_payload",
    "encode_payload",
    "half_space",
    "layered_parameters",
    "parameters",
    "proof_size_max",
    "prove",
    "response_challenges",
    "security",
    "size_estimate",
    "verify",
]
