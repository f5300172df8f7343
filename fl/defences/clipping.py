"""Clips the updates of a round before loss-based filtering (selection).

The shared validation set G cannot stop an attacker who overfits G. Clipping bounds what such an
attacker adds. The radius follows from the round's own updates, so there is no number to choose.
Source: docs/spec/selection.md.
"""

from collections.abc import Sequence

import torch

from ..models.model import ModelSpec, statistics_mask
from ..update import l2_norms


def find_radius(norms: Sequence[float], faulty_count: int) -> float:
    """The lower median of some norms, or half of the (f + 1)-th largest if that is more."""
    ordered = sorted(norms)
    median = ordered[(len(ordered) - 1) // 2]
    if len(ordered) <= faulty_count:
        return median
    # Without this floor, one idle hospital and one free rider of four would stop all learning.
    return max(median, ordered[-1 - faulty_count] / 2)


def find_factors(norms: Sequence[float], faulty_count: int) -> list[float]:
    """The factor, at most 1, that shortens each of some norms to their radius."""
    radius = find_radius(norms, faulty_count)
    return [radius / norm if norm > radius else 1.0 for norm in norms]


def clip_updates(spec: ModelSpec, updates: torch.Tensor, faulty_count: int) -> torch.Tensor:
    """Shorten finite updates float32[m, n_params] to the radius of their norms.

    Running statistics have a radius of their own. They can change ten times as much as the weights,
    and an attacker could otherwise spend that length on the weights.
    """
    if not spec.has_statistics:
        return _clip_part(updates, faulty_count)
    statistics = statistics_mask(spec)
    clipped = torch.empty_like(updates)
    for part in (statistics, ~statistics):
        clipped[:, part] = _clip_part(updates[:, part], faulty_count)
    return clipped


def _clip_part(updates: torch.Tensor, faulty_count: int) -> torch.Tensor:
    # In float64, no finite update has an infinite norm or a factor that underflows.
    precise = updates.to(torch.float64, copy=True)
    factors = find_factors(l2_norms(precise), faulty_count)
    precise *= torch.tensor(factors, dtype=torch.float64)[:, None]  # in place: it can be gigabytes
    return precise.float()
