"""Splitting sets: Byzantine hospitals that can lead the others to different decisions.

A *split* is a set S of liars and the rest divided into two sides such that each side, with S's
help, contains somebody whom a quorum convinces. Two measures differ where the quorum sets do:

- under *deletion* (Mazières 2015, section 4) liars say anything, also about whom they trust; that
  is SCP, where quorum sets travel in statements;
- without it a liar's declared quorum set must be satisfied as well; that is every protocol that
  counts with the sets that are written down.

Closed forms serve where all hospitals declare one flat or one two-level set; else a plain search
over all sets in order of their size, for few hospitals; else `consensus.quorums.analysis`.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, combinations
from typing import Final

from tclearn.config.errors import SimulationError
from tclearn.consensus.quorums.analysis import Engine, Fbas, minimum_splitting_set
from tclearn.consensus.quorums.analysis.deadline import after
from tclearn.consensus.quorums.analysis.fbas import delete
from tclearn.consensus.quorums.analysis.intersection import disjoint_masks
from tclearn.consensus.quorums.sets import (
    QuorumSet,
    QuorumSets,
    greatest_quorum,
    is_quorum_slice,
    nodes_of,
)
from tclearn.crypto.keys.identity import NodeId

SEARCH_MAX: Final = 10
"""The largest number of hospitals for which splitting sets are searched exhaustively."""

STEPS_MAX: Final = 200_000
"""The limit on the search steps of the quorum analysis."""


@dataclass(frozen=True, slots=True)
class Splitting:
    """A smallest set of liars that can split the others, and the two sides."""

    liars: frozenset[NodeId]
    """The set S; empty if the quorum sets do not intersect anyway."""
    sides: tuple[frozenset[NodeId], frozenset[NodeId]]
    """All other hospitals, each on one side."""


def minimum_splitting(quorum_sets: QuorumSets, *, deletion: bool) -> Splitting | None:
    """Find a smallest splitting set, if any. With `deletion`, it may lie about its quorum sets.

    Raises:
        SimulationError: The quorum sets have no closed form, and searching takes too long.
    """
    splitting = closed_form(quorum_sets)
    if splitting is not None:
        return splitting
    if len(quorum_sets) <= SEARCH_MAX:
        return search(quorum_sets, deletion=deletion)
    splitting = analyse_splitting(quorum_sets)
    # A set that splits without deletion also splits with it; the smallest is then the same.
    if (
        splitting is None
        or deletion
        or all(
            splits(side, splitting.liars, quorum_sets, deletion=False) for side in splitting.sides
        )
    ):
        return splitting
    raise SimulationError(
        f"expected at most {SEARCH_MAX} hospitals, or quorum sets of Byzantine hospitals that are "
        f"satisfied on both sides, found {len(quorum_sets)} hospitals with others"
    )


def analyse_splitting(quorum_sets: QuorumSets) -> Splitting | None:
    """Ask the quorum analysis for a smallest splitting set, under deletion.

    It uses the built-in search with a limit on steps, never a solver or a time limit, so the answer
    is the same on every machine.

    Raises:
        SimulationError: The analysis exceeds its limit of steps.
    """
    fbas = Fbas(quorum_sets)
    minimum = minimum_splitting_set(fbas, after(STEPS_MAX), Engine.PYTHON)
    if not minimum.proved:
        sizes = f"from {minimum.lower} to {minimum.upper} hospitals"
        raise SimulationError(
            f"the smallest splitting set was not found within the time limit; it has {sizes}"
        )
    if minimum.members is None:
        return None
    liars = fbas.mask(minimum.members)
    pair = disjoint_masks(delete(fbas.trust, liars, liars))
    if pair is None:
        raise SimulationError("expected two disjoint quorums outside a splitting set, found none")
    second = fbas.names(pair[1])
    return Splitting(minimum.members, (frozenset(quorum_sets) - minimum.members - second, second))


def closed_form(quorum_sets: QuorumSets) -> Splitting | None:
    """Find a smallest splitting set by formula, if all hospitals share one regular quorum set.

    Return None unless that quorum set is flat or has two levels.

    Flat, q of n: 2q - n. Two levels, Q of N organisations, q of k members in each:
    (2Q - N)(2q - k), each factor at least 0. A hospital without a quorum set is down, and is not
    among the n.
    """
    declared = set(quorum_sets.values())
    if len(declared) != 1:
        return None
    quorum_set = next(iter(declared))
    named = set(nodes_of(quorum_set))
    running = named.intersection(quorum_sets)
    if not is_quorum_slice(quorum_set, running):
        return None
    others = sorted(set(quorum_sets) - named)
    if not quorum_set.inner_sets:
        parts = _divide_flat(sorted(running), quorum_set.threshold)
    elif running == named and _has_uniform_organisations(quorum_set):
        parts = _divide_organisations(quorum_set)
    else:
        return None
    liars, first, second = parts
    # A node in no quorum set may be on either side.
    half = len(others) // 2
    sides = (frozenset([*first, *others[:half]]), frozenset([*second, *others[half:]]))
    return Splitting(frozenset(liars), sides) if all(sides) else None


_Parts = tuple[Sequence[NodeId], Sequence[NodeId], Sequence[NodeId]]


def _has_uniform_organisations(quorum_set: QuorumSet) -> bool:
    """Whether a quorum set consists of organisations of one size and threshold."""
    shapes = {(inner.threshold, len(inner.validators)) for inner in quorum_set.inner_sets}
    nested = any(inner.inner_sets for inner in quorum_set.inner_sets)
    return not quorum_set.validators and len(shapes) == 1 and not nested


def _divide_flat(entries: Sequence[NodeId], threshold: int) -> _Parts:
    """Divide a flat set: the last 2q - n lie, and the others form two equal sides."""
    liar_count = max(0, 2 * threshold - len(entries))
    honest = entries[: len(entries) - liar_count]
    # Alternately, so that consecutive leaders are on different sides.
    return entries[len(honest) :], honest[::2], honest[1::2]


def _divide_organisations(quorum_set: QuorumSet) -> _Parts:
    """Return the liars and both sides, splitting only the last 2Q - N organisations inside."""
    organisations = sorted(sorted(inner_set.validators) for inner_set in quorum_set.inner_sets)
    shared_count = max(0, 2 * quorum_set.threshold - len(organisations))
    whole = organisations[: len(organisations) - shared_count]
    liars: list[NodeId] = []
    first, second = [*chain(*whole[::2])], [*chain(*whole[1::2])]
    for organisation in organisations[len(whole) :]:
        parts = _divide_flat(organisation, quorum_set.inner_sets[0].threshold)
        liars += parts[0]
        first += parts[1]
        second += parts[2]
    return liars, first, second


def search(quorum_sets: QuorumSets, *, deletion: bool) -> Splitting | None:
    """Find a smallest splitting set by trying all sets by size, and all divisions of the rest.

    Among the smallest sets, one whose liars need no false quorum sets is preferred, because
    verdicts are counted by the declared ones.
    """
    smallest = next(_splittings_by_size(quorum_sets, deletion=deletion), ())
    for splitting in smallest if deletion else ():
        as_declared = _try_division(
            splitting.liars, sorted(quorum_sets), quorum_sets, deletion=False
        )
        if as_declared is not None:
            return as_declared
    return smallest[0] if smallest else None


def minimal_splittings(quorum_sets: QuorumSets, *, deletion: bool) -> Iterator[Splitting]:
    """Yield every minimal splitting set, smallest first, for at most `SEARCH_MAX` hospitals."""
    for splittings in _splittings_by_size(quorum_sets, deletion=deletion):
        yield from splittings


def _splittings_by_size(
    quorum_sets: QuorumSets, *, deletion: bool
) -> Iterator[tuple[Splitting, ...]]:
    """Yield the minimal splitting sets of each size that has some."""
    nodes = sorted(quorum_sets)
    smaller: list[frozenset[NodeId]] = []
    for size in range(len(nodes) - 1):
        liar_sets = (frozenset(liars) for liars in combinations(nodes, size))
        divisions = (
            _try_division(liars, nodes, quorum_sets, deletion=deletion)
            for liars in liar_sets
            if not any(candidate <= liars for candidate in smaller)
        )
        if splittings := tuple(candidate for candidate in divisions if candidate is not None):
            smaller += [candidate.liars for candidate in splittings]
            yield splittings


def find_splitting_by(
    liars: frozenset[NodeId], quorum_sets: QuorumSets, *, deletion: bool
) -> Splitting | None:
    """Find two sides that the given Byzantine hospitals can split; None if there are none.

    Raises:
        SimulationError: The search takes too long.
    """
    fbas = Fbas(quorum_sets)
    liar_mask = fbas.mask(liars)
    pair = disjoint_masks(delete(fbas.trust, liar_mask, liar_mask), after(STEPS_MAX))
    if pair is None:
        return None  # nor can they without that lie
    second = fbas.names(pair[1])
    sides = (frozenset(quorum_sets) - liars - second, second)
    if deletion or all(splits(side, liars, quorum_sets, deletion=False) for side in sides):
        return Splitting(liars, sides)
    if len(quorum_sets) <= SEARCH_MAX:
        return _try_division(liars, sorted(quorum_sets), quorum_sets, deletion=False)
    actual = f"found {len(quorum_sets)} hospitals with different quorum sets"
    raise SimulationError(f"expected at most {SEARCH_MAX} hospitals, {actual}")


def has_disjoint_quorums(quorum_sets: QuorumSets) -> bool:
    """Whether a partition splits the hospitals without any liar; raises as `find_splitting_by`."""
    splitting = closed_form(quorum_sets)
    splitting = splitting or find_splitting_by(frozenset(), quorum_sets, deletion=True)
    return splitting is not None and not splitting.liars


def _try_division(
    liars: frozenset[NodeId], nodes: Sequence[NodeId], quorum_sets: QuorumSets, *, deletion: bool
) -> Splitting | None:
    rest = [node for node in nodes if node not in liars]
    for first in _halves(rest):
        second = frozenset(rest) - first
        sides = (first, second)
        if all(splits(side, liars, quorum_sets, deletion=deletion) for side in sides):
            return Splitting(liars, sides)
    return None


def _halves(rest: Sequence[NodeId]) -> Iterator[frozenset[NodeId]]:
    """Yield one side of each way to divide `rest` in two, the most even divisions first.

    It is the side with the first node, so no division occurs twice.
    """
    first, *others = rest
    sizes = sorted(range(len(others)), key=lambda size: abs(len(rest) - 2 * (size + 1)))
    for size in sizes:
        for companions in combinations(others, size):
            yield frozenset((first, *companions))


def splits(
    side: Collection[NodeId],
    liars: Collection[NodeId],
    quorum_sets: QuorumSets,
    *,
    deletion: bool,
) -> bool:
    """Whether a side, together with the liars, contains a quorum of one of its members."""
    return bool(convinced_members(side, liars, quorum_sets, deletion=deletion))


def convinced_members(
    side: Collection[NodeId],
    liars: Collection[NodeId],
    quorum_sets: QuorumSets,
    *,
    deletion: bool,
) -> Sequence[NodeId]:
    """Return the members of a side that have a quorum within that side and the liars, sorted."""
    sets = dict(quorum_sets)
    if deletion:
        sets |= {liar: QuorumSet(1, (liar,)) for liar in liars}
    quorum = greatest_quorum(frozenset((*side, *liars)), sets)
    return sorted(node for node in side if is_quorum_slice(sets[node], quorum))
