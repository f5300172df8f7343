"""Draws networks of trust, and finds their intact hospitals by brute force.

Quorum sets are written as in a scenario, and no code of the program is used. The terms are those
of Mazières 2015.
"""

from functools import lru_cache
from itertools import combinations
from random import Random
from typing import NamedTuple

from tests.support.fbas_random import subsets


class Trust(NamedTuple):
    quorum_sets: dict
    faulty: tuple
    intact: frozenset


@lru_cache(16)
def draw_trust(seed):
    """Draw heterogeneous, intersecting quorum sets, and faults that leave some nodes intact."""
    rng = Random(repr((seed, "trust")))
    shape, counts = rng.choice(_SHAPES)
    while True:
        names = [f"hospital-{number + 1}" for number in range(rng.choice(counts))]
        sets = shape(rng, rng.sample(names, len(names)))
        if _intersect(sets) and len(set(map(str, sets.values()))) > 1:
            break

    faulty = set()
    count = rng.choice((0, 1, 1, 1, 2))
    for name in rng.sample(names, len(names)):
        if len(faulty) < count and find_intact(sets, {name, *faulty}):
            faulty.add(name)
    return Trust(dict(sorted(sets.items())), tuple(sorted(faulty)), find_intact(sets, faulty))


def find_intact(sets, faulty):
    """The hospitals outside the smallest dispensable set that holds all faulty ones."""
    for quorum in reversed(_list_quorums(sets)):
        if quorum.isdisjoint(faulty) and _intersect(sets, frozenset(sets) - quorum):
            return quorum
    return frozenset()


def _intersect(sets, deleted=frozenset()):
    return all(one & other for one, other in combinations(_list_quorums(sets, deleted), 2))


def _list_quorums(sets, deleted=frozenset()):
    """The quorums by size, if the deleted hospitals satisfy everybody."""
    return [
        nodes
        for nodes in subsets(sorted(sets.keys() - deleted))
        if nodes and all(_is_met(sets[name], nodes | deleted) for name in nodes)
    ]


def _is_met(quorum_set, nodes):
    count = sum(name in nodes for name in quorum_set["validators"])
    count += sum(_is_met(inner, nodes) for inner in quorum_set["inner_sets"])
    return count >= quorum_set["threshold"]


def of(threshold, names, *inner):
    return {"threshold": threshold, "validators": sorted(names), "inner_sets": list(inner)}


def _most(names):
    return of(2 * len(names) // 3 + 1, names)


def _followers(rng, names):
    """A core of four, and further hospitals that each trust a few random others."""
    sets = dict.fromkeys(names[:4], _most(names[:4]))
    for name in names[4:]:
        trusted = rng.sample(names, rng.randint(1, 4))
        sets[name] = of(rng.randint(1, len(trusted)), trusted)
    return sets


def _tiers(rng, names):
    top, middle, leaf = names[:4], names[4:-1], names[-1]
    sets = dict.fromkeys(top, _most(top)) | dict.fromkeys(middle, of(2, top))
    return sets | {leaf: of(rng.randint(1, len(middle)), middle)}


def _self_and_others(rng, names):
    return {name: of(2, [name], of(2 * len(names) // 3, set(names) - {name})) for name in names}


def _ring(rng, names):
    width = rng.randint(3, len(names) - 1)
    return {
        name: of(width - rng.choice((0, 1, 1)), (names * 2)[index : index + width])
        for index, name in enumerate(names)
    }


def _organisations(rng, names):
    """Each hospital needs its own organisation, and two of the three others."""
    members = [names[first::4] for first in range(4)]
    groups = [of(rng.randint(1, len(some)), some) for some in members]
    sets = {}
    for some, own in zip(members, groups, strict=True):
        others = of(2, (), *(group for group in groups if group is not own))
        sets |= dict.fromkeys(some, of(2, (), own, others))
    return sets


def _partners(rng, names):
    """A core of four, and two hospitals that need each other and some of the core."""
    core, partners = names[:4], names[4:]
    needs = of(3, partners, of(rng.randint(1, 3), core))
    return dict.fromkeys(core, _most(core)) | dict.fromkeys(partners, needs)


def _overlapping_lists(rng, names):
    sizes = range(max(3, len(names) - 2), len(names) + 1)
    return {name: _most(rng.sample(names, rng.choice(sizes))) for name in names}


_SHAPES = (
    (_followers, (5, 6, 7)),
    (_tiers, (6, 7)),
    (_self_and_others, (4, 5)),
    (_ring, (4, 5, 6)),
    (_organisations, (5, 6, 7)),
    (_overlapping_lists, (4, 5, 6)),
    (_partners, (6,)),
)
"""Each shape with its numbers of hospitals."""
