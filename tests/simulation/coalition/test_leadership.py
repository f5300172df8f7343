"""No sequence of changes to the members halts the ledger: `tests.support.member_search`."""

import pytest

from tclearn.simulation.coalition.state import leadership
from tests.support.campaign import CAMPAIGN
from tests.support.member_search import MemberSearch

pytestmark = pytest.mark.slow


@pytest.mark.campaign
@pytest.mark.parametrize(("founder_count", "quick_depth"), [(4, 3), (5, 2)])
def test_the_correct_members_can_always_reach_the_end(founder_count, quick_depth):
    search = MemberSearch(founder_count)
    depth = quick_depth + 2 if CAMPAIGN else quick_depth
    assert list(search.find_halts(depth)) == []
    changes = {change for path in search.paths.values() for change, _ in path}
    assert changes >= {"quarantine", "fail", "conviction", "join", "leave", "rotate"}


def test_the_search_finds_the_halts_if_any_leader_may_be_excluded(monkeypatch):
    monkeypatch.setattr(leadership, "_has_enough_leaders", lambda _: True)
    halts = list(MemberSearch(4).find_halts(3))
    # Each of the three correct hospitals is quarantined or suspended.
    assert len(halts) == 4 * 2**3
    assert {faulty for _, (faulty,) in halts} == {"h1", "h2", "h3", "h4"}


@pytest.mark.campaign
def test_every_quorum_of_unlike_sets_can_reach_the_end():
    search = MemberSearch(4, has_unlike_sets=True)
    assert list(search.find_halts(4 if CAMPAIGN else 2)) == []
    changes = {change for path in search.paths.values() for change, _ in path}
    assert changes >= {"quarantine", "fail", "conviction", "join", "leave", "trust"}


def test_the_search_finds_the_halts_if_declared_sets_assume_a_correct_majority(monkeypatch):
    monkeypatch.setattr(leadership, "_assumes_correct_majority", lambda _: True)
    search = MemberSearch(4, has_unlike_sets=True)
    # Both hospitals of one of the three quorums are quarantined or suspended.
    assert len(list(search.find_halts(2))) == 3 * 2**2
