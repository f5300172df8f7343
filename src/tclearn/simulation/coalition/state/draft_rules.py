"""The rules that a proposed block (draft) must follow, apart from its signatures and files.

These are the rules of the ledger, and some that follow from the scenario. A leader also applies
them to each update and request that it receives, so that no other hospital can make its draft
invalid.
"""

from dataclasses import replace
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.ledger import chain
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.block import core_hash, record_type_of
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.notice import (
    NO_SUBJECT,
    Action,
    MembershipNotice,
    QualityNotice,
    membership_subject,
)
from tclearn.ledger.format.record import PAYLOAD_SIZE_MAX
from tclearn.ledger.format.scalars import TEXT_SIZE_MAX
from tclearn.ledger.membership import RefusedChange, names
from tclearn.ledger.state import ChainState

from ..learning.combination.sum_sizes import count_encrypted_min
from ..learning.participation import find_invited
from ..wire.block_builder import rejected_core
from ..wire.drafts import Draft
from .leadership import NEEDED_LEADER, leaves_too_few_leaders

MEMBERSHIP_SIZE_MAX: Final = PAYLOAD_SIZE_MAX // 4
"""The most bytes in a membership block, which leaves room for the signatures of its vote."""


def check_rules(scenario: Scenario, state: ChainState, draft: Draft) -> str:
    """Check that a draft may be put to the vote after a chain.

    Returns:
        Why its candidate must not take effect, and can only be rejected; empty if it may.

    Raises:
        Violation: Not even its rejection could be recorded, or it must not come to a vote.
    """
    candidate = draft.candidate
    if draft.core.body != candidate:
        raise Violation(Code.BAD_PROPOSAL, "the candidate that its core names", "another")
    if draft.core.type is not record_type_of(candidate):
        raise Violation(Code.BAD_TYPE, "the block that accepts its candidate", draft.core.type)
    if not draft.reads_back:
        raise Violation(Code.BAD_PROPOSAL, "a core that reads back as it is", "another")
    refusal = _check_chain(state, draft)

    if isinstance(candidate, ModelCandidate | CollectionCandidate):
        check_round(scenario, state, candidate)
    elif isinstance(candidate, MembershipNotice):
        _check_subject(candidate)
        _check_size(draft)
    elif isinstance(candidate, QualityNotice):
        _check_scores(candidate, state)
    return refusal


def check_round(
    scenario: Scenario, state: ChainState, candidate: ModelCandidate | CollectionCandidate
) -> None:
    """Check the rules of a round that only the scenario states. An audit repeats this at L4.

    Raises:
        Violation: The candidate must not come to a vote.
    """
    _check_authors(scenario, state, candidate)
    if isinstance(candidate, ModelCandidate):
        _check_model(scenario, candidate)


def _check_chain(state: ChainState, draft: Draft) -> str:
    """Check that the chain takes the block; return why it must be rejected, if it must."""
    try:
        after = chain.extend(state, draft.block, core_hash(draft.core))
    except RefusedChange as refusal:
        rejected = rejected_core(draft.core)
        after = chain.extend(state, replace(draft.block, core=rejected), core_hash(rejected))
        # A failed review suspends its owner by being rejected, so no verdict could prevent that.
        if leaves_too_few_leaders(state, after):
            raise Violation(Code.BAD_REVIEW, "an owner that can be spared", NEEDED_LEADER) from None
        return str(refusal)[:TEXT_SIZE_MAX]
    if leaves_too_few_leaders(state, after):
        return NEEDED_LEADER
    return ""


def _check_authors(
    scenario: Scenario, state: ChainState, candidate: ModelCandidate | CollectionCandidate
) -> None:
    """Check that only invited updates are listed; the chain does not know who was drawn."""
    if isinstance(candidate, ModelCandidate) and candidate.collection is not None:
        return  # the chain demands the authors of the collection
    authors = {entry.author for entry in candidate.entries}
    if uninvited := authors.difference(find_invited(scenario, state, state.height + 1)):
        raise Violation(Code.BAD_AUTHOR, "authors whose turn it is", names(uninvited))


def _check_model(scenario: Scenario, candidate: ModelCandidate) -> None:
    # The chain counts the absent authors of a model by the scheme that it states.
    if candidate.scheme != scenario.training.scheme:
        raise Violation(Code.BAD_PROPOSAL, f"the scheme {scenario.training.scheme}", "another")
    # No rule would be repeated, yet the verdicts would confirm the list's refusals and invitation.
    if candidate.submitted and not scenario.shows_updates:
        raise Violation(Code.BAD_SUBMITTED, "no list of updates without a rule for them", "one")
    # A leader needs no decryption to open the sum of its own and its allies' updates. It could
    # use that to lose a decrypted sum unnoticed, and subtract it from the next one.
    if scenario.encrypts_updates:
        needed = count_encrypted_min(scenario)
        if len(candidate.updates) < needed:
            expected = f"a sum of {needed} updates or more"
            raise Violation(Code.BAD_AUTHOR, expected, str(len(candidate.updates)))


def _check_subject(notice: MembershipNotice) -> None:
    """Check that the author's signature covers the keys and quorum sets of a request.

    It covers only their digest. A leader could otherwise alter them, and so have the request
    rejected and closed.
    """
    brought = membership_subject(notice.member, notice.quorum_sets)
    # The subject of a withdrawal is the digest of the remaining data.
    expected = NO_SUBJECT if notice.action is Action.WITHDRAW else notice.subject
    if brought != expected:
        raise Violation(Code.BAD_MEMBERSHIP, "the keys and quorum sets that were signed", "others")


def _check_size(draft: Draft) -> None:
    """Limit a membership request's size, since the chain skips a rejected one's quorum sets."""
    if len(draft.payload) > MEMBERSHIP_SIZE_MAX:
        expected = f"a request of at most {MEMBERSHIP_SIZE_MAX} bytes"
        raise Violation(Code.BAD_LENGTH, expected, str(len(draft.payload)))


def _check_scores(review: QualityNotice, state: ChainState) -> None:
    """Refuse a vote on a review with too few scores, since a rejection suspends its owner."""
    if state.reviews is None:
        raise Violation(Code.BAD_REVIEW, "no review without a rule for reviews", "one")
    if not state.reviews.is_conclusive(review, state.members.nodes):
        raise Violation(Code.BAD_REVIEW, "enough scores to decide the review", "fewer")
