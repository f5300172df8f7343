"""Random faults: independent, drawn from a larger population, or correlated by group.

The number of faulty hospitals in a coalition drawn from a population is hypergeometric. With
groups, the hospitals of one country or organisation fail together.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from math import comb, prod
from typing import Final, TypeAlias

from tclearn.config.rng import stream
from tclearn.config.scenario import Scenario
from tclearn.config.schema.units import PPM
from tclearn.crypto.keys.identity import NodeId

UNITS_MAX: Final = 16
"""The most groups for which every combination of failures is enumerated."""

Tags: TypeAlias = Mapping[str, Mapping[str, Sequence[NodeId]]]
"""The hospitals of each value of each tag."""


@dataclass(frozen=True, slots=True)
class RandomFaultModel:
    """A model of random faults."""

    ppm: int
    """The probability of each fault, in millionths."""
    population: int | None = None
    """The size of the population from which the hospitals are drawn.

    The share `ppm` of it is faulty. None means that hospitals fail independently.
    """
    by: str | None = None
    """The tag whose groups of hospitals fail together; None if each hospital fails alone."""

    @property
    def faulty(self) -> int:
        """The number of faulty members of the population."""
        return round((self.population or 0) * self.ppm / PPM)


def draw_faulty(chance: RandomFaultModel, scenario: Scenario, seed: int) -> tuple[NodeId, ...]:
    """Draw the faulty hospitals of a replication, in the order of their list."""
    rng = stream(seed, "chance")
    names = scenario.hospitals
    if chance.population is not None:
        good = chance.population - chance.faulty
        count = int(rng.hypergeometric(chance.faulty, good, len(names)))
        return tuple(names[index] for index in sorted(rng.permutation(len(names))[:count]))
    groups = group_hospitals(names, scenario.tags, chance.by)
    fails = rng.random(len(groups)) < chance.ppm / PPM
    faulty = {name for group, bad in zip(groups, fails, strict=True) if bad for name in group}
    return tuple(name for name in names if name in faulty)


def group_hospitals(
    names: Sequence[NodeId], tags: Tags, by: str | None
) -> Sequence[tuple[NodeId, ...]]:
    """Group the hospitals that fail together; one without the tag `by` is a group of its own."""
    shared = [tuple(group) for group in tags[by].values()] if by is not None else []
    tagged = {name for group in shared for name in group}
    return (*shared, *((name,) for name in names if name not in tagged))


def survival(
    chance: RandomFaultModel,
    names: Sequence[NodeId],
    tags: Tags,
    survives: Callable[[frozenset[NodeId]], bool | None],
    fraction: Callable[[int], float | None],
) -> float | None:
    """Return the exact probability that a property holds under random faults.

    Args:
        chance: The model by which hospitals become faulty.
        names: The hospitals of the coalition.
        tags: The groups of hospitals, by tag.
        survives: Tells whether the property holds if the given hospitals are faulty; None if
            that is unknown.
        fraction: Gives the share of all faulty sets of one size under which the property holds;
            None if that is unknown.

    Returns:
        The probability, or None if it cannot be computed.
    """
    weighted_outcomes: Iterator[tuple[float, float | bool | None]]
    if chance.by is None:
        weighted_outcomes = (
            (probability, fraction(count))
            for count, probability in enumerate(_count_probabilities(chance, len(names)))
        )
    else:
        groups = group_hospitals(names, tags, chance.by)
        if len(groups) > UNITS_MAX:
            return None
        weighted_outcomes = _enumerate_group_failures(groups, chance.ppm / PPM, survives)
    total = 0.0
    for weight, share in weighted_outcomes:
        if weight and share is None:
            return None
        total += weight * (share or 0.0)
    return total


def _count_probabilities(chance: RandomFaultModel, count: int) -> Iterator[float]:
    """Yield the probabilities that 0, 1, 2 … of `count` hospitals are faulty."""
    rate = chance.ppm / PPM
    for faulty in range(count + 1):
        if chance.population is None:
            yield comb(count, faulty) * rate**faulty * (1 - rate) ** (count - faulty)
        else:
            good = chance.population - chance.faulty
            ways = comb(chance.faulty, faulty) * comb(good, count - faulty)
            yield ways / comb(chance.population, count)


def _enumerate_group_failures(
    groups: Sequence[tuple[NodeId, ...]],
    rate: float,
    survives: Callable[[frozenset[NodeId]], bool | None],
) -> Iterator[tuple[float, bool | None]]:
    for fails in product((False, True), repeat=len(groups)):
        weight = prod(rate if bad else 1 - rate for bad in fails)
        faulty = (name for group, bad in zip(groups, fails, strict=True) if bad for name in group)
        yield weight, survives(frozenset(faulty))
