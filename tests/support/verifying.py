"""Verifies equal signatures and norm proofs once, where a run, its audit and its replay each would.

Both are pure functions of all the arguments by which they are remembered here, so no verdict
changes. The tests of ``crypto`` and ``ledger``, which alter the verifiers, do without this.
"""

from functools import lru_cache, partial

import pytest

from tclearn.crypto import norm_proof
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys import signature

_SIGNATURES_MAX = 8192
_load_verifier = signature._verifier
_verify_proof = norm_proof.verify
_valid_proofs = set()


@lru_cache(_SIGNATURES_MAX)
def _is_signed(provider, public_key, signed, message, context):
    return _load_verifier(provider, public_key)(signed, message, context)


def _verify_proof_once(params, commitment, proof, context, *, within):
    half_spaces = tuple(half_space.digest for half_space in within)
    claim = params, sha256(commitment), sha256(proof), context, half_spaces
    if claim not in _valid_proofs:
        _verify_proof(params, commitment, proof, context, within=within)
        _valid_proofs.add(claim)


@pytest.fixture(autouse=True, scope="module")
def verifying_once():
    """Applies to the tests of each folder whose ``conftest.py`` imports it."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(signature, "_verifier", lambda *key: partial(_is_signed, *key))
        patch.setattr(norm_proof, "verify", _verify_proof_once)
        yield
