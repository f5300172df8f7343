"""A cache of training results, for studies that search over many runs with identical early rounds.

The key holds every argument of `train_sets`, which depends on nothing else. Outside of
`reusing_trainings` the cache is not used, so single runs and audits compute everything.
"""

import weakref
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

import numpy as np
import torch
from numpy.typing import NDArray

from tclearn.crypto.digest import sha256

from ..data import Samples
from ..lru_cache import LruCache
from ..models.model import ModelSpec
from .kernel import train_sets
from .spec import TrainingSpec

_RESULT_BYTES_MAX: Final = 2**14
"""Larger results are not cached."""

_RESULTS: Final[LruCache[torch.Tensor]] = LruCache(
    count_max=2**11, bytes_max=2**25, count_bytes=lambda trained: trained.nbytes
)
_IS_REUSING: Final = ContextVar("is_reusing", default=False)


@contextmanager
def reusing_trainings() -> Iterator[None]:
    """Let `train_once` use its cache."""
    token = _IS_REUSING.set(True)
    try:
        yield
    finally:
        _IS_REUSING.reset(token)


def train_once(
    spec: ModelSpec,
    base: torch.Tensor,
    sets: Sequence[Samples],
    keys: NDArray[np.uint64],
    training: TrainingSpec,
) -> torch.Tensor:
    """Return the result of `train_sets`, cached within a `reusing_trainings` context."""
    if not _IS_REUSING.get() or base.nbytes > _RESULT_BYTES_MAX:
        return train_sets(spec, base, sets, keys, training)
    # Samples never change, so their identity suffices. A weak reference lets them be freed.
    identities = tuple(map(weakref.ref, sets))
    key = spec, sha256(base.numpy().tobytes()), identities, keys.tobytes(), training
    trained = _RESULTS.get_or_compute(key, lambda: train_sets(spec, base, sets, keys, training))
    return trained.clone()
