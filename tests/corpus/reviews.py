"""Peer reviews that the rules of the chain refuse (level L1)."""

from collections.abc import Mapping
from dataclasses import replace

from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.block import Block, RecordType
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.notice import QualityNotice
from tclearn.ledger.format.review import ReviewRule
from tclearn.ledger.state import ChainState
from tests.support.forge import Forge, model_bytes

from .attacks import Attack
from .hidden import Step, attack, recorded

RULE = ReviewRule(2, 1, {NodeId("h1"): (NodeId("h2"),)})
"""Two review; h1 and h2 have an interest in each other's data."""


def reviewing(rule: ReviewRule = RULE) -> Forge:
    """A coalition of four that reviews its data."""
    made = Forge(round_count=9)
    body = made.founding.body
    assert isinstance(body, Genesis)
    made.founded = replace(made.founding, body=replace(body, review=rule))
    return made


def review(state: ChainState, owner: str, *scores: int) -> QualityNotice:
    """A notice with the scores of those who were drawn, in order."""
    assert state.reviews is not None
    drawn = state.reviews.reviewers_of(NodeId(owner), state.members.nodes)
    return QualityNotice(NodeId(owner), sha256(b"data"), tuple(zip(drawn, scores, strict=False)))


def passes(owner: str, *scores: int) -> Step:
    """A block of data that is recorded as good."""
    return lambda forge, state: recorded(
        forge, state, RecordType.QUALITY, review(state, owner, *scores)
    )


def fails(owner: str, *scores: int) -> Step:
    """A block of data that is turned down."""

    def step(forge: Forge, state: ChainState) -> Block:
        core = forge.core(state, RecordType.REJECTED, review(state, owner, *scores))
        return forge.seal(core, accepting=())

    return step


def learned(author: str) -> Step:
    """A model with an update of somebody."""
    return lambda forge, state: recorded(
        forge, state, RecordType.ACCEPTED, forge.model(state, model_bytes(1), NodeId(author))
    )


def _by_a_friend(forge: Forge, state: ChainState) -> Block:
    notice = QualityNotice(NodeId("h1"), sha256(b"data"), ((NodeId("h2"), 900_000),))
    return recorded(forge, state, RecordType.QUALITY, notice)


GOOD, POOR = (900_000, 900_000), (100_000, 100_000)
REVIEWS: Mapping[str, tuple[Attack, str]] = {
    f"review_{name}": (attack(reviewing(), *steps), finding)
    for name, steps, finding in (
        ("and_sound", (passes("h1", *GOOD), fails("h2", *POOR), learned("h1")), ""),
        ("by_a_friend", (_by_a_friend,), "BAD_REVIEW h1 1"),
        ("below_the_bar", (passes("h1", *GOOD), passes("h2", *POOR)), "BAD_REVIEW h1 2"),
        (
            "failed_and_learned_from",
            (passes("h1", *GOOD), fails("h2", *POOR), learned("h2")),
            "BAD_AUTHOR h1 3",
        ),
    )
}
"""An attack and its exact findings: code, node, height."""
