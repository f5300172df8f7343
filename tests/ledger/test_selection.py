"""Selection as arithmetic: who is left out, and how many updates a leader must show."""

import random
from dataclasses import replace
from itertools import combinations
from types import SimpleNamespace

import pytest

from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.ledger.format.candidate import ModelCandidate, Submission, UpdateEntry
from tclearn.ledger.format.committee import Invitation
from tclearn.ledger.format.selection import ComparisonRule, SelectionRule
from tclearn.ledger.format.versions import CURRENT, FORMATS
from tclearn.ledger.selection import count_drawn, find_outranked, has_enough_authors

RULE = SelectionRule(leave_out=None, decay_ppm=0, tolerance=100)


def chain_of(
    names,
    *,
    excluded="",
    quorum_sets=None,
    selection=RULE,
    comparison=None,
    invited="",
    version=CURRENT,
):
    """What `has_enough_authors` reads of a chain."""
    same = QuorumSet(2 * len(names) // 3 + 1, tuple(names), ())
    return SimpleNamespace(
        genesis=SimpleNamespace(
            selection=selection, comparison=comparison, guide=None, format=version
        ),
        invited=Invitation(trainers=tuple(invited)),
        contributors=frozenset(names) - frozenset(excluded),
        excluded=frozenset(excluded),
        members=SimpleNamespace(quorum_sets=quorum_sets or dict.fromkeys(names, same)),
    )


def fewest_authors(state):
    names = sorted(state.contributors)
    return min(k for k in range(1, len(names) + 1) if has_enough_authors(state, set(names[:k])))


@pytest.mark.parametrize(
    ("invited", "excluded", "drawn_count", "fewest"),
    [
        ("", "", 10, 7),
        ("a", "", 3, 3),
        ("abcd", "", 4, 4),
        ("abcdefghi", "", 9, 7),
        ("abcd", "d", 3, 3),
        ("a", "a", 9, 7),
    ],
)
def test_the_minimum_follows_the_number_that_an_invitation_draws(
    invited, excluded, drawn_count, fewest
):
    keys = {"selection": None, "comparison": ComparisonRule(3), "excluded": excluded}
    state = chain_of("abcdefghij", invited=invited, **keys)
    place_count = len(state.contributors)
    assert (count_drawn(state, place_count), fewest_authors(state)) == (drawn_count, fewest)
    earlier = chain_of("abcdefghij", invited=invited, version=FORMATS[11], **keys)
    assert (count_drawn(earlier, place_count), fewest_authors(earlier)) == (place_count, 7)


@pytest.mark.parametrize("seed", range(30))
def test_those_left_out_are_the_costliest_set_and_of_equal_ones_the_first(seed):
    rng = random.Random(seed)
    costs = {name: rng.randint(-2, 2) for name in "abcdefg"[: rng.randint(1, 7)]}
    faulty = rng.randint(0, 3)
    count = max(k for k in range(faulty + 1) if k < len(costs) - k)
    # `max` returns the first of equal sets, and `combinations` yields them in order.
    costliest = max(combinations(costs, count), key=lambda names: sum(map(costs.get, names)))
    assert find_outranked(costs, RULE, 3 * faulty + 1) == set(costliest)


def test_an_update_without_a_cost_is_refused_and_one_with_a_cost_only_outranked():
    costs = {"kept": 1, "outranked": 2, "refused": None}
    kept, outranked, refused = (UpdateEntry(name, bytes(32), 1) for name in costs)
    candidate = ModelCandidate(
        model=None,
        base=bytes(32),
        scheme="fedavg",
        global_score=0,
        updates=(kept,),
        left_out=(outranked, refused),
        submitted=tuple(Submission(name, bytes(32), cost) for name, cost in costs.items()),
    )
    assert (candidate.refused, candidate.outranked) == (("refused",), {"outranked"})
    assert candidate.admitted == (kept, outranked)


def test_a_missing_update_does_not_count_as_left_out():
    assert find_outranked({"a": 1, "b": 9, "c": 2}, RULE, 4) == {"b"}


@pytest.mark.parametrize(("names", "fewest"), [("abcd", 3), ("abcde", 4), ("abcdefg", 5)])
def test_a_leader_can_hide_at_most_f_updates(names, fewest):
    assert fewest_authors(chain_of(names)) == fewest


def test_excluded_members_are_not_waited_for():
    assert fewest_authors(chain_of("abcdefg", excluded="fg")) == 4


def test_leaving_out_more_needs_more_updates():
    assert fewest_authors(chain_of("abcdefg", selection=SelectionRule(3, 0, 100))) == 7


def test_in_format_7_of_hospitals_that_are_drawn_all_but_f_are_needed():
    assert (
        fewest_authors(chain_of("abcdefghij", selection=SelectionRule(None, 0, 100, 800_000))) == 5
    )


def test_in_format_7_of_a_small_draw_a_leader_can_hide_only_as_many_as_are_left_out():
    assert fewest_authors(chain_of("abcdefghij", selection=SelectionRule(1, 0, 100, 300_000))) == 2


def test_with_differing_quorum_sets_the_core_is_needed_and_enough():
    core = QuorumSet(5, tuple("abcdef"), ())
    sets = dict.fromkeys("abcdef", core) | {each: QuorumSet(2, (each,), (core,)) for each in "ghi"}
    state = chain_of("abcdefghi", quorum_sets=sets)
    assert has_enough_authors(state, set("abcde"))
    assert not has_enough_authors(state, set("abcdghi"))


def test_after_clipping_only_updates_of_positive_cost_are_left_out():
    costs = {"a": -5, "b": 0, "c": -1, "d": -2, "e": 3}
    assert find_outranked(costs, replace(RULE, clips=True), 7) == {"e"}


@pytest.mark.parametrize("leave_out", ["no selection", None, 1])
@pytest.mark.parametrize("percent", [10, 30, 50, 70, 80, 99, 100])
def test_a_leader_shows_an_honest_majority_or_all_that_were_drawn(leave_out, percent):
    fraction = 10_000 * percent
    selection = None if leave_out == "no selection" else SelectionRule(leave_out, 0, 100, fraction)
    for count in range(4, 20):
        names = "abcdefghijklmnopqrs"[:count]
        state = chain_of(names, selection=selection, comparison=ComparisonRule(1, fraction))
        drawn, attackers = -(-count * percent // 100), (count - 1) // 3
        assert min(drawn, 2 * attackers + 1) <= fewest_authors(state) <= drawn


def test_a_small_core_is_not_enough_however_few_updates_are_left_out():
    core = QuorumSet(3, tuple("abcd"), ())
    sets = dict.fromkeys("abcd", core) | {each: QuorumSet(2, (each,), (core,)) for each in "efg"}
    rules = {"selection": replace(RULE, leave_out=1), "comparison": ComparisonRule(3)}
    assert fewest_authors(chain_of("abcdefg", quorum_sets=sets, **rules)) == 5


def test_a_plain_mean_needs_one_update():
    assert fewest_authors(chain_of("abcdefg", selection=None)) == 1
