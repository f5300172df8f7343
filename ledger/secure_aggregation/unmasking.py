"""Unmasks a collection from revealed seeds. A failure leads to a dispute.

Every author reveals its own seed, and its pairwise seeds with members outside the collection. For
an unresponsive author, the others reveal their shares of these. A seed between two authors is
revealed only in a dispute (`ledger.secure_aggregation.dispute`). This happens in the slot after the
collection, before the leader proposes the model. Source: docs/spec/secure-aggregation.md.
"""

from collections.abc import Iterator, Mapping

from tclearn.crypto.digest import sha256
from tclearn.crypto.errors import MaskingError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import Blame, PairName, SeedOpening, pair_of, remove_mask, shares_in
from tclearn.crypto.norm_proof import encode_payload
from tclearn.crypto.prg import SEED_SIZE

from ..errors import Violation
from ..evidence.files import FalseShares, UnmaskingEvidence
from ..evidence.seeds import check_pair_seed, check_share, check_size, rebuild_dealt_seed
from ..format.collection import OWN
from ..format.norm import check_total, derive_proof_params
from .dispute import Dispute
from .keys import EpochKeys
from .masking import read_packet
from .messages import SeedMessage
from .unmasking_state import CollectedSum


class CollectionUnmasking:
    """One hospital's state in the unmasking of one collection."""

    def __init__(self, summed: CollectedSum, keys: EpochKeys | None) -> None:
        """Start without revealed seeds.

        Args:
            summed: The collection.
            keys: This hospital's keys; None if it has none.
        """
        self.total: bytes | None = None
        """The encoded sum of the updates; None until it is recovered."""
        self.failed = False
        """Whether all seeds are known, and the result differs from the proven sum."""
        self.dispute = Dispute(summed, keys)
        """The dispute that follows a failure."""
        self.summed = summed
        """The collection of masked updates whose sum is being unmasked."""
        self._keys = keys
        self._own_seeds: dict[NodeId, bytes] = {}
        self._pairs: dict[PairName, SeedOpening] = {}
        self._shares: dict[tuple[NodeId, int], dict[NodeId, bytes]] = {}
        self._false_shares: dict[NodeId, FalseShares] = {}

    # Values that this hospital reveals

    def seeds(self) -> SeedMessage | None:
        """The seeds that this hospital reveals; None if its update is not in the sum."""
        slot = self.summed.slot
        keys = self._keys
        if keys is None or keys.node not in self.summed.authors:
            return None
        pairs = tuple((partner, keys.opening(partner, slot)) for partner in self.summed.outside)
        return SeedMessage(slot + 1, keys.node, keys.own_seed(slot), pairs)

    def due_seeds(self) -> SeedMessage | None:
        """This hospital's seeds that the dispute still waits for; None if there are none."""
        slot = self.summed.slot
        keys = self._keys
        if keys is None:
            return None
        node = keys.node
        due = (pair for pair in sorted(self.dispute.due) if not self.dispute.is_open(pair))
        own_pairs = (pair for pair in due if node in pair)
        partners = (NodeId(member) for pair in own_pairs for member in pair if member != node)
        pairs = tuple((partner, keys.opening(partner, slot)) for partner in partners)
        if not pairs:
            return None
        return SeedMessage(slot + 1, node, pairs=pairs)

    def shares(self) -> SeedMessage | None:
        """This hospital's shares of unresponsive authors' missing seeds; None without any."""
        revealed: list[tuple[NodeId, int, bytes]] = []
        keys = self._keys
        slot = self.summed.slot
        if keys is None:
            return None
        for author in self.summed.authors:
            missing_numbers = [
                number
                for number in self._due_seed_numbers(author)
                if not self._is_open(author, number)
            ]
            if not missing_numbers or author == keys.node:
                continue
            try:
                body = read_packet(self.summed.pledge(author), author, keys, slot)
            except MaskingError:
                continue  # its author has dealt no valid share to this hospital
            shares = shares_in(body)
            revealed += [(author, number, shares[number]) for number in missing_numbers]
        message = SeedMessage(slot + 1, keys.node, shares=tuple(revealed))
        return message if revealed else None

    # Values that others reveal

    @property
    def closed(self) -> frozenset[NodeId]:
        """The authors with a mask seed that is needed, but neither revealed nor rebuilt yet."""
        return frozenset(
            author
            for author in self.summed.authors
            if not all(self._is_open(author, number) for number in self._due_seed_numbers(author))
        )

    def take(self, message: SeedMessage) -> None:
        """Add revealed values; recover the sum once they suffice.

        Raises:
            MaskingError: A value does not match its commitment, or is not due; earlier ones stay.
            Violation: An author's revealed vector is not the one that it submitted.
        """
        author = message.author
        slot = self.summed.slot
        for dealer, number, share in message.shares:
            self._take_share(author, dealer, number, share)
        for partner, opening in message.pairs:
            self._take_pair(author, partner, opening)
        if message.own_seed:
            is_author = author in self.summed.authors
            if not is_author or sha256(message.own_seed) != self.summed.pledge(author).own_seed:
                raise MaskingError(
                    f"own seed of {author} in slot {slot}: expected the committed one"
                )
            check_size(f"own seed of {author}", message.own_seed, SEED_SIZE)
            self._own_seeds[author] = message.own_seed
        if message.vectors is not None:
            self.dispute.see(author, message.vectors)
        self._unmask()

    def _take_pair(self, author: NodeId, partner: NodeId, opening: SeedOpening) -> None:
        """Check and keep the seed of a pair. One between two authors belongs to the dispute."""
        epoch = self.summed.epoch.candidate
        check_pair_seed(
            epoch, (author, partner), self.summed.slot, opening.seed, b"".join(opening.path)
        )
        if not {author, partner} <= set(self.summed.authors):
            self._pairs[pair_of(author, partner)] = opening
        elif not self.dispute.take(pair_of(author, partner), opening):
            raise MaskingError(f"seed of {author} and {partner}: expected one that is due")

    def _take_share(self, holder: NodeId, author: NodeId, number: int, share: bytes) -> None:
        """Check and store a secret share, and rebuild the seed once there are enough shares."""
        if author not in self.summed.authors or number not in self._due_seed_numbers(author):
            raise MaskingError(f"share of {author} by {holder}: expected one of a seed that is due")
        members = self.summed.members
        pledge = self.summed.pledge(author)
        check_share(members, author, pledge, holder, number, share)
        shares = self._shares.setdefault((author, number), {})
        shares[holder] = share
        if len(shares) == self.summed.epoch.threshold:
            self._rebuild(author, number, shares)

    def _rebuild(self, author: NodeId, number: int, shares: Mapping[NodeId, bytes]) -> None:
        """Rebuild an unresponsive author's seed; keep evidence if it differs from the pledge."""
        summed = self.summed
        try:
            opening = rebuild_dealt_seed(
                summed.epoch.candidate, author, summed.slot, summed.pledge(author), number, shares
            )
        except MaskingError:
            dealt = tuple(sorted(shares.items()))
            pledge = summed.files.pledges[author]
            evidence = FalseShares(
                summed.block, summed.epoch.candidate, author, pledge, number, dealt
            )
            self._false_shares.setdefault(author, evidence)
            return
        if number == OWN:
            self._own_seeds.setdefault(author, opening.seed)
        else:
            self._take_pair(author, summed.partners(author)[number - 1], opening)

    def _due_seed_numbers(self, author: NodeId) -> tuple[int, ...]:
        """The indices of an author's mask seeds that may be revealed.

        A seed shared with another author is included only if a dispute requires it.
        """
        partners = self.summed.partners(author)
        due = self.dispute.due
        open_with = {
            *self.summed.outside,
            *(member for pair in due if author in pair for member in pair),
        }
        return (OWN, *(1 + at for at, partner in enumerate(partners) if partner in open_with))

    def _is_open(self, author: NodeId, number: int) -> bool:
        """Whether the author's mask seed with this index has been revealed or rebuilt."""
        if number == OWN:
            return author in self._own_seeds
        pair = pair_of(author, self.summed.partners(author)[number - 1])
        return pair in self._pairs or self.dispute.is_open(pair)

    def _unmask(self) -> None:
        """Subtract the masks once all are known."""
        done = self.total is not None or self.failed
        if done or len(self._own_seeds) < len(self.summed.authors) or self.closed:
            return
        outside_seeds = {
            (str(author), str(non_author)): self._pairs[pair_of(author, non_author)].seed
            for author in self.summed.authors
            for non_author in self.summed.outside
        }
        params = derive_proof_params(self.summed.norm)
        total = encode_payload(
            remove_mask(params, self.summed.masked, self._own_seeds.values(), outside_seeds)
        )
        try:
            check_total(self.summed.norm, self.summed.files.commitments, total)
        except Violation:
            self.failed = True
        else:
            self.total = total

    # Blame

    def find_culprits(self) -> Blame | None:
        """The members that corrupted the sum; None until all authors have revealed everything."""
        if not self.failed or self.dispute.unanswered or self.dispute.unseen:
            return None
        return self.dispute.find_culprits(self._own_seeds, self._pairs)

    def evidence(self, culprits: Blame | None) -> Iterator[UnmaskingEvidence]:
        """Yield evidence against members that corrupted the sum or dealt false shares."""
        yield from self._false_shares.values()
        if culprits is not None:
            yield from self.dispute.evidence(culprits, self._own_seeds, self._pairs)
