"""Chooses the search engine: pure Python, or a solver once that has taken too long.

The SAT and CP-SAT solvers are optional dependencies. Every engine gives exact answers, so the
choice affects only the speed.
"""

from collections.abc import Callable
from enum import StrEnum
from importlib.util import find_spec

from . import cp, sat
from .deadline import Deadline
from .errors import SolverMissingError

_STEPS_BEFORE_SOLVER = 400
"""Steps of the search in Python, a few milliseconds to a second, before a solver is loaded."""


class Engine(StrEnum):
    """The method that answers a question; all give the same answers."""

    AUTO = "auto"
    """Search in Python first, and switch to an installed solver if that takes long."""
    PYTHON = "python"
    """Search in Python, and never load a solver."""
    SOLVER = "solver"
    """Use a solver from the start; it must be installed."""


def solver_wanted(engine: Engine, module: str) -> bool:
    """Whether a solver may be used.

    Args:
        module: The solver's import name.

    Raises:
        SolverMissingError: The solver was requested and is not installed.
    """
    if engine is Engine.PYTHON:
        return False
    if is_installed(module):
        return True
    if engine is Engine.SOLVER:
        raise SolverMissingError(f"{module} is not installed; the extra `solvers` has it")
    return False


def is_installed(module: str) -> bool:
    """Whether a solver is installed, without loading it."""
    return find_spec(module) is not None


def missing_solvers() -> dict[str, str]:
    """Return what each missing solver would do, by its import name."""
    gains = {sat.MODULE: sat.GAIN, cp.MODULE: cp.GAIN}
    return {module: gain for module, gain in gains.items() if not is_installed(module)}


def by_engine[T](
    engine: Engine,
    by_python: Callable[[Deadline], T],
    by_solver: Callable[[Deadline], T],
    deadline: Deadline,
    patience: int = _STEPS_BEFORE_SOLVER,
) -> T:
    """Answer by a solver; with `Engine.AUTO`, only if the search in Python takes long.

    Call it only if a solver may be used: see `solver_wanted`.

    Args:
        patience: Steps of the search in Python before the solver is used.
    """
    if engine is Engine.AUTO:
        try:
            return by_python(_limit_steps(deadline, patience))
        except _StepLimitError:
            pass
    return by_solver(deadline)


def _limit_steps(deadline: Deadline, patience: int) -> Deadline:
    """A deadline that raises `_StepLimitError` after ``patience`` checks.

    If it merely expired, the search would give up instead of leaving the question to the solver.
    """
    steps = 0

    def passed() -> bool:
        nonlocal steps
        steps += 1
        if steps > patience:
            raise _StepLimitError
        return deadline()

    return passed


class _StepLimitError(Exception):
    """The search in Python has taken so long that a solver is tried."""
