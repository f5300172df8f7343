"""Minimal quorums: the smallest groups that can agree without other nodes.

Classes of interchangeable nodes are decided one after another: how many nodes of each are in the
quorum. The chosen nodes must stay inside the greatest quorum of those still available; the next
class is one that a chosen node still needs (after Lachowski 2019, here over counts).
"""

from collections.abc import Iterator
from dataclasses import dataclass

from tclearn.crypto.keys.identity import NodeId

from .bounds import missing_nodes_bound, plain_demands
from .deadline import Deadline, check, never
from .errors import UndecidedError
from .fbas import Fbas, Level, TrustStructure, closure, is_satisfied, named_nodes, restrict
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
        """The classes of these members."""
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
    parts = [restrict(fbas.trust, each) for each in quorum_components(fbas.trust)]
    searches = [(part, Classes.of(part)) for part in parts]

    def up_to(size: int) -> Iterator[int]:
        for trust, classes in searches:
            yield from minimal_quorum_masks(trust, classes, deadline, size)

    def any_quorum() -> int:
        return min((shrink_quorum(*each, each[0].members) for each in searches), key=int.bit_count)

    if not searches:
        return NONE
    takes = [each for _, classes in searches for each in classes.takes]
    return find_minimum(fbas, takes, up_to, any_quorum)


def top_tier(fbas: Fbas, deadline: Deadline = never) -> frozenset[NodeId]:
    """The union of the minimal quorums, which equals that of the minimal blocking sets.

    Raises:
        UndecidedError: The deadline expired.
    """
    family = minimal_quorums(fbas, deadline)
    if not family.complete:
        raise UndecidedError("the search for minimal quorums reached its time limit")
    return family.nodes


def all_quorums(fbas: Fbas, deadline: Deadline = never) -> SetFamily:
    """All quorums, minimal or not; there may be very many orbits of them.

    Args:
        deadline: On expiry, the family is incomplete.
    """
    trust = restrict(fbas.trust, closure(fbas.trust, fbas.trust.members))
    parts = find_symmetry_classes(trust)
    every = tuple(tuple(prefix(each, k) for k in range(each.bit_count() + 1)) for each in parts)
    return collect_family(fbas, parts, _quorum_masks(trust, Classes(parts, every), deadline))


def _quorum_masks(trust: TrustStructure, classes: Classes, deadline: Deadline) -> Iterator[int]:
    stack = [(0, trust.members, 0)]
    while stack:
        check(deadline)
        chosen, open_, decided = stack.pop()
        if chosen & ~closure(trust, open_):
            continue
        place = next((n for n, part in enumerate(classes.parts) if not part & decided), None)
        if place is not None:
            stack.extend(decisions(classes, place, chosen, open_, decided))
        elif chosen:
            yield chosen


def minimal_quorum_masks(
    trust: TrustStructure, classes: Classes, deadline: Deadline, size_max: int | None = None
) -> Iterator[int]:
    """One minimal quorum of each orbit, up to a size.

    Raises:
        UndecidedError: The deadline expired.
    """
    plain = () if size_max is None else plain_demands(trust)
    stack = [(0, trust.members, 0)]
    while stack:
        check(deadline)
        chosen, open_, decided = stack.pop()
        if (
            size_max is not None
            and chosen.bit_count() + missing_nodes_bound(plain, chosen) > size_max
        ):
            continue
        open_ = closure(trust, open_)
        if not open_ or chosen & ~open_:
            continue
        inside = closure(trust, chosen)
        if inside:
            if inside == chosen and is_minimal(trust, classes, chosen):
                yield chosen
            continue
        place = next_class(trust, classes, chosen, open_, decided)
        if place is not None:
            stack.extend(decisions(classes, place, chosen, open_, decided))


def decisions(
    classes: Classes, place: int, chosen: int, open_: int, decided: int
) -> Iterator[tuple[int, int, int]]:
    """Every way to decide one class, as the new chosen and available nodes."""
    part = classes.parts[place]
    for take in classes.takes[place]:
        if not take & ~open_:
            yield chosen | take, open_ & ~part | take, decided | part


def is_minimal(trust: TrustStructure, classes: Classes, quorum: int) -> bool:
    """Whether a quorum is minimal: removing one node of any class leaves no quorum."""
    return not any(
        closure(trust, quorum & ~(1 << ((quorum & part).bit_length() - 1)))
        for part in classes.parts
        if quorum & part
    )


def shrink_quorum(trust: TrustStructure, classes: Classes, pool: int) -> int:
    """A minimal quorum inside a pool that contains one."""
    quorum = closure(trust, pool)
    for part in classes.parts:
        while quorum & part:
            less = closure(trust, quorum & ~(1 << ((quorum & part).bit_length() - 1)))
            if not less:
                break
            quorum = less
    return quorum


def next_class(
    trust: TrustStructure, classes: Classes, chosen: int, open_: int, decided: int
) -> int | None:
    """A class that a chosen node needs, or at the start the one that most nodes name."""
    undecided = open_ & ~decided
    if not undecided:
        return None
    for level, owners in trust.demands:
        if owners & chosen and not is_satisfied(level, chosen):
            wanted = _useful_nodes(level, chosen, undecided)
            if wanted:
                return _class_of(classes, wanted)
    if chosen:
        return _class_of(classes, undecided)
    naming = [(named_nodes(level), (owners & open_).bit_count()) for level, owners in trust.demands]
    return max(
        (place for place, part in enumerate(classes.parts) if part & undecided),
        key=lambda place: sum(count for mask, count in naming if mask & classes.parts[place]),
    )


def _useful_nodes(level: Level, chosen: int, undecided: int) -> int:
    """Undecided nodes that bring an unsatisfied level nearer to its threshold."""
    own = (level.layers[0] if level.layers else 0) & undecided
    if own:
        return own
    for each in level.inner:
        if not is_satisfied(each, chosen) and is_satisfied(each, chosen | undecided):
            wanted = _useful_nodes(each, chosen, undecided)
            if wanted:
                return wanted
    return 0


def _class_of(classes: Classes, mask: int) -> int:
    low = mask & -mask
    return next(place for place, part in enumerate(classes.parts) if part & low)
