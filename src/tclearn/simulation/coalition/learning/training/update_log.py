"""The log of submitted updates, with the origin and the outcome of each.

Only the observer uses it. It is not part of any message, trace or ledger.
"""

from dataclasses import dataclass, field, replace
from enum import StrEnum, unique
from types import MappingProxyType

import numpy as np
from numpy.typing import NDArray

from tclearn.ledger.format.block import Block, Core, RecordType
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.epoch import EpochCandidate
from tclearn.ledger.rule_notes import UpdateWeights


@dataclass(frozen=True, slots=True)
class Origin:
    """Facts about how an update was made, which only its author and the observer know."""

    norm: float
    """The Euclidean norm after training and attack; NaN if an entry is NaN."""
    sent_norm: float
    """The norm as submitted: with norm proofs, after clipping and rounding to integers."""
    over_bound: bool
    """Whether the update exceeded the norm bound; it was then clipped, unless it is forged."""
    poisoned: bool
    """Whether the update's author attacked."""
    forged: bool
    """Whether the update's author ignored the norm bound."""
    integers: NDArray[np.int64] | None = field(default=None, repr=False, compare=False)
    """The submitted update in integers, int64[n_params], if norms are proven; no table keeps it."""
    statistics_norm: float | None = None
    """The norm of the update's running statistics alone; None for a model without them."""
    rounding_error: float = 0.0
    """The distance of the integers from the clipped update, as a share of its norm."""
    diverged: bool = False
    """Whether training gave values that are not finite."""
    lacks_consent: bool = False
    """Whether the update was trained on records whose consent was withdrawn."""
    kept_share: float = 1.0
    """The share of the trained update's length that its author kept for the step limit."""
    whole_loss: int | None = None
    """If the trained update exceeded the step limit, the score on G that it would have lost without
    shortening, in millionths; None if that was not measured."""
    is_whole_harmful: bool = False
    """Whether `whole_loss` exceeds the tolerance on the shared validation set G."""


@unique
class UpdateOutcome(StrEnum):
    """The outcome of an update."""

    ACCEPTED = "accepted"
    """Part of a model that was accepted."""
    REJECTED = "rejected"
    """Part of a candidate that was rejected."""
    OUTRANKED = "outranked"
    """Listed by a candidate, and dropped by selection or by a rule. This is not misconduct."""
    LEFT_OUT = "left-out"
    """Refused, late or lost, or sent for a round that was postponed."""


@dataclass(frozen=True, slots=True)
class UpdateRow:
    """One submitted update, as a row of the result tables."""

    slot: int
    instance: str
    origin: Origin
    row_count: int
    """The number of training rows that the update states."""
    refused_by: tuple[str, ...]
    """The instances that found the update's proof invalid."""
    fate: UpdateOutcome
    is_postponed: bool
    """Whether the update's slot postponed the round, so that it could not enter a model."""
    weight: float | None = None
    """The update's weight in the step of its candidate; None if the rules have reported none."""
    dropped_from: UpdateOutcome | None = None
    """The outcome of the candidate in which the update had weight 0; otherwise None."""

    @property
    def listed_fate(self) -> UpdateOutcome:
        """The update's outcome according to the ledger, which does not record weights of zero."""
        return self.dropped_from or self.fate


def postpones_round(core: Core) -> bool:
    """Whether a block, such as a review or a notice, took its slot instead of a round."""
    if isinstance(core.body, EpochCandidate):
        return core.type is not RecordType.REJECTED  # rejected keys cost a round
    return not isinstance(core.body, ModelCandidate | CollectionCandidate | None)


_Name = tuple[int, UpdateEntry]
"""The key of an update: its slot and its ledger entry."""
_Submission = tuple[int, str]
"""The slot of an update, and the instance that sent it."""


class UpdateLog:
    """Collects the updates that are submitted during a run."""

    def __init__(self) -> None:
        self._submitted: dict[_Submission, tuple[UpdateEntry, Origin]] = {}
        """Each update's entry, and its origin without the integers."""
        self._refused: dict[_Name, set[str]] = {}
        """The instances that found an update's proof invalid."""
        self._outcomes: dict[_Name, UpdateOutcome] = {}
        """The outcome of each update that a block lists; any other update was left out."""
        self._weights: dict[_Name, float | None] = {}
        """The weight of each update in its candidate; None if the rules have reported none."""
        self._postponed_slots: set[int] = set()
        """The slots in which, on some branch, another block took the place of a round."""
        self._poisoners: dict[int, set[str]] = {}
        """By slot, the instances whose update was poisoned."""
        self._collected = 0
        """The slot of the last collection, in which its updates were submitted."""

    def submitted(self, instance: str, slot: int, entry: UpdateEntry, origin: Origin) -> None:
        """Record an update; one that is recomputed after a crash replaces the first."""
        self._submitted[slot, instance] = entry, replace(origin, integers=None)
        if origin.poisoned:
            self._poisoners.setdefault(slot, set()).add(instance)

    def list_attackers(self, slot: int) -> frozenset[str]:
        """The instances that poisoned an update of a slot, unless it postponed the round."""
        return frozenset(() if slot in self._postponed_slots else self._poisoners.get(slot, ()))

    def refused(self, instance: str, slot: int, entry: UpdateEntry) -> None:
        """Record that an instance found a proof invalid."""
        self._refused.setdefault((slot, entry), set()).add(instance)

    def recorded(self, block: Block, weights: UpdateWeights = MappingProxyType({})) -> None:
        """Record the outcome of the updates in a block's candidate, and their weights."""
        body = block.core.body
        if postpones_round(block.core):
            self._postponed_slots.add(block.core.slot)
        if isinstance(body, CollectionCandidate):
            self._collected = block.core.slot
        if isinstance(body, ModelCandidate):
            is_accepted = block.core.type is RecordType.ACCEPTED
            outcome = UpdateOutcome.ACCEPTED if is_accepted else UpdateOutcome.REJECTED
            slot = block.core.slot if body.collection is None else self._collected
            for entry in body.updates:
                self._outcomes[slot, entry] = outcome
                self._weights[slot, entry] = weights.get(entry.author)
            for entry in body.left_out:
                if entry.author in body.outranked:
                    self._outcomes[slot, entry] = UpdateOutcome.OUTRANKED

    def rows(self) -> tuple[UpdateRow, ...]:
        """One row per update, by round and name."""
        return tuple(self._make_row(*key) for key in sorted(self._submitted))

    def _make_row(self, slot: int, instance: str) -> UpdateRow:
        entry, origin = self._submitted[slot, instance]
        name = slot, entry
        outcome = self._outcomes.get(name, UpdateOutcome.LEFT_OUT)
        weight = self._weights.get(name)
        is_dropped = weight == 0
        return UpdateRow(
            slot=slot,
            instance=instance,
            origin=origin,
            row_count=entry.sample_count,
            refused_by=tuple(sorted(self._refused.get(name, ()))),
            fate=UpdateOutcome.OUTRANKED if is_dropped else outcome,
            # After a fork, another branch may have used the update.
            is_postponed=slot in self._postponed_slots and name not in self._outcomes,
            weight=weight,
            dropped_from=outcome if is_dropped else None,
        )
