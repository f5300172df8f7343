"""Proofs that a node holds the private key of its public key.

A proof of possession ties a public key to one name in one run. It stops a node from registering
another node's key as its own, and it exposes bytes that are not a key. It cannot show that *only*
the node can sign: a node may publish its seed, or choose an ML-DSA key under which anybody can sign
(one with a small t1). Such a node can be impersonated, but no other node can.

`ledger.seal_verification.check_possessions` verifies the proofs.
"""

from typing import Final

from ..encoding import Value
from ..errors import SignatureError
from .algorithm import ML_DSA
from .envelope import sign_value
from .identity import NodeId
from .pair import PrivateKey, PublicKey

POSSESSION_LABEL: Final = "tclearn/pop/v1"
"""The label of a proof of possession."""

_RHO_SIZE: Final = 32
"""Bytes of rho, which precedes t1 in an ML-DSA public key (FIPS 204, algorithm 22)."""


def prove_possession(key: PrivateKey, run_id: bytes, node: NodeId) -> bytes:
    """Return the proof that a node holds a private key, for one run."""
    return sign_value(key, POSSESSION_LABEL, possession_fields(key.public_key, run_id, node))


def check_generated(public_key: PublicKey, node: NodeId) -> None:
    """Reject an ML-DSA public key whose t1 is one byte repeated.

    Such a key does not come from key generation. Anybody can sign under t1 = 0, and FIPS 204
    accepts those signatures. Other weak keys are not detected.

    Raises:
        SignatureError: The key is degenerate.
    """
    t1 = public_key.raw[_RHO_SIZE:]
    if public_key.algorithm in ML_DSA and t1 == t1[:1] * len(t1):
        raise SignatureError(
            f"expected a generated key, found a degenerate {public_key} of {node}",
            found=f"a degenerate {public_key}",
        )


def possession_fields(public_key: PublicKey, run_id: bytes, node: NodeId) -> list[Value]:
    """The fields that a proof of possession signs, after its label."""
    return [run_id, node, public_key.algorithm, public_key.raw]
