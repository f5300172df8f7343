"""Quorums, blocking sets and splitting sets of groups that fail together, such as organisations.

A set of groups blocks when its nodes do, and splits when some of its nodes do; a set of groups can
agree alone when its nodes contain a quorum. All three properties are monotone, so one search finds
the minimal sets. It chooses a count for one class of interchangeable groups after another, until
the property holds or cannot hold any more.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass

from tclearn.crypto.keys.identity import NodeId

from .deadline import Deadline, check, never
from .errors import UndecidedError
from .fbas import Fbas, Level, TrustStructure, bits, closure, simplify
from .graph import core
from .splitting import contains_splitting
from .symmetry import Choice, Orbit, SetFamily


@dataclass(frozen=True, slots=True)
class GroupAnalysis:
    """The minimal sets of groups."""

    quorums: SetFamily
    """Groups that can agree without other nodes."""
    blocking: SetFamily
    """Groups that halt the rest by crashing together."""
    splitting: SetFamily
    """Groups that can split the rest if they are Byzantine."""


def analyse_groups(
    fbas: Fbas, groups: Mapping[NodeId, str], deadline: Deadline = never
) -> GroupAnalysis:
    """The minimal sets of groups in the core of a network.

    Args:
        groups: The group of each node.
        deadline: On expiry, the families are incomplete.
    """
    core_fbas = core(fbas)
    trust = core_fbas.trust
    search = _Search(trust, _mask_groups(core_fbas, groups), deadline)
    if not trust.members:
        # Without a quorum, the network halts even if no group fails.
        only_empty_set = SetFamily((Orbit(()),))
        return GroupAnalysis(
            quorums=SetFamily(()), blocking=only_empty_set, splitting=SetFamily(())
        )
    return GroupAnalysis(
        quorums=search.family(lambda nodes: closure(trust, nodes) != 0),
        blocking=search.family(lambda nodes: not closure(trust, trust.members & ~nodes)),
        splitting=search.family(lambda nodes: contains_splitting(trust, nodes, deadline)),
    )


def minimal_splitting_groups(
    fbas: Fbas, groups: Mapping[NodeId, str], deadline: Deadline = never
) -> SetFamily:
    """The minimal sets of groups that can split any nodes, also those outside the core."""
    search = _Search(fbas.trust, _mask_groups(fbas, groups), deadline)
    return search.family(lambda nodes: contains_splitting(fbas.trust, nodes, deadline))


def can_split(fbas: Fbas, nodes: Iterable[NodeId], deadline: Deadline = never) -> bool:
    """Whether some of these nodes can split the others if they are Byzantine.

    Raises:
        UndecidedError: The deadline expired.
    """
    return contains_splitting(fbas.trust, fbas.mask(nodes) & fbas.trust.members, deadline)


def _mask_groups(fbas: Fbas, groups: Mapping[NodeId, str]) -> dict[str, int]:
    """The nodes of each group as a mask."""
    masks: dict[str, int] = {}
    for index, node in enumerate(fbas.nodes):
        if fbas.trust.members >> index & 1:
            masks[groups[node]] = masks.get(groups[node], 0) | 1 << index
    return masks


class _Search:
    """Finds minimal sets of groups for a monotone property."""

    def __init__(self, trust: TrustStructure, masks: Mapping[str, int], deadline: Deadline) -> None:
        self._masks = masks
        """By group, the bits of its nodes."""
        self._deadline = deadline
        self._classes = _classes(trust, masks, deadline)

    def family(self, holds: Callable[[int], bool]) -> SetFamily:
        """The minimal sets of groups for whose nodes, given as a mask, ``holds`` is true."""
        orbits: list[Orbit] = []
        complete = True
        try:
            orbits.extend(self._orbit(counts) for counts in self._minimal(holds))
        except UndecidedError:
            complete = False
        orbits.sort(key=lambda orbit: (orbit.size, [choice.nodes for choice in orbit.choices]))
        return SetFamily(tuple(orbits), complete)

    def _minimal(self, holds: Callable[[int], bool]) -> Iterator[tuple[int, ...]]:
        """Yield each minimal set as its number of groups by class; omitted classes have none."""
        stack: list[tuple[int, ...]] = [()]
        while stack:
            check(self._deadline)
            counts = stack.pop()
            if holds(self._union(counts)):
                if not any(holds(self._union(fewer)) for fewer in _one_less(counts)):
                    yield counts
                continue
            # The property is monotone, so go on only if it holds with all the undecided groups.
            rest = self._classes[len(counts) :]
            if rest and holds(self._union((*counts, *map(len, rest)))):
                stack.extend((*counts, count) for count in range(len(rest[0]) + 1))

    def _union(self, counts: tuple[int, ...]) -> int:
        """Return the mask of the nodes in the first `counts[i]` groups of each class i."""
        mask = 0
        for count, names in zip(counts, self._classes, strict=False):
            for name in names[:count]:
                mask |= self._masks[name]
        return mask

    def _orbit(self, counts: tuple[int, ...]) -> Orbit:
        class_counts = zip(counts, self._classes, strict=False)
        return Orbit(
            tuple(
                Choice(count, tuple(map(NodeId, names))) for count, names in class_counts if count
            )
        )


def _one_less(counts: tuple[int, ...]) -> Iterator[tuple[int, ...]]:
    """Every way to leave one group out."""
    for index, count in enumerate(counts):
        if count:
            yield (*counts[:index], count - 1, *counts[index + 1 :])


def _classes(
    trust: TrustStructure, masks: Mapping[str, int], deadline: Deadline
) -> tuple[tuple[str, ...], ...]:
    """The groups divided into classes of interchangeable ones, the largest groups first."""
    classes: list[list[str]] = []
    has_expired = False
    for name in sorted(masks, key=lambda name: (-masks[name].bit_count(), name)):
        has_expired = has_expired or deadline()
        if has_expired:
            # Classes only speed up the search, so the remaining groups need not be compared.
            classes.append([name])
            continue
        for names in classes:
            if _interchangeable(trust, masks[names[0]], masks[name]):
                names.append(name)
                break
        else:
            classes.append([name])
    return tuple(map(tuple, classes))


def _interchangeable(trust: TrustStructure, one: int, other: int) -> bool:
    """Whether swapping two groups, node by node, leaves the network unchanged."""
    if one.bit_count() != other.bit_count():
        return False
    pairs = tuple(zip(bits(one), bits(other), strict=True))

    def swap_in_mask(mask: int) -> int:
        for first, second in pairs:
            # Swapping two bits changes nothing if they are equal, and flips both if they differ.
            both = (1 << first) | (1 << second)
            if (mask & both).bit_count() == 1:
                mask ^= both
        return mask

    def swap_in_level(level: Level) -> Level:
        return simplify(
            level.threshold, map(swap_in_mask, level.layers), map(swap_in_level, level.inner)
        )

    demands = frozenset(trust.demands)
    return all(
        (swap_in_level(level), swap_in_mask(owners)) in demands for level, owners in trust.demands
    )
