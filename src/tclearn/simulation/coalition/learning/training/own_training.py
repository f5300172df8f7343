"""One instance's access to the batched training, which holds the records of all hospitals."""

from collections.abc import Set

from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.data import Samples
from tclearn.fl.validation.validate import AcceptanceThreshold
from tclearn.ledger.format.block import Core
from tclearn.ledger.state import ChainState

from ...workers import Pending
from ..attacks.hiding import Turn
from ..attacks.poisoning import Poisoning
from ..norms import Norm
from .batch_training import BatchTraining
from .training_result import TrainingResult


class OwnTraining:
    """A `BatchTraining` that is bound to one instance: no method can name another."""

    def __init__(self, batch: BatchTraining, instance: str) -> None:
        self._batch = batch
        self._instance = instance

    def begin(
        self,
        slot: int,
        base_file: bytes,
        threshold: AcceptanceThreshold,
        *,
        norm: Norm | None,
        on_random_half: bool,
        turn: Turn | None,
    ) -> Pending[TrainingResult]:
        """Begin the instance's update in a slot; `BatchTraining.begin` explains the arguments."""
        return self._batch.begin(
            self._instance,
            slot,
            base_file,
            threshold,
            norm=norm,
            on_random_half=on_random_half,
            turn=turn,
        )

    def samples(self, slot: int, part: Samples | None = None) -> Samples:
        """The instance's training set in a slot, or a `part` of it, with its faults applied."""
        return self._batch.samples(self._instance, slot, part)

    def restrict(self, samples: Samples) -> None:
        """Train on these samples from now on, after a withdrawal of consent."""
        self._batch.restrict(self._instance, samples)

    def renew(self, samples: Samples, global_set: Samples) -> None:
        """Set the training set and the shared validation set for the next round."""
        self._batch.renew(self._instance, samples, global_set)

    def follow(self, before: ChainState, core: Core, after: ChainState) -> None:
        """Update the client momentum, or the state of a custom loop, after a new block."""
        self._batch.follow(self._instance, before, core, after)

    # As an attacker

    def poisonings(self, slot: int) -> list[Poisoning]:
        """The instance's attacks in a slot; none if it is honest."""
        return self._batch.poisonings(self._instance, slot)

    def without_attacks(self) -> "OwnTraining":
        """The instance's training for a round in which it holds back its attacks."""
        return OwnTraining(self._batch.without_attacks(self._instance), self._instance)

    def agreed_authors(self, slot: int) -> Set[NodeId] | None:
        """The authors whose updates adaptive attackers want the leader of a slot to show."""
        return self._batch.collusion.agreed_authors.get(slot)
