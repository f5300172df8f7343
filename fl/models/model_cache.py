"""The caches of outputs and scores for the models of one architecture, by model and set."""

from collections.abc import Callable
from typing import Any, Final

import torch

from ..lru_cache import LruCache
from .devices import CPU

OUTPUT_BYTES_MAX: Final = 2**28
"""The size of all cached outputs. Larger ones are computed again for each use."""
_OUTPUTS_MAX: Final = 256
_CPU_SCORES_MAX: Final = 2**9
"""The scores cached on a CPU: enough for a round, since a CPU recomputes them exactly."""
_GPU_SCORES_MAX: Final = 2**17
"""The scores cached on a GPU: enough for a long run. Each takes at most two kilobytes."""


class ModelCache:
    """The caches of a `ModelSpec`, which end with it. `fl.evaluation` fills them."""

    def __init__(self, device: str) -> None:
        self._device = device
        self.outputs: LruCache[torch.Tensor] = LruCache(
            count_max=_OUTPUTS_MAX,
            bytes_max=OUTPUT_BYTES_MAX,
            count_bytes=lambda outputs: outputs.nbytes,
        )
        self.scores: LruCache[Any] = LruCache(
            count_max=_CPU_SCORES_MAX if device == CPU else _GPU_SCORES_MAX,
            bytes_max=OUTPUT_BYTES_MAX,
            count_bytes=lambda result: len(result) if isinstance(result, bytes) else 0,
        )
        """The results that hospitals must agree on: scores, and the bytes of directions."""

    def __reduce__(self) -> tuple[Callable[[str], "ModelCache"], tuple[str]]:
        """Pickle without the cached values, so that a worker process begins with empty caches."""
        return ModelCache, (self._device,)
