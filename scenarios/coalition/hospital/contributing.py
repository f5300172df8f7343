"""The learning side of a slot: train, prove, and contribute to what the leader puts to the vote.

Training of the next round may begin while this one is decided (`training.pipeline`): from the
candidate that this hospital has accepted, on the guess that the others accept it too. If they do
not, the work is thrown away.
"""

from dataclasses import dataclass, replace
from typing import Final

from tclearn.consensus.messages import Validated
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.tensors import tensor_digest
from tclearn.fl.update import Update, delta_to_bytes
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.hiding.collecting import Hidden, Place
from tclearn.ledger.hiding.key_exchange import KeyMessage
from tclearn.ledger.hiding.messages import AnswerMessage, SeedMessage

from ...adversaries import Interposer
from ...runtime.instances import InstanceConfig
from ...runtime.payload import Compute, Effects, Post, Wait, Work
from ...scenario.faults import hospital_of
from ..state.evidence_pool import EvidencePool
from ..state.incarnation import Incarnation
from ..state.shared import Shared
from ..state.slot import OpenSlot
from ..sums.clear import Combining
from ..sums.encrypted import UNOPENED, SumExchange
from ..sums.epochs import CARDS, EpochExchange, candidates_for_keys
from ..sums.unmasking import SILENT, OpeningExchange
from ..wire.contribution import Contribution
from ..wire.joint_key import ciphertexts_of
from ..wire.messages import UpdateMessage

_PROVEN: Final = "proven"
_PATIENCE: Final = "patience"


@dataclass(slots=True)
class _Training:
    """An update that takes simulated time."""

    key: str
    """Comes back when that time is over."""
    slot: int
    base: Digest
    update: Update
    done: bool = False


class Contributing:
    """Makes one hospital's updates and candidates."""

    def __init__(self, config: InstanceConfig, shared: Shared) -> None:
        self.signature_count = 0
        """Updates signed."""
        self._config = config
        self._node = NodeId(hospital_of(config.instance))
        self._interposer: Interposer | None = config.interposer
        self._shared = shared
        self._training: _Training | None = None
        self._own: Contribution | None = None
        self._count = 0
        self._hidden: Hidden | None = None
        self._opening: OpeningExchange | None = None
        self._epoch: EpochExchange | None = None
        self._silent: frozenset[NodeId] = frozenset()
        self.sums = SumExchange(config, self._node, shared)
        """Opens encrypted sums with the others."""
        self._combining = Combining(self._node, config.interposer, shared, self.sums)

    def forget(self) -> None:
        """Throw away what was trained: a crash."""
        self._training = self._own = self._hidden = self._opening = self._epoch = None
        self.sums.forget()

    def begin(self, open_slot: OpenSlot, mine: Incarnation, evidence: EvidencePool) -> Effects:
        """Do this hospital's part of a round of learning: train, or help to open what is hidden."""
        state, rules = mine.replica.state, self._shared.rules
        before, self._opening, self._epoch = self._opening, None, None
        self._silent = self._silent if before is None else before.silent
        if state.needs_keys:
            if self._node not in candidates_for_keys(state):
                return ()
            about = (open_slot, self._silent)
            self._epoch = EpochExchange(self._config.peers, self._shared, mine, *about)
            return self._epoch.begin()
        if state.collection is not None:
            place = (self._config.peers, self._shared, mine, self._hidden)
            allies = () if self._interposer is None else self._interposer.allies
            self._opening = OpeningExchange(*place, open_slot, evidence, before, allies)
            return self._opening.begin()
        if mine.sums is not None and open_slot.leader == self._node:
            asked = self.sums.go_on(open_slot, mine, mine.sums)
            if asked:
                open_slot.proposed = True
                return asked
        authors = state.members.nodes.keys() - state.excluded
        if state.genesis.masks and state.epoch is not None:
            authors &= set(state.epoch.said.members)
        open_slot.awaited = len(authors)
        if self._node in state.excluded:
            return ()  # leads, perhaps, where everybody is: only to end
        if state.genesis.masks and mine.masks is None:  # it was away when the keys were made
            return (self._patience(open_slot),) if open_slot.leader == self._node else ()
        if state.leader != self._node and rules.scheme != "fedavg":
            return ()
        base, ahead = state.model.tensors, self._training
        heeds = ahead is not None and ahead.update.sample_count <= mine.learner.train_count
        if ahead is not None and heeds and (ahead.slot, ahead.base) == (open_slot.slot, base):
            return self._trained(open_slot, mine) if ahead.done else ()
        return self._train(open_slot.slot, base, mine.replica.model, mine)

    def train_ahead(self, open_slot: OpenSlot, answer: Validated, mine: Incarnation) -> Effects:
        """Begin the training of the next slot from a model that was found good."""
        draft = open_slot.candidates.get(answer.candidate)
        if draft is None or not answer.accept or not isinstance(draft.candidate, ModelCandidate):
            return ()
        state, rules, slot = mine.replica.state, self._shared.rules, open_slot.slot + 1
        begun = self._training is not None and self._training.slot >= slot
        ends = state.round_count + 1 >= rules.round_count
        leads = state.leader_at(slot) == self._node
        idle = self._node in state.excluded or (rules.scheme == "sequential" and not leads)
        if not rules.pipeline or begun or ends or idle:
            return ()
        return self._train(slot, tensor_digest(draft.file), draft.file, mine)

    def due(self, key: str, slot: int, open_slot: OpenSlot, mine: Incarnation) -> Effects:
        """Go on when a training, a proof or the patience for others is over."""
        training = self._training
        if training is not None and key == training.key:
            training.done = True
            return self._trained(open_slot, mine) if open_slot.slot == slot else ()
        if key == _PROVEN and self._own is not None:
            return self._hand_in(self._own, open_slot, mine)
        if key == SILENT and self._opening is not None:
            return self._opening.help()
        if key == CARDS and self._epoch is not None:
            return self._epoch.due()
        if key.startswith(UNOPENED) and mine.sums is not None:
            return self.sums.lose_patience(key, open_slot, mine, mine.sums)
        if key == _PATIENCE and not open_slot.proposed:
            return self._combining.combine(open_slot, mine)
        return ()

    def open_sum(self, message: SeedMessage | AnswerMessage) -> Effects:
        """Take in what another shows to open a collection."""
        return () if self._opening is None else self._opening.handle(message)

    def make_keys(self, message: KeyMessage) -> Effects:
        """Take in what another shows of the keys that are made."""
        return () if self._epoch is None else self._epoch.handle(message)

    def take(self, contribution: Contribution, open_slot: OpenSlot, mine: Incarnation) -> Effects:
        """Add a contribution to the candidate of a slot that this hospital leads."""
        open_slot.updates.setdefault(contribution.entry.author, contribution)
        mean = self._shared.rules.scheme == "fedavg"
        here = len(open_slot.updates) >= open_slot.awaited
        if (here if mean else self._node in open_slot.updates) and not open_slot.proposed:
            return self._combining.combine(open_slot, mine)
        return ()

    def _train(self, slot: int, base: Digest, file: bytes, mine: Incarnation) -> Effects:
        self._count += 1
        key = f"trained/{self._count}"
        update = mine.learner.train(slot, file, drawn=mine.draws_from(base))
        self._training = _Training(key, slot, base, update)
        rules = self._shared.rules
        needed_us = rules.costs.train_us(mine.learner.train_count, rules.epoch_count)
        return (Compute({Work.TRAIN: needed_us}, key, slot),)

    def _trained(self, open_slot: OpenSlot, mine: Incarnation) -> Effects:
        """Sign an update, and prove it where that is asked for."""
        training, self._training = self._training, None
        if training is None:
            return ()
        own = self._own = self._sign(training, mine)
        if not own.proof:
            return self._hand_in(own, open_slot, mine)
        rules = self._shared.rules
        length = training.update.delta.numel()
        cost = {Work.PROVE: rules.costs.prove_us(length)}
        if own.pledge:
            cost[Work.MASK] = rules.costs.mask_us(length, len(mine.replica.state.members.nodes))
        elif mine.sums is not None and mine.learner.norm is not None:
            cost[Work.ENCRYPT] = rules.costs.encrypt_us(ciphertexts_of(mine.learner.norm.rule))
        return (Compute(cost, _PROVEN, open_slot.slot),)

    def _hand_in(self, own: Contribution, open_slot: OpenSlot, mine: Incarnation) -> Effects:
        """Give the update to whoever leads the round."""
        self._own = None
        if open_slot.leader == self._node:
            effects = self.take(own, open_slot, mine)
            return effects or (self._patience(open_slot),)
        leaders = tuple(
            each for each in self._config.peers if hospital_of(each) == open_slot.leader
        )
        delta = b"" if own.update is None or own.payload else delta_to_bytes(own.update.delta)
        base = mine.replica.state.model.tensors
        files = (own.proof, own.payload, own.pledge, own.payload_signature)
        signed = (own.entry, delta, own.signature, *files)
        return (Post(leaders, UpdateMessage(open_slot.slot, base, *signed)),)

    def _patience(self, open_slot: OpenSlot) -> Wait:
        """As the leader, wait for others' updates half as long as others wait for a candidate."""
        patience_us = self._shared.rules.proposal_timeout_us // 2
        return Wait(patience_us, _PATIENCE, open_slot.slot)

    def _sign(self, training: _Training, mine: Incarnation) -> Contribution:
        """Prove, if that is asked for, and sign."""
        update, epoch = training.update, mine.replica.state.epoch
        place = Place(training.slot, mine.replica.state.head, training.base)
        count = update.sample_count
        if epoch is not None and mine.masks is not None:
            self._hidden = hidden = mine.learner.hide(epoch.threshold, count, place, mine.masks)
            signature = self._signed(hidden.entry, place, mine)
            files = (hidden.proof, hidden.payload, hidden.pledge)
            return Contribution(None, hidden.entry, signature, *files)
        made = mine.learner.prove(count, place, mine.sums)
        if made is None:
            entry = mine.learner.entry(update)
            return Contribution(update, entry, self._signed(entry, place, mine))
        own = Contribution(
            update, made.entry, self._signed(made.entry, place, mine), made.file, made.payload
        )
        if mine.sums is None:
            return own
        sealed = mine.signer.sign_payload(place.slot, place.base, made.entry, made.payload)
        return replace(own, update=None, payload_signature=sealed)

    def _signed(self, entry: UpdateEntry, place: Place, mine: Incarnation) -> bytes:
        """Sign an update; an observer is told how it came about."""
        self.signature_count += 1
        origin = mine.learner.origin(place.slot)
        self._shared.observer.handed_in(self._config.instance, place.slot, entry, origin)
        return mine.signer.sign_update(place.slot, place.parent, place.base, entry)
