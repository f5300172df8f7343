"""The payload of a trial in which a decision counts only if a ledger could record it.

A block needs the proposal, the verdicts and the votes behind it. Byzantine hospitals that form a
blocking set can make a node decide without these. They can also let every round pass, and then
reject the block that ends the ledger. A full run halts in both cases, and with this payload a trial
does too. Unlike a full run, it records no evidence of misconduct.
"""

from collections import defaultdict
from collections.abc import Sequence

from tclearn.config.faults import Bias
from tclearn.consensus.messages import Receive, Validated
from tclearn.consensus.proofs.certificate import is_justified
from tclearn.consensus.statements import (
    REASON_SOUND,
    Proposal,
    Statement,
    Verdict,
    claimed_quorum_set,
)
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..adversaries.reach import may_vary
from ..engine.findings import LATE_SLOTS_MAX, VETOES_PER_FOUNDER
from ..engine.payload import AwaitVerdict, Cost, Effects, Finished, HostMessage, SlotOpened
from .payload import TrialContext, TrialPayload
from .values import derive_proposal


class RecordingPayload(TrialPayload):
    """A `TrialPayload` that records a decision only once it could build a valid block for it.

    That takes the proposal, the verdicts and a certificate of votes.
    """

    def __init__(self, instance: str, shared: TrialContext) -> None:
        super().__init__(instance, shared)
        self._proposals: dict[int, dict[Proposal, None]] = defaultdict(dict)
        """By slot, the sound proposals that are here, as an ordered set."""
        self._verdict_signers: dict[tuple[Digest, bool], set[NodeId]] = defaultdict(set)
        """The signers of the verdicts that are here, by candidate and by whether they accept."""

    # The end of the ledger

    def open(self) -> SlotOpened | Finished:
        """Open the next slot, and tell the checker once the last block is recorded."""
        if self._is_complete():
            self._shared.checker.finish(self._instance)
        return super().open()

    def _has_next_slot(self) -> bool:
        if self._is_complete():
            return False
        trial = self._shared.trial
        failed = self.decisions[trial.slots :]
        # These are the limits of a full run. Until the last scheduled change, any slot may pass.
        counted = [
            decision.slot for decision in failed if decision.time_us >= self._shared.plan.settled_us
        ]
        veto_count = sum(map(self._has_rejection, counted))
        limit = VETOES_PER_FOUNDER * len(trial.hospitals)
        if veto_count >= limit:
            self._shared.checker.is_out_of_slots |= may_vary(trial.faults)
            return False
        if len(counted) - veto_count >= limit + LATE_SLOTS_MAX:
            self._shared.checker.is_out_of_slots = True
            return False
        if failed and all(isinstance(fault, Bias) for fault in trial.faults):
            # Such hospitals would reject the end again, whoever proposes it.
            return failed[-1].value != self._shared.values(failed[-1].slot).rejected
        return True

    def _has_rejection(self, slot: int) -> bool:
        return any(
            self._verdict_signers[proposal.candidate, False]
            for proposal in self._list_valid_proposals(slot)
        )

    def _is_complete(self) -> bool:
        trial = self._shared.trial
        if trial.ledger == "rounds":
            return len(self.decisions) >= trial.slots
        return any(
            decision.value == proposal.accepted
            for decision in self.decisions[trial.slots :]
            for proposal in self._list_valid_proposals(decision.slot)
        )

    def validate(self, candidate: Digest) -> tuple[Cost, AwaitVerdict]:
        """Draw a random verdict on a model; the block that ends the ledger is always accepted."""
        cost, await_verdict = super().validate(candidate)
        if self._slot <= self._shared.trial.slots:
            return cost, await_verdict
        verdict = Validated(self._slot, candidate, accept=True, reason=REASON_SOUND, scores=())
        return cost, lambda: verdict

    # The seal

    def decided(self, value: Digest) -> Effects | None:
        """Record a decision; None while the statements here would not prove it to an auditor."""
        return super().decided(value) if self._is_recordable(value) else None

    def _is_recordable(self, value: Digest) -> bool:
        if self._certify(self._slot, value) is None:
            return False
        if value == self._shared.values(self._slot).absent:
            return True
        voters = (voter for voter, _ in self._evidence.votes(self._slot, value))
        for proposal in self._proposals[self._slot]:
            if value in (proposal.accepted, proposal.rejected):
                accept = value == proposal.accepted
                judges = sorted(self._verdict_signers[proposal.candidate, accept])
                return is_justified(judges, (self._node, *voters), self._shared.sets, accept=accept)
        return False

    def _is_evidence(self, event: Receive) -> bool:
        statement = event.statement
        declared = self._shared.trust.digests[event.sender]
        return claimed_quorum_set(statement) in (None, declared) and self._is_admitted(statement)

    # Statements

    def record(self, statement: Statement) -> None:
        """Store a statement that the node has signed; a proposal or verdict also for the block."""
        super().record(statement)
        self._keep(self._node, statement)

    def handle(self, sender: str, message: HostMessage) -> Effects:
        """Pass statements to the node, except for proposals that no real block could match."""
        effects = []
        for effect in super().handle(sender, message):
            if isinstance(effect, Receive):
                if not self._is_admitted(effect.statement):
                    continue
                self._keep(effect.sender, effect.statement)
            effects.append(effect)
        return effects

    def values(self) -> Sequence[Digest]:
        """The digests that attackers may name; without a proposal, only the empty block's."""
        absent = self._shared.values(self._slot).absent
        first = next(iter(self._proposals[self._slot]), None)
        return (absent,) if first is None else (first.accepted, first.rejected, absent)

    def _keep(self, signer: NodeId, statement: Statement) -> None:
        if isinstance(statement, Proposal):
            self._proposals[statement.slot][statement] = None
        elif isinstance(statement, Verdict):
            self._verdict_signers[statement.candidate, statement.accept].add(signer)

    def _is_admitted(self, statement: Statement) -> bool:
        return not isinstance(statement, Proposal) or statement in self._list_valid_proposals(
            statement.slot
        )

    def _list_valid_proposals(self, slot: int) -> tuple[Proposal, ...]:
        """The proposals of a slot's leader and of its twin."""
        return tuple(derive_proposal(slot, face, self._shared.trial.salt) for face in (0, 1))
