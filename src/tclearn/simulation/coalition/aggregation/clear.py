"""Aggregation in plaintext: the leader sees every update, with or without a norm proof."""

from collections.abc import Sequence

from tclearn.fl.admission import UpdateStatus
from tclearn.fl.model import from_bytes
from tclearn.fl.update import Update, apply, delta_from_bytes, update_digest
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.norm import check_total

from ...engine.payload import NO_COST, Cost, Effects, Work
from ..learning.candidates import admit_updates, apply_total, average_updates, negate_weights
from ..learning.norms import add_payloads
from ..learning.trainer import TrainedUpdate
from ..learning.triggers import responds_to_triggers
from ..wire.messages import UpdateMessage
from .base import Aggregation, Contribution


class ClearAggregation(Aggregation):
    """Averages the updates, or filters them and applies the scenario's aggregation rule."""

    hides = False

    def contribute(self, update: TrainedUpdate) -> tuple[Contribution, Cost]:
        """Sign the update, with a norm proof if the scenario asks for one."""
        slot = self._slot
        proof = slot.prover.prove(update, self._place, None)
        if proof is None:
            entry = slot.prover.make_entry(update)
            return Contribution(update, entry, self._sign(entry, update.origin)), NO_COST
        signature = self._sign(proof.entry, update.origin)
        own = Contribution(update, proof.entry, signature, proof.file, proof.payload)
        return own, {Work.PROVE: slot.costs.prove_us(update.delta.numel())}

    def check(self, message: UpdateMessage) -> Contribution:
        """Check that the update matches the signed digest or the proven commitment."""
        norm, entry = self._slot.rules.norm, message.entry
        if norm is None:
            delta = delta_from_bytes(self._slot.plan.model, message.delta)
        else:
            file = self._check_proof(message, committed=True)
            values = check_total(self._rule, [file.commitment], message.payload)
            delta = norm.update_of(values)
        update = Update(entry.author, delta, entry.sample_count)
        if norm is None and (digest := update_digest(update)) != entry.update:
            raise Violation("BAD_UPDATE", f"an update of {entry.update.hex()}", digest.hex())
        return Contribution(update, entry, message.signature, message.proof, message.payload)

    def aggregate(self, parts: Sequence[Contribution]) -> Effects:
        """Propose the aggregate. A framing leader pairs a bad model with its victim's update."""
        slot, plan, interposer = self._slot, self._slot.plan, self._slot.config.interposer
        victim = None if interposer is None else interposer.victim(slot.number)
        framed = [part for part in parts if part.entry.author == victim]
        parts = framed or [part for part in parts if not self._plants_backdoor(part)]
        if not parts:
            return ()
        if plan.combination is not None and not framed:
            return self._admit(parts)
        if plan.norm is None:
            total, model = b"", average_updates(plan, slot.model, _updates(parts))
        else:
            total = add_payloads(self._rule, [part.payload for part in parts])
            model = apply_total(plan, slot.model, total, len(parts), slot.state)
        return self._propose_model(negate_weights(plan, model) if framed else model, parts, total)

    def _plants_backdoor(self, part: Contribution) -> bool:
        """Whether an update alone would bring a recalled backdoor back. Attackers do not check."""
        slot, plan = self._slot, self._slot.plan
        if not slot.state.triggers or part.update is None or slot.mine.trainer.attacks(slot.number):
            return False
        weights = apply(plan.model, from_bytes(plan.model, slot.model), part.update.delta)
        has_backdoor = responds_to_triggers(plan, weights, slot.state.triggers)
        if has_backdoor:
            reason = "the update brings a recalled backdoor back"
            slot.mine.note("refuse", **{"from": part.entry.author, "reason": reason})
        return has_backdoor

    def _admit(self, parts: Sequence[Contribution]) -> Effects:
        """Propose the aggregate of the admitted updates, if any, and attach all for checking."""
        slot = self._slot
        model, statuses = admit_updates(slot.plan, slot.model, _updates(parts), slot.state)
        if model is None:
            return ()
        pairs = zip(parts, statuses, strict=True)
        admitted = [part for part, status in pairs if status is UpdateStatus.ADMITTED]
        shown = tuple(part.message(slot) for part in parts)
        return self._propose_model(model, admitted, submitted=shown)


def _updates(parts: Sequence[Contribution]) -> Sequence[Update]:
    return [part.update for part in parts if part.update is not None]
