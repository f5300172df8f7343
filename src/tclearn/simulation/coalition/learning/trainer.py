"""Trains one hospital's updates.

A poisoning hospital differs here and nowhere else: its consensus side is the unmodified protocol.
"""

from dataclasses import dataclass

from tclearn.config.rng import stream
from tclearn.fl.model import statistics_mask
from tclearn.fl.quantize import is_clipped
from tclearn.fl.update import Update, l2_norm, update_digest
from tclearn.fl.validate import AcceptanceThreshold
from tclearn.ledger.storage.budget import BudgetBook

from .batch_training import BatchTraining
from .local_data import LocalData
from .plain_updates import PlainUpdate
from .plan import RoundRules
from .poisoning import Poisoning
from .update_log import Origin


@dataclass(frozen=True, slots=True, eq=False)
class TrainedUpdate(PlainUpdate):
    """An update with what only its author and the observer know."""

    origin: Origin


class Trainer:
    """Trains, poisons and quantises the updates of one instance."""

    def __init__(
        self, data: LocalData, poisonings: tuple[Poisoning, ...], batch: BatchTraining
    ) -> None:
        self.data = data
        self._poisonings = poisonings
        self._batch = batch

    def train(
        self,
        slot: int,
        base_file: bytes,
        rules: RoundRules,
        threshold: AcceptanceThreshold,
        *,
        drawn: bool = False,
    ) -> TrainedUpdate:
        """Train one round from the model in `base_file`, with this hospital's attacks.

        Colluders stay within `threshold`, that of their own validator. With `drawn`, it trains on a
        random half of the records.
        """
        data, batch, active = self.data, self._batch, self._active_attacks(slot)
        rekeyed = data.node in rules.rekeyed
        if any(each.pauses(rules.stage) or (each.stolen_key and rekeyed) for each in active):
            batch, active = batch.without_attacks(data.instance), []
        delta = batch.delta(data.instance, slot, base_file, threshold, norm=rules.norm, drawn=drawn)
        length, sent, over, integers, error = l2_norm(delta), delta, False, None, 0.0
        forges, norm = any(each.forges for each in active), rules.norm
        if norm is not None:
            rng = stream(data.plan.seed, data.instance, "quantise", slot)
            integers = norm.integers(delta, rng, clip=not forges)
            error = norm.rounding_error(delta, integers)
            if rules.direction is not None and any(each.evades for each in active):
                integers = norm.projected(integers, rules.direction)
            sent, over = norm.update_of(integers), is_clipped(norm.quantizer, delta)
        spec, statistics = data.plan.model, None
        if spec.net is not None and spec.net.statistics:
            statistics = l2_norm(delta[statistics_mask(spec)])
        origin = Origin(
            length, l2_norm(sent), over, bool(active), forges, integers, statistics, error
        )
        claims = max((each.claims for each in active), default=1)
        return TrainedUpdate(data.node, sent, data.train_count * claims, origin, integers=integers)

    def charge(self, book: BudgetBook | None, slot: int, update: Update) -> bool:
        """Book an update against the privacy budget, if there is one; whether it may be sent."""
        privacy = self.data.plan.privacy
        if privacy is None or book is None:
            return True
        return book.book(slot, update_digest(update), self.data.patients(), privacy.updates_max)

    def attacks(self, slot: int) -> bool:
        """Whether the hospital itself poisons its update of a slot."""
        return any(not each.stolen_key for each in self._active_attacks(slot))

    def is_impersonated(self, slot: int, rules: RoundRules) -> bool:
        """Whether a thief replaces its update of a slot."""
        stolen = any(each.stolen_key for each in self._active_attacks(slot))
        return stolen and self.data.node not in rules.rekeyed

    def _active_attacks(self, slot: int) -> list[Poisoning]:
        number = self._batch.round_numbers.of(slot)
        return [each for each in self._poisonings if each.active(number)]
