"""Wraps the CaDiCaL SAT solver of python-sat. No other module imports it.

It proves quorum intersection almost at once in large networks without symmetry, where the search in
Python takes minutes.
"""

from collections.abc import Sequence
from types import TracebackType
from typing import Final, Protocol, Self, cast

from .deadline import Deadline, check
from .formula import Clause

MODULE: Final = "pysat"
"""The import name of python-sat."""

GAIN: Final = "analyses large networks without symmetry in seconds"
"""Completes the message that advises the user to install python-sat."""

_CONFLICTS_PER_CHECK: Final = 2000
"""Conflicts between two checks of the deadline, about 20 ms."""


class _Cadical(Protocol):
    """The types of the methods of python-sat's solver that are used here."""

    def append_formula(self, formula: Sequence[Clause]) -> None: ...
    def conf_budget(self, budget: int) -> None: ...
    def solve_limited(self, assumptions: Sequence[int]) -> bool | None: ...
    def get_model(self) -> list[int] | None: ...
    def delete(self) -> None: ...


class Sat:
    """An incremental solver; use it in a ``with`` statement."""

    def __init__(self, clauses: Sequence[Clause]) -> None:
        from pysat.solvers import Solver  # loaded only where it is needed

        self._solver = cast("_Cadical", Solver(name="cadical153"))
        self._solver.append_formula(clauses)

    def add(self, clauses: Sequence[Clause]) -> None:
        """Add clauses."""
        self._solver.append_formula(clauses)

    def model(self, assumptions: Sequence[int], deadline: Deadline) -> frozenset[int] | None:
        """The variables that are true in some model, or None if there is no model.

        Raises:
            UndecidedError: The deadline expired.
        """
        while True:
            check(deadline)
            self._solver.conf_budget(_CONFLICTS_PER_CHECK)
            answer = self._solver.solve_limited(assumptions=assumptions)
            if answer is None:
                continue  # the budget of conflicts ran out before there was an answer
            if not answer:
                return None
            literals = self._solver.get_model() or []
            return frozenset(literal for literal in literals if literal > 0)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._solver.delete()
