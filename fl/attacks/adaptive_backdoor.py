"""The adaptive backdoor: a trigger that colluders hide in the mean of the honest updates.

They find a change of the model that plants the trigger and keeps the other answers right. They then
try several sizes of that change on the round's real rules, and submit the one that works best. They
plan one round at a time, so worse attacks may exist.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

import torch
from torch.nn.functional import normalize

from ..data import Samples, concatenate_samples
from ..evaluation.outputs import predict
from ..models.model import ModelSpec, statistics_mask, unflatten
from .collusion import AttackerKnowledge, compute_gradient
from .just_kept import sample_records
from .tuning import search_strength

_DESCENT_STEPS: Final = 10
_LEARNING_RATE: Final = 0.3
_SIZES: Final = (0.0, 1.0, 2.0, 4.0, 8.0, 16.0)
"""The lengths of the change that are tried first, in multiples of the median distance between an
honest update and their mean."""


@dataclass(frozen=True, slots=True, eq=False)
class _BackdoorLoss:
    """The loss on clean records, plus the weighted loss on copies that carry the trigger."""

    spec: ModelSpec
    clean: Samples
    triggered: Samples
    weight: float

    def measure(self, model: torch.Tensor) -> float:
        """The loss of a model [n_params]."""
        clean_loss = self._measure_on(model, self.clean)
        return clean_loss + self.weight * self._measure_on(model, self.triggered)

    def differentiate(self, model: torch.Tensor) -> torch.Tensor:
        """The gradient at a model [n_params]; it is zero for running statistics."""
        spec = self.spec
        gradient = compute_gradient(spec, model, self.clean, spec.task.loss)
        gradient += self.weight * compute_gradient(spec, model, self.triggered, spec.task.loss)
        return gradient * ~statistics_mask(spec)

    def _measure_on(self, model: torch.Tensor, samples: Samples) -> float:
        spec = self.spec
        batches = predict(spec, unflatten(spec, model), samples)
        total = sum(len(truth) * float(spec.task.loss(rows, truth)) for rows, truth in batches)
        return total / len(samples)


def adaptive_backdoor_attack(
    scene: AttackerKnowledge, mark: Callable[[Samples], Samples], weight: float
) -> torch.Tensor:
    """Return the update [n_params] that plants a trigger best and still passes the defences.

    If none passes, or the colluders have no records to mark, return the mean of the honest updates.

    Args:
        mark: Copies the records outside the target class, with the trigger and that class.
        weight: The weight of the loss on these copies; the true records have the weight 1.
    """
    mean = scene.honest.mean(0)
    landscape = scene.landscape
    if landscape is None:
        return mean
    clean = sample_records(concatenate_samples([landscape.own_set, landscape.checked_set]))
    triggered = mark(clean)
    if not len(triggered):
        return mean
    loss = _BackdoorLoss(landscape.spec, clean, triggered, weight)

    direction = _find_direction(loss, landscape.model_of_mean(mean))
    # A single honest update has no spread, so its length stands in.
    spread = float((scene.honest - mean).norm(dim=1).median()) or float(mean.norm())

    def rate_size(size: float) -> float:
        model = landscape.try_update(mean + size * spread * direction)
        return -math.inf if model is None else -loss.measure(model)

    return mean + search_strength(rate_size, _SIZES) * spread * direction


def _find_direction(loss: _BackdoorLoss, model: torch.Tensor) -> torch.Tensor:
    """Run gradient descent with clipped gradients, and return the total change as a unit vector."""
    change = torch.zeros_like(model, dtype=loss.spec.dtype)
    for _ in range(_DESCENT_STEPS):
        gradient = loss.differentiate(model + change)
        change -= _LEARNING_RATE * gradient / gradient.norm().clamp(min=1)
    return normalize(change, dim=0, eps=1e-30)
