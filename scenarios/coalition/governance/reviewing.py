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
from ..state.proposing import AHEAD, Motion
from ..wire.messages import NoticeMessage, ReviewRequest


class Reviewing:
    """What one hospital does for the review of data."""

    def __init__(self, node: NodeId, peers: tuple[str, ...], mine: Incarnation) -> None:
        self._node = node
        self._peers = peers
        self._mine = mine
        self._turn = 0

    def ask(self, state: ChainState) -> Effects:
        """Show what this hospital learns from, if a block of it is due."""
        reviews, nodes = state.reviews, state.members.nodes
        ends = state.round_count >= state.genesis.round_count
        if reviews is None or self._node not in nodes or ends or self._turn > state.height:
            return ()
        due = sorted(nodes.keys() - reviews.done)
        if self._node not in due:
            return ()
        self._turn = state.height + AHEAD + due.index(self._node)  # one block in a slot
        drawn = reviews.reviewers_of(self._node, nodes)
        asked = tuple(each for each in self._peers if hospital_of(each) in drawn)
        shown = ReviewRequest(self._turn, self._node, *self._mine.learner.block(state.height + 1))
        return (Post(asked, shown),)

    def review(
        self, sender: str, message: ReviewRequest, state: ChainState
    ) -> NoticeMessage | None:
        """Measure what another hospital shows of its own data, and sign a score: once in a slot."""
        reviews, nodes, owner = state.reviews, state.members.nodes, message.owner
        if reviews is None or hospital_of(sender) != owner:
            return None
        if self._node not in reviews.reviewers_of(owner, nodes):
            return None
        score = self._mine.learner.quality(message.images, owner, message.turn)
        notice = QualityNotice(owner, message.data, ((self._node, score),))
        seal = self._mine.signer.sign_notice(message.turn, notice)
        return None if seal is None else NoticeMessage(message.turn, notice, seal)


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
