"""Classes of interchangeable nodes, and families of sets up to symmetry.

Two nodes are interchangeable only if every quorum set names them in the same way *and* their own
quorum sets are equal. Without the second condition, wrong sets are reported. Within a class only
the number of chosen nodes matters. A search takes the first k nodes of a class, and the result
represents an orbit: every choice of k, counted without being listed.

In the searches, a *part* is the bit mask of a class, and a *take* is that of its first k nodes.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from itertools import combinations
from math import comb, prod

from tclearn.crypto.keys.identity import NodeId

from .errors import UndecidedError
from .fbas import ALWAYS, Fbas, Level, TrustStructure, bits, level_of, lowest_bit


@dataclass(frozen=True, slots=True)
class Choice:
    """Any ``count`` of these nodes."""

    count: int
    """The number of chosen nodes."""
    nodes: tuple[NodeId, ...]
    """The nodes to choose from."""


@dataclass(frozen=True, slots=True)
class Orbit:
    """Sets that differ only by exchanging interchangeable nodes."""

    choices: tuple[Choice, ...]
    """The choice that each of the sets makes from each class."""

    @property
    def size(self) -> int:
        """Nodes in each of the sets."""
        return sum(choice.count for choice in self.choices)

    @property
    def count(self) -> int:
        """The number of sets."""
        return prod(comb(len(choice.nodes), choice.count) for choice in self.choices)

    def __iter__(self) -> Iterator[frozenset[NodeId]]:
        return map(frozenset, _iterate_choices(self.choices))


def _iterate_choices(choices: tuple[Choice, ...]) -> Iterator[tuple[NodeId, ...]]:
    """Yield every way to choose lazily; ``product`` would build them all first."""
    if not choices:
        yield ()
        return
    for first in combinations(choices[0].nodes, choices[0].count):
        for rest in _iterate_choices(choices[1:]):
            yield first + rest


@dataclass(frozen=True)
class SetFamily:
    """Sets of nodes, in orbits; iterating over it lists them one by one."""

    orbits: tuple[Orbit, ...]
    """The sets; no set is in two orbits."""
    complete: bool = True
    """False if the deadline expired, so that there may be more sets."""

    @cached_property
    def count(self) -> int:
        """The number of sets."""
        return sum(orbit.count for orbit in self.orbits)

    @property
    def size_min(self) -> int | None:
        """Nodes in the smallest set; None if there is no set."""
        return min((orbit.size for orbit in self.orbits), default=None)

    @property
    def size_max(self) -> int | None:
        """Nodes in the largest set; None if there is no set."""
        return max((orbit.size for orbit in self.orbits), default=None)

    @property
    def size_mean(self) -> Fraction | None:
        """Mean number of nodes in a set; None if there is no set."""
        if not self.orbits:
            return None
        total = sum(orbit.count * orbit.size for orbit in self.orbits)
        return Fraction(total, self.count)

    @property
    def nodes(self) -> frozenset[NodeId]:
        """The union of the sets."""
        return frozenset(
            node for orbit in self.orbits for choice in orbit.choices for node in choice.nodes
        )

    def __iter__(self) -> Iterator[frozenset[NodeId]]:
        for orbit in self.orbits:
            yield from orbit


def find_symmetry_classes(trust: TrustStructure) -> tuple[int, ...]:
    """The members divided into classes of interchangeable nodes.

    Two nodes share a class if they declare the same quorum set, and each level names them equally
    often. Each class is a mask.
    """
    signatures: dict[int, list[int]] = {index: [] for index in bits(trust.members)}
    for number, mask in enumerate(_masks(trust)):
        for index in bits(mask & trust.members):
            signatures[index].append(number)
    classes: dict[tuple[int, ...], int] = {}
    for index, signature in signatures.items():
        classes[tuple(signature)] = classes.get(tuple(signature), 0) | 1 << index
    return tuple(sorted(classes.values(), key=lowest_bit))


def _masks(trust: TrustStructure) -> Iterator[int]:
    """Every mask that tells nodes apart: the owners of a quorum set, the validators of a level."""
    for _, owners in trust.demands:
        yield owners
    for level in _levels(trust):
        yield from level.layers


def _levels(trust: TrustStructure) -> Iterator[Level]:
    """Every level of every quorum set."""
    stack = [level for level, _ in trust.demands]
    while stack:
        level = stack.pop()
        yield level
        stack.extend(level.inner)


def prefix(part: int, count: int) -> int:
    """Return the mask of the lowest ``count`` set bits of ``part``."""
    mask = 0
    for _ in range(count):
        low = part & -part
        mask |= low
        part ^= low
    return mask


def orbit_of(fbas: Fbas, classes: tuple[int, ...], mask: int) -> Orbit:
    """Return the family of sets that equal ``mask`` up to exchanging interchangeable nodes."""
    choices = []
    for part in classes:
        if part & mask:
            names = tuple(fbas.nodes[index] for index in bits(part))
            choices.append(Choice((part & mask).bit_count(), names))
    return Orbit(tuple(choices))


def collect_family(fbas: Fbas, classes: tuple[int, ...], masks: Iterator[int]) -> SetFamily:
    """The family of sets that a search finds, smallest first; incomplete after the deadline."""
    collected_masks: list[int] = []
    complete = True
    try:
        collected_masks.extend(masks)  # keeps the masks that were yielded before an error
    except UndecidedError:
        complete = False
    ordered = sorted(collected_masks, key=lambda mask: (mask.bit_count(), tuple(bits(mask))))
    return SetFamily(tuple(orbit_of(fbas, classes, mask) for mask in ordered), complete)


def useful_counts(trust: TrustStructure, parts: tuple[int, ...]) -> Iterator[tuple[int, ...]]:
    """How many nodes of each class a minimal quorum can have.

    If the levels that name a class have no other entries, a minimal quorum has none of its nodes,
    or exactly the threshold of one such level: a further node would satisfy no further level. For
    any other class, every count may matter.
    """
    for part, thresholds in zip(parts, class_thresholds(trust, parts), strict=True):
        size = part.bit_count()
        if thresholds is None:
            yield tuple(range(size + 1))
            continue
        counts = {0} | {threshold for threshold in thresholds if threshold <= size}
        # A node that needs no others is a quorum on its own, whichever nodes name it.
        if level_of(trust, lowest_bit(part)) == ALWAYS:
            counts.add(1)
        yield tuple(sorted(counts))


def class_thresholds(
    trust: TrustStructure, parts: tuple[int, ...]
) -> Iterator[frozenset[int] | None]:
    """Yield, for each class, the thresholds of the levels that name it.

    It yields None if one of these levels has other entries too, or names a node twice. That
    level's threshold does not say how many nodes of the class are needed.
    """
    thresholds_by_part: dict[int, set[int]] = {part: set() for part in parts}
    mixed = 0
    for level in _levels(trust):
        if not level.layers:
            continue
        validators = level.layers[0]
        is_one_class = (
            validators in thresholds_by_part and len(level.layers) == 1 and not level.inner
        )
        if is_one_class:
            thresholds_by_part[validators].add(level.threshold)
        else:
            mixed |= validators
    for part, thresholds in thresholds_by_part.items():
        if part & mixed:
            yield None
        else:
            yield frozenset(thresholds)
