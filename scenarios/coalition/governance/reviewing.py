"""Peer review of data: an owner shows a block to those who are drawn, and they sign a score.

The owner sends the images that it learns from now. Each reviewer measures some of them by chance
and sends its signed score to everybody; the leader of the slot for which they are signed puts all
of them to the vote as one notice (`notices`). Who reviews and what follows: `ledger.reviewing`.
"""

from collections.abc import Sequence
from dataclasses import replace

from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.notice import QualityNotice
from tclearn.ledger.format.seal import NodeSeal
from tclearn.ledger.state import ChainState

from ...runtime.payload import Effects, Post
from ...scenario.faults import hospital_of
from ..state.incarnation import Incarnation
from ..wire.handlers import Handler, handles
from ..wire.messages import AHEAD, Motion, NoticeMessage, ReviewRequest


class Reviewing:
    """What one hospital does for the review of data."""

    def __init__(self, mine: Incarnation, keep: Handler) -> None:
        """Take `keep`, the handler of notices, for this hospital's own reviews."""
        self._node = mine.node
        self._mine = mine
        self._keep = keep
        self._turn = 0

    def ask(self) -> Effects:
        """Show what this hospital learns from, if a block of it is due."""
        state = self._mine.replica.state
        reviews, nodes = state.reviews, state.members.nodes
        ends = state.round_count >= state.genesis.round_count
        if reviews is None or self._node not in nodes or ends or self._turn > state.height:
            return ()
        due = sorted(nodes.keys() - reviews.done)
        if self._node not in due:
            return ()
        self._turn = state.height + AHEAD + due.index(self._node)  # one block in a slot
        drawn = reviews.reviewers_of(self._node, nodes)
        asked = self._mine.config.instances_of(*drawn)
        shown = ReviewRequest(self._turn, self._node, *self._mine.learner.block(state.height + 1))
        return (Post(asked, shown),)

    @handles(ReviewRequest)
    def _review(self, sender: str, request: ReviewRequest) -> Effects:
        """Score the images of another hospital, and broadcast the signed score: once per slot."""
        mine, state, owner = self._mine, self._mine.replica.state, request.owner
        if state.reviews is None or hospital_of(sender) != owner:
            return ()
        if self._node not in state.reviews.reviewers_of(owner, state.members.nodes):
            return ()
        score = mine.learner.quality(request.images, owner, request.turn)
        notice = QualityNotice(owner, request.data, ((self._node, score),))
        seal = mine.signer.sign_notice(request.turn, notice)
        if seal is None:
            return ()
        review = NoticeMessage(request.turn, notice, seal)
        self._keep(mine.config.instance, review)
        return (Post(mine.config.peers, review, mine.signing),)


def reviewed(said: Sequence[NoticeMessage], state: ChainState) -> Motion | None:
    """All reviews of one block of data as one notice; None where none is due."""
    reviews = state.reviews
    if reviews is None:
        return None
    scores: dict[NodeId, tuple[int, NodeSeal]] = {}
    first: QualityNotice | None = None
    for each in said:
        notice = each.notice
        if not isinstance(notice, QualityNotice) or notice.owner in reviews.done:
            continue
        first = first or notice
        drawn = reviews.reviewers_of(notice.owner, state.members.nodes)
        ((node, score),) = notice.reviews  # by one, whose signature was checked
        if node in drawn and (notice.owner, notice.data) == (first.owner, first.data):
            scores[node] = score, each.seal
    if first is None or not scores:
        return None
    found = sorted(scores.items())
    said_of_it = tuple((node, score) for node, (score, _) in found)
    return replace(first, reviews=said_of_it), b"", tuple(seal for _, (_, seal) in found)
