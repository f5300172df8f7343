"""Finds splitting sets with the solvers.

The SAT solver enumerates the minimal sets: it finds a model, removes Byzantine nodes until none can
be spared, and adds a clause that excludes all supersets. For a smallest set it counts up from zero
Byzantine nodes. If a few are not enough, CP-SAT looks for a small set, which bounds the count.
"""

from collections.abc import Iterator

from . import cp
from .deadline import Deadline
from .engine import is_installed
from .errors import UndecidedError
from .fbas import Fbas, TrustStructure
from .formula import Split, split_formula, value
from .minimum import NONE, Minimum
from .sat import Sat
from .symmetry import prefix

_LIARS_MANY = 4
"""If this many Byzantine nodes are not enough, CP-SAT looks for an upper bound."""


def splitting_by_sat(trust: TrustStructure, deadline: Deadline) -> Iterator[int]:
    """One minimal splitting set of each orbit.

    Raises:
        UndecidedError: The deadline expired.
    """
    split = split_formula(trust, lies=True)
    with Sat(split.clauses.items) as solver:
        model = solver.model((), deadline)
        while model is not None:
            counts = _shrink(solver, split, _counts(split, model), deadline)
            yield _mask_from_counts(split, counts)
            # No other set with at least these counts of each class is minimal.
            solver.add(
                [[-number[n - 1] for number, n in zip(split.liars, counts, strict=True) if n]]
            )
            model = solver.model((), deadline)


def minimum_splitting_by_sat(fbas: Fbas, deadline: Deadline) -> Minimum:
    """A splitting set with the fewest nodes, or bounds on how many it needs."""
    split = split_formula(fbas.trust, lies=True)
    clauses, liars = split.clauses, [each for number in split.liars for each in number]
    with Sat(clauses.items) as solver:
        some: int | None = None
        size = 0
        try:
            model = solver.model((), deadline)
            if model is None:
                return NONE
            some = _mask_from_counts(split, _counts(split, model))
            some = _mask_from_counts(split, _shrink(solver, split, _counts(split, model), deadline))
            clause_count = len(clauses.items)
            above = clauses.at_most(liars, some.bit_count())
            solver.add(clauses.items[clause_count:])
            while size < some.bit_count():
                if size == _LIARS_MANY and is_installed(cp.MODULE):
                    some = _improve(split, liars, some, deadline)
                model = solver.model([-above[size]], deadline)
                if model is not None:
                    some = _mask_from_counts(split, _counts(split, model))
                    break
                size += 1
        except UndecidedError:
            pass
    return Minimum(None if some is None else fbas.names(some), size)


def minimum_splitting_by_cp(fbas: Fbas, deadline: Deadline) -> Minimum:
    """The same without a SAT solver."""
    split = split_formula(fbas.trust, lies=True)
    liars = [each for number in split.liars for each in number]
    best = cp.minimise_true(split.clauses.items, liars, deadline)
    if best.model is None:
        return NONE if best.closed else Minimum(None, best.lower)
    return Minimum(fbas.names(_mask_from_counts(split, _counts(split, best.model))), best.lower)


def _improve(split: Split, liars: list[int], some: int, deadline: Deadline) -> int:
    """A smaller splitting set, if CP-SAT finds one in its first slice of time."""
    slices = 0

    def once() -> bool:
        nonlocal slices
        slices += 1
        return slices > 1 or deadline()

    best = cp.minimise_true(split.clauses.items, liars, once)
    if best.model is None:
        return some
    return min(some, _mask_from_counts(split, _counts(split, best.model)), key=int.bit_count)


def _shrink(solver: Sat, split: Split, counts: list[int], deadline: Deadline) -> list[int]:
    """Reduce the Byzantine nodes of every class, until none can be spared."""
    for place in range(len(counts)):
        while counts[place]:
            fewer = [*counts[:place], counts[place] - 1, *counts[place + 1 :]]
            model = solver.model(_at_most(split, fewer), deadline)
            if model is None:
                break
            counts = _counts(split, model)
    return counts


def _at_most(split: Split, counts: list[int]) -> list[int]:
    """Assumptions that limit the Byzantine nodes of each class to these counts."""
    return [
        -number[count]
        for number, count in zip(split.liars, counts, strict=True)
        if count < len(number)
    ]


def _counts(split: Split, model: frozenset[int]) -> list[int]:
    return [value(number, model) for number in split.liars]


def _mask_from_counts(split: Split, counts: list[int]) -> int:
    mask = 0
    for part, count in zip(split.parts, counts, strict=True):
        mask |= prefix(part, count)
    return mask
