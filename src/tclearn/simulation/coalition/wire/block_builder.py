"""Builds blocks from drafts and signed statements, by pure functions."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import TypeVar

from tclearn.consensus.proofs.certificate import decided_value
from tclearn.consensus.statements import (
    KINDS,
    NO_CANDIDATE,
    Externalized,
    Message,
    Proposal,
    Statement,
    Verdict,
    ViewCommit,
    claimed_quorum_set,
)
from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import TensorFileError
from tclearn.crypto.identity_cache import cache_by_identity
from tclearn.crypto.keys.envelope import Signed
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger import chain
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.block import (
    Block,
    Core,
    RecordType,
    core_hash,
    record_type_of,
)
from tclearn.ledger.format.body import Candidate, candidate_digest
from tclearn.ledger.format.candidate import EndCandidate, ModelCandidate
from tclearn.ledger.format.model import ModelFile
from tclearn.ledger.format.scalars import TEXT_SIZE_MAX
from tclearn.ledger.format.seal import (
    ProposalSeal,
    Seal,
    VerdictSeal,
    VoteSeal,
    verdict_seal,
    vote_seal,
)
from tclearn.ledger.membership import RefusedChange
from tclearn.ledger.state import ChainState

from .messages import Draft

_Entry = TypeVar("_Entry")


def absent_core(state: ChainState, timeout_us: int) -> Core:
    """The next block if no candidate arrives; its time is the deadline, equal for all."""
    return _next_core(state, RecordType.REJECTED, None, (), state.time_us + timeout_us, None)


def accepted_core(state: ChainState, candidate: Candidate, time_us: int, proposer: NodeId) -> Core:
    """The next block if this candidate is accepted."""
    return _next_core(state, record_type_of(candidate), candidate, state.voters, time_us, proposer)


@cache_by_identity(4)
def rejected_core(accepted: Core) -> Core:
    """The next block if the candidate of the block `accepted` is rejected instead."""
    return replace(accepted, type=RecordType.REJECTED)


def check_draft(
    proposal: Proposal, draft: Draft | None, sender: NodeId, state: ChainState, now_us: int
) -> Draft:
    """Rebuild a proposal's values from this chain; return the draft if it is sound.

    Raises:
        Violation: When the draft does not follow our chain or is not what was signed.
    """
    if draft is None or draft.core.proposer != sender:
        raise Violation(Code.BAD_PROPOSAL, f"a proposal with a draft by {sender}", "none")
    core = draft.core
    if core.time_us > now_us:
        raise Violation(Code.BAD_PROPOSAL, f"a time of at most {now_us} us", str(core.time_us))

    # Whatever the vote decides, the block must be one that a replica can store and append.
    value = core_hash(core)
    block = draft.block
    if not draft.reads_back:
        raise Violation(Code.BAD_PROPOSAL, "a core that reads back as it is", "another")
    try:
        chain.extend(state, block, value)
    except RefusedChange:  # it can be put to the vote, and is turned down
        rejection = rejected_core(core)
        chain.extend(state, replace(block, core=rejection), core_hash(rejection))

    # The leader has signed only digests, so the draft must lead to exactly those.
    if core.body != draft.candidate:
        raise Violation(Code.BAD_PROPOSAL, "the candidate that its core names", "another")
    if isinstance(draft.candidate, ModelCandidate):
        _check_file(draft.candidate.model, draft)
    expected_values = (candidate_digest(draft.candidate), value, core_hash(rejected_core(core)))
    if (proposal.candidate, proposal.accepted, proposal.rejected) != expected_values:
        raise Violation(Code.BAD_PROPOSAL, "the values that its draft leads to", "others")
    return draft


def refusal_of_change(state: ChainState, core: Core) -> str:
    """The reason why the next block must not take effect; empty if it may.

    Raises:
        Violation: The block breaks another rule of the chain.
    """
    try:
        chain.extend(state, Block(core, Seal()), core_hash(core))
    except RefusedChange as refusal:
        return str(refusal)[:TEXT_SIZE_MAX]
    return ""


def _check_file(model: ModelFile, draft: Draft) -> None:
    """Check that the claimed file is present: rejected candidates are audited too."""
    try:
        actual_model = draft.model_file
    except TensorFileError as error:
        raise Violation(Code.BAD_PROPOSAL, "a strict safetensors file", str(error)) from None
    if actual_model != model:
        raise Violation(Code.BAD_PROPOSAL, f"the file {model.file.hex()}", actual_model.file.hex())


def build_seal(
    statements: Iterable[Signed[Statement]],
    value: Digest,
    core: Core,
    draft: Draft | None,
    quorum_sets: Mapping[NodeId, Digest],
) -> Seal:
    """Collect the signatures that support a decided value, sorted by node.

    `statements` are those of the slot, in order of arrival. `draft` is None if no candidate
    arrived. A statement under another quorum set than its node's in `quorum_sets` is no vote.
    """
    candidate = NO_CANDIDATE if draft is None else candidate_digest(draft.candidate)
    is_accepted = draft is not None and core is draft.core

    # The slot may also hold statements on other values, which prove nothing about this one.
    proposal: ProposalSeal | None = None
    verdicts: dict[NodeId, VerdictSeal] = {}
    votes: list[VoteSeal] = []
    for signed in statements:
        node = signed.node
        statement = signed.statement
        if isinstance(statement, Verdict):
            # Of a node with two verdicts, the certificate has to show the one that led here.
            supports_value = statement.candidate == candidate and statement.accept == is_accepted
            is_relevant = statement.candidate in (candidate, NO_CANDIDATE)
            if supports_value or (is_relevant and node not in verdicts):
                verdicts[node] = verdict_seal(signed)
        elif isinstance(statement, Proposal):
            if value in (statement.accepted, statement.rejected) and proposal is None:
                proposal = ProposalSeal(statement.accepted, statement.rejected, signed.signature)
        elif (vote := vote_seal(signed)) is not None:
            quorum_set = claimed_quorum_set(statement)
            if decided_value(statement) == value and quorum_set in (None, quorum_sets[node]):
                votes.append(vote)

    attestations = () if draft is None else draft.attestations
    exhibit = None if draft is None else draft.block.seal.exhibit
    return Seal(proposal, attestations, _by_node(verdicts), _certificate(votes), exhibit)


def _certificate(votes: Sequence[VoteSeal]) -> tuple[VoteSeal, ...]:
    """One vote of each node: for SCP the strongest, for PBFT those of one view.

    Only commits of one view count together, so it is the view in which most nodes have committed.
    """
    commit_kinds = (KINDS[ViewCommit], KINDS[Message])
    final_kind = KINDS[Externalized]
    commit_counts = Counter(seal.said.numbers for seal in votes if seal.said.kind in commit_kinds)
    view = max(commit_counts, key=lambda numbers: (commit_counts[numbers], numbers), default=())

    def rank(seal: VoteSeal) -> tuple[bool, tuple[int, ...]]:
        return seal.said.kind == final_kind, seal.said.numbers

    best_votes: dict[NodeId, VoteSeal] = {}
    for seal in votes:
        is_eligible = seal.said.kind not in commit_kinds or seal.said.numbers == view
        best_vote = best_votes.get(seal.node)
        if is_eligible and (best_vote is None or rank(seal) > rank(best_vote)):
            best_votes[seal.node] = seal
    return _by_node(best_votes)


def _by_node(seals: Mapping[NodeId, _Entry]) -> tuple[_Entry, ...]:
    return tuple(seals[node] for node in sorted(seals))


def _next_core(
    state: ChainState,
    record_type: RecordType,
    candidate: Candidate | None,
    prev_voters: tuple[NodeId, ...],
    time_us: int,
    proposer: NodeId | None,
) -> Core:
    height = state.height + 1
    return Core(
        type=record_type,
        chain=state.chain_id,
        height=height,
        slot=height,
        prev=state.head,
        prev_voters=prev_voters,
        time_us=time_us,
        proposer=proposer,
        body=candidate,
    )


def make_end_candidate(state: ChainState) -> EndCandidate:
    """The candidate that ends a ledger."""
    return EndCandidate(state.height + 1, state.accepted_count, state.model.tensors)
