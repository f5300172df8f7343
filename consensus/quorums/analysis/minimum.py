"""The smallest quorum, blocking set or splitting set, or proven bounds on its size.

These searches are NP-hard, so they may reach their deadline. A `Minimum` then has a proven lower
bound, and the smallest set that was found so far.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from tclearn.crypto.keys.identity import NodeId

from .errors import UndecidedError
from .fbas import Fbas, bits


@dataclass(frozen=True, slots=True)
class Minimum:
    """The best known set of a kind, and a lower bound on the size."""

    members: frozenset[NodeId] | None
    """The smallest set that was found; None if none was."""
    lower: int | None
    """A lower bound on the size; None if it is proved that there is no such set."""

    @property
    def upper(self) -> int | None:
        """An upper bound on the size; None if no set was found."""
        return None if self.members is None else len(self.members)

    @property
    def proved(self) -> bool:
        """Whether the question is settled: the set is a smallest one, or there is none."""
        return self.lower == self.upper


NONE = Minimum(None, None)
"""The result when it is proved that no set of the kind exists."""


def find_minimum(
    fbas: Fbas,
    takes: Iterable[tuple[int, ...]],
    sets_up_to: Callable[[int], Iterator[int]],
    any_set: Callable[[], int | None],
) -> Minimum:
    """Look for sets of at most 0, 1, 2 … nodes until there is one.

    Args:
        fbas: The network, for the names.
        takes: The useful subsets of each class; sizes that they cannot add up to are skipped.
        sets_up_to: Yields the sets up to a size, as masks; raises when the deadline expires.
        any_set: Finds some set quickly, or returns None. It gives the upper bound on expiry.
    """
    size = 0
    try:
        for size in _sizes(takes):
            mask = next(sets_up_to(size), None)
            if mask is not None:
                return Minimum(fbas.names(mask), size)
    except UndecidedError:
        # Every smaller size has been ruled out, so `size` is a lower bound.
        mask = any_set()
        if mask is None:
            return Minimum(None, size)
        return Minimum(fbas.names(mask), size)
    return NONE


def _sizes(takes: Iterable[tuple[int, ...]]) -> Iterator[int]:
    """Every number of nodes that one choice for each class can sum up to."""
    sums = 1  # bit k is set if the classes so far can contribute k nodes
    for choices in takes:
        reached = 0
        for take in choices:
            reached |= sums << take.bit_count()
        sums = reached
    return bits(sums)
