"""A round of learning: train, send the update to the leader, and collect updates as the leader.

With `training.pipeline`, the next round's training starts as soon as this hospital accepts the
candidate. The work is discarded if the coalition decides otherwise.
"""

from collections.abc import Set
from typing import Final

from tclearn.consensus.messages import Validated
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.tensors import tensor_digest
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.poisoner_search import SearchStage
from tclearn.ledger.selection import has_enough_authors

from ...engine.payload import Compute, Effects, Post, Wait
from ..aggregation.base import Aggregation, Contribution
from ..aggregation.clear import ClearAggregation
from ..aggregation.encrypted import EncryptedAggregation
from ..aggregation.framing import FramingAggregation
from ..aggregation.masked import MaskedAggregation
from ..learning.participation import sample_authors
from ..state.memory import Training
from ..state.slot import Slot
from ..wire.handlers import handles
from ..wire.messages import UpdateMessage
from .message_checks import check_update

_PROVEN: Final = "proven"
_PATIENCE: Final = "patience"


def make_aggregation(slot: Slot) -> Aggregation:
    """The aggregation that the coalition uses."""
    if slot.state.genesis.masks:
        return MaskedAggregation(slot)
    norm = slot.rules.norm
    if norm is not None and norm.encrypted:
        return EncryptedAggregation(slot)
    return ClearAggregation(slot) if slot.config.interposer is None else FramingAggregation(slot)


class TrainingRound:
    """One hospital's updates in one slot: its own, and those that it receives."""

    def __init__(self, slot: Slot) -> None:
        self.aggregation = make_aggregation(slot)
        self._slot = slot
        self._memory = slot.mine.memory
        self._averages = slot.scenario.training.scheme == "fedavg"
        self._own: Contribution | None = None
        self._received: dict[NodeId, Contribution] = {}
        self._awaited_count = 0
        self._has_waited = False

    def begin(self) -> Effects:
        """Start to train, if this hospital is an author of the round."""
        slot = self._slot
        if slot.leads and (resumed := self.aggregation.resume()):
            slot.proposed = True
            return resumed
        self._awaited_count = len(self._authors(slot.number))
        if slot.node in slot.state.excluded:
            return ()  # it leads only if all are excluded, and then only to end the ledger
        if not self.aggregation.has_keys or not slot.state.search.admits(slot.node):
            return self._wait() if slot.leads else ()
        if not slot.leads and not self._averages:
            return ()
        if self._has_no_turn(slot.node, slot.number):
            return (self._aggregate_if_complete() or self._wait()) if slot.leads else ()
        base, ahead = slot.state.model.tensors, self._memory.training
        if (
            ahead is not None
            and (ahead.slot, ahead.base) == (slot.number, base)
            and ahead.update.sample_count <= slot.mine.data.train_count  # no consent withdrawn
        ):
            return self._contribute(ahead) if ahead.done else ()
        return self._train(slot.number, base, slot.model)

    def postpone(self) -> Effects:
        """Keep the updates that arrive, and aggregate none before `begin`."""
        self._awaited_count = len(self._slot.state.members.nodes) + 1
        return ()

    def train_ahead(self, answer: Validated) -> Effects:
        """Start the training of the next slot from a model that this hospital accepts."""
        slot, state, training = self._slot, self._slot.state, self._memory.training
        draft = slot.candidates.get(answer.candidate)
        if not slot.scenario.training.pipeline or not answer.accept or draft is None:
            return ()
        if state.search.stage is not SearchStage.IDLE:
            return ()  # the rules of the next round depend on the decision
        number = slot.number + 1
        begun = training is not None and training.slot >= number
        ends = state.round_count + 1 >= slot.scenario.rounds
        has_turn = self._averages or state.leader_at(number) == slot.node
        idle = slot.node in state.excluded or not has_turn or self._has_no_turn(slot.node, number)
        if begun or ends or idle or not isinstance(draft.candidate, ModelCandidate):
            return ()
        return self._train(number, tensor_digest(draft.file), draft.file)

    def due(self, key: str) -> Effects:
        """Continue after a training, a proof, or the wait for other updates."""
        training = self._memory.training
        if training is not None and key == training.key:
            training.done = True
            return self._contribute(training) if training.slot == self._slot.number else ()
        if key == _PROVEN and self._own is not None:
            return self._submit(self._own)
        if key == _PATIENCE:
            self._has_waited = True
            return self._aggregate()
        return self.aggregation.due(key)

    def _authors(self, number: int) -> Set[NodeId]:
        return sample_authors(self._slot.scenario, self.aggregation.authors, number)

    def _has_no_turn(self, node: NodeId, number: int) -> bool:
        """Whether `training.fraction` gives a hospital no turn in a slot."""
        return self._slot.scenario.training.is_sampled and node not in self._authors(number)

    # As an author

    def _train(self, number: int, base: Digest, file: bytes) -> Effects:
        self._memory.training_count += 1
        key = f"trained/{self._memory.training_count}"
        update, cost = self.aggregation.train(number, base, file)
        self._memory.training = Training(key, number, base, update)
        return (Compute(cost, key, number),)

    def _contribute(self, training: Training) -> Effects:
        self._memory.training = None
        slot = self._slot
        if not slot.mine.trainer.charge(slot.mine.budget, slot.number, training.update):
            return self._abstain("privacy budget spent")
        if not slot.prover.can_prove(training.update):  # booked too: abstaining reveals something
            return self._abstain("the update goes against the gradient on G")
        self._own, cost = self.aggregation.contribute(training.update)
        return (Compute(cost, _PROVEN, self._slot.number),) if cost else self._submit(self._own)

    def _abstain(self, reason: str) -> Effects:
        """Send no update; a leader still collects those of the others."""
        slot = self._slot
        slot.mine.note("abstain", slot=slot.number, reason=reason)
        return self._wait() if slot.leads and self._averages else ()

    def _submit(self, own: Contribution) -> Effects:
        slot = self._slot
        if slot.leads:
            return self._collect(own) or self._wait()
        return (Post(slot.config.instances_of(slot.leader), own.message(slot)),)

    # As the leader

    @handles(UpdateMessage)
    def _receive(self, _: str, message: UpdateMessage) -> Effects:
        check_update(self._slot, message)
        contribution = self.aggregation.check(message)
        self._slot.mine.evidence.compare_updates(message, self._slot.state.head)
        return self._collect(contribution)

    def _collect(self, contribution: Contribution) -> Effects:
        self._received.setdefault(contribution.entry.author, contribution)
        return self._aggregate_if_complete()

    def _aggregate_if_complete(self) -> Effects:
        if self._averages:
            complete = self._has_waited or len(self._received) >= self._awaited_count
        else:
            complete = self._slot.node in self._received
        return self._aggregate() if complete else ()

    def _wait(self) -> Effects:
        """Wait for updates half as long as the others wait for the candidate."""
        return (Wait(self._slot.timeout_us // 2, _PATIENCE, self._slot.number),)

    def _aggregate(self) -> Effects:
        slot, rule = self._slot, self._slot.plan.selection
        if slot.proposed:
            return ()
        if rule is not None and not has_enough_authors(slot.state, rule, self._received.keys()):
            return ()  # the others still wait, so a late update can save the round
        slot.proposed = True
        parts = [self._received[each] for each in sorted(self._received)]
        return self.aggregation.aggregate(parts) if parts else ()
