"""Fits a linear model to convergence, with a ridge penalty that cross-validation chooses.

The objective is the task's loss, summed over the rows, plus `penalty / 2` times the squared
weights. SciPy's L-BFGS minimises it, so the result depends on no learning rate, batch or round.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cache, partial
from typing import Any, Final, TypeAlias

import numpy as np
import torch
from numpy.typing import NDArray

from ..data import Samples
from ..models.generators import seeded
from ..tasks import CLASSIFICATION, TASKS, Task

PENALTIES: Final = tuple(10 ** (exponent / 2) for exponent in range(-6, 11))
"""The candidates, from 0.001 to 100,000; scikit-learn's `C` is the inverse of a penalty."""
_FIRST_PENALTY: Final = 10.0
"""Where the search starts, and the penalty of a set that is too small to be divided."""
_INTERCEPT_PENALTY: Final = 0.01
"""Just enough to keep the intercept of an absent class finite."""
_VALIDATED_ROWS_MAX: Final = 2000
"""Cross-validation uses only as many folds as it needs to validate this number of rows."""
_PROGRESS_MIN: Final = 1e-4
"""The search ends if a step lowers the validation loss by less than this share."""
_SEARCH_TOLERANCE: Final = 1e-5
"""The tolerance of L-BFGS while penalties are compared, where rough fits suffice."""
_FINAL_TOLERANCE: Final = 1e-8
"""The final fit ends if an iteration lowers the objective by less than this share."""
_ITERATIONS_MAX: Final = 500
_ROTATED_COLUMNS_MAX: Final = 300
"""With more columns, finding the principal axes costs more than it saves."""
_CURVATURE: Final = 0.1
"""A typical second derivative of one row's loss. It affects only the speed of convergence."""

_Array: TypeAlias = NDArray[np.float64]
_Loss: TypeAlias = Callable[[_Array], tuple[float, _Array]]
"""From outputs [models, outputs, rows] to the summed loss of all models, and its gradient."""


def fit_linear(
    task: Task,
    output_count: int,
    samples: Samples,
    folds: NDArray[np.intp],
    class_weights: torch.Tensor | None = None,
    *,
    is_portable: bool = False,
) -> torch.Tensor:
    """Return the biases and then the weights of the fitted model, float32[n_params].

    Args:
        folds: The fold of each row, from 0.
        class_weights: The weight of each class in the loss, float32[classes].
        is_portable: Whether to skip the directions that the loss ignores. The optimum is zero in
            them, but on a few separable rows L-BFGS would enlarge a processor's rounding there.
    """
    make_loss = partial(_make_loss, task, samples, class_weights)
    # The number of threads would change the last bits, and a user's loss may draw random numbers.
    with _find_thread_pools().limit(limits=1, user_api="blas"), seeded(0):
        design = _build_design(samples, drops_empty_axes=is_portable)
        if is_portable and task is CLASSIFICATION:
            design = replace(design, centres_outputs=True)
        penalty = _FIRST_PENALTY
        start = np.zeros((1, output_count, len(design.columns)))
        if folds.any():  # there are at least two folds
            penalty, start = _cross_validate(design, make_loss, folds, start)
        loss = make_loss(np.ones((1, len(samples)), np.bool_))
        (coefficients,) = _minimise(design, loss, penalty, start, _FINAL_TOLERANCE)
        return design.to_parameters(coefficients)


@cache
def _find_thread_pools() -> Any:
    import scipy.optimize  # noqa: F401  # it has a BLAS of its own, which must be loaded first
    from threadpoolctl import ThreadpoolController

    return ThreadpoolController()


@dataclass(frozen=True, slots=True, eq=False)
class _Design:
    """The features, centred and turned to their principal axes.

    Neither changes the ridge penalty, and uncorrelated columns need far fewer iterations.
    """

    columns: _Array
    """[1 + features, rows]; the first is 1, for the intercept."""
    means: _Array
    """The mean of each original feature."""
    axes: _Array | None
    """The rotation, [features, features]; None if there are too many features."""
    centres_outputs: bool = False
    """Whether each column's coefficients keep a sum of zero, because a softmax ignores that sum."""

    def predict(self, coefficients: _Array) -> _Array:
        """Return the outputs [models, outputs, rows] of coefficients [models, outputs, columns]."""
        outputs = coefficients.reshape(-1, len(self.columns)) @ self.columns
        return outputs.reshape(*coefficients.shape[:2], -1)

    def to_parameters(self, coefficients: _Array) -> torch.Tensor:
        """Convert coefficients [outputs, columns] into a model of the original features."""
        weights = coefficients[:, 1:]
        if self.axes is not None:
            weights = weights @ self.axes.T
        biases = coefficients[:, 0] - weights @ self.means
        return torch.tensor(np.concatenate([biases, weights.ravel()]), dtype=torch.float32)


def _build_design(samples: Samples, *, drops_empty_axes: bool) -> _Design:
    columns = np.ones((1 + samples.features.shape[1], len(samples)))
    features = columns[1:]  # a view, so the steps below fill `columns`
    features[:] = samples.features[:].T
    means = features.mean(axis=1)
    features -= means[:, None]
    axes = None
    if len(features) <= _ROTATED_COLUMNS_MAX:
        axes = np.linalg.eigh(features @ features.T).eigenvectors
        if drops_empty_axes:
            # The variances ascend, and n centred rows span at most n - 1 axes.
            empty_count = max(0, len(features) - (len(samples) - 1))
            axes[:, :empty_count] = 0
        features[:] = axes.T @ features
    return _Design(columns, means, axes)


def _cross_validate(
    design: _Design,
    make_loss: Callable[[NDArray[np.bool_]], _Loss],
    folds: NDArray[np.intp],
    start: _Array,
) -> tuple[float, _Array]:
    """Return the best penalty, and the mean of its models as a start for the final fit."""
    held_out_counts = np.bincount(folds).cumsum()
    fold_count = 1 + np.count_nonzero(held_out_counts[:-1] < _VALIDATED_ROWS_MAX)
    is_trained = folds != np.arange(fold_count)[:, None]
    training_loss = make_loss(is_trained)
    whole_loss = make_loss(np.ones_like(is_trained))

    def validate(position: int, start: _Array) -> tuple[float, _Array]:
        # All folds are one problem, because a call of SciPy costs more than a small fold does.
        models = _minimise(design, training_loss, PENALTIES[position], start, _SEARCH_TOLERANCE)
        outputs = design.predict(models)
        # The validation loss is what the held-out rows add to the training loss. This also suits a
        # loss that compares rows with each other, as Cox's does.
        return whole_loss(outputs)[0] - training_loss(outputs)[0], models

    # The search follows the validation loss downhill, and each fit starts from its neighbour's.
    first = PENALTIES.index(_FIRST_PENALTY)
    best = first
    best_loss, best_models = validate(first, start.repeat(fold_count, axis=0))
    for direction in (range(first + 1, len(PENALTIES)), reversed(range(first))):
        for position in direction:
            loss, models = validate(position, best_models)
            if not loss < best_loss - _PROGRESS_MIN * abs(best_loss):
                break
            best = position
            best_loss = loss
            best_models = models
        if best != first:
            break  # a larger penalty helped, so the smaller ones are not tried
    return PENALTIES[best], best_models.mean(axis=0, keepdims=True)


def _minimise(
    design: _Design, loss: _Loss, penalty: float, start: _Array, tolerance: float
) -> _Array:
    """Return the coefficients [models, outputs, columns] with the least penalised loss."""
    from scipy.optimize import minimize

    columns = design.columns
    penalties = np.full(len(columns), penalty)
    penalties[0] = _INTERCEPT_PENALTY
    # In these units, the objective is about equally curved in all directions.
    units = (_CURVATURE * np.einsum("ij,ij->i", columns, columns) + penalties) ** -0.5

    def objective(point: _Array) -> tuple[float, _Array]:
        coefficients = point.reshape(start.shape) * units
        value, errors = loss(design.predict(coefficients))
        gradient = (errors.reshape(-1, columns.shape[1]) @ columns.T).reshape(start.shape)
        shrinkage = penalties * coefficients
        value += float(np.vdot(shrinkage, coefficients)) / 2
        gradient += shrinkage
        if design.centres_outputs:
            gradient -= gradient.mean(axis=1, keepdims=True)
        return value, (gradient * units).ravel()

    result = minimize(
        objective,
        (start / units).ravel(),
        method="L-BFGS-B",
        jac=True,
        options={"ftol": tolerance, "maxiter": _ITERATIONS_MAX, "maxcor": 5},
    )
    fitted: _Array = result.x.reshape(start.shape) * units
    return fitted


def _make_loss(
    task: Task, samples: Samples, class_weights: torch.Tensor | None, is_used: NDArray[np.bool_]
) -> _Loss:
    """Return the loss of several models, each on its own rows, bool[models, rows]."""
    if task is not CLASSIFICATION:
        row_sets = [torch.from_numpy(np.flatnonzero(rows)) for rows in is_used]
        return partial(_differentiate_task, task, torch.tensor(samples.truth), row_sets)
    row_weights = is_used[:, None].astype(np.float64)
    if class_weights is not None:
        row_weights *= class_weights.numpy()[samples.labels]
    return partial(_differentiate_cross_entropy, samples.labels, row_weights)


def _differentiate_task(
    task: Task, targets: torch.Tensor, row_sets: list[torch.Tensor], outputs: _Array
) -> tuple[float, _Array]:
    """Return any task's summed loss and its gradient by the outputs, using autograd."""
    # A user's loss may expect float32. With float64, the rounding of a processor rarely shows.
    is_built_in = any(type(task) is type(built_in) for built_in in TASKS.values())
    dtype = torch.float64 if is_built_in else torch.float32
    with torch.enable_grad():
        leaf = torch.tensor(outputs, dtype=dtype, requires_grad=True)
        losses = [
            task.unseeded_loss(own.T.index_select(0, rows), targets[rows]) * len(rows)
            for own, rows in zip(leaf, row_sets, strict=True)
        ]
        (gradient,) = torch.autograd.grad(losses, leaf)
    return sum(loss.item() for loss in losses), gradient.double().numpy()


def _differentiate_cross_entropy(
    labels: NDArray[np.int64], row_weights: _Array, outputs: _Array
) -> tuple[float, _Array]:
    """Return the summed cross-entropy and its gradient by the outputs.

    `row_weights` has the shape [models, 1, rows]. Autograd would be several times slower.
    """
    weighted_truth = row_weights * (labels == np.arange(outputs.shape[1])[:, None])
    logits = outputs - outputs.max(axis=1, keepdims=True)
    odds = np.exp(logits)
    totals = odds.sum(axis=1, keepdims=True)
    value = np.vdot(row_weights, np.log(totals)) - np.vdot(weighted_truth, logits)
    return float(value), odds * (row_weights / totals) - weighted_truth
