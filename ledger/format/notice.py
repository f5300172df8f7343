"""*Notices*: governance records such as evidence, membership changes, reviews and rollbacks.

A notice is voted on like a model, and has its own block type. A membership notice takes effect in
the next slot (`ledger.membership`).
"""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Annotated

from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.keys.identity import NodeId

from .genesis import MEMBER, QUORUM_SETS, Member
from .recall import RECALL_EVIDENCE, RecallEvidence

MILLION = 1_000_000
"""Ratings and scores are millionths."""
Share = Annotated[int, range(MILLION + 1)]
"""A fraction in millionths, from 0 to 1,000,000."""


class Misconduct(StrEnum):
    """The kinds of misconduct that evidence proves."""

    EQUIVOCATION = "equivocation"
    """One node signed two statements that a correct node never both signs."""
    FORK = "fork"
    """Two certificates for one slot: nodes that signed both are convicted."""
    NORM = "norm"
    """An update was signed together with an invalid norm proof."""
    OPENING = "opening"
    """A masked update is not the one whose norm was proven."""
    CLAIM = "claim"
    """In the dispute over a masked sum, a member signed a false checksum of a mask that it shares
    with another. An accomplice does that to cover for an author whose masked update is wrong."""
    ROWS = "rows"
    """A signed update claims more training rows than its author has committed to."""
    SUM = "sum"
    """A leader signed a sum that is not that of the masked updates."""
    SHARES = "shares"
    """An author's secret shares do not rebuild the mask seed that it committed to."""
    UPDATES = "updates"
    """Two updates were signed for one slot."""
    VERDICT = "verdict"
    """A verdict was signed that contradicts its own scores."""


class Action(StrEnum):
    """A change to a member."""

    JOIN = "join"
    """The node becomes a member."""
    LEAVE = "leave"
    """The node stops being a member."""
    ROTATE = "rotate"
    """The member changes its voting key, and signs the request with the old key."""
    REPLACE = "replace"
    """The member replaces a lost voting key, and signs the request with the new key."""
    TRUST = "trust"
    """The member changes its quorum set."""
    QUARANTINE = "quarantine"
    """The member may neither lead nor contribute updates."""
    RETURN = "return"
    """The member leads and contributes again, after a quarantine."""
    WITHDRAW = "withdraw"
    """Patients withdraw their consent, so the member trains on fewer records."""


@dataclass(frozen=True, slots=True)
class EvidenceNotice:
    """Proof of misconduct was found; the evidence itself is stored off-chain (`Seal.exhibit`)."""

    misconduct: Misconduct
    """The proven misconduct."""
    culprits: tuple[NodeId, ...]
    """The culprits, sorted."""
    subject: Digest
    """The digest that identifies the evidence: `ledger.evidence.verify.evidence_subject`."""


@dataclass(frozen=True, slots=True)
class MembershipNotice:
    """A change to a member: to its status, keys, quorum set or data."""

    action: Action
    """The requested change of membership."""
    node: NodeId
    """The member that the change affects."""
    subject: Digest
    """The digest of the new keys and quorum sets (`membership_subject`); after a withdrawal, the
    digest of the remaining data."""
    reason: str
    """The reason, as free text."""
    member: Annotated[Member, MEMBER] | None = None
    """The new keys of a member that joins or changes its voting key."""
    quorum_sets: Annotated[Mapping[NodeId, QuorumSet], QUORUM_SETS] | None = None
    """The quorum set of each member afterwards; None if the rule of the genesis defines them."""
    remaining: int | None = None
    """The number of records that the member may train on: all records of a joining member, or those
    that remain after a withdrawal."""


@dataclass(frozen=True, slots=True)
class OpinionNotice:
    """An expert's opinion of a model (Macq 2021)."""

    expert: NodeId
    """The hospital that gives the opinion."""
    model: Digest
    """Tensor digest of the model."""
    rating: Share
    """The expert's rating, in millionths."""
    text: Digest
    """SHA-256 of the written opinion."""


@dataclass(frozen=True, slots=True)
class QualityNotice:
    """A peer review of a block of data (Macq 2021)."""

    owner: NodeId
    """The owner of the data."""
    data: Digest
    """Digest of the samples, as committed in the genesis."""
    reviews: tuple[tuple[NodeId, Share], ...]
    """Reviewers with their scores from 0 to a million, sorted by reviewer."""


@dataclass(frozen=True, slots=True)
class RollBackNotice:
    """An earlier accepted model becomes current again; later ones are withdrawn."""

    author: NodeId
    """The requesting hospital."""
    height: int
    """Height of the block with the model to restore; 0 for the initial model."""
    model: Digest
    """The tensor digest of the model to restore."""
    reason: str
    """The reason, as free text."""
    recall: Annotated[RecallEvidence, RECALL_EVIDENCE] | None = None
    """The requester's evidence, if the rollback recalls a model that was found to be harmful."""


Notice = EvidenceNotice | MembershipNotice | OpinionNotice | QualityNotice | RollBackNotice


NO_SUBJECT = Digest(bytes(32))
"""The subject of a notice that only names a member."""
SIGNED_WITH_NEW_KEY = frozenset({Action.JOIN, Action.REPLACE})
"""The actions whose requester has no key that the members know, and so signs with its new one."""


def membership_subject(
    member: Member | None, quorum_sets: Mapping[NodeId, QuorumSet] | None
) -> Digest:
    """The digest of the keys and quorum sets that a notice brings, which its author signs.

    Zeros if it brings none.
    """
    if member is None and quorum_sets is None:
        return NO_SUBJECT
    keys = None if member is None else MEMBER.write(member)
    trusted = None if quorum_sets is None else QUORUM_SETS.write(quorum_sets)
    return digest("tclearn/membership-subject/v1", [keys, trusted])


def membership(
    action: Action,
    node: NodeId,
    reason: str,
    member: Member | None = None,
    quorum_sets: Mapping[NodeId, QuorumSet] | None = None,
) -> MembershipNotice:
    """Build a membership notice, whose subject is derived from `member` and `quorum_sets`."""
    subject = membership_subject(member, quorum_sets)
    return MembershipNotice(action, node, subject, reason, member, quorum_sets)


def summary(notice: Notice) -> str:
    """The member and the content of a notice, in a few words."""
    match notice:
        case EvidenceNotice(misconduct=misconduct, culprits=culprits):
            return f"{misconduct} by {', '.join(culprits) or 'nobody'}"
        case MembershipNotice(action=action, node=node):
            return f"{action} of {node}"
        case OpinionNotice(expert=expert):
            return f"opinion of {expert}"
        case QualityNotice(owner=owner):
            return f"data of {owner}"
        case RollBackNotice(height=height, recall=RecallEvidence(ground=ground)):
            return f"{ground}: back to {height}"
        case RollBackNotice(height=height, author=author):
            return f"back to {height}, says {author}"
