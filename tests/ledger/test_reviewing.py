"""Peer review of data on a chain: who is drawn, what passes, who pauses, and the bar."""

import random

import pytest

from tclearn.crypto.digest import digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.notice import Action, membership
from tclearn.ledger.format.review import ReviewRule
from tclearn.ledger.reviewing import Reviews
from tclearn.ledger.state import ChainState
from tests.corpus.hidden import Step
from tests.corpus.reviews import GOOD, POOR, fails, learned, passes, reviewing
from tests.support.forge import Forge, grow, model_bytes, start

H1, H2, H3, H4 = (NodeId(f"h{number}") for number in range(1, 5))


def played(forge: Forge, *steps: Step) -> ChainState:
    state = start(forge.genesis())
    for step in steps:
        state = grow(state, step(forge, state))
    return state


def test_reviewers_are_those_with_the_least_lots_and_no_interest() -> None:
    """Random members, conflicts and lots, against a choice that goes through all."""
    dice = random.Random(5)
    members = [NodeId(f"h{number}") for number in range(1, 10)]
    for _ in range(200):
        conflicts = {
            each: tuple(sorted(dice.sample(members, dice.randint(0, 3))))
            for each in dice.sample(members, 4)
        }
        lot = digest("test/lot", [dice.random().hex()])
        reviews = Reviews(ReviewRule(dice.randint(1, 4), 3, conflicts), lot)
        owner = dice.choice(members)
        able = {
            digest("tclearn/reviewer/v1", [lot, owner, each]): each
            for each in members
            if each != owner
            and each not in conflicts.get(owner, ())
            and owner not in conflicts.get(each, ())
        }
        expected = sorted(able[name] for name in sorted(able)[: reviews.rule.reviewers])
        assert list(reviews.reviewers_of(owner, members)) == expected


def test_who_fails_a_review_pauses_until_a_block_passes() -> None:
    forge = reviewing()
    failed = played(forge, passes("h1", *GOOD), fails("h2", *POOR))
    assert failed.reviews is not None
    assert (failed.reviews.bar, failed.excluded) == (810_000, frozenset({H2}))
    assert failed.leader_at(2) == H3
    with pytest.raises(Violation, match=r"BAD_REVIEW.*two of h2"):
        grow(failed, passes("h2", *GOOD)(forge, failed))
    back = membership(Action.RETURN, H2, "")
    with pytest.raises(Violation, match="BAD_RETURN"):  # no vote stands in for a review
        grow(failed, forge.notice(failed, back))
    later = grow(failed, learned("h1")(forge, failed))  # the next period begins
    assert later.excluded == {H2}
    assert grow(later, passes("h2", *GOOD)(forge, later)).excluded == frozenset()


def test_a_review_ends_no_quarantine() -> None:
    forge = reviewing()
    state = played(forge, passes("h1", *GOOD), fails("h2", *POOR))
    state = grow(state, forge.notice(state, membership(Action.QUARANTINE, H2, "")))
    state = grow(state, learned("h1")(forge, state))
    state = grow(state, passes("h2", *GOOD)(forge, state))
    assert state.excluded == state.quarantined == {H2}


def test_the_bar_follows_what_passed_and_never_falls() -> None:
    forge = reviewing()
    steps: list[Step] = []
    bars = []
    for score in (500_000, 600_000, 700_000, 800_000, 650_000, 640_000):
        steps += [passes("h1", score, score), learned("h1")]
        state = played(forge, *steps)
        assert state.reviews is not None
        bars.append(state.reviews.bar)
    assert bars == [450_000, 450_000, 540_000, 540_000, 585_000, 585_000]


def test_a_review_that_is_missing_counts_as_nothing() -> None:
    forge = reviewing()
    state = played(forge, passes("h1", *GOOD))
    with pytest.raises(Violation, match="BAD_REVIEW: expected a score of at least 810000, found 0"):
        grow(state, passes("h2", 900_000)(forge, state))


def test_without_a_rule_nothing_is_reviewed() -> None:
    forge = Forge()
    state = start(forge.genesis())
    assert state.reviews is None
    assert grow(state, forge.accepted(state, model_bytes(1))).reviews is None
