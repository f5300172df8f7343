"""The public statement of the proofs about ciphertexts, and the hashes that bind them to it.

A *statement* is everything that prover and verifier both know. The challenges of a proof derive
from its digest, so the proof is invalid for any other key, ciphertext or context.
"""

import hashlib
from collections.abc import Iterable
from dataclasses import astuple, dataclass, field
from functools import cached_property

import numpy as np

from ...digest import Digest
from ...encoding import encode
from ...norm_proof.hashing import hash_parts
from ..bfv import PublicKey
from ..negacyclic import Ints
from ..parameters import Packing


@dataclass(frozen=True, eq=False)  # no slots: the digest is computed once
class Statement:
    """Ciphertexts, with everything public that their proofs depend on."""

    key: PublicKey = field(repr=False)
    """The key that the ciphertexts are encrypted under."""
    packing: Packing
    """The layout of the plaintexts."""
    ciphertexts: Ints = field(repr=False)
    """The residues of K ciphertexts, int64[K, 2, 3, 8192]."""
    context: bytes
    """Names the author and the slot, so that nobody can replay the ciphertexts and proofs."""

    @cached_property
    def digest(self) -> Digest:
        """The hash of all fields."""
        packing = encode(list(astuple(self.packing)))
        ciphertexts = hash_arrays(self.ciphertexts)
        return hash_parts("ciphertexts", self.key.digest, packing, ciphertexts, self.context)


def hash_arrays(arrays: Iterable[Ints]) -> bytes:
    """Hash large arrays of fixed shapes with BLAKE2b, to pass the digest to `hash_parts`.

    A proof hashes megabytes, and BLAKE2b is twice as fast as SHAKE-256.
    """
    state = hashlib.blake2b()
    for array in arrays:
        state.update(np.ascontiguousarray(array, "<i8").data)
    return state.digest()
