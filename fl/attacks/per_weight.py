"""The `just-kept` attack with `per_weight`, against the median and the trimmed mean.

These rules treat each weight separately, so colluders can move each weight of the step anywhere
between two limits, whatever they do to the others. They find those limits by trying the lowest and
the highest honest values on the round's real rules. Within the limits they raise the loss on the
shared validation set G, and then submit the update for which the rules take that step.
"""

from typing import Final

import torch

from ..models.model import statistics_mask
from .collusion import AttackerKnowledge, Landscape, compute_gradient

_ASCENT_STEPS: Final = 12
_BISECTIONS: Final = 8


def per_weight_attack(scene: AttackerKnowledge) -> torch.Tensor:
    """Return the update, within the honest range, that most raises the shared validation loss.

    The hospitals may reject the resulting model. If the colluders know only the updates, return the
    mean of the honest ones.
    """
    landscape = scene.landscape
    mean = scene.honest.mean(0)
    if landscape is None:
        return mean
    # Running statistics have no gradient to follow.
    is_statistic = statistics_mask(landscape.spec)
    low, high = (torch.where(is_statistic, mean, end) for end in scene.honest.aminmax(dim=0))
    wanted_step = _find_worst_step(landscape, landscape.step_of(low), landscape.step_of(high))

    # Each weight of the step grows with that of the update, so all are bisected at once.
    for _ in range(_BISECTIONS):
        middle = (low + high) / 2
        falls_short = landscape.step_of(middle) < wanted_step
        low = torch.where(falls_short, middle, low)
        high = torch.where(falls_short, high, middle)
    return (low + high) / 2


def _find_worst_step(landscape: Landscape, low: torch.Tensor, high: torch.Tensor) -> torch.Tensor:
    """Run projected gradient ascent on the loss, for a step between `low` and `high`."""
    spec = landscape.spec
    step = (low + high).to(spec.dtype) / 2
    for number in range(_ASCENT_STEPS):
        model = landscape.base + step
        gradient = compute_gradient(spec, model, landscape.checked_set, spec.task.loss)
        step = (step + (high - low) * gradient.sign() / (2 + number)).clamp(low, high)
    return step
