"""The attacks of a Byzantine leader on plaintext aggregation.

With the `hide` fault, it leaves out updates that it has received. With the `frame` fault, it
proposes a ruined model and names an honest victim as its only contributor, so that the victim is
blamed.
"""

from collections.abc import Sequence
from dataclasses import replace

from ...engine.payload import Effects
from ..learning.combination.building import build_model
from ..learning.combination.candidates import make_candidate, negate_weights
from .base import Contribution
from .clear import ClearAggregation


class ByzantineAggregation(ClearAggregation):
    """A Byzantine hospital's aggregation, with the `frame` and `hide` faults."""

    def aggregate(self, parts: Sequence[Contribution]) -> Effects:
        """Frame the victim if its update has arrived; else aggregate the updates not hidden."""
        slot = self._slot
        interposer = slot.config.interposer
        victim = None if interposer is None else interposer.victim(slot.number)
        framed = [part for part in parts if part.entry.author == victim]
        if framed:
            return self._frame(framed)
        return super().aggregate(self._without_hidden(parts))

    def _frame(self, framed: Sequence[Contribution]) -> Effects:
        """Propose the victim's update alone, with every weight of the resulting model negated."""
        slot = self._slot
        # A defence could refuse a single update, so the model is built without any.
        plain_mean = replace(slot.plan, combination=None, selection=None, guide=None)
        updates = [part.update for part in framed if part.update is not None]
        file = build_model(plain_mean, slot.state, slot.model, updates).file
        model = negate_weights(slot.plan, make_candidate(slot.plan, file))
        total = self._total_of(framed)
        record = self._record_of(model, framed, total)
        return self._propose_model(record, model.file, framed, total)
