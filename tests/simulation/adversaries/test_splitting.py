"""Splitting sets: the closed forms, the plain search, and what a split is expanded into."""

from itertools import combinations, count
from random import Random

import pytest

from tclearn.config.faults import Partition, Slices, Twin
from tclearn.config.scenario import Scenario
from tclearn.config.schema.sections import Protocol
from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets, greatest_quorum, majority_of
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.adversaries import expand_faults, plan_split
from tclearn.simulation.adversaries.expansion import plan_splitting
from tclearn.simulation.adversaries.splitting import (
    Splitting,
    analyse_splitting,
    closed_form,
    minimal_splittings,
    minimum_splitting,
    search,
    splits,
)
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.trial import Trial
from tclearn.simulation.engine.findings import Status
from tclearn.studies.bounds.quorums import Quorums
from tests.support.fbas_random import minimal, subsets, truth
from tests.support.studies import formula_of
from tests.support.trials import MINUTE_US, coalition, names, organisations, run, status


def check_split(found: Splitting, sets: QuorumSets) -> None:
    """The two sides and the liars are everybody, and each side decides with their help."""
    first, second = found.sides
    assert not first & second
    assert not (first | second) & found.liars
    assert first | second | found.liars == set(sets)
    for side in found.sides:
        assert splits(side, found.liars, sets, deletion=False)
        assert splits(side, found.liars, sets, deletion=True)


@pytest.mark.parametrize("count", range(2, 30))
def test_the_closed_form_of_a_flat_set_is_2t_minus_n(count: int) -> None:
    for need in range(1, count):
        sets = dict.fromkeys(names(count), QuorumSet(need, tuple(names(count))))
        found = closed_form(sets)
        assert found is not None
        assert len(found.liars) == max(0, 2 * need - count)
        check_split(found, sets)


def test_nothing_splits_a_coalition_that_needs_everybody() -> None:
    sets = dict.fromkeys(names(4), QuorumSet(4, tuple(names(4))))
    assert minimum_splitting(sets, deletion=True) is None
    assert not plan_split(sets, None, deletion=True).possible


@pytest.mark.parametrize(
    ("need", "count", "inner", "size"),
    [(5, 7, 2, 3), (3, 4, 2, 3), (2, 3, 3, 4), (3, 4, 3, 3), (2, 4, 2, 3), (4, 5, 1, 2)],
)
def test_the_closed_form_of_two_levels_is_a_product(
    need: int, count: int, inner: int, size: int
) -> None:
    sets = organisations(need, count, inner, size)
    found = closed_form(sets)
    assert found is not None
    assert len(found.liars) == max(0, 2 * need - count) * max(0, 2 * inner - size)
    check_split(found, sets)


@pytest.mark.parametrize("deletion", [False, True])
@pytest.mark.parametrize(
    "sets",
    [
        coalition(4),
        coalition(5, majority_of),
        coalition(6, majority_of),
        coalition(7),
        organisations(2, 3, 2, 2),
        organisations(2, 2, 2, 3),
    ],
)
def test_the_closed_forms_agree_with_the_search(sets: QuorumSets, deletion: bool) -> None:
    form, plain = closed_form(sets), search(sets, deletion=deletion)
    assert form is not None
    assert plain is not None
    assert len(form.liars) == len(plain.liars)
    check_split(plain, sets)


def uneven() -> dict[NodeId, QuorumSet]:
    """Two triangles that are joined by h04, who itself trusts one node outside of them."""
    first, second = names(7)[:3], names(7)[4:]
    joint, outside = NodeId("h04"), NodeId("h08")
    return {
        **{node: QuorumSet(3, (*first, joint)) for node in first},
        **{node: QuorumSet(3, (*second, joint)) for node in second},
        joint: QuorumSet(2, (joint, outside)),
        outside: QuorumSet(1, (outside,)),
    }


def test_deletion_lets_a_liar_help_where_its_own_quorum_set_would_not() -> None:
    first = NodeId("h01"), NodeId("h02"), NodeId("h03")
    joint = NodeId("h03")
    sets = {
        NodeId("h01"): QuorumSet(2, (first[0], joint)),
        NodeId("h02"): QuorumSet(2, (first[1], joint)),
        joint: QuorumSet(3, first),
    }
    assert search(sets, deletion=True) == Splitting(
        frozenset({joint}), (frozenset({first[0]}), frozenset({first[1]}))
    )
    assert search(sets, deletion=False) is None


def test_quorum_sets_that_never_meet_are_split_by_nobody() -> None:
    found = search(uneven(), deletion=True)
    assert found is not None
    assert found.liars == frozenset()


def test_more_hospitals_with_other_quorum_sets_are_left_to_the_analysis() -> None:
    plain = organisations(3, 4, 2, 3)
    joined = QuorumSet(2, (), (next(iter(plain.values())), QuorumSet(1, (NodeId("x"),))))
    sets = {**dict.fromkeys(plain, joined), NodeId("x"): joined}
    found = minimum_splitting(sets, deletion=True)
    assert found is not None
    assert len(found.liars) == 1 + (2 * 3 - 4) * (2 * 2 - 3)
    assert all(splits(side, found.liars, sets, deletion=True) for side in found.sides)
    assert not found.sides[0] & found.sides[1]
    assert minimum_splitting(sets, deletion=False) == found


@pytest.mark.parametrize("sets", [coalition(4), coalition(7), organisations(2, 3, 2, 2)])
def test_the_analysis_agrees_with_the_closed_forms(sets: QuorumSets) -> None:
    form, found = closed_form(sets), analyse_splitting(sets)
    assert form is not None
    assert found is not None
    assert len(form.liars) == len(found.liars)
    check_split(found, sets)


def test_a_plan_twins_the_liars_and_cuts_the_network_between_them() -> None:
    plan = plan_split(coalition(4), None, deletion=True)
    assert plan.possible
    assert plan.needed == 2
    twins = [fault.hospital for fault in plan.faults if isinstance(fault, Twin)]
    (cut,) = (fault for fault in plan.faults if isinstance(fault, Partition))
    assert twins == list(plan.liars) == ["h03", "h04"]
    assert cut.groups == (("h01", "h03", "h04"), ("h02", "h03/twin", "h04/twin"))
    assert (cut.start_us, cut.heal_us) == (0, None)


def test_a_plan_with_too_few_liars_says_that_the_bound_forbids_it() -> None:
    plan = plan_split(coalition(7), 2, deletion=True)
    assert not plan.possible
    assert (plan.needed, len(plan.liars)) == (3, 2)
    assert plan.reason == "a fork needs 3 Byzantine hospitals, and only 2 are allowed"


def test_a_liar_whose_own_quorum_set_is_in_the_way_lies_about_it() -> None:
    first = NodeId("h01"), NodeId("h02"), NodeId("h03")
    sets = {
        NodeId("h01"): QuorumSet(2, (first[0], first[2])),
        NodeId("h02"): QuorumSet(2, (first[1], first[2])),
        NodeId("h03"): QuorumSet(3, first),
    }
    plan = plan_split(sets, None, deletion=True)
    assert [f.hospital for f in plan.faults if isinstance(f, Slices)] == ["h03"]
    assert not plan_split(sets, None, deletion=False).possible


def scenario(*said: dict[str, object]) -> Scenario:
    return Scenario.model_validate({"scenario": "x", "hospitals": 4, "faults": list(said)})


def test_a_split_in_a_scenario_is_expanded_in_its_place() -> None:
    before = scenario({"kind": "silence", "hospital": "hospital-1"}, {"kind": "split"})
    after = expand_faults(before)
    kinds = [fault.kind for fault in after.faults]
    assert kinds == ["silence", "twin", "partition"]
    assert after.instances[4:] == ("hospital-4/twin",)


def test_a_scenario_without_a_split_stays_as_it_is() -> None:
    before = scenario({"kind": "twin", "hospital": "hospital-1"})
    assert expand_faults(before) is before


def test_an_authority_splits_its_hospitals_alone() -> None:
    authority = NodeId("h02")
    sets = dict.fromkeys(names(5), QuorumSet(1, (authority,)))
    found = minimum_splitting(sets, deletion=False)
    assert found is not None
    assert found.liars == {authority}
    assert len(found.sides[0]) == len(found.sides[1]) == 2


# Wherever brute force finds liars that split the others, the attack forks


def unlike(seed: int) -> dict[NodeId, QuorumSet]:
    """Five or six hospitals, each with a quorum set of its own."""
    rng = Random(seed)
    hospitals = names(rng.choice((5, 6)))
    sets: dict[NodeId, QuorumSet] = {}
    for each in hospitals:
        trusted = sorted({each, *rng.sample(hospitals, rng.randint(1, len(hospitals) - 1))})
        threshold = rng.randint(len(trusted) // 2 + 1, len(trusted))
        sets[each] = QuorumSet(threshold, tuple(trusted))
    return sets


def kept_splitting(sets: QuorumSets) -> set[frozenset[NodeId]]:
    """The minimal overlaps of two quorums neither of which is within the other."""
    quorums = [each for each in subsets(sets) if each and greatest_quorum(each, sets) == each]
    pairs = combinations(quorums, 2)
    return set(minimal(one & other for one, other in pairs if one - other and other - one))


SPLIT_SYSTEMS = 50


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["scp", "majority"])
def test_every_minimal_set_of_liars_forks_unlike_quorum_sets(protocol: Protocol) -> None:
    """In SCP liars may say whom they trust; the counted vote holds them to what they declared."""
    deletion = protocol == "scp"
    seen = 0
    for seed in count():
        sets = unlike(seed)
        expected = set(truth({**sets}).minimal_splitting) if deletion else kept_splitting(sets)
        expected = {liars for liars in expected if len(liars) <= len(sets) - 2}
        if not expected or frozenset() in expected:
            continue  # nobody splits them, or they are split already
        found = list(minimal_splittings(sets, deletion=deletion))
        assert {each.liars for each in found} == expected, seed
        trust = {str(name): formula_of(each) for name, each in sets.items()}
        assert Quorums(trust, deletion=deletion).fewest_splitting == len(found[0].liars)
        for each in found:
            faults = plan_splitting(each, sets, None, deletion=deletion).faults
            outcome = run(Trial(sets, protocol, faults=faults, time_limit_us=MINUTE_US))
            assert status(outcome, Property.AGREEMENT) is Status.VIOLATED, (seed, each.liars)
        seen += 1
        if seen == SPLIT_SYSTEMS:
            return
