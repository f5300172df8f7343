"""Builds blocks from drafts and signed statements, by pure functions."""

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
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.errors import TensorFileError
from tclearn.crypto.keys.envelope import Signed
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.tensors import tensor_digest
from tclearn.ledger import chain
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.block import (
    Block,
    Core,
    RecordType,
    core_hash,
    decode_block,
    encode_block,
    recorded_as,
)
from tclearn.ledger.format.body import Candidate, candidate_digest
from tclearn.ledger.format.candidate import EndCandidate, ModelCandidate
from tclearn.ledger.format.model import ModelFile
from tclearn.ledger.format.notice import EvidenceNotice
from tclearn.ledger.format.scalars import TEXT_SIZE_MAX
from tclearn.ledger.format.seal import (
    ProposalSeal,
    Seal,
    VerdictSeal,
    VoteSeal,
    vote_seal,
)
from tclearn.ledger.membership import RefusedChange
from tclearn.ledger.state import ChainState

from .messages import Draft


def absent_core(state: ChainState, timeout_us: int) -> Core:
    """The next block if no candidate arrives: its time is when the slot gives up, for everyone."""
    return _next_core(state, RecordType.REJECTED, None, (), state.time_us + timeout_us, None)


def accepted_core(state: ChainState, candidate: Candidate, time_us: int, proposer: NodeId) -> Core:
    """The next block if this candidate is accepted."""
    return _next_core(state, recorded_as(candidate), candidate, state.voters, time_us, proposer)


def rejected_core(accepted: Core) -> Core:
    """The same block if the candidate is rejected."""
    return replace(accepted, type=RecordType.REJECTED)


def check_draft(
    proposal: Proposal, draft: Draft | None, sender: NodeId, state: ChainState, now_us: int
) -> Draft:
    """Rebuild what a proposal names from our own chain; the draft, if it is sound.

    Raises:
        Violation: When the draft does not follow our chain or is not what was signed.
    """
    if draft is None or draft.core.proposer != sender:
        raise Violation("BAD_PROPOSAL", f"a proposal with a draft by {sender}", "none")
    core = draft.core
    if core.time_us > now_us:
        raise Violation("BAD_PROPOSAL", f"a time of at most {now_us} us", str(core.time_us))
    value = core_hash(core)
    block = draft_block(draft)
    if decode_block(encode_block(block)) != (block, value):
        raise Violation("BAD_PROPOSAL", "a core that reads back as it is", "another")
    try:
        chain.extend(state, block, value)
    except RefusedChange:  # it can be put to the vote, and is turned down
        rejected = rejected_core(core)
        chain.extend(state, replace(block, core=rejected), core_hash(rejected))
    if core.body != draft.candidate:
        raise Violation("BAD_PROPOSAL", "the candidate that its core names", "another")
    if isinstance(draft.candidate, ModelCandidate):
        _check_file(draft.candidate.model, draft.file)
    expected = (candidate_digest(draft.candidate), value, core_hash(rejected_core(core)))
    if (proposal.candidate, proposal.accepted, proposal.rejected) != expected:
        raise Violation("BAD_PROPOSAL", "the values that its draft leads to", "others")
    return draft


def draft_block(draft: Draft) -> Block:
    """The block to be, with nothing in its seal but what its draft brings."""
    return Block(draft.core, Seal(attestations=draft.attestations, exhibit=_exhibit(draft)))


def refusal_of_change(state: ChainState, core: Core) -> str:
    """Why the next block must not change the members as it would; empty if it may.

    Raises:
        Violation: The block breaks another rule of the chain.
    """
    try:
        chain.extend(state, Block(core, Seal()), core_hash(core))
    except RefusedChange as refusal:
        return str(refusal)[:TEXT_SIZE_MAX]
    return ""


def _check_file(model: ModelFile, file: bytes) -> None:
    """What is recorded must be there to be audited, rejected or not: the file that is claimed."""
    try:
        found = ModelFile(sha256(file), tensor_digest(file), len(file))
    except TensorFileError as error:
        raise Violation("BAD_PROPOSAL", "a strict safetensors file", str(error)) from None
    if found != model:
        raise Violation("BAD_PROPOSAL", f"the file {model.file.hex()}", found.file.hex())


def seal_of(
    statements: Iterable[Signed[Statement]],
    value: Digest,
    core: Core,
    draft: Draft | None,
    quorum_sets: Mapping[NodeId, Digest],
) -> Seal:
    """The signatures held for a decided value, sorted by node.

    Args:
        statements: What was signed in the slot, of each node in the order in which it was heard.
        value: The core hash that was decided.
        core: The core itself.
        draft: The candidate's draft, or None when none arrived.
        quorum_sets: Digest of each node's quorum set; what was said under another is no vote.
    """
    judged = NO_CANDIDATE if draft is None else candidate_digest(draft.candidate)
    accepted = draft is not None and core is draft.core
    proposal: ProposalSeal | None = None
    verdicts: dict[NodeId, VerdictSeal] = {}
    votes: dict[NodeId, list[Signed[Statement]]] = {}
    for signed in statements:
        node = signed.node
        match signed.statement:
            case Proposal() as said:
                if value in (said.accepted, said.rejected) and proposal is None:
                    proposal = ProposalSeal(said.accepted, said.rejected, signed.signature)
            case Verdict() as said:
                # Of who said two things, the one that led here: a certificate has to show it.
                led_here = (said.candidate, said.accept) == (judged, accepted)
                if led_here or (said.candidate in (judged, NO_CANDIDATE) and node not in verdicts):
                    verdicts[node] = _verdict_seal(said, signed)
            case said:
                claimed = claimed_quorum_set(said)
                if decided_value(said) == value and claimed in (None, quorum_sets[node]):
                    votes.setdefault(node, []).append(signed)
    attested = () if draft is None else draft.attestations
    exhibit = None if draft is None else _exhibit(draft)
    return Seal(proposal, attested, _by_node(verdicts), _certificate(votes), exhibit)


def _exhibit(draft: Draft) -> Digest | None:
    """The name of the file that goes with an evidence notice."""
    return sha256(draft.file) if isinstance(draft.candidate, EvidenceNotice) else None


def _certificate(votes: Mapping[NodeId, Sequence[Signed[Statement]]]) -> tuple[VoteSeal, ...]:
    """One vote of each node: of SCP's the one that says most, of PBFT's those of one view.

    Only commits of one view count together, so it is the view that most nodes have committed in.
    """
    seals = {
        node: [seal for signed in said if (seal := vote_seal(signed)) is not None]
        for node, said in votes.items()
    }
    commits, final = (KINDS[ViewCommit], KINDS[Message]), KINDS[Externalized]
    views = Counter(
        seal.said.numbers for each in seals.values() for seal in each if seal.said.kind in commits
    )
    view = max(views, key=lambda numbers: (views[numbers], numbers), default=())
    chosen = {
        node: max(
            (seal for seal in each if seal.said.kind not in commits or seal.said.numbers == view),
            key=lambda seal: (seal.said.kind == final, seal.said.numbers),
            default=None,
        )
        for node, each in seals.items()
    }
    return tuple(seal for _, seal in sorted(chosen.items()) if seal is not None)


def _by_node(seals: Mapping[NodeId, VerdictSeal]) -> tuple[VerdictSeal, ...]:
    return tuple(seal for _, seal in sorted(seals.items()))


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


def _verdict_seal(verdict: Verdict, signed: Signed[Statement]) -> VerdictSeal:
    return VerdictSeal(
        node=signed.node,
        candidate=verdict.candidate,
        accept=verdict.accept,
        reason=verdict.reason,
        scores=verdict.scores,
        signature=signed.signature,
    )


def end_of(state: ChainState) -> EndCandidate:
    """The candidate that ends a ledger."""
    return EndCandidate(state.height + 1, state.accepted_count, state.model.tensors)
