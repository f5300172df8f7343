"""What it takes a hospital to check a message, in simulated time."""

from tclearn.ledger.authority import signature_count
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.block import decode_block
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.notice import EvidenceNotice
from tclearn.ledger.hiding.key_exchange import KeyMessage
from tclearn.ledger.hiding.messages import AnswerMessage
from tclearn.ledger.state import ChainState

from ...runtime.payload import NO_COST, Cost, Message, Work
from ..costs import CostProfile
from .messages import (
    BLOCKS_MAX,
    CosignatureMessage,
    HeadMessage,
    MissedAnswer,
    NoticeMessage,
    StatementMessage,
    UpdateMessage,
)
from .sum_messages import PartialMessage, SumRequest

EXHIBIT_SIGNATURES = 2
"""Signatures in a file of evidence: those of two statements, as a rule."""


def effort_of(message: Message, state: ChainState, costs: CostProfile) -> Cost:
    """What checking a message takes: signatures, and proofs.

    Args:
        message: What arrived.
        state: Our chain: blocks that it has are not checked again.
        costs: How long each takes.
    """
    signatures, proofs = _checks(message, state.height)
    if not signatures:
        return NO_COST
    effort = {Work.VERIFY: signatures * costs.verify_us}
    rule = state.genesis.norm
    return (
        effort | {Work.CHECK: proofs * costs.check_us(rule.length)} if rule and proofs else effort
    )


def _checks(message: Message, height: int) -> tuple[int, int]:
    """How many signatures and how many proofs are to be checked."""
    match message:
        case UpdateMessage(proof=proof, payload_signature=signature):
            return 2 if signature else 1, 1 if proof else 0
        case SumRequest(terms=terms):
            return 1 + len(terms), 0
        case StatementMessage(draft=draft, supporting=supporting):
            shown, proofs = (0, 0) if draft is None else (len(draft.handed_in), len(draft.proofs))
            return 1 + len(supporting) + shown, proofs
        case MissedAnswer(blocks=blocks, statements=statements):
            parts = [_checks(each, height) for each in statements]
            parts += [_checks_of_block(payload, height) for payload, _ in blocks[:BLOCKS_MAX]]
            return sum(part[0] for part in parts), sum(part[1] for part in parts)
        case (
            HeadMessage()
            | KeyMessage()
            | CosignatureMessage()
            | AnswerMessage()
            | NoticeMessage()
            | PartialMessage()
        ):
            return 1, 0
        case _:
            return 0, 0


def _checks_of_block(payload: bytes, height: int) -> tuple[int, int]:
    try:
        block, _ = decode_block(payload)
    except Violation:
        return 0, 0  # refused unseen
    if block.core.height <= height:
        return 0, 0
    match block.core.body:
        case ModelCandidate(collection=bytes()):
            return signature_count(block), 0
        case ModelCandidate(updates=updates) | CollectionCandidate(updates=updates):
            return signature_count(block), sum(each.proof is not None for each in updates)
        case EvidenceNotice():
            return signature_count(block) + EXHIBIT_SIGNATURES, 0
        case _:
            return signature_count(block), 0
