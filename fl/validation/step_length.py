"""The length of the step from one model to the next: how it is measured and shortened.

Weights and running statistics have a length each, because statistics can change much more.
"""

from collections.abc import Sequence

import torch

from ..models.model import ModelSpec, statistics_mask
from ..update import l2_norm


def measure_step(spec: ModelSpec, delta: torch.Tensor) -> tuple[float, float]:
    """The Euclidean norms of the weights and of the running statistics in float32[n_params]."""
    if not spec.has_statistics:
        return l2_norm(delta), 0.0
    is_statistic = statistics_mask(spec)
    return l2_norm(delta * ~is_statistic), l2_norm(delta * is_statistic)


def shorten_step(spec: ModelSpec, delta: torch.Tensor, limits: Sequence[float]) -> torch.Tensor:
    """Scale the weights and the statistics down to their limits; a shorter part keeps its bits."""
    weights_share, statistics_share = (
        limit / length if length > limit else 1.0
        for length, limit in zip(measure_step(spec, delta), limits, strict=True)
    )
    if spec.net is None:
        return delta * weights_share
    return delta * torch.where(statistics_mask(spec), statistics_share, weights_share)
