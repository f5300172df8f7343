"""The exchange of seeds and answers between hospitals, in the slots after a collection."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import MaskingError, ProofError
from tclearn.crypto.keys.identity import NodeId, natural
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.files import Opening, evidence_subject
from tclearn.ledger.hiding.collecting import Hidden, Place
from tclearn.ledger.hiding.messages import AnswerMessage, SeedMessage, Vectors
from tclearn.ledger.hiding.opening import CollectionOpening
from tclearn.ledger.hiding.summed import Summed

from ...runtime.payload import NO_COST, Cost, Effect, Effects, Post, Refused, Wait, Work
from ..learning.candidates import model_candidate
from ..state.evidence_pool import EvidencePool
from ..state.incarnation import Incarnation
from ..state.proposing import proposed
from ..state.shared import Shared
from ..state.slot import OpenSlot
from .colluding_answers import colluding

SILENT: Final = "silent"
"""The key under which the patience for authors who show nothing ends."""


class OpeningExchange:
    """Opens one collection with the others."""

    def __init__(
        self,
        peers: tuple[str, ...],
        shared: Shared,
        mine: Incarnation,
        hidden: Hidden | None,
        open_slot: OpenSlot,
        evidence: EvidencePool,
        before: "OpeningExchange | None" = None,
        allies: Iterable[NodeId] = (),
    ) -> None:
        """Read what lies beside the collection that waits for its model.

        Args:
            peers: The other instances.
            shared: What all hospitals share.
            mine: What this one works with.
            hidden: Its own hidden update; None after a crash.
            open_slot: The slot in which it is opened.
            evidence: Keeps what a dispute shows.
            before: The exchange of the slot before: what was shown of the same collection stands.
            allies: Colluders whom it backs in a dispute.

        Raises:
            BlobError: When a file is not there.
        """
        state, files, keys = mine.replica.state, mine.replica.collection_files(), mine.masks
        genesis = state.genesis
        block = mine.replica.collection
        if state.collection is None or block is None or files is None:
            raise Violation("BAD_COLLECTION", "a collection to open", "none")
        if genesis.norm is None or state.epoch is None:
            raise Violation("BAD_COLLECTION", "a coalition that hides updates", "another")
        self._slot, self._evidence = open_slot, evidence
        self._peers, self._shared, self._mine = peers, shared, mine
        self._node = mine.learner.node
        counted = state.collection.candidate.updates  # of a hospital that runs twice one alone
        self._hidden = hidden if hidden and hidden.entry in counted else None
        self._steps: set[str] = set()
        self._until_us = 0
        self._told: set[Digest] = set()
        self._late: frozenset[NodeId] = frozenset()
        summed = Summed(block, state.collection, files, genesis.norm, state.epoch)
        self._opening = CollectionOpening(summed, keys)
        if before is not None and before._opening.summed.collection == state.collection:
            self._opening, self._late = before._opening, before._late
        authors = set(summed.authors) - {self._node}
        self._allies = sorted(authors.intersection(allies))
        self._backed = frozenset(each for each in self._allies if each < self._node)

    @property
    def silent(self) -> frozenset[NodeId]:
        """Authors who keep the sum closed, or a dispute about it open, by showing nothing."""
        return self._late & self._owing

    def begin(self) -> Effects:
        """Show what this hospital has to show."""
        return (*self._show(self._opening.seeds()), self._wait(), *self._go_on())

    def help(self) -> Effects:
        """Show what opens the updates of silent authors; where that is not enough, name them."""
        if self._shared.now() < self._until_us or self._opening.total is not None:
            return ()
        if not self._opening.failed and self._first("help"):
            return (*self._show(self._opening.shares()), self._wait(), *self._go_on())
        late = sorted(self._owing - self._late, key=natural)
        self._late |= self._owing
        named = [self._unopened(each, f"{each} is silent") for each in late]
        return (*named, *self._show(self._opening.shares()), *self._go_on())

    def handle(self, message: SeedMessage | AnswerMessage) -> Effects:
        """Take in what another shows; go on to the model, or with a dispute."""
        effects: list[Effect] = []
        try:
            if isinstance(message, SeedMessage):
                self._opening.take(message)
            else:
                members = self._mine.replica.state.members
                self._shared.verifier.check_answer(message.answer, message.signature, members)
                self._opening.dispute.hear(message)
        except (MaskingError, ProofError, Violation) as error:
            effects.append(Refused(message.author, str(error)))
        return (*effects, *self._go_on())

    def _go_on(self) -> Effects:
        return (*self._dispute(), *self._propose())

    @property
    def _owing(self) -> frozenset[NodeId]:
        """Authors who have not shown what is due by now."""
        dispute = self._opening.dispute
        asked = dispute.unanswered or dispute.unseen if self._opening.failed else frozenset()
        return asked or self._opening.closed

    def _propose(self) -> Effects:
        """As the leader, put to the vote what was opened, or evidence against who spoiled it."""
        state, total, open_slot = self._mine.replica.state, self._opening.total, self._slot
        if open_slot.leader != self._node or open_slot.proposed or state.collection is None:
            return ()
        now_us = self._shared.now()
        if total is not None:
            open_slot.proposed = True
            updates, base = state.collection.candidate.updates, state.model.tensors
            made = self._mine.learner.opened(self._mine.replica.model, total, len(updates))
            candidate = model_candidate(made, base, self._shared.rules.scheme, updates, total)
            candidate = replace(candidate, collection=state.collection.value)
            files = (made.file, (), (), total)
            return (proposed(open_slot, state, now_us, self._node, candidate, *files),)
        motion = self._evidence.next_motion(state) if self._told else None
        if motion is None:
            return ()
        open_slot.proposed = True
        return (proposed(open_slot, state, now_us, self._node, *motion),)

    # Disputes

    def _dispute(self) -> Effects:
        """Once a sum does not open, say and show in turn what tells who spoiled it."""
        opening, effects = self._opening, list[Effect]()
        unheard = self._backed & opening.dispute.unanswered  # a colluder answers after these
        if opening.failed and unheard <= self._late and self._first("answer"):
            effects += (*self._answer(), self._wait())
        # Who waits for an answer in vain shows its update later, and others wait for that.
        if opening.failed and opening.dispute.unanswered <= self._late and self._first("show"):
            effects += (*self._show_vectors(), self._wait(2))
        found = None if "end" in self._steps else opening.judge()
        if found is not None and self._first("judge"):
            effects += (*self._show(opening.due_seeds()), self._wait())
            found = opening.judge()
        self._keep(opening.evidence(found))
        if found is not None and not opening.closed and self._first("end") and not found.anybody:
            proposer = opening.summed.collection.proposer
            effects.append(self._unopened(proposer, "somebody lied, and is not named"))
        return effects

    def _first(self, step: str) -> bool:
        """Whether this step is taken for the first time."""
        if step in self._steps:
            return False
        self._steps.add(step)
        return True

    def _unopened(self, node: NodeId, why: str) -> Effect:
        """Say why a sum does not open: to the trace, and to who looks on."""
        slot = self._opening.summed.slot
        self._shared.observer.unopened(self._node, slot, why)
        return Refused(node, f"the sum of slot {slot} does not open: {why}")

    def _wait(self, times: int = 1) -> Effect:
        """Give the others their time for what is due now."""
        patience_us = times * self._shared.rules.proposal_timeout_us // 4
        self._until_us = self._shared.now() + patience_us
        return Wait(patience_us, SILENT, self._slot.slot)

    def _answer(self) -> Effects:
        """Sign what this hospital knows of its masks."""
        if self._node not in self._opening.summed.authors:
            return ()
        dispute = self._opening.dispute
        answer, rule, keys = dispute.answer(), self._opening.summed.norm, self._mine.masks
        if self._allies and self._hidden is not None and keys is not None:
            said = dispute.said_by(self._backed)
            answer = colluding(answer, said, self._allies, self._hidden, keys, rule)
        signature = self._mine.signer.sign_answer(self._slot.slot, answer)
        message = AnswerMessage(self._slot.slot, answer, signature)
        dispute.hear(message)
        return (Post(self._peers, message, {Work.SIGN: self._shared.rules.costs.sign_us}),)

    def _show_vectors(self) -> Effects:
        """Show what this hospital had handed in; nothing where that cannot be made again."""
        if self._node not in self._opening.summed.authors:
            return ()
        hidden, cost = (self._hidden, NO_COST) if self._hidden else self._hide_again()
        if hidden is None:
            return ()
        vectors = Vectors(hidden.payload, hidden.response)
        return self._show(SeedMessage(self._slot.slot, self._node, vectors=vectors), cost)

    def _keep(self, found: Iterable[Opening]) -> None:
        """Keep what convicts somebody, each once."""
        for evidence in found:
            subject = evidence_subject(evidence)
            if subject not in self._told:
                self._told.add(subject)
                self._evidence.keep(evidence, self._mine.replica.state)

    def _hide_again(self) -> tuple[Hidden | None, Cost]:
        """Its own hidden update as it was: all that it follows from is on the disk.

        Returns:
            The update, None where something else comes out; and what that takes.
        """
        mine, rules = self._mine, self._shared.rules
        state, learner = mine.replica.state, mine.learner
        collection, epoch = state.collection, state.epoch
        if collection is None or epoch is None or mine.masks is None:
            return None, {}
        place = Place(collection.slot, collection.parent, collection.candidate.base)
        drawn = mine.draws_from(place.base)
        update = learner.train(place.slot, mine.replica.model, drawn=drawn)
        learner.origin(place.slot)  # an observer was told before
        hidden = learner.hide(epoch.threshold, update.sample_count, place, mine.masks)
        length, members = update.delta.numel(), len(state.members.nodes)
        cost = {
            Work.TRAIN: rules.costs.train_us(learner.train_count, rules.epoch_count),
            Work.PROVE: rules.costs.prove_us(length),
            Work.MASK: rules.costs.mask_us(length, members),
        }
        return (hidden if hidden.entry in collection.candidate.updates else None), cost

    def _show(self, message: SeedMessage | None, cost: Cost = NO_COST) -> Effects:
        if message is None:
            return ()
        self._opening.take(message)
        return (Post(self._peers, replace(message, slot=self._slot.slot), cost),)
