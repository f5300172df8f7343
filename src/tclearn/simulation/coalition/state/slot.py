"""The context of one hospital in one slot.

It is made when the slot opens. Everything that contributes, aggregates or exchanges messages in the
slot is built from it alone, and is dropped with it.
"""

from collections.abc import Iterator
from dataclasses import replace

from tclearn.consensus.messages import Propose
from tclearn.consensus.statements import Proposal, Statement, replacement_key
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.envelope import Signed
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.block import Block, Core, core_hash
from tclearn.ledger.format.body import Candidate, candidate_digest
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.notice import MembershipNotice
from tclearn.ledger.format.seal import NodeSeal
from tclearn.ledger.seal_verification import build_seal_context, find_seal_violation
from tclearn.ledger.secure_aggregation.key_exchange import SignedCard

from ...engine.payload import Effects
from ..learning.plain_updates import PlainUpdate, read_update
from ..learning.prover import Prover
from ..wire.block_builder import (
    absent_core,
    accepted_core,
    build_seal,
    refusal_of_change,
    rejected_core,
)
from ..wire.messages import Draft, UpdateMessage
from .incarnation import Incarnation

DRAFTS_MAX = 4
"""Drafts of one slot that are kept: a correct leader makes one."""
SIGNED_MAX = 100_000
"""Signed statements of one slot that are kept."""


class Slot:
    """The chain before the slot, the hospital's tools, and the drafts and statements so far."""

    def __init__(self, incarnation: Incarnation) -> None:
        """Open the slot after the last block, with the statements signed before a crash."""
        shared = incarnation.shared
        state = incarnation.replica.state
        self.number = state.height + 1
        self.state = state
        """The chain before the slot."""
        self.model = incarnation.replica.model
        """The file of the current model."""
        self.leader = state.leader
        self.node = incarnation.node
        self.leads = self.leader == self.node

        self.incarnation = incarnation
        """Files, keys and memory, which outlive the slot."""
        self.config = incarnation.config
        self.plan = incarnation.data.plan
        """The plan, with the G of this round."""
        self.rules = self.plan.round_rules(
            self.model, state.search.stage, state.bound_step, state.rekeyed
        )
        interposer = incarnation.config.interposer
        widens = interposer is not None and interposer.widens_randomness(self.number)
        self.prover = Prover(
            incarnation.data, self.rules, incarnation.private.randomness, widens=widens
        )
        self.signer = incarnation.signer
        self.scenario = shared.scenario
        self.costs = shared.costs
        self.verifier = shared.verifier
        self.observer = shared.observer
        self.now = shared.now
        self.timeout_us = shared.scenario.protocol.proposal_timeout_us
        """The wait for the candidate."""

        # Either timeout can end the slot, and a block dated later than that would make the
        # proposals after it seem to come from the future.
        waited_us = self.timeout_us
        if shared.scenario.data.behaviour.dates_by_shorter_timeout:
            waited_us = min(waited_us, shared.scenario.protocol.vote_timeout_us)
        core = absent_core(state, waited_us)
        self.absent = core_hash(core)
        """The value that is decided if no candidate arrives."""
        self.outcomes: dict[Digest, tuple[Core, Draft | None]] = {self.absent: (core, None)}
        """The core and the draft behind each value."""
        self.drafts: dict[Digest, Draft] = {}
        """Drafts by the value that accepts them; a correct leader makes one."""
        self.candidates: dict[Digest, Draft] = {}
        """The first draft of each candidate, by its digest."""
        self.signed = {
            (signed.node, signed.statement): signed
            for signed in incarnation.signer.said(self.number)
        }
        """Statements in the order of their arrival."""
        self.proposed = False
        """Whether this hospital has used its turn as the leader."""

    def propose(
        self,
        candidate: Candidate,
        file: bytes = b"",
        attestations: tuple[NodeSeal, ...] = (),
        *,
        proofs: tuple[bytes, ...] = (),
        total: bytes = b"",
        pledges: tuple[bytes, ...] = (),
        update_files: tuple[bytes, ...] = (),
        cards: tuple[SignedCard, ...] = (),
    ) -> Effects:
        """Put a candidate to the vote. The arguments are the fields of its `Draft`."""
        self.proposed = True
        core = accepted_core(self.state, candidate, self.now(), self.node)
        values = core_hash(core), core_hash(rejected_core(core))
        proposal = Propose(self.number, candidate_digest(candidate), *values)
        draft = Draft(
            core, candidate, file, attestations, proofs, total, pledges, update_files, cards
        )
        self.keep_draft(draft, proposal)
        return (proposal,)

    def read_update(self, entry: UpdateEntry, file: bytes, proof: bytes) -> PlainUpdate:
        """Read an update of this slot; see `plain_updates.read_update`."""
        return read_update(self.plan.model, self.rules.norm, entry, file, proof)

    def read_submitted(self, candidate: ModelCandidate, draft: Draft) -> tuple[PlainUpdate, ...]:
        """Read the updates that travel with a draft; raises as `read_update`."""
        proofs = draft.proofs or [b""] * len(candidate.entries)
        submissions = tuple(zip(candidate.entries, draft.update_files, proofs, strict=False))
        return self.plan.last_updates.read(self.plan.model, self.rules.norm, submissions)

    def accuse_of_update(self, message: UpdateMessage) -> None:
        """Keep a signed update with a false row count or a false proof as evidence."""
        self.incarnation.note("accuse", node=message.entry.author)
        self.incarnation.evidence.accuse_of_update(message, self.state.head)

    def keep(self, signed: Signed[Statement]) -> bool:
        """Keep a statement; False if there is no room."""
        if len(self.signed) >= SIGNED_MAX:
            return False
        self.signed.setdefault((signed.node, signed.statement), signed)
        return True

    def keep_draft(self, draft: Draft, proposal: Proposal | Propose) -> bool:
        """Keep a proposal's draft with its values; return whether it is new and there was room."""
        if len(self.drafts) >= DRAFTS_MAX or proposal.accepted in self.drafts:
            return False
        self.drafts[proposal.accepted] = draft
        self.candidates.setdefault(proposal.candidate, draft)
        self.outcomes[proposal.accepted] = draft.core, draft
        self.outcomes[proposal.rejected] = rejected_core(draft.core), draft
        return True

    def draft_of(self, statement: Statement) -> Draft | None:
        """The draft of a proposal; None for other statements."""
        return self.drafts.get(statement.accepted) if isinstance(statement, Proposal) else None

    def proposal_of(self, value: Digest) -> Signed[Statement] | None:
        """The proposal by which a candidate is accepted with this value, if its draft is here."""
        for signed in self.signed.values():
            statement = signed.statement
            if isinstance(statement, Proposal) and statement.accepted == value:
                return None if self.draft_of(statement) is None else signed
        return None

    @property
    def values(self) -> tuple[Digest, ...]:
        """The known values that the slot may decide.

        With a draft these are the values for an accepted, a rejected and an absent candidate;
        without one, only the last.
        """
        absent_value, *proposed_values = self.outcomes
        return (*proposed_values[:2], absent_value)

    def recordable(self, value: Digest) -> tuple[Block, tuple[bytes, ...]] | None:
        """The decided block with its files, once the statements here prove it to an auditor.

        A decision may overtake the proposal, the verdicts or the votes that it rests on.
        """
        if value not in self.outcomes:
            return None
        core, draft = self.outcomes[value]
        state = self.state
        context = build_seal_context(self.state, self.node)
        may_be_refused = isinstance(core.body, MembershipNotice | ModelCandidate)
        if may_be_refused and refusal_of_change(state, core):
            return None  # too many liars have decided what the chain forbids

        # The seal must pass the auditor's check; otherwise the hospital awaits more statements.
        seal = build_seal(self.signed.values(), value, core, draft, context.members.digests)
        restart = self.incarnation.shared.restarts.build_restart(core.slot, state.members)
        block = Block(core, replace(seal, restart=restart))
        if find_seal_violation(block, value, context, state.leader) is not None:
            return None
        return block, () if draft is None else draft.files

    def has_proposed(self, node: NodeId) -> bool:
        """Whether a node has proposed in this slot."""
        return any(isinstance(signed.statement, Proposal) for signed in self.said_by(node))

    def newest_of(self, node: NodeId) -> tuple[Statement, ...]:
        """A node's newest statement of each kind; proposals only if their draft is here."""
        statements = (signed.statement for signed in self.said_by(node))
        newest_by_kind = {replacement_key(statement): statement for statement in statements}
        return tuple(
            statement
            for statement in newest_by_kind.values()
            if not isinstance(statement, Proposal) or self.draft_of(statement)
        )

    def said_by(self, node: NodeId) -> Iterator[Signed[Statement]]:
        """A node's statements, in order of arrival."""
        return (signed for (author, _), signed in self.signed.items() if author == node)
