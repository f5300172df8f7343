"""The candidate: the model proposed in a round, with its author's claims.

The ledger records its updates and its base. The file is stored next to the chain, under its digest.
Source: Macq 2021 (DOI 10.34297/AJBSR.2021.13.001858).
"""

from dataclasses import dataclass, field
from functools import lru_cache

from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.tensors import tensor_digest

cached_tensor_digest = lru_cache(1)(tensor_digest)
"""A cached `tensor_digest`, because a claim is checked right after it was made."""


@dataclass(frozen=True, slots=True)
class ModelClaim:
    """The author's claims about the file; validation checks all of them."""

    file_digest: Digest
    """SHA-256 of the file's bytes."""
    tensor_digest: Digest
    """Digest of the names, types, shapes and values, whatever the layout of the file."""
    global_score_ppm: int
    """Score on the shared validation set G, in millionths."""


@dataclass(frozen=True, slots=True)
class Candidate:
    """A model with its claim."""

    file: bytes = field(repr=False)
    """The weights, a safetensors file."""
    claim: ModelClaim
    """The author's claims about the model file, which validation checks."""


def make_claim(file: bytes, global_score_ppm: int) -> ModelClaim:
    """Return the true claim for a weights file and its score.

    Raises:
        crypto.errors.TensorFileError: The file is not a safetensors file.
    """
    return ModelClaim(sha256(file), cached_tensor_digest(file), global_score_ppm)
