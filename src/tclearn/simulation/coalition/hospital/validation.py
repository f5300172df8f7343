"""A hospital's verdict on a proposal: a model, a collection, keys, a notice or the end."""

from collections.abc import Mapping

from tclearn.consensus.messages import Validated
from tclearn.consensus.statements import REASON_SOUND, SCORE_COUNT_MAX
from tclearn.crypto.digest import Digest
from tclearn.fl.admission import UpdateStatus
from tclearn.fl.update import Update, delta_from_bytes
from tclearn.ledger.format.body import candidate_digest
from tclearn.ledger.format.candidate import EndCandidate, ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.epoch import EpochCandidate
from tclearn.ledger.format.norm import direction_digest
from tclearn.ledger.format.notice import EvidenceNotice
from tclearn.ledger.format.recall import RECALL_PENDING
from tclearn.ledger.reputation import refusal_score_name
from tclearn.ledger.secure_aggregation.masking import holds_packets
from tclearn.ledger.state import ChainState

from ..aggregation.epochs import matches_own_keys
from ..governance.notices import NoticePool, notice_topic
from ..learning.candidates import admit_updates, claim_of
from ..learning.judge import stated_scores
from ..learning.triggers import refuse_backdoor
from ..state.evidence_pool import EvidencePool
from ..state.slot import Slot
from ..wire.messages import EXHIBIT_SIGNATURES, Draft

COMBINED_REASON = "not-combined"
"""Reason of a verdict on a model that is not the aggregate of its round's updates."""
DIRECTION_REASON = "direction"
"""Reason of a verdict on a collection whose direction is not that of the gradient on G."""
END_REASON = "end"
"""Reason of a verdict on an end candidate that differs from this replica."""
KEYS_REASON = "keys"
"""Reason of a verdict on new keys that are not those which this hospital holds."""
PENDING_REASON = "evidence"
"""Reason of a verdict on an end while this hospital holds evidence that is not on the ledger."""
PACKETS_REASON = "packets"
"""Reason of a verdict on a collection that this hospital could not help to unmask."""
REFUSALS_MAX = SCORE_COUNT_MAX - 6
"""The limit on refused updates that a verdict names, in addition to its scores."""
SUM_REASON = "sum"
"""Reason of a verdict on a model that is not its base plus the mean of the proven updates."""


def judge(slot: Slot, draft: Draft, notices: NoticePool) -> tuple[int, Validated]:
    """Validate a draft; return the simulated microseconds that it takes, and the verdict."""
    candidate, name = draft.candidate, candidate_digest(draft.candidate)
    number, state, mine = slot.number, slot.state, slot.mine
    match candidate:
        case ModelCandidate():
            return _judge_model(slot, name, candidate, draft)
        case CollectionCandidate():
            if candidate.direction != direction_digest(slot.rules.direction):
                return 1, Validated(number, name, accept=False, reason=DIRECTION_REASON, scores=())
            keys = mine.masks
            sound = keys is None or holds_packets(candidate, draft.pledges, keys, number)
            return 1, Validated(number, name, sound, REASON_SOUND if sound else PACKETS_REASON, ())
        case EpochCandidate():
            sound = matches_own_keys(mine, candidate)
            return 1, Validated(number, name, sound, REASON_SOUND if sound else KEYS_REASON, ())
        case EndCandidate() if _is_pending(mine.evidence, state):
            return 1, Validated(number, name, accept=False, reason=PENDING_REASON, scores=())
        case EndCandidate() if notices.recalls is not None and notices.recalls.delays_end:
            return 1, Validated(number, name, accept=False, reason=RECALL_PENDING, scores=())
        case EndCandidate():
            return 1, judge_end(number, name, candidate, state)
        case notice if notice_topic(notice) is not None:
            return slot.costs.verify_us + 1, notices.judge(number, name, draft.core, state)
        case notice:
            count = EXHIBIT_SIGNATURES if isinstance(notice, EvidenceNotice) else 0
            return slot.costs.verify_us * count + 1, mine.evidence.judge(number, name, draft, state)


def _judge_model(
    slot: Slot, name: Digest, candidate: ModelCandidate, draft: Draft
) -> tuple[int, Validated]:
    """Check that a model is the aggregate of its updates, then validate it on G and L."""
    count, bound_step, retry = len(candidate.updates), slot.state.bound_step, not slot.state.is_new
    expected = slot.plan.proven_sum(slot.model, draft.total, count, bound_step, retry=retry)
    if expected not in (None, draft.file):
        return 1, Validated(slot.number, name, accept=False, reason=SUM_REASON, scores=())
    refused = _recheck_admission(slot, candidate, draft)
    if refused is None:
        return 1, Validated(slot.number, name, accept=False, reason=COMBINED_REASON, scores=())
    result = slot.mine.validator.validate(draft.file, claim_of(candidate))
    result = refuse_backdoor(result, slot.plan, draft.file, slot.state.triggers)
    scores = tuple(sorted({**stated_scores(result), **refused}.items()))
    answer = Validated(slot.number, name, result.accept, result.reason.value, scores)
    return slot.costs.validate_us(slot.mine.data.validate_count), answer


def _is_pending(evidence: EvidencePool, state: ChainState) -> bool:
    """Whether this hospital holds evidence that a leader other than the culprit may propose."""
    motion = evidence.next_motion(state)
    if motion is None or not isinstance(motion[0], EvidenceNotice):
        return False
    return not state.members.nodes.keys() - state.excluded <= set(motion[0].culprits)


def _recheck_admission(
    slot: Slot, candidate: ModelCandidate, draft: Draft
) -> Mapping[str, int] | None:
    """Aggregate the updates of a round again, and name the authors of the refused ones.

    The result has a score for each author whose update this hospital refuses too. It is None if the
    candidate is not the aggregate.
    """
    if slot.plan.combination is None:
        return {}
    updates = [
        Update(
            each.entry.author,
            delta_from_bytes(slot.plan.model, each.delta),
            each.entry.sample_count,
        )
        for each in draft.submitted
    ]
    if not updates:
        return None
    aggregate, statuses = admit_updates(slot.plan, slot.model, updates, slot.state)
    entries = [each.entry for each in draft.submitted]
    admitted = [
        entry
        for entry, status in zip(entries, statuses, strict=True)
        if status is UpdateStatus.ADMITTED
    ]
    if aggregate is None or aggregate.file != draft.file or tuple(admitted) != candidate.updates:
        return None
    left_out = [entry for entry in entries if entry not in admitted]
    return {refusal_score_name(entry.author): 1 for entry in left_out[:REFUSALS_MAX]}


def judge_end(slot: int, name: Digest, candidate: EndCandidate, state: ChainState) -> Validated:
    """Compare an end candidate with this replica."""
    sound = EndCandidate(slot, state.accepted_count, state.model.tensors) == candidate
    return Validated(slot, name, sound, REASON_SOUND if sound else END_REASON, ())
