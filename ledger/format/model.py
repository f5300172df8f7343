"""The reference to an off-chain model: two digests and its size."""

from dataclasses import dataclass

from tclearn.crypto.digest import Digest


@dataclass(frozen=True, slots=True)
class ModelFile:
    """A model kept off the chain, by two digests."""

    file: Digest
    """SHA-256 of the safetensors file: the name of its blob."""
    tensors: Digest
    """Digest of names, types, shapes and values, independent of the file's layout."""
    size_bytes: int
    """Length of the file."""
