"""What has been computed with the models of one architecture, by model and set."""

from collections.abc import Callable
from typing import Any, Final

import torch

from ..lru_cache import LruCache

OUTPUT_BYTES_MAX: Final = 2**28
"""The size of all cached outputs. Larger ones are computed again for each use."""
_OUTPUTS_MAX: Final = 256
_SCORES_MAX: Final = 2**16
"""Enough for every verdict of a long run; one takes about two kilobytes."""


class ModelCache:
    """The caches of a `ModelSpec`, which end with it. `fl.evaluation` fills them."""

    def __init__(self) -> None:
        self.outputs: LruCache[torch.Tensor] = LruCache(
            count_max=_OUTPUTS_MAX,
            bytes_max=OUTPUT_BYTES_MAX,
            count_bytes=lambda outputs: outputs.nbytes,
        )
        self.scores: LruCache[Any] = LruCache(
            count_max=_SCORES_MAX, bytes_max=0, count_bytes=lambda _: 0
        )
        """Small results that follow from outputs, and outlive them."""

    def __reduce__(self) -> tuple[Callable[[], "ModelCache"], tuple[()]]:
        """A worker process begins with empty caches."""
        return ModelCache, ()
