"""Attacks that change only a part of an honest update: one layer, or a few weights.

They defeat rules that judge an update by most of its weights, or by only some layers. Erasing one
layer also takes a shorter step than erasing all, and still leaves a network without a gradient.
"""

import math
from dataclasses import dataclass
from typing import Final

import torch

from ..models.model import ModelSpec, flatten, shapes, statistics_mask
from .collusion import AttackerKnowledge

_ERASED_BIAS: Final = -0.1
"""The value to which the `erase` attack sets biases.

At exactly zero, the rounding of an update would switch some ReLU units on again.
"""


@dataclass(frozen=True, slots=True)
class Part:
    """The entries of an update that an attack changes."""

    start: int = 0
    stop: int | None = None
    """The end of the entries in the flat update; None for the end of the update."""
    count: int | None = None
    """How many of these entries change, the largest first; None for all."""


def list_layers(spec: ModelSpec) -> dict[str, Part]:
    """Map each tensor (`layers.00.bias`) and module (`layers.00`) to its range in a flat update."""
    layers: dict[str, Part] = {}
    start = 0
    for name, shape in shapes(spec).items():
        stop = start + math.prod(shape)
        words = name.split(".")
        for length in range(1, len(words) + 1):
            # The names are sorted, so the tensors of a module are adjacent.
            prefix = ".".join(words[:length])
            so_far = layers.get(prefix, Part(start))
            layers[prefix] = Part(so_far.start, stop)
        start = stop
    return layers


def find_typical(scene: AttackerKnowledge) -> torch.Tensor:
    """Return the coordinate-wise median of the honest updates, or else the colluders' mean."""
    if len(scene.honest) == 0:
        return scene.own.mean(0)
    return scene.honest.median(0).values


def erase_weights(scene: AttackerKnowledge) -> torch.Tensor:
    """The update that sets every weight to zero, and every bias just below it.

    A mean would dilute that update, so the colluders then enlarge it and cancel the others, if the
    defences let them (model replacement: Bagdasaryan et al., 2020). If they know only the updates,
    return a typical one.
    """
    typical = find_typical(scene)
    landscape = scene.landscape
    if landscape is None:
        return typical
    wanted = {
        name: torch.full(shape, _ERASED_BIAS if name.endswith("bias") else 0.0)
        for name, shape in shapes(landscape.spec).items()
    }
    # Running statistics have a step limit of their own, and matter no more without weights.
    is_statistic = statistics_mask(landscape.spec)
    step = flatten(wanted) - landscape.base
    alone = torch.where(is_statistic, typical, step)
    if len(scene.honest) == 0:
        return alone

    def measure_miss(update: torch.Tensor) -> float:
        return float((landscape.step_of(update) - step)[~is_statistic].norm())

    # Under a mean, the step is that of the others plus the colluders' share of their update.
    of_others = landscape.step_of(torch.zeros_like(alone))
    share = (landscape.step_of(alone) - of_others)[~is_statistic].norm() / step[
        ~is_statistic
    ].norm()
    if not share > 0:
        return alone
    enlarged = torch.where(is_statistic, typical, (step - of_others) / share)
    return enlarged if measure_miss(enlarged) < measure_miss(alone) / 2 else alone


def replace_part(honest: torch.Tensor, poisoned: torch.Tensor, part: Part) -> torch.Tensor:
    """An honest update float32[n_params], with a part taken from a poisoned one."""
    positions = torch.arange(len(honest))[part.start : part.stop]
    if part.count is not None:
        largest_first = honest[positions].abs().argsort(descending=True, stable=True)
        positions = positions[largest_first[: part.count]]
    return honest.index_copy(0, positions, poisoned[positions])
