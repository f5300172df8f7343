"""The topic of a request, by which its repetitions and its decision are recognised."""

from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.data_commitments import UNLEARNING, unlearning_target
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.notice import (
    Action,
    MembershipNotice,
    Notice,
    OpinionNotice,
    QualityNotice,
    RollBackNotice,
)
from tclearn.ledger.models import check_known_model
from tclearn.ledger.state import ChainState

About = tuple[str, NodeId]
"""The kind of a notice, and its author."""


def notice_topic(notice: Notice) -> About | None:
    """The kind and author of a notice; None for quarantines and evidence."""
    match notice:
        case MembershipNotice(action=action, node=node) if action is not Action.QUARANTINE:
            return action.value, node
        case OpinionNotice(expert=expert):
            return "opinion", expert
        case RollBackNotice(author=author, reason=reason) if reason == UNLEARNING:
            return "unlearn", author
        case RollBackNotice(author=author, recall=recall):
            return "roll-back" if recall is None else "recall", author
        case QualityNotice(owner=owner):
            return "quality", owner
        case _:
            return None


def is_overtaken(notice: Notice, state: ChainState) -> bool:
    """Whether a notice is obsolete, because a rollback has since removed its model."""
    if isinstance(notice, RollBackNotice) and notice.reason == UNLEARNING:
        return unlearning_target(state.holdings, notice) is None
    if isinstance(notice, OpinionNotice | RollBackNotice):
        try:
            check_known_model(state.models, notice)
        except Violation:
            return True
    return False
