"""Finds splitting sets for heterogeneous quorum sets, where there is no closed form.

Byzantine nodes ("liars") split a coalition if two quorums, each with an honest member, intersect
only in liars. Under *deletion* (SCP) a liar may claim any quorum set, so its declared one need not
be satisfied.
"""

from collections.abc import Mapping, Set
from functools import cache
from itertools import count
from typing import Final

import numpy as np
import numpy.typing as npt

from .formula import AtLeast

SUBSETS_MAX: Final = 2**12
"""The most subsets of hospitals that are tried by brute force."""

_BRANCHES_MAX: Final = 2000
"""The solver's node limit. Unlike a time limit, it gives the same result on every machine."""

_OPTIMAL, _INFEASIBLE = 0, 2


class Subsets:
    """Tests for splitting sets by brute force, with each subset of hospitals as a bit mask."""

    def __init__(self, trust: Mapping[str, AtLeast], *, deletion: bool) -> None:
        self._bits = {name: 1 << index for index, name in enumerate(trust)}
        self._deletion = deletion
        self._all = np.arange(1 << len(trust))
        satisfied = sum(
            self._satisfying(formula) * self._bits[name] for name, formula in trust.items()
        )
        self._unsatisfied = self._all & ~satisfied

    def split_by(self, liars: Set[str]) -> bool:
        """Whether two quorums, each with an honest member, can intersect only in `liars`."""
        lying = sum(self._bits[liar] for liar in liars)
        excused = lying if self._deletion else 0
        is_quorum = (self._unsatisfied & ~excused == 0) & (self._all & ~lying != 0)
        contains_quorum = is_quorum.copy()
        for bit in self._bits.values():
            contains_quorum |= contains_quorum[self._all & ~bit]
        complements = self._all[::-1]
        return bool((is_quorum & contains_quorum[complements | lying]).any())

    def _satisfying(self, formula: AtLeast) -> npt.NDArray[np.bool_]:
        entries = [self._all & self._bits.get(name, 0) != 0 for name in formula.members]
        entries += map(self._satisfying, formula.inner)
        return np.asarray(sum(entries, np.zeros_like(self._all)) >= formula.threshold)


def least_overlap(trust: Mapping[str, AtLeast], *, deletion: bool) -> int | None:
    """The fewest liars that split a coalition, by an integer program.

    Returns:
        More than there are hospitals if no set splits it; None if the solver gives up.
    """
    from scipy.optimize import Bounds, LinearConstraint, milp
    from scipy.sparse import dok_array

    variables = count()
    liar, *honest_in = ({name: next(variables) for name in trust} for _ in range(3))
    rows: list[tuple[dict[int, int], int]] = []  # coefficients by variable, and their least sum

    @cache
    def satisfied(formula: AtLeast, side: int) -> int:
        variable = next(variables)
        names = sorted(formula.members & trust.keys())
        entries = [role[name] for name in names for role in (liar, honest_in[side])]
        entries += [satisfied(entry, side) for entry in formula.inner]
        rows.append(({**dict.fromkeys(entries, 1), variable: -formula.threshold}, 0))
        return variable

    rows.extend(({role[name]: -1 for role in (liar, *honest_in)}, -1) for name in trust)
    for side, honest in enumerate(honest_in):
        rows.append((dict.fromkeys(honest.values(), 1), 1))
        for name, formula in trust.items():
            bound = [honest[name]] if deletion else [honest[name], liar[name]]
            rows.append(({satisfied(formula, side): 1, **dict.fromkeys(bound, -1)}, 0))
    size = next(variables)
    matrix = dok_array((len(rows), size))
    for row, (coefficients, _) in enumerate(rows):
        for column, coefficient in coefficients.items():
            matrix[row, column] = coefficient
    solution = milp(
        np.isin(np.arange(size), list(liar.values())).astype(np.float64),
        integrality=np.ones(size, dtype=np.int64),
        bounds=Bounds(0, 1),
        constraints=LinearConstraint(matrix.tocsr(), [least for _, least in rows]),
        options={"node_limit": _BRANCHES_MAX},
    )
    if solution.status == _INFEASIBLE:
        return len(trust) + 1
    return round(solution.fun or 0) if solution.status == _OPTIMAL else None
