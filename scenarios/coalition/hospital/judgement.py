"""A hospital's own judgement of what a leader proposes: of a model, of the end, of a notice."""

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
from tclearn.ledger.format.notice import EvidenceNotice
from tclearn.ledger.hiding.collecting import holds_packets
from tclearn.ledger.standing import refusal_of
from tclearn.ledger.state import ChainState

from ..costs import CostProfile
from ..governance.notices import NoticePool, about
from ..learning.candidates import claim_of
from ..state.evidence_pool import EvidencePool
from ..state.incarnation import Incarnation
from ..sums.epochs import holds
from ..wire.effort import EXHIBIT_SIGNATURES
from ..wire.messages import Draft

COMBINED_REASON = "not-combined"
"""Reason of a verdict on a model that is not what the updates of its round make."""
END_REASON = "end"
"""Reason of a verdict on an end candidate that is not what this replica holds."""
KEYS_REASON = "keys"
"""Reason of a verdict on new keys that are not those which this hospital holds."""
PENDING_REASON = "evidence"
"""Reason of a verdict on an end while this hospital holds evidence that is not on the ledger."""
PACKETS_REASON = "packets"
"""Reason of a verdict on a collection that this hospital could not help to open."""
REFUSALS_MAX = SCORE_COUNT_MAX - 4
"""Refused updates that a verdict names, beside the scores on G and L and how usual they are."""
SUM_REASON = "sum"
"""Reason of a verdict on a model that is not its base and the mean of what was proven."""


def judge(
    slot: int,
    draft: Draft,
    mine: Incarnation,
    evidence: EvidencePool,
    notices: NoticePool,
    costs: CostProfile,
) -> tuple[int, Validated]:
    """Judge a draft.

    Returns:
        The simulated microseconds that it takes, and the judgement.
    """
    candidate, name = draft.candidate, candidate_digest(draft.candidate)
    state = mine.replica.state
    if isinstance(candidate, ModelCandidate):
        count = len(candidate.updates)
        if not mine.learner.is_sum(mine.replica.model, draft.file, draft.total, count):
            return 1, Validated(slot, name, accept=False, reason=SUM_REASON, scores=())
        refused = _refused(candidate, draft, mine)
        if refused is None:
            return 1, Validated(slot, name, accept=False, reason=COMBINED_REASON, scores=())
        found = mine.learner.validate(draft.file, claim_of(candidate))
        scores = tuple(sorted({**found.scores, **refused}.items()))
        answer = Validated(slot, name, found.accept, found.reason.value, scores)
        return costs.validate_us(mine.learner.validate_count), answer
    if isinstance(candidate, CollectionCandidate):
        keys = mine.masks
        sound = keys is None or holds_packets(candidate, draft.pledges, keys, slot)
        reason = REASON_SOUND if sound else PACKETS_REASON
        return 1, Validated(slot, name, accept=sound, reason=reason, scores=())
    if isinstance(candidate, EpochCandidate):
        sound = holds(mine, candidate)
        reason = REASON_SOUND if sound else KEYS_REASON
        return 1, Validated(slot, name, accept=sound, reason=reason, scores=())
    if isinstance(candidate, EndCandidate):
        if _is_pending(evidence, state):
            return 1, Validated(slot, name, accept=False, reason=PENDING_REASON, scores=())
        return 1, judge_end(slot, name, candidate, state)
    if about(candidate) is not None:
        return costs.verify_us + 1, notices.judge(slot, name, draft.core, state)
    signature_count = EXHIBIT_SIGNATURES if isinstance(candidate, EvidenceNotice) else 0
    return costs.verify_us * signature_count + 1, evidence.judge(slot, name, draft, state)


def _is_pending(evidence: EvidencePool, state: ChainState) -> bool:
    """Whether this hospital holds evidence that somebody else than the culprit may still bring."""
    motion = evidence.next_motion(state)
    if motion is None or not isinstance(motion[0], EvidenceNotice):
        return False
    return not state.members.nodes.keys() - state.excluded <= set(motion[0].culprits)


def _refused(
    candidate: ModelCandidate, draft: Draft, mine: Incarnation
) -> Mapping[str, int] | None:
    """Combine the updates of a round again, and name whose are refused.

    Returns:
        A score for each author whose update this hospital refuses, too; None where the candidate
        is not what the updates make.
    """
    learner = mine.learner
    if not learner.combines:
        return {}
    updates = [
        Update(
            each.entry.author,
            delta_from_bytes(learner.model, each.delta),
            each.entry.sample_count,
        )
        for each in draft.handed_in
    ]
    if not updates:
        return None
    made, fates = learner.admitted(mine.replica.model, updates)
    entries = [each.entry for each in draft.handed_in]
    admitted = [
        entry for entry, fate in zip(entries, fates, strict=True) if fate is UpdateStatus.ADMITTED
    ]
    if made is None or made.file != draft.file or tuple(admitted) != candidate.updates:
        return None
    left_out = [entry for entry in entries if entry not in admitted]
    return {refusal_of(entry.author): 1 for entry in left_out[:REFUSALS_MAX]}


def judge_end(slot: int, name: Digest, candidate: EndCandidate, state: ChainState) -> Validated:
    """Judge an end candidate by what this replica holds."""
    sound = EndCandidate(slot, state.accepted_count, state.model.tensors) == candidate
    return Validated(slot, name, sound, REASON_SOUND if sound else END_REASON, ())
