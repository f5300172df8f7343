"""What a hospital works with from one start to the next crash: its files, and what it knows.

A crash takes all of it away. What is on the disk stays: the ledger, what was signed, what was
cosigned. The next incarnation begins from there.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from tclearn.consensus.statements import Statement
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.envelope import Signed
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.epoch import EpochCandidate
from tclearn.ledger.hiding.kept_keys import KeptKeys
from tclearn.ledger.hiding.keys import EpochKeys
from tclearn.ledger.storage.opened_sums import SumState

from ...runtime.payload import Passed
from ..learning.learner import Learner
from ..wire.joint_key import SumKeys
from ..wire.messages import Draft, StatementMessage
from ..wire.signer import Signer
from .cosigner import Cosigner
from .kept_proposal import read_proposal, write_proposal
from .replica import Replica


@dataclass(frozen=True, slots=True)
class Incarnation:
    """One of them."""

    signer: Signer
    """Its signatures, and what it has said."""
    learner: Learner
    """Its data, and the bar that the ledger set."""
    replica: Replica
    """Its ledger."""
    cosigner: Cosigner
    """Its heads, and those it has cosigned."""
    kept_keys: KeptKeys | None = None
    """The keys that it has with the other members; None where nobody needs any."""
    sums: SumKeys | None = None
    """What its updates are encrypted with; None where they are not."""
    opened_sums: SumState | None = None
    """Which encrypted sums it has opened, and asked others to open."""

    @property
    def masks(self) -> EpochKeys | None:
        """What masks its updates; None where they are not masked, or it has no keys."""
        masked = self.replica.state.genesis.masks
        return self.kept_keys.keys if masked and self.kept_keys is not None else None

    def draws_from(self, base: Digest) -> bool:
        """Whether hidden updates of a model are learned from half of the records, by lot.

        They are after a round on it that came to nothing. Its sum may be open; whoever takes the
        next one from it would have the update of a hospital that has a part in one of them.
        """
        state = self.replica.state
        hides = state.genesis.masks or self.sums is not None
        return hides and not state.is_new and base == state.model.tensors

    def keep_proposal(self, signed: Signed[Statement], draft: Draft | None) -> None:
        """Have the disk hold a proposal before this hospital signs anything that follows from it.

        If all crash after they have voted, nobody else could show what they voted for.

        Args:
            signed: What was signed.
            draft: What it is about, if it is a proposal.
        """
        if draft is None:
            return
        for file in draft.files:
            self.replica.blobs.put(file)
        self.signer.keep_proposal(signed.statement.slot, write_proposal(signed, draft))

    def proposals(self, slot: int) -> Iterator[Passed]:
        """Yield the proposals of a slot that were kept: they arrive, and are checked, once more."""
        for content in self.signer.proposals(slot):
            signed, draft = read_proposal(content, self.replica.blobs)
            yield Passed(StatementMessage(signed, draft, size_bytes=0))

    def append(self, block: Block, files: Sequence[bytes]) -> None:
        """Put a block on the replica; an accepted model sets the bar for the next ones."""
        before, tried = self.replica.state.models, len(self.replica.tried)
        self.replica.append(block, files)
        for _, candidate in self.replica.tried[tried:]:
            self.learner.tried(self.replica.file_of(candidate))
        if self.replica.state.models is not before:
            self.learner.stand(self.replica.model, self.replica.best_score)
        self.apply_consent()
        if self.replica.state.epoch is not None:
            self.follow(self.replica.state.epoch.said)
        self.signer.forget_before(block.core.height)

    def follow(self, epoch: EpochCandidate) -> None:
        """Take the keys of an epoch that is on the ledger, also to seal files."""
        if self.kept_keys is not None:
            self.kept_keys.follow(epoch)
            if self.kept_keys.keys is not None:
                self.replica.blobs.seal(self.kept_keys.keys.files)

    def apply_consent(self) -> None:
        """Learn from no record whose consent was withdrawn on the ledger."""
        learner, consented = self.learner, self.replica.state.consented
        left = consented.get(learner.node, learner.train_count)
        if left < learner.train_count:
            learner.keep(left)

    def close(self) -> None:
        """Release the files."""
        if self.kept_keys is not None:
            self.kept_keys.close()
        if self.opened_sums is not None:
            self.opened_sums.close()
        self.cosigner.close()
        self.signer.close()
        self.replica.close()
