"""The reviews that a leader puts to the vote."""

from types import SimpleNamespace

import pytest

from tclearn.ledger.format.notice import QualityNotice
from tclearn.ledger.format.review import ReviewRule
from tclearn.ledger.format.seal import NodeSeal
from tclearn.ledger.reviewing import Reviews
from tclearn.simulation.coalition.governance.reviewing import merge_reviews
from tclearn.simulation.coalition.wire.messages import NoticeMessage

pytestmark = pytest.mark.slow


def review_by_a(owner):
    notice = QualityNotice(owner, bytes(32), (("a", 1_000_000),))
    return NoticeMessage(5, notice, NodeSeal("a", b"signature"))


def test_the_review_of_a_hospital_that_has_left_is_passed_over():
    reviews = Reviews(ReviewRule(2, 1, {}), lot=bytes(32))
    state = SimpleNamespace(reviews=reviews, members=SimpleNamespace(nodes={"a", "b"}))
    assert merge_reviews([review_by_a("gone")], state) is None
    notice, *_ = merge_reviews([review_by_a("gone"), review_by_a("b")], state)
    assert notice.owner == "b"
