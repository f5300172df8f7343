"""Wraps the CP-SAT solver of OR-tools. No other module imports it.

If many sets are nearly minimal, CP-SAT finds a small one quickly. The SAT solver, which counts up
from zero, then has less to prove. CP-SAT can also prove minimality alone.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import ceil
from typing import Final

from .deadline import Deadline
from .formula import Clause

MODULE: Final = "ortools"
"""The import name of OR-tools."""

GAIN: Final = "finds small splitting sets when the smallest one has many nodes"
"""Completes the message that advises the user to install OR-tools."""

_FIRST_TIME_SLICE: Final = 1.0
"""Deterministic time (roughly seconds) until the first check of the deadline; it then doubles."""


@dataclass(frozen=True, slots=True)
class Optimum:
    """The state of a search for a model with the fewest true variables."""

    model: frozenset[int] | None
    """The true variables of the best model that was found."""
    lower: int
    """A lower bound on the number of counted variables that are true in any model."""
    closed: bool
    """Whether the search is finished: the model is optimal, or there is none."""


def minimise_true(clauses: Sequence[Clause], counted: Sequence[int], deadline: Deadline) -> Optimum:
    """A model of a formula in which as few of the counted variables as possible are true.

    The deadline is checked between time slices; on expiry the best model so far is returned.
    """
    from ortools.sat.python import cp_model  # loaded only where it is needed

    model = cp_model.CpModel()
    count = max((abs(literal) for clause in clauses for literal in clause), default=0)
    variables = [model.new_bool_var("") for _ in range(count + 1)]
    for clause in clauses:
        model.add_bool_or(
            variables[literal] if literal > 0 else variables[-literal].negated()
            for literal in clause
        )
    model.minimize(sum(variables[number] for number in counted))

    solver = cp_model.CpSolver()
    solver.parameters.num_workers = 1  # several would make the result depend on their timing
    solver.parameters.catch_sigint_signal = False
    limit = _FIRST_TIME_SLICE
    best = Optimum(None, 0, closed=False)
    while not deadline():
        solver.parameters.max_deterministic_time = limit
        status = solver.solve(model)
        if status == cp_model.INFEASIBLE:
            return Optimum(None, 0, closed=True)
        # The bound is a float. Rounding to the nearest integer ignores its numerical error.
        lower = max(best.lower, ceil(solver.best_objective_bound - 0.5))
        true_variables = best.model
        if status in (cp_model.OPTIMAL, cp_model.FEASIBLE):
            true_variables = frozenset(
                number for number in range(1, count + 1) if solver.value(variables[number])
            )
            # The next slice starts from this model.
            model.clear_hints()  # type: ignore[no-untyped-call]  # the rest of it is typed
            for number in range(1, count + 1):
                model.add_hint(variables[number], number in true_variables)
        best = Optimum(true_variables, lower, status == cp_model.OPTIMAL)
        if best.closed:
            break
        limit *= 2
    return best
