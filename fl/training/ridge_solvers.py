"""Two ways to minimise the loss of linear models under a ridge penalty.

L-BFGS is faster on large sets, and takes any loss. On nearly separable rows, however, it enlarges a
processor's rounding, and stops at other weights. Newton's method corrects such errors in each step,
but needs a smooth, convex loss in float64. Source: Nocedal and Wright, Numerical Optimization, 7.1.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

Array: TypeAlias = NDArray[np.float64]
Curvature: TypeAlias = Callable[[Array], Array]
"""A function that multiplies a direction of the outputs by the Hessian of a loss."""
Loss: TypeAlias = Callable[[Array], tuple[float, Array, Curvature]]
"""A function that maps outputs [models, outputs, rows] to the summed loss of all models, its
gradient, and its curvature there."""

_ITERATIONS_MAX: Final = 500
"""The iteration limit of L-BFGS, and of conjugate gradients within one Newton step."""
_CURVATURE: Final = 0.1
"""A typical second derivative of one row's loss. It affects only the speed of convergence."""
_NEWTON_STEPS_MAX: Final = 100
_HALVINGS_MAX: Final = 30
_RESIDUAL_SHARE: Final = 0.05
"""The relative residual at which conjugate gradients stop. Short solves also stay stable."""
_VALUE_NOISE: Final = 1e-9
"""The relative rise of the objective that is ignored, because it may be a rounding error."""


@dataclass(frozen=True, slots=True, eq=False)
class Point:
    """An objective, evaluated at some coefficients."""

    coefficients: Array
    """The coefficients of all models, [models, outputs, columns]."""
    value: float
    """The penalised loss."""
    gradient: Array
    """The gradient of `value` with respect to the coefficients."""
    curvature: Curvature
    """The curvature of the loss in the outputs."""


@dataclass(frozen=True, slots=True, eq=False)
class Objective:
    """The penalised loss of several linear models of the same columns."""

    columns: Array
    """The transposed design matrix, [columns, rows]."""
    loss: Loss
    """The loss without the penalty."""
    penalties: Array
    """The penalty of each column."""

    def predict(self, coefficients: Array) -> Array:
        """Return the outputs [models, outputs, rows] of coefficients [models, outputs, columns]."""
        outputs: Array = coefficients.reshape(-1, len(self.columns)) @ self.columns
        return outputs.reshape(*coefficients.shape[:2], -1)

    def backpropagate(self, errors: Array) -> Array:
        """Propagate a gradient from the outputs back to the coefficients."""
        gradient: Array = errors.reshape(-1, self.columns.shape[1]) @ self.columns.T
        return gradient.reshape(*errors.shape[:2], -1)

    def evaluate(self, coefficients: Array) -> Point:
        """Compute the value and the gradient."""
        value, errors, curvature = self.loss(self.predict(coefficients))
        shrinkage = self.penalties * coefficients
        value += float(np.vdot(shrinkage, coefficients)) / 2
        return Point(coefficients, value, self.backpropagate(errors) + shrinkage, curvature)


@dataclass(frozen=True, slots=True)
class Solver:
    """An optimiser and its tolerances, which are relative to the objective's value."""

    minimise: Callable[[Objective, Array, float], Array]
    """Returns the best coefficients, given an objective, initial coefficients and a tolerance."""
    search_tolerance: float
    """The tolerance while penalties are compared, where rough fits suffice."""
    final_tolerance: float
    """The tolerance for the final model."""


def _minimise_by_lbfgs(objective: Objective, start: Array, tolerance: float) -> Array:
    from scipy.optimize import minimize

    columns = objective.columns
    # In these units, the objective is about equally curved in all directions.
    units = (_CURVATURE * np.einsum("ij,ij->i", columns, columns) + objective.penalties) ** -0.5

    def evaluate(scaled: Array) -> tuple[float, Array]:
        point = objective.evaluate(scaled.reshape(start.shape) * units)
        return point.value, (point.gradient * units).ravel()

    result = minimize(
        evaluate,
        (start / units).ravel(),
        method="L-BFGS-B",
        jac=True,
        options={"ftol": tolerance, "maxiter": _ITERATIONS_MAX, "maxcor": 5},
    )
    fitted: Array = result.x.reshape(start.shape) * units
    return fitted


def _minimise_by_newton(objective: Objective, start: Array, tolerance: float) -> Array:
    """Minimise by a preconditioned Newton method.

    SciPy's versions take no preconditioner, and stop as soon as values no longer differ.
    """
    squares = np.square(objective.columns)
    row_count = squares.shape[1]
    # A start that is confidently wrong on some rows has no curvature there to guide the steps.
    point = objective.evaluate(start)
    if start.any() and objective.loss(np.zeros((*start.shape[:2], row_count)))[0] < point.value:
        point = objective.evaluate(np.zeros_like(start))
    # The signs alternate, because a softmax and Cox's loss ignore a common shift.
    probe = np.ones((start.shape[1], row_count))
    probe[1::2] *= -1
    probe[:, 1::2] *= -1
    for _ in range(_NEWTON_STEPS_MAX):
        row_curvatures = np.abs(point.curvature(probe)).sum(axis=1) / len(probe)
        units = (row_curvatures @ squares.T + objective.penalties)[:, None] ** -0.5
        expected_gain = np.square(point.gradient * units).sum()
        if not expected_gain > tolerance * point.value:  # NaN ends the fit too
            break
        # Without measurable curvature, the step is not finite, and the line search refuses it.
        with np.errstate(divide="ignore", invalid="ignore"):
            moved = _descend(objective, point, _find_newton_step(objective, point, units))
        if moved is None:  # another try would take the same step
            break
        point = moved
    return point.coefficients


def _find_newton_step(objective: Objective, point: Point, units: Array) -> Array:
    """Solve by conjugate gradients, in units that make all directions about equally curved.

    They need about four products with the Hessian. Forming it costs more, even for 40 columns, and
    so do the checks of SciPy's `cg`. Source: Nocedal and Wright, algorithm 5.2.
    """
    step = np.zeros_like(point.gradient)
    residual = search = -point.gradient * units
    square = np.vdot(residual, residual)
    square_max = _RESIDUAL_SHARE**2 * square
    for _ in range(_ITERATIONS_MAX):
        direction = search * units
        product = objective.backpropagate(point.curvature(objective.predict(direction)))
        product += objective.penalties * direction
        length = square / np.vdot(direction, product)
        step += length * direction
        residual = residual - length * units * product
        last_square = square
        square = np.vdot(residual, residual)
        if not square >= square_max:  # NaN ends the search too
            break
        search = residual + square / last_square * search
    return step


def _descend(objective: Objective, point: Point, step: Array) -> Point | None:
    """Halve a step until it does not raise the objective, and take it; None if it always does."""
    for halvings in range(_HALVINGS_MAX):
        moved = objective.evaluate(point.coefficients + step / 2**halvings)
        if moved.value <= point.value * (1 + _VALUE_NOISE):
            return moved
    return None


LBFGS: Final = Solver(_minimise_by_lbfgs, search_tolerance=1e-5, final_tolerance=1e-8)
NEWTON: Final = Solver(_minimise_by_newton, search_tolerance=1e-8, final_tolerance=1e-22)
"""Newton's method. Its final error must be far below the rounding grid, because processors may take
different paths: equally frequent categories have no unique principal axes. At a tolerance of 1e-24,
rounding keeps some fits from ending."""
