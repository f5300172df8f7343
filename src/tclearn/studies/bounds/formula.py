"""A quorum set as a threshold formula over hospitals, with its closed forms.

A formula names each hospital at most once. Its entries are therefore independent: minima add up,
and counts multiply as generating functions.
"""

from collections.abc import Sequence, Set
from dataclasses import dataclass
from itertools import zip_longest
from math import comb


@dataclass(frozen=True, slots=True)
class AtLeast:
    """A formula that a set of hospitals satisfies if it satisfies at least q of its k entries."""

    threshold: int
    """The number of entries that must be satisfied, q."""
    members: frozenset[str]
    """The entries of the formula that are single hospitals."""
    inner: tuple["AtLeast", ...] = ()
    """The entries of the formula that are formulas themselves."""

    @property
    def size(self) -> int:
        """The number of entries, k."""
        return len(self.members) + len(self.inner)


def satisfies(hospitals: Set[str], formula: AtLeast) -> bool:
    """Whether a set of hospitals satisfies a formula."""
    inner = sum(satisfies(hospitals, entry) for entry in formula.inner)
    return len(formula.members & hospitals) + inner >= formula.threshold


def without(formula: AtLeast, down: Set[str]) -> AtLeast:
    """The formula without the entries that no longer count if some hospitals are down."""
    inner = (without(entry, down) for entry in formula.inner)
    satisfiable = tuple(entry for entry in inner if entry.threshold <= entry.size)
    return AtLeast(formula.threshold, formula.members - down, satisfiable)


def overlap(formula: AtLeast) -> AtLeast:
    """Return the formula that the intersection of two satisfying sets meets: 2q - k per level."""
    threshold = max(0, 2 * formula.threshold - formula.size)
    return AtLeast(threshold, formula.members, tuple(map(overlap, formula.inner)))


def blocking(formula: AtLeast) -> AtLeast:
    """The formula of the sets that intersect every satisfying set: k - q + 1 at each level."""
    threshold = max(0, formula.size - formula.threshold + 1)
    return AtLeast(threshold, formula.members, tuple(map(blocking, formula.inner)))


def fewest(formula: AtLeast) -> int:
    """The size of the smallest satisfying set."""
    costs = [1] * len(formula.members) + [fewest(entry) for entry in formula.inner]
    return sum(sorted(costs)[: formula.threshold])


def satisfying_counts(formula: AtLeast, hospital_count: int) -> list[int]:
    """How many sets of 0, 1, 2 … hospitals satisfy a formula, which need not name all of them."""
    counts = _count_sets(formula)
    return _multiply(counts, _subsets(hospital_count - len(counts) + 1))


def _count_sets(formula: AtLeast) -> list[int]:
    """The satisfying subsets of the hospitals that a formula names, counted by size."""
    # ways[j]: the sets that satisfy exactly j of the entries so far, counted by size.
    ways = [[0] * size + [count] for size, count in enumerate(_subsets(len(formula.members)))]
    for inner_satisfying in map(_count_sets, formula.inner):
        inner_failing = [
            total - satisfying
            for total, satisfying in zip(
                _subsets(len(inner_satisfying) - 1), inner_satisfying, strict=True
            )
        ]
        ways = [
            _sum(_multiply(same, inner_failing), _multiply(one_less, inner_satisfying))
            for same, one_less in zip([*ways, [0]], [[0], *ways], strict=True)
        ]
    return _sum(*ways[formula.threshold :])


def _subsets(count: int) -> list[int]:
    return [comb(count, size) for size in range(count + 1)]


def _sum(*polynomials: Sequence[int]) -> list[int]:
    return [sum(terms) for terms in zip_longest(*polynomials, fillvalue=0)]


def _multiply(one: Sequence[int], other: Sequence[int]) -> list[int]:
    coefficients = [0] * (len(one) + len(other) - 1)
    for index, first in enumerate(one):
        for offset, second in enumerate(other if first else ()):
            coefficients[index + offset] += first * second
    return coefficients
