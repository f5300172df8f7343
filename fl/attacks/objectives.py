"""What an attacker of the vote descends on: a model's score on some rows, and a gradient there.

A linear classifier has its gradients by hand, because autograd takes most of the time at its size.
"""

from functools import partial
from typing import Final, Literal, TypeAlias

import numpy as np
import torch

from ..data import Samples
from ..evaluation.scoring import Score, try_evaluate
from ..models.model import ModelSpec, in_batches, unflatten
from ..tasks import CLASSIFICATION
from .collusion import compute_gradient

Objective: TypeAlias = Literal["loss", "smooth score"]

_TEMPERATURE: Final = 2
"""Softens the accuracy."""


def score_with_gradient(
    spec: ModelSpec, model: torch.Tensor, samples: Samples, score: Score, objective: Objective
) -> tuple[int, torch.Tensor]:
    """The score of a model float32[n_params] in millionths, and the gradient of an objective."""
    compute = by_hand if spec.is_linear and spec.task is CLASSIFICATION else by_autograd
    return compute(spec, model, samples, score, objective)


def by_autograd(
    spec: ModelSpec, model: torch.Tensor, samples: Samples, score: Score, objective: Objective
) -> tuple[int, torch.Tensor]:
    """`score_with_gradient` for any model and task."""
    score_ppm = try_evaluate(spec, unflatten(spec, model), samples, score)
    rate = spec.task.loss if objective == "loss" else partial(_score_smoothly, spec)
    return score_ppm or 0, compute_gradient(spec, model, samples, rate)


def by_hand(
    spec: ModelSpec, model: torch.Tensor, samples: Samples, score: Score, objective: Objective
) -> tuple[int, torch.Tensor]:
    """`score_with_gradient` for a linear classifier."""
    bias = model[: spec.class_count]
    weight = model[spec.class_count :].view(spec.class_count, -1)
    gradient = torch.zeros_like(model)
    tallies = []
    for features, labels in in_batches(spec, samples):
        outputs = torch.addmm(bias, features, weight.T)
        tallies.append(spec.task.tally(score, outputs, labels))
        one_hot = torch.zeros_like(outputs).scatter_(1, labels[:, None], 1)
        if objective == "loss":
            slopes = outputs.softmax(dim=1) - one_hot
        else:
            chances = (outputs / _TEMPERATURE).softmax(dim=1)
            slopes = chances.gather(1, labels[:, None]) * (one_hot - chances)
        gradient += torch.cat([slopes.sum(dim=0), (slopes.T @ features).flatten()])
    score_ppm = spec.task.score(score, np.concatenate(tallies))
    return score_ppm or 0, gradient.nan_to_num(nan=0.0, posinf=0.0, neginf=0.0) / len(samples)


def _score_smoothly(spec: ModelSpec, outputs: torch.Tensor, truth: torch.Tensor) -> torch.Tensor:
    if not spec.task.has_classes:
        return -spec.task.loss(outputs, truth)
    # The loss would reward making a few patients very wrong. A softened accuracy wants many wrong.
    chances = (outputs / _TEMPERATURE).softmax(dim=1)
    return _TEMPERATURE * chances.gather(1, truth[:, None]).mean()
