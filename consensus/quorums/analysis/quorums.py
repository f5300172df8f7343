"""Minimal quorums: the smallest groups that can agree without other nodes.

Classes of interchangeable nodes are decided one after another: how many nodes of each are in the
quorum. The chosen nodes must stay inside the greatest quorum of those still available; the next
class is one that a chosen node still needs (after Lachowski 2019, here over counts).

A state of a search is three masks: the nodes that are ``chosen``, those still ``available`` (with
the chosen ones), and those whose class is ``decided``.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from .bounds import demands_without_repeats, missing_nodes_bound
from .deadline import Deadline, check, never
from .fbas import (
    Fbas,
    Level,
    TrustStructure,
    closure,
    highest_bit,
    is_satisfied,
    lowest_bit,
    named_nodes,
    restrict,
)
from .graph import quorum_components
from .minimum import NONE, Minimum, find_minimum
from .symmetry import Orbit, SetFamily, collect_family, find_symmetry_classes, prefix, useful_counts


@dataclass(frozen=True, slots=True)
class Classes:
    """The classes of interchangeable nodes, and how many of each a minimal quorum can have."""

    parts: tuple[int, ...]
    """A mask for each class."""
    takes: tuple[tuple[int, ...], ...]
    """For each class, its useful subsets: its first k nodes, for each useful k, ascending."""

    @classmethod
    def of(cls, trust: TrustStructure) -> "Classes":
        """Divide a network's members into classes of interchangeable nodes."""
        parts = find_symmetry_classes(trust)
        takes = (
            tuple(prefix(part, count) for count in counts)
            for part, counts in zip(parts, useful_counts(trust, parts), strict=True)
        )
        return cls(parts, tuple(takes))


def minimal_quorums(fbas: Fbas, deadline: Deadline = never) -> SetFamily:
    """All minimal quorums: quorums that contain no smaller one.

    Args:
        deadline: On expiry, the family is incomplete.
    """
    orbits: list[Orbit] = []
    complete = True
    for component in quorum_components(fbas.trust):
        trust = restrict(fbas.trust, component)
        classes = Classes.of(trust)
        family = collect_family(fbas, classes.parts, minimal_quorum_masks(trust, classes, deadline))
        orbits.extend(family.orbits)
        complete = complete and family.complete
    return SetFamily(tuple(sorted(orbits, key=lambda orbit: orbit.size)), complete)


def minimum_quorum(fbas: Fbas, deadline: Deadline = never) -> Minimum:
    """A quorum with the fewest nodes, or bounds on how many it needs."""
    components = [restrict(fbas.trust, mask) for mask in quorum_components(fbas.trust)]
    searches = [(component, Classes.of(component)) for component in components]

    def up_to(size: int) -> Iterator[int]:
        for trust, classes in searches:
            yield from minimal_quorum_masks(trust, classes, deadline, size)

    def any_quorum() -> int:
        quorums = (shrink_quorum(trust, classes, trust.members) for trust, classes in searches)
        return min(quorums, key=int.bit_count)

    if not searches:
        return NONE
    takes = [class_takes for _, classes in searches for class_takes in classes.takes]
    return find_minimum(fbas, takes, up_to, any_quorum)


def minimal_quorum_masks(
    trust: TrustStructure, classes: Classes, deadline: Deadline, size_max: int | None = None
) -> Iterator[int]:
    """Yield the minimal quorums up to a size as bit masks, one per symmetric family.

    Raises:
        UndecidedError: The deadline expired.
    """
    repeat_free_demands = () if size_max is None else demands_without_repeats(trust)
    stack = [(0, trust.members, 0)]
    while stack:
        check(deadline)
        chosen, available, decided = stack.pop()
        if size_max is not None:
            size_min = chosen.bit_count() + missing_nodes_bound(repeat_free_demands, chosen)
            if size_min > size_max:
                continue
        available = closure(trust, available)
        if not available or chosen & ~available:
            continue  # no quorum contains the chosen nodes
        inside = closure(trust, chosen)
        if inside:
            # Further nodes cannot give a minimal quorum, so this branch ends either way.
            if inside == chosen and is_minimal(trust, classes, chosen):
                yield chosen
            continue
        class_index = next_class(trust, classes, chosen, available, decided)
        if class_index is not None:
            stack.extend(decisions(classes, class_index, chosen, available, decided))


def decisions(
    classes: Classes, class_index: int, chosen: int, available: int, decided: int
) -> Iterator[tuple[int, int, int]]:
    """Yield the search state (chosen, available, decided) for each choice from one class."""
    part = classes.parts[class_index]
    for take in classes.takes[class_index]:
        if not take & ~available:
            yield chosen | take, (available & ~part) | take, decided | part


def is_minimal(trust: TrustStructure, classes: Classes, quorum: int) -> bool:
    """Whether a quorum is minimal: removing one node of any class leaves no quorum."""
    return not any(
        closure(trust, quorum & ~highest_bit(quorum & part))
        for part in classes.parts
        if quorum & part
    )


def shrink_quorum(trust: TrustStructure, classes: Classes, pool: int) -> int:
    """A minimal quorum inside a pool that contains one."""
    quorum = closure(trust, pool)
    for part in classes.parts:
        while quorum & part:
            smaller = closure(trust, quorum & ~highest_bit(quorum & part))
            if not smaller:
                break
            quorum = smaller
    return quorum


def next_class(
    trust: TrustStructure, classes: Classes, chosen: int, available: int, decided: int
) -> int | None:
    """Choose the class of nodes to branch on next; None if no available node is undecided.

    It is a class that a chosen node needs, or at the start the one that most nodes name.
    """
    undecided = available & ~decided
    if not undecided:
        return None
    for level, owners in trust.demands:
        if owners & chosen and not is_satisfied(level, chosen):
            wanted = _useful_nodes(level, chosen, undecided)
            if wanted:
                return _class_of(classes, wanted)
    if chosen:
        return _class_of(classes, undecided)
    naming = [
        (named_nodes(level), (owners & available).bit_count()) for level, owners in trust.demands
    ]

    def times_named(class_index: int) -> int:
        return sum(
            owner_count for named, owner_count in naming if named & classes.parts[class_index]
        )

    undecided_indices = [
        class_index for class_index, part in enumerate(classes.parts) if part & undecided
    ]
    return max(undecided_indices, key=times_named)


def _useful_nodes(level: Level, chosen: int, undecided: int) -> int:
    """Undecided nodes that bring an unsatisfied level nearer to its threshold."""
    if level.layers:
        validators = level.layers[0] & undecided
        if validators:
            return validators
    for inner in level.inner:
        if not is_satisfied(inner, chosen) and is_satisfied(inner, chosen | undecided):
            wanted = _useful_nodes(inner, chosen, undecided)
            if wanted:
                return wanted
    return 0


def _class_of(classes: Classes, mask: int) -> int:
    """The index of the class that has the first node of a mask."""
    low = lowest_bit(mask)
    return next(class_index for class_index, part in enumerate(classes.parts) if part & low)
