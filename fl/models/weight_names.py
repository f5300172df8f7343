"""Hashes the weights of a model, to identify it in caches."""

import hashlib
from collections.abc import Mapping
from typing import Final

import torch
from torch.utils.weak import WeakIdKeyDictionary

from tclearn.crypto.digest import Digest

_REMEMBERED_BYTES_MIN: Final = 2**14
"""The smallest tensor whose digest is cached; a smaller one is hashed as fast as looked up."""

_DIGESTS: Final = WeakIdKeyDictionary()
"""The cached version counter and digest of each large tensor; all hospitals hash one model."""


def name_weights(tensors: Mapping[str, torch.Tensor]) -> Digest:
    """Hash the values of some tensors. Digests are cached, so only torch may change the tensors."""
    state = hashlib.sha256()
    for name in sorted(tensors):
        tensor = tensors[name]
        is_small = tensor.nbytes < _REMEMBERED_BYTES_MIN
        state.update(_view_bytes(tensor) if is_small else _digest_large(tensor))
    return Digest(state.digest())


def _digest_large(tensor: torch.Tensor) -> bytes:
    if tensor.is_inference():  # torch counts no changes of such a tensor
        return hashlib.sha256(_view_bytes(tensor)).digest()
    known: tuple[int, bytes] | None = _DIGESTS.get(tensor)  # type: ignore[no-untyped-call]  # torch's
    if known is None or known[0] != tensor._version:
        known = _DIGESTS[tensor] = tensor._version, hashlib.sha256(_view_bytes(tensor)).digest()
    return known[1]


def _view_bytes(tensor: torch.Tensor) -> memoryview:
    return tensor.detach().cpu().reshape(-1).view(torch.uint8).numpy().data
