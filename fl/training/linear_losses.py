"""The losses of linear fits, with their first and second derivatives.

Each is the sum over several models, and `is_used`, bool[models, rows], holds the rows of each. The
losses of classes are differentiated by hand, because autograd would be several times slower.
"""

import math
from typing import Final

import numpy as np
import torch
from numpy.typing import NDArray

from ..data import Samples
from ..tasks import Task, is_built_in
from .ridge_solvers import Array, Curvature, Loss

CONTRAST: Final = np.array([[-1], [1]]) / math.sqrt(2)
"""The factors that turn a single output into the logits of two classes.

The vector has norm 1, so the ridge penalty stays the same.
"""
_DIFFERENCE_STEP: Final = 1e-4
"""The largest change of an output in the finite difference that measures curvature."""


def make_task_loss(task: Task, samples: Samples, is_used: NDArray[np.bool_]) -> Loss:
    """Return any task's loss, using autograd."""
    targets = torch.tensor(samples.truth)
    row_sets = [torch.from_numpy(np.flatnonzero(rows)) for rows in is_used]
    # A user's loss may expect float32. With float64, the rounding of a processor rarely shows.
    dtype = torch.float64 if is_built_in(task) else torch.float32

    def differentiate(outputs: Array) -> tuple[float, Array, Curvature]:
        with torch.enable_grad():
            leaf = torch.tensor(outputs, dtype=dtype, requires_grad=True)
            losses = [
                task.unseeded_loss(model_outputs.T.index_select(0, rows), targets[rows]) * len(rows)
                for model_outputs, rows in zip(leaf, row_sets, strict=True)
            ]
            (gradient,) = torch.autograd.grad(losses, leaf)
        errors: Array = gradient.double().numpy()

        def curvature(direction: Array) -> Array:
            step = _DIFFERENCE_STEP / (float(np.abs(direction).max()) or 1)
            return (differentiate(outputs + step * direction)[1] - errors) / step

        return sum(loss.item() for loss in losses), errors, curvature

    return differentiate


def make_cross_entropy(
    labels: NDArray[np.int64], class_weights: torch.Tensor | None, is_used: NDArray[np.bool_]
) -> Loss:
    """Return the cross-entropy, with one output for each class."""
    row_weights = _weigh_rows(labels, class_weights, is_used)

    def differentiate(outputs: Array) -> tuple[float, Array, Curvature]:
        weighted_truth = row_weights * (labels == np.arange(outputs.shape[1])[:, None])
        logits = outputs - outputs.max(axis=1, keepdims=True)
        odds = np.exp(logits)
        totals = odds.sum(axis=1, keepdims=True)
        value = np.vdot(row_weights, np.log(totals)) - np.vdot(weighted_truth, logits)
        weighted_risks = odds * (row_weights / totals)

        def curvature(direction: Array) -> Array:
            mean = (odds * direction).sum(axis=1, keepdims=True) / totals
            product: Array = weighted_risks * (direction - mean)
            return product

        return float(value), weighted_risks - weighted_truth, curvature

    return differentiate


def make_logistic_loss(
    labels: NDArray[np.int64], class_weights: torch.Tensor | None, is_used: NDArray[np.bool_]
) -> Loss:
    """Return the cross-entropy of two classes, whose logits are `CONTRAST` times one output."""
    row_weights = _weigh_rows(labels, class_weights, is_used)
    slopes = -2 * CONTRAST[labels, 0]

    def differentiate(outputs: Array) -> tuple[float, Array, Curvature]:
        wrong_logits = slopes * outputs  # relative to those of the true classes
        odds = np.exp(-np.abs(wrong_logits))  # of the less likely class, so they cannot overflow
        totals = 1 + odds
        value = np.vdot(row_weights, np.log(totals) + np.maximum(wrong_logits, 0))
        shares = row_weights / totals
        errors = slopes * shares * np.maximum(odds, wrong_logits > 0)
        second_derivatives = 2 * shares * odds / totals
        return float(value), errors, lambda direction: second_derivatives * direction

    return differentiate


def _weigh_rows(
    labels: NDArray[np.int64], class_weights: torch.Tensor | None, is_used: NDArray[np.bool_]
) -> Array:
    """Return the weight of each row in the loss of each model, [models, 1, rows]."""
    row_weights = is_used[:, None].astype(np.float64)
    if class_weights is not None:
        row_weights *= class_weights.numpy()[labels]
    return row_weights
