"""Unmasks a sum after a block has fixed its updates (the *collection*), or finds who cheated.

Each author reveals the seeds of the masks that do not cancel in the sum. For an author who stays
silent, the others reveal their shares of its seeds. If the unmasked sum does not open the
commitments, somebody has cheated, and a dispute finds out who.

In a dispute, each author first signs an *answer* with claims about its masks, then reveals its
*vectors* (its masked update and masked proof response), and finally reveals the seeds of the masks
that are to be checked.

Source: docs/spec/secure-aggregation.md.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from enum import Enum, auto
from typing import Final

from tclearn.config.faults import hospital_of
from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import MaskingError, ProofError
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.fl.validation.candidate import Candidate
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.files import UnmaskingEvidence, evidence_subject
from tclearn.ledger.secure_aggregation.forwarding import Forwarding, Revelation
from tclearn.ledger.secure_aggregation.masking import UpdateContext
from tclearn.ledger.secure_aggregation.messages import AnswerMessage, DisputeVectors, SeedMessage
from tclearn.ledger.secure_aggregation.unmasking import CollectionUnmasking
from tclearn.ledger.secure_aggregation.unmasking_state import CollectedSum

from ...engine.payload import NO_COST, Cost, Effect, Effects, Post, Refused, Wait
from ..learning.combination.building import Total, build_model
from ..learning.combination.candidates import make_candidate, model_candidate
from ..state.memory import UnmaskingProgress
from ..state.slot import Slot
from ..wire.handlers import handles
from .colluding_answers import forge_answer
from .masked import MaskedAggregation

SILENT: Final = "silent"
"""The key of the timer that waits for silent authors."""


class _Step(Enum):
    """The steps that a hospital takes at most once in a slot."""

    REVEAL_SHARES = auto()
    ANSWER = auto()
    REVEAL_VECTORS = auto()
    REVEAL_DUE_SEEDS = auto()
    END_DISPUTE = auto()


class Unmasking:
    """Unmasks one collection together with the other hospitals."""

    def __init__(self, slot: Slot) -> None:
        """Read the files of the pending collection, and continue from the slot before.

        Raises:
            BlobError: A file is missing.
        """
        state = slot.state
        memory = slot.incarnation.memory
        collection = state.collection
        block = slot.incarnation.replica.collection
        files = slot.incarnation.replica.collection_files()
        if collection is None or block is None or files is None:
            raise Violation(Code.BAD_COLLECTION, "a collection to open", "none")
        if state.genesis.norm is None or state.epoch is None:
            raise Violation(Code.BAD_COLLECTION, "a coalition that hides updates", "another")
        # What has been revealed outlives a slot, so that the next leader can continue.
        if memory.unmasking is None or memory.unmasking.opening.summed.collection != collection:
            summed = CollectedSum(block, collection, files, state.genesis.norm, state.epoch)
            opening = CollectionUnmasking(summed, slot.incarnation.masks)
            memory.unmasking = UnmaskingProgress(opening, Forwarding(opening))
        self._slot = slot
        self._collection = collection
        self._progress = memory.unmasking
        self._opening = memory.unmasking.opening
        counted = collection.candidate.updates  # of two twins, only one counts
        self._masked_update = (
            memory.masked_update
            if memory.masked_update and memory.masked_update.entry in counted
            else None
        )
        """This hospital's masked update, if it still has it and the update is in the sum."""
        self._taken_steps: set[_Step] = set()
        """The steps of this slot. Unlike `_progress`, they start anew with the next leader."""
        self._deadline_us = 0
        """The end of the newest wait; the timers of earlier waits are ignored."""
        self._reported: set[Digest] = set()
        """The subjects of the evidence that this hospital has stored."""
        interposer = slot.config.interposer
        allies = () if interposer is None else interposer.allies(slot.number)
        self._allies = sorted(set(self._opening.summed.authors).intersection(allies) - {slot.node})
        """The authors with whom this hospital colludes; an honest hospital has none."""
        self._earlier_allies = frozenset(ally for ally in self._allies if ally < slot.node)
        """The allies that answer before this hospital in a dispute."""

    def begin(self) -> Effects:
        """Start the unmasking by sending this hospital's mask seeds."""
        return (*self._reveal(self._opening.seeds()), self._wait(), *self._advance())

    def due(self, key: str) -> Effects:
        """On a timeout, reveal shares of the silent authors' seeds; on the next, report them."""
        if key != SILENT or self._slot.now() < self._deadline_us:
            return ()
        self._progress.is_overdue |= not self._slot.proposals.by_value
        if self._opening.total is not None:
            return self._forward()  # the sum has opened here, but perhaps not at the leader
        if not self._opening.failed and self._take_step_once(_Step.REVEAL_SHARES):
            return (*self._reveal(self._opening.shares()), self._wait(), *self._advance())
        late = sorted(self._progress.owing - self._progress.late, key=natural_sort_key)
        self._progress.late |= self._progress.owing
        return (*self._report_late(late), *self._reveal(self._opening.shares()), *self._advance())

    @handles(SeedMessage, AnswerMessage)
    def _receive(self, sender: str, message: Revelation) -> Effects:
        """Process another hospital's seeds or answer; continue with the model or a dispute."""
        if not self._progress.forwarding.is_new(message):
            return ()
        effects: list[Effect] = []
        try:
            if isinstance(message, AnswerMessage):
                members = self._slot.state.members
                self._slot.verifier.check_answer(message.answer, message.signature, members)
            self._progress.forwarding.take(message)
        except (MaskingError, ProofError, Violation) as error:
            effects.append(Refused(NodeId(hospital_of(sender)), str(error)))
        return (*effects, *self._advance())

    def _advance(self) -> Effects:
        """Take the steps that the values revealed so far allow."""
        return (*self._dispute(), *self._propose(), *self._forward())

    def _forward(self) -> Effects:
        """If the sum is late or false, forward all received values, so that all peers have them."""
        if not self._opening.failed and not self._progress.is_overdue:
            return ()
        messages = self._progress.forwarding.take_unsent(self._slot.number)
        return [Post(self._slot.config.peers, message) for message in messages]

    def _propose(self) -> Effects:
        """As the leader, propose the recovered model, or evidence against a cheating author."""
        slot = self._slot
        total = self._opening.total
        if not slot.leads or slot.proposed:
            return ()
        if total is None:
            motion = slot.incarnation.evidence.next_motion(slot.state) if self._reported else None
            return () if motion is None else slot.propose(*motion)
        updates = self._collection.candidate.updates
        built = build_model(slot.plan, slot.state, slot.model, Total(total, len(updates)))
        model = self._make_model(built.file)
        base = slot.state.model.tensors
        scheme = slot.scenario.training.scheme
        candidate = model_candidate(model, base, scheme, updates, total, slot.state.genesis.norm)
        candidate = replace(candidate, collection=self._collection.value, guide=built.guided_step)
        return slot.propose(candidate, model.file, total=total)

    def _make_model(self, file: bytes) -> Candidate:
        return make_candidate(self._slot.plan, file)

    # Disputes

    def _dispute(self) -> Effects:
        """After a failed recovery, send the steps of the dispute that identifies the cheat."""
        return (*self._answer_if_due(), *self._reveal_vectors_if_due(), *self._find_cheats())

    def _answer_if_due(self) -> Effects:
        """Step 1: each author commits to its masks, by a signed answer."""
        unanswered = self._opening.dispute.unanswered
        # A colluder waits for the allies whose claims it will repeat, unless they are late.
        awaited = (self._earlier_allies & unanswered) - self._progress.late
        if self._opening.failed and not awaited and self._take_step_once(_Step.ANSWER):
            return (*self._answer(), self._wait())
        return ()

    def _reveal_vectors_if_due(self) -> Effects:
        """Step 2: each author reveals its masked update, once all have answered or are late."""
        awaited = self._opening.dispute.unanswered - self._progress.late
        if self._opening.failed and not awaited and self._take_step_once(_Step.REVEAL_VECTORS):
            # An author that waits in vain for an answer reveals its update later, so wait longer.
            return (*self._reveal_vectors(), self._wait(times=2))
        return ()

    def _find_cheats(self) -> Effects:
        """Step 3: reveal the seeds that the dispute asks for, and keep the evidence."""
        opening = self._opening
        effects: list[Effect] = []
        blame = None if _Step.END_DISPUTE in self._taken_steps else opening.find_culprits()
        if blame is not None and self._take_step_once(_Step.REVEAL_DUE_SEEDS):
            effects += (*self._reveal(opening.due_seeds()), self._wait())
            blame = opening.find_culprits()  # again, with its own seeds
        # Even without a dispute there may be evidence, against an author who dealt false shares.
        self._keep_evidence(opening.evidence(blame))
        if blame is None or opening.closed:
            return effects  # no dispute can be decided yet, or seeds are still missing
        self._taken_steps.add(_Step.END_DISPUTE)
        if not blame.anybody:
            proposer = opening.summed.collection.proposer
            effects.append(self._report_failure(proposer, "an unidentified hospital cheated"))
        return effects

    def _take_step_once(self, step: _Step) -> bool:
        """Note a step as taken; return whether this is the first time."""
        if step in self._taken_steps:
            return False
        self._taken_steps.add(step)
        return True

    def _report_late(self, late: Sequence[NodeId]) -> Effects:
        """Report the late authors, or instead any equivocators, who make others seem late."""
        liars = sorted(self._opening.dispute.equivocators, key=natural_sort_key)
        if late and liars:
            return [self._report_failure(liar, f"{liar} signed two answers") for liar in liars]
        return [self._report_failure(author, f"{author} is silent") for author in late]

    def _report_failure(self, node: NodeId, why: str) -> Effect:
        """Report a failed recovery to the trace and the observer."""
        slot = self._opening.summed.slot
        self._slot.observer.recovery_failed(self._slot.node, slot, why)
        return Refused(node, f"the sum of slot {slot} does not open: {why}")

    def _wait(self, times: int = 1) -> Effect:
        """Wait for the messages that are due from the others."""
        patience_us = times * self._slot.timeout_us // 4
        self._deadline_us = self._slot.now() + patience_us
        return Wait(patience_us, SILENT, self._slot.number)

    def _answer(self) -> Effects:
        """Sign this hospital's claims about its masks."""
        if self._slot.node not in self._opening.summed.authors:
            return ()
        dispute = self._opening.dispute
        answer = dispute.answer()
        keys = self._slot.incarnation.masks
        if self._allies and self._masked_update is not None and keys is not None:
            earlier = dispute.answers_from(self._earlier_allies)
            rule = self._opening.summed.norm
            answer = forge_answer(answer, earlier, self._allies, self._masked_update, keys, rule)
        signature = self._slot.signer.sign_answer(self._slot.number, answer)
        message = AnswerMessage(self._slot.number, answer, signature)
        self._progress.forwarding.take(message, sent_in=self._slot.number)
        return (Post(self._slot.config.peers, message, self._slot.incarnation.signing),)

    def _reveal_vectors(self) -> Effects:
        """Publish this hospital's masked update; nothing if it cannot be recomputed."""
        if self._slot.node not in self._opening.summed.authors:
            return ()
        collection = self._collection
        hidden = self._masked_update
        cost = NO_COST
        if hidden is None and self._slot.incarnation.masks is not None:
            # It no longer holds the update, as after a crash, and must compute it again.
            place = UpdateContext(collection.slot, collection.parent, collection.candidate.base)
            hidden, cost = MaskedAggregation(self._slot).hide_again(place)
        if hidden is None or hidden.entry not in collection.candidate.updates:
            return ()
        vectors = DisputeVectors(hidden.payload, hidden.response)
        return self._reveal(SeedMessage(self._slot.number, self._slot.node, vectors=vectors), cost)

    def _keep_evidence(self, pieces: Iterable[UnmaskingEvidence]) -> None:
        """Keep new evidence, each piece once."""
        for evidence in pieces:
            subject = evidence_subject(evidence)
            if subject not in self._reported:
                self._reported.add(subject)
                self._slot.incarnation.evidence.keep(evidence, self._slot.state)

    def _reveal(self, message: SeedMessage | None, cost: Cost = NO_COST) -> Effects:
        """Reveal values to all peers, and use them here too."""
        if message is None:
            return ()
        self._progress.forwarding.take(message, sent_in=self._slot.number)
        # Unmasking can take several slots, and peers handle a message in the slot that it names.
        message = replace(message, slot=self._slot.number)
        return (Post(self._slot.config.peers, message, cost),)
