"""Finds splitting sets with the solvers.

The SAT solver enumerates the minimal sets: it finds a model, removes Byzantine nodes until none can
be spared, and adds a clause that excludes all supersets. For a smallest set it counts up from zero
Byzantine nodes. If a few are not enough, CP-SAT looks for a small set, which bounds the count.
"""

from collections.abc import Iterator

from . import cp
from .deadline import Deadline, after
from .engine import is_installed
from .errors import UndecidedError
from .fbas import Fbas, TrustStructure
from .formula import Split, split_formula, value
from .minimum import NONE, Minimum
from .sat import Sat
from .symmetry import prefix

_CP_SAT_FROM_SIZE = 4
"""Once the lower bound reaches this many Byzantine nodes, CP-SAT looks for an upper bound."""


def splitting_by_sat(trust: TrustStructure, deadline: Deadline) -> Iterator[int]:
    """Yield the minimal splitting sets as bit masks, one per symmetric family, by a SAT solver.

    Raises:
        UndecidedError: The deadline expired.
    """
    split = split_formula(trust, lies=True)
    with Sat(split.clauses.items) as solver:
        model = solver.model((), deadline)
        while model is not None:
            counts = _shrink(solver, split, _byzantine_counts(split, model), deadline)
            yield _mask_from_counts(split, counts)
            # No other set with at least these counts of each class is minimal.
            fewer_in_some_class = [
                -number[count - 1]
                for number, count in zip(split.liars, counts, strict=True)
                if count
            ]
            solver.add([fewer_in_some_class])
            model = solver.model((), deadline)


def minimum_splitting_by_sat(fbas: Fbas, deadline: Deadline) -> Minimum:
    """A splitting set with the fewest nodes, or bounds on how many it needs."""
    split = split_formula(fbas.trust, lies=True)
    clauses = split.clauses
    liars = [variable for number in split.liars for variable in number]
    with Sat(clauses.items) as solver:
        best: int | None = None
        size = 0
        try:
            model = solver.model((), deadline)
            if model is None:
                return NONE
            counts = _byzantine_counts(split, model)
            best = _mask_from_counts(split, counts)  # in case the deadline ends the shrinking
            best = _mask_from_counts(split, _shrink(solver, split, counts, deadline))

            # Allow ever more Byzantine nodes. Each size without a model raises the lower bound.
            clause_count = len(clauses.items)
            more_than = clauses.at_most(liars, best.bit_count())
            solver.add(clauses.items[clause_count:])
            while size < best.bit_count():
                if size == _CP_SAT_FROM_SIZE and is_installed(cp.MODULE):
                    best = _improve(split, liars, best, deadline)
                model = solver.model([-more_than[size]], deadline)
                if model is not None:
                    best = _mask_from_counts(split, _byzantine_counts(split, model))
                    break
                size += 1
        except UndecidedError:
            pass  # the bounds found so far hold
    if best is None:
        return Minimum(None, size)
    return Minimum(fbas.names(best), size)


def minimum_splitting_by_cp(fbas: Fbas, deadline: Deadline) -> Minimum:
    """A splitting set with the fewest nodes, or bounds on how many it needs, by CP-SAT alone."""
    split = split_formula(fbas.trust, lies=True)
    liars = [variable for number in split.liars for variable in number]
    optimum = cp.minimise_true(split.clauses.items, liars, deadline)
    if optimum.model is None:
        if optimum.closed:
            return NONE
        return Minimum(None, optimum.lower)
    best = _mask_from_counts(split, _byzantine_counts(split, optimum.model))
    return Minimum(fbas.names(best), optimum.lower)


def _improve(split: Split, liars: list[int], best: int, deadline: Deadline) -> int:
    """A smaller splitting set than ``best`` if CP-SAT finds one in one time slice, else ``best``.

    Both sets are masks. `liars` has the variables of the formula that count Byzantine nodes.
    """
    is_slice_over = after(1)
    optimum = cp.minimise_true(split.clauses.items, liars, lambda: is_slice_over() or deadline())
    if optimum.model is None:
        return best
    cp_set = _mask_from_counts(split, _byzantine_counts(split, optimum.model))
    return min(best, cp_set, key=int.bit_count)


def _shrink(solver: Sat, split: Split, counts: list[int], deadline: Deadline) -> list[int]:
    """Lower a splitting set's count of Byzantine nodes in each class, until it is minimal."""
    for index in range(len(counts)):
        while counts[index]:
            fewer = [*counts[:index], counts[index] - 1, *counts[index + 1 :]]
            model = solver.model(_at_most(split, fewer), deadline)
            if model is None:
                break
            counts = _byzantine_counts(split, model)
    return counts


def _at_most(split: Split, counts: list[int]) -> list[int]:
    """Assumptions that limit the Byzantine nodes of each class to these counts."""
    return [
        -number[count]
        for number, count in zip(split.liars, counts, strict=True)
        if count < len(number)
    ]


def _byzantine_counts(split: Split, model: frozenset[int]) -> list[int]:
    """The number of Byzantine nodes of each class in a model."""
    return [value(number, model) for number in split.liars]


def _mask_from_counts(split: Split, counts: list[int]) -> int:
    mask = 0
    for part, count in zip(split.parts, counts, strict=True):
        mask |= prefix(part, count)
    return mask
