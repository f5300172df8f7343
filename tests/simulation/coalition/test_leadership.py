"""No sequence of changes to the members halts the ledger: `tests.support.member_search`."""

import pytest

from tclearn.fl.past_semantics import SEMANTICS_OF_RELEASES
from tclearn.fl.semantics import CURRENT_SEMANTICS
from tests.support.campaign import CAMPAIGN
from tests.support.member_search import MemberSearch

pytestmark = pytest.mark.slow


@pytest.mark.campaign
@pytest.mark.parametrize(("founder_count", "quick_depth"), [(4, 3), (5, 2)])
def test_the_correct_members_can_always_reach_the_end(founder_count, quick_depth):
    search = MemberSearch(founder_count, CURRENT_SEMANTICS.number)
    depth = quick_depth + 2 if CAMPAIGN else quick_depth
    assert list(search.find_halts(depth)) == []
    changes = {change for path in search.paths.values() for change, _ in path}
    assert changes >= {"quarantine", "fail", "conviction", "join", "leave", "rotate"}


def test_the_search_finds_the_halts_of_0_10():
    halts = list(MemberSearch(4, SEMANTICS_OF_RELEASES["0.10.0"]).find_halts(3))
    # Each of the three correct hospitals is quarantined or suspended.
    assert len(halts) == 4 * 2**3
    assert {faulty for _, (faulty,) in halts} == {"h1", "h2", "h3", "h4"}


@pytest.mark.campaign
def test_every_quorum_of_unlike_sets_can_reach_the_end():
    search = MemberSearch(4, CURRENT_SEMANTICS.number, has_unlike_sets=True)
    assert list(search.find_halts(4 if CAMPAIGN else 2)) == []
    changes = {change for path in search.paths.values() for change, _ in path}
    assert changes >= {"quarantine", "fail", "conviction", "join", "leave", "trust"}


def test_the_search_finds_the_halts_of_0_11():
    search = MemberSearch(4, SEMANTICS_OF_RELEASES["0.11.0"], has_unlike_sets=True)
    # Both hospitals of one of the three quorums are quarantined or suspended.
    assert len(list(search.find_halts(2))) == 3 * 2**2
