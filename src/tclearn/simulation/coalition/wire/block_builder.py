"""Builds blocks from drafts and signed statements, by pure functions.

For each slot there are three possible blocks: the candidate is accepted, it is rejected, or it is
*absent* and the block is empty. Once consensus has decided one of them, `add_vote` attaches the
signatures that prove it. In a vote's seal, `said` is the kind of the signed statement with its
ballot or view numbers.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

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
from tclearn.crypto.identity_cache import cache_by_identity
from tclearn.crypto.keys.envelope import Signed
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.block import Block, Core, RecordType, core_hash, record_type_of
from tclearn.ledger.format.body import Candidate, candidate_digest
from tclearn.ledger.format.candidate import EndCandidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.seal import VerdictSeal, VoteSeal, decides, verdict_seal, vote_seal
from tclearn.ledger.seal_verification import SealContext
from tclearn.ledger.state import ChainState

from .drafts import Draft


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


def proposal_of(draft: Draft) -> Proposal:
    """The statement by which a leader proposes a draft."""
    values = core_hash(draft.core), core_hash(rejected_core(draft.core))
    return Proposal(draft.core.slot, candidate_digest(draft.candidate), *values)


def add_vote(
    block: Block, value: Digest, statements: Iterable[Signed[Statement]], context: SealContext
) -> Block:
    """Add to a decided block the verdicts and votes that support its value, sorted by node.

    `statements` are those of the slot, in order of arrival.
    """
    body = block.core.body
    candidate = NO_CANDIDATE if isinstance(body, Genesis | None) else candidate_digest(body)
    is_accepted = block.core.type is not RecordType.REJECTED

    # The slot may also hold statements on other values, which prove nothing about this one.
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
        elif decided_value(statement) == value and (vote := vote_seal(signed)) is not None:
            # A vote of another protocol, or under another quorum set, would spoil the certificate.
            has_quorum_set = claimed_quorum_set(statement) in (None, context.members.digests[node])
            if has_quorum_set and decides(vote, context.genesis.protocol):
                votes.append(vote)

    seal = replace(block.seal, verdicts=_by_node(verdicts), votes=_certificate(votes))
    return Block(block.core, seal)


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


def _by_node[Entry](seals: Mapping[NodeId, Entry]) -> tuple[Entry, ...]:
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
