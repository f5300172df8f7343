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
"""The share of the gradient that a Newton step may leave. Short solves also stay stable."""
_VALUE_NOISE: Final = 1e-9
"""A smaller relative rise of the objective may be rounding, so it must not decide anything."""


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
        outputs = coefficients.reshape(-1, len(self.columns)) @ self.columns
        return outputs.reshape(*coefficients.shape[:2], -1)

    def backpropagate(self, errors: Array) -> Array:
        """Propagate a gradient from the outputs back to the coefficients."""
        gradient = errors.reshape(-1, self.columns.shape[1]) @ self.columns.T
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
    # A start that is confidently wrong on some rows has no curvature there to guide the steps.
    starts = map(objective.evaluate, (start, np.zeros_like(start)))
    point = min(starts, key=lambda candidate: candidate.value)
    # The signs alternate, because a softmax and Cox's loss ignore a common shift.
    probe = np.ones((start.shape[1], squares.shape[1]))
    probe[1::2] *= -1
    probe[:, 1::2] *= -1
    for _ in range(_NEWTON_STEPS_MAX):
        row_curvatures = np.abs(point.curvature(probe)).mean(axis=1)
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

    They need about four products with the Hessian. Forming it costs more, even for 40 columns.
    """
    from scipy.sparse.linalg import LinearOperator, cg

    def multiply(scaled: Array) -> Array:
        direction = scaled.reshape(point.gradient.shape) * units
        errors = point.curvature(objective.predict(direction))
        product = objective.backpropagate(errors) + objective.penalties * direction
        return (product * units).ravel()

    gradient = (point.gradient * units).ravel()
    hessian = LinearOperator((gradient.size, gradient.size), matvec=multiply, dtype=np.float64)
    solution, _ = cg(hessian, -gradient, rtol=_RESIDUAL_SHARE, maxiter=_ITERATIONS_MAX)
    step: Array = solution.reshape(point.gradient.shape) * units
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
