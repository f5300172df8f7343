"""The public data of a set of masked updates (a *collection*) whose sum is being unmasked."""

from dataclasses import dataclass

from tclearn.crypto.errors import MaskingError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import Words, payload_count, read_words

from ..epochs import Epoch
from ..format.block import Block
from ..format.collection import Pledge, decode_pledge
from ..format.norm import NormRule, derive_proof_params
from ..format.open_collection import OpenCollection
from .messages import CollectionFiles


@dataclass(frozen=True, slots=True)
class CollectedSum:
    """A recorded set of masked updates, with its block, files, norm rule and key epoch."""

    block: Block
    """The collection's block, which evidence must include."""
    collection: OpenCollection
    """The collection's content and its position on the chain."""
    files: CollectionFiles
    """The collection's off-chain files."""
    norm: NormRule
    """The rule of the norm proofs."""
    epoch: Epoch
    """The key epoch under which the updates were masked."""

    @property
    def members(self) -> tuple[NodeId, ...]:
        """The members that hold the epoch's keys, sorted."""
        return self.epoch.candidate.members

    @property
    def slot(self) -> int:
        """The slot of the collection."""
        return self.collection.slot

    @property
    def authors(self) -> tuple[NodeId, ...]:
        """The authors of the updates in the sum, sorted."""
        return tuple(entry.author for entry in self.collection.candidate.updates)

    @property
    def outside(self) -> tuple[NodeId, ...]:
        """The members of the epoch whose updates are not in the sum."""
        authors = self.authors
        return tuple(member for member in self.members if member not in authors)

    @property
    def masked(self) -> Words:
        """The masked sum."""
        words = read_words(self.files.masked, payload_count(derive_proof_params(self.norm)))
        if words is None:
            raise MaskingError("masked sum: expected words")
        return words

    def partners(self, author: NodeId) -> tuple[NodeId, ...]:
        """The members that share mask seeds with an author, in the order of the seeds' indices."""
        return tuple(member for member in self.members if member != author)

    def pledge(self, author: NodeId) -> Pledge:
        """Decode an author's commitment to its masks and secret shares."""
        return decode_pledge(self.files.pledges[author])
