"""Clips the updates of a round before loss-based filtering (selection).

The shared validation set G cannot stop an attacker who overfits G. Clipping bounds what such an
attacker adds. The radius follows from the round's own updates, so there is no number to choose.
Source: docs/spec/selection.md.
"""

from collections.abc import Sequence

import numpy as np
import torch

from ..models.model import ModelSpec, statistics_positions
from ..update import l2_norm, l2_norms


def find_radius(norms: Sequence[float], faulty_count: int) -> float:
    """Return the clipping radius: the lower median norm, or half the (f + 1)-th largest if more."""
    ordered = sorted(norms)
    median = ordered[(len(ordered) - 1) // 2]
    if len(ordered) <= faulty_count:
        return median
    # Without this floor, one idle hospital and one free rider of four would stop all learning.
    return max(median, ordered[-1 - faulty_count] / 2)


def find_factors(norms: Sequence[float], faulty_count: int) -> list[float]:
    """Return the factor, at most 1, that clips each norm to the radius from `find_radius`."""
    radius = find_radius(norms, faulty_count)
    return [radius / norm if norm > radius else 1.0 for norm in norms]


def clip_updates(spec: ModelSpec, updates: torch.Tensor, faulty_count: int) -> None:
    """Clip finite updates float32[m, n_params] in place, to the radius from `find_radius`.

    Running statistics have a radius of their own. They can change ten times as much as the weights,
    and an attacker could otherwise spend that length on the weights.
    """
    if not spec.has_statistics:
        _shorten(updates, l2_norms(updates), faulty_count)
        return
    positions = statistics_positions(spec)
    statistics = updates[:, positions]
    _shorten(statistics, l2_norms(statistics), faulty_count)
    weights = (torch.from_numpy(np.delete(row, positions.numpy())) for row in updates.numpy())
    _shorten(updates, [*map(l2_norm, weights)], faulty_count)
    updates[:, positions] = statistics


def _shorten(updates: torch.Tensor, norms: Sequence[float], faulty_count: int) -> None:
    # In float64, no finite update has an infinite norm or a factor that underflows.
    for row, factor in zip(updates.numpy(), find_factors(norms, faulty_count), strict=True):
        if factor != 1:
            np.multiply(row, factor, out=row, dtype=np.float64)
