"""Proposed quorum sets meet their wish, by the analysis; refusals are proved, by trying all."""

from itertools import product

import pytest

from tclearn.analysis.quorums.suggest import Requirements, _confirm_by_search, _proposals, suggest
from tclearn.consensus.quorums.analysis import (
    Fbas,
    minimum_blocking_set,
    minimum_splitting_set,
    never,
)
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId

pytestmark = pytest.mark.slow


def coalition(*sizes: int) -> dict[str, list[NodeId]]:
    return {
        f"o{number}": [NodeId(f"o{number}-{one}") for one in range(size)]
        for number, size in enumerate(sizes)
    }


@pytest.mark.parametrize("sizes", [(1,) * 4, (1,) * 7, (3, 3, 3), (2, 2, 2, 2), (3, 3, 2, 1)])
def test_a_proposal_bears_what_was_wished(sizes: tuple[int, ...]) -> None:
    groups, count = coalition(*sizes), sum(sizes)
    for failing, lying in product(range(3), range(4)):
        found = suggest(groups, Requirements(failing, lying))
        if count <= 2 * failing + lying and failing:
            assert found.proposal is None
            assert found.impossible is not None
            continue
        assert found.proposal is not None, (failing, lying)
        everybody = [node for nodes in groups.values() for node in nodes]
        fbas = Fbas(dict.fromkeys(everybody, found.proposal.quorum_set))
        assert (minimum_blocking_set(fbas).upper or 0) > failing
        splitting = minimum_splitting_set(fbas).upper
        assert splitting is None or splitting > lying


@pytest.mark.parametrize("sizes", [(1,) * 5, (2, 2, 2), (3, 2, 2, 1), (4, 2, 1), (3, 3, 3, 3)])
def test_the_closed_forms_of_all_that_is_tried_are_what_a_search_finds(
    sizes: tuple[int, ...],
) -> None:
    groups = coalition(*sizes)
    proposals = list(_proposals(groups))
    assert all(_confirm_by_search(groups, each, never) for each in proposals)
    assert len(proposals) >= sum(sizes) // 2


@pytest.mark.parametrize(("faults", "threshold"), [(7, 15), (8, 17), (66, 133)])
def test_the_textbook_case_is_proposed_for_any_size(faults: int, threshold: int) -> None:
    groups = coalition(*(1,) * (3 * faults + 1))
    found = suggest(
        groups, Requirements(faults, faults), lambda: True
    )  # without any time to search
    assert found.proposal is not None
    assert found.proposal.quorum_set.threshold == threshold
    assert (found.proposal.blocking, found.proposal.splitting) == (faults + 1, faults + 1)
    assert not found.proposal.searched
    organisations = coalition(*(2,) * (3 * faults + 1))
    wish = Requirements(failing_groups=faults, lying_groups=faults)
    found = suggest(organisations, wish, lambda: True)
    assert found.proposal is not None
    assert found.proposal.splitting_groups == faults + 1


def test_organisations_are_borne_as_a_whole() -> None:
    found = suggest(coalition(3, 3, 3, 3), Requirements(failing_groups=1, lying_groups=1))
    assert found.proposal is not None
    assert found.proposal.blocking_groups == 2
    assert found.proposal.splitting_groups == 2
    refused = suggest(coalition(3, 3, 3), Requirements(failing_groups=1, lying_groups=1))
    assert refused.impossible is not None
    assert "At least 4 organisations are needed." in refused.impossible


def test_nobody_is_left_when_all_fail() -> None:
    found = suggest(coalition(1, 1), Requirements(failing=2))
    assert found.impossible == "2 of 2 hospitals may fail: then none would remain."


def test_what_is_refused_is_impossible_for_all_flat_quorum_sets_of_three() -> None:
    """Each of three hospitals takes any threshold over any of the three, itself among them."""
    nodes = coalition(1, 1, 1)
    names = [node for group in nodes.values() for node in group]
    choices = [
        QuorumSet(threshold, tuple(members))
        for members in ([names[0], names[1]], [names[1], names[2]], names)
        for threshold in range(1, len(members) + 1)
    ]
    for failing, lying in product((1, 2), (0, 1, 2)):
        possible = any(
            bears(Fbas(dict(zip(names, each, strict=True))), failing, lying)
            for each in product(choices, repeat=3)
        )
        found = suggest(nodes, Requirements(failing, lying))
        assert possible is (found.proposal is not None), (failing, lying)


def bears(fbas: Fbas, failing: int, lying: int) -> bool:
    if (minimum_blocking_set(fbas).upper or 0) <= failing:
        return False
    splitting = minimum_splitting_set(fbas).upper
    return splitting is None or splitting > lying
