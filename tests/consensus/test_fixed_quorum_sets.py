"""Splitting sets under a protocol that ignores false quorum sets, against all pairs of quorums."""

import random
from itertools import combinations

import pytest

from tclearn.consensus.quorums.analysis import (
    Engine,
    Fbas,
    can_split,
    disjoint_quorums_despite,
    intact,
    minimal_splitting_sets,
    minimum_splitting_set,
    missing_solvers,
)
from tclearn.consensus.quorums.analysis.deadline import after
from tclearn.consensus.quorums.sets import QuorumSet
from tests.support.campaign import tries
from tests.support.fbas_random import minimal, network, quorums_despite, subsets

pytestmark = [pytest.mark.slow, pytest.mark.campaign]


def draw_coalition(seed):
    """Up to three organisations, whose members each need most of some of the organisations."""
    rng = random.Random(seed)
    sizes = rng.choice([(3, 3), (2, 2, 2), (4, 2), (3, 2, 1), (1,) * 6])
    groups = [tuple(f"{group}-{n}" for n in range(size)) for group, size in enumerate(sizes)]
    sets = {}
    for group in groups:
        named = rng.sample(groups, rng.randint(len(groups) // 2 + 1, len(groups)))
        inner = tuple(QuorumSet(rng.randint(len(one) // 2 + 1, len(one)), one) for one in named)
        threshold = rng.randint(len(inner) // 2 + 1, len(inner))
        sets |= dict.fromkeys(group, QuorumSet(threshold, (), inner))
    return sets


def list_overlaps(quorums):
    """The nodes that two quorums share, if each also has a node of its own."""
    return {a & b for a, b in combinations(quorums, 2) if a - b and b - a}


def is_split(quorums, liars):
    return any(a & b <= liars and a - liars and b - liars for a, b in combinations(quorums, 2))


@pytest.mark.parametrize("engine", [Engine.PYTHON, Engine.SOLVER])
@pytest.mark.parametrize("draw", [network, draw_coalition])
@pytest.mark.campaign
def test_the_splitting_sets_are_the_minimal_overlaps_of_two_quorums(draw, engine):
    if engine is Engine.SOLVER and missing_solvers():
        pytest.skip("the solvers are not installed")
    differing_count = 0
    for seed in range(tries(60, 1000)):
        sets = draw(seed)
        fbas = Fbas(sets, has_fixed_sets=True)
        expected = minimal(list_overlaps(quorums_despite(sets, frozenset())))
        found = minimal_splitting_sets(fbas, engine=engine)
        assert sorted(map(sorted, found)) == sorted(map(sorted, expected)), seed
        smallest = minimum_splitting_set(fbas, engine=engine)
        size = min(map(len, expected), default=None)
        assert (smallest.lower, smallest.upper) == (size, size), seed
        assert smallest.members is None or smallest.members in expected, seed
        differing_count += size != minimum_splitting_set(Fbas(sets)).lower

        bounds = minimum_splitting_set(fbas, after(seed % 20), Engine.PYTHON)
        assert size is None or bounds.lower <= size <= (bounds.upper or size), seed
    assert differing_count  # the sample has networks in which the protocol matters


@pytest.mark.parametrize("draw", [network, draw_coalition])
@pytest.mark.campaign
def test_given_liars_do_what_the_pairs_of_quorums_allow(draw):
    for seed in range(tries(40, 500)):
        sets = draw(seed)
        fbas, quorums = Fbas(sets, has_fixed_sets=True), quorums_despite(sets, frozenset())
        overlaps = list_overlaps(quorums)
        safe = [quorum for quorum in quorums if not is_split(quorums, sets.keys() - quorum)]
        for liars in subsets(sets)[::5]:
            sides = disjoint_quorums_despite(fbas, liars)
            assert (sides is not None) == is_split(quorums, liars), seed
            assert can_split(fbas, liars) == any(overlap <= liars for overlap in overlaps), seed
            honest_safe = (quorum for quorum in safe if not quorum & liars)
            assert intact(fbas, liars) == frozenset().union(*honest_safe), seed
