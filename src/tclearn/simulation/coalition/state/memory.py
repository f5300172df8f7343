"""What a hospital carries from one slot to the next without writing it to disk.

This covers a training that is still running, the hospital's last masked update, and the progress of
unmasking a sum, which can take several slots.
"""

from dataclasses import dataclass, field

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.secure_aggregation.forwarding import Forwarding
from tclearn.ledger.secure_aggregation.masking import MaskedContribution
from tclearn.ledger.secure_aggregation.unmasking import CollectionUnmasking

from ..learning.training.trainer import TrainedUpdate
from ..workers import Pending


@dataclass(slots=True)
class Training:
    """An update whose simulated training time is running, or has passed."""

    key: str
    """The key of the `Compute` effect that ends the training."""
    slot: int
    """The open slot, or the next one with `training.pipeline`."""
    base: Digest
    """The tensor digest of the model that the training starts from."""
    update: Pending[TrainedUpdate]
    """The trained update, which is awaited when the simulated time has passed."""
    done: bool = False
    """Whether the simulated time of the training has passed."""


@dataclass(slots=True)
class UnmaskingProgress:
    """How far the recovery of a masked sum has come; it can take several slots."""

    opening: CollectionUnmasking
    """The seeds, shares and answers received so far."""
    forwarding: Forwarding
    """Passes seeds, shares and answers to `opening`, and keeps them for other hospitals."""
    late: frozenset[NodeId] = frozenset()
    """Authors that missed a deadline."""
    is_overdue: bool = False
    """Whether a wait has ended without a proposal."""

    @property
    def obstructors(self) -> frozenset[NodeId]:
        """The authors to suspect if the round is lost."""
        # After two answers of one author, honest ones disagree on what is due, and seem late.
        return self.opening.dispute.equivocators or self.late

    @property
    def owing(self) -> frozenset[NodeId]:
        """Authors that have not sent a message that is due."""
        dispute = self.opening.dispute
        authors = dispute.unanswered or dispute.unseen if self.opening.failed else frozenset()
        return authors or self.opening.closed


@dataclass(slots=True)
class Memory:
    """What a hospital carries between slots, besides its ledger and pools; a crash erases it."""

    training: Training | None = None
    """The newest training that is not signed yet."""
    training_count: int = 0
    """The number of trainings started, which gives each a unique timer key."""
    masked_update: MaskedContribution | None = None
    """The hospital's last masked update, for a dispute."""
    unmasking: UnmaskingProgress | None = None
    """The recovery of the last masked sum."""
    unreliable_holders: set[NodeId] = field(default_factory=set)
    """Key-share holders that were silent, suspected or replaced; they are asked last."""
