"""The dispute that identifies a culprit when the sum of a collection cannot be recovered.

1. Every author signs a linear checksum, or functional, of each of its masks (`crypto.masking`).
2. Once all have, every author reveals its masked vector, and the masked randomness y of its proof.
3. If two authors contradict each other on a mask, its seed is revealed.
4. If this identifies no culprit, two members back each other's false claim. Some pairs of authors
   are then drawn at random, and reveal their seeds.

The draw of step 4 derives from the values of step 2, which every author fixed before its proof and
kept secret. A collection therefore has one draw, which cheaters cannot choose, and cannot know if
they answer in time. The revealed seeds never disconnect the honest authors, so only the sum of all
their updates is exposed. Source: docs/spec/secure-aggregation.md.
"""

from collections.abc import Iterable, Iterator, Mapping

from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import (
    Blame,
    Functional,
    PairName,
    RevealedValues,
    SeedOpening,
    Values,
    blame,
    compute_claims,
    draw_pairs,
    pair_of,
)

from ..codes import Code
from ..errors import Violation
from ..evidence.files import FalseClaim, FalseOpening, FalseSum, UnmaskingEvidence
from ..evidence.opening import (
    author_functional,
    collect_revealed_values,
    masked_payload,
    masked_response,
    values_bytes,
)
from ..format.codec import codec
from ..format.collection import Answer
from .keys import EpochKeys
from .messages import AnswerMessage, DisputeVectors
from .unmasking_state import CollectedSum

_ANSWER = codec(Answer)

Seeds = Mapping[PairName, SeedOpening]
"""By pair of members, the seed that the two share in this slot."""


def _encode_claims(claims: Mapping[str, Values]) -> tuple[tuple[NodeId, bytes], ...]:
    """Claims by member, sorted and in the form in which they are signed."""
    return tuple((NodeId(member), values_bytes(claims[member])) for member in sorted(claims))


class Dispute:
    """One hospital's state in the dispute about a sum that could not be recovered."""

    def __init__(self, summed: CollectedSum, keys: EpochKeys | None) -> None:
        """Start the dispute about the collection `summed`, with no answers received yet.

        Args:
            keys: This hospital's keys; None if it has none.
        """
        self.due: frozenset[PairName] = frozenset()
        """Pairs of authors that have to reveal their seed."""
        self.equivocators: frozenset[NodeId] = frozenset()
        """Authors that have signed two different answers."""
        self._sum = summed
        self._keys = keys
        self._answers: dict[NodeId, AnswerMessage] = {}
        self._vectors: dict[NodeId, DisputeVectors] = {}
        self._seeds: dict[PairName, SeedOpening] = {}
        self._revealed: dict[str, RevealedValues] = {}
        self._functionals: dict[NodeId, Functional] = {}

    # Answers and revealed values

    def answer(self) -> Answer:
        """Compute this hospital's checksums of its masks, which it signs in the dispute."""
        keys = self._keys
        if keys is None:
            raise Violation(Code.BAD_ANSWER, "an author of the collection", "one without keys")
        node = keys.node
        seeds = {str(partner): seed for partner, seed in keys.pair_seeds(self._sum.slot).items()}
        functionals = {
            str(author): function for author, function in self._all_functionals().items()
        }
        claims = compute_claims(node, seeds, functionals)
        own_claims = _encode_claims(claims.own)
        claims_on_others = _encode_claims(claims.others)
        return Answer(self._sum.collection.value, node, own_claims, claims_on_others)

    def hear(self, message: AnswerMessage) -> None:
        """Add an author's answer, whose signature was checked. Only the first answer counts.

        A late answer counts too. Otherwise an attacker could time its answer so that some wait
        for a seed which its honest partner, having refused the answer, never reveals.

        Raises:
            Violation: It is not an answer about this sum.
        """
        answer = message.answer
        author = message.answer.node
        if author not in self._sum.authors or answer.collection != self._sum.collection.value:
            raise Violation(Code.BAD_ANSWER, "an answer by an author of the collection", author)
        if tuple(name for name, _ in answer.own) != self._sum.partners(author):
            raise Violation(Code.BAD_ANSWER, f"a claim for each mask of {author}", "others")
        _ANSWER.read(_ANSWER.write(answer))  # refuses one that no evidence file could hold
        first = self._answers.setdefault(author, message)
        if first.answer != answer:
            self.equivocators |= {author}

    def see(self, author: NodeId, vectors: DisputeVectors) -> None:
        """Add the masked vector that an author had submitted.

        Raises:
            Violation: It is not the pledged one.
            ProofError: Its proof is malformed.
        """
        if author not in self._sum.authors:
            raise Violation(Code.BAD_ANSWER, "the masked update of an author", author)
        masked_payload(self._sum.norm, vectors.payload, self._sum.pledge(author).payload)
        masked_response(self._sum.norm, vectors.response, self._sum.files.proofs[author])
        self._vectors.setdefault(author, vectors)

    def take(self, pair: PairName, opening: SeedOpening) -> bool:
        """Store the revealed mask seed of two authors. It is used only once it is in `due`.

        Returns:
            Whether the seed is due, or may still become due.
        """
        self._seeds[pair] = opening
        return pair in self.due or not self._revealed

    def is_open(self, pair: PairName) -> bool:
        """Whether the seed of two authors is known."""
        return pair in self._seeds

    def answers_from(self, authors: Iterable[NodeId]) -> Mapping[NodeId, Answer]:
        """The answers received from some authors."""
        return {
            author: self._answers[author].answer for author in authors if author in self._answers
        }

    @property
    def unanswered(self) -> frozenset[NodeId]:
        """Authors that have not answered about their masks."""
        return frozenset(self._sum.authors) - self._answers.keys()

    @property
    def unseen(self) -> frozenset[NodeId]:
        """Authors that have not revealed their masked vector."""
        return frozenset(self._sum.authors) - self._vectors.keys()

    # Conclusions

    def find_culprits(self, own: Mapping[NodeId, bytes], outside: Seeds) -> Blame:
        """Identify who corrupted the sum, once all authors have answered and revealed all.

        Args:
            own: The own seed of each author.
            outside: The seeds of authors with members outside the sum.
        """
        if self._revealed:
            return self._assign_blame(outside)

        # The first call fixes which seeds are due. A second draw could expose an honest update.
        functionals = self._all_functionals()
        self._revealed = {
            str(author): self._collect_revealed(author, own[author], functionals[author])
            for author in self._sum.authors
        }
        culprits = self._assign_blame(outside)
        self.due = frozenset(culprits.closed if culprits.anybody else self.draw(self.responses))
        return self._assign_blame(outside)  # some seeds may have arrived before they were due

    def evidence(
        self, culprits: Blame, own: Mapping[NodeId, bytes], outside: Seeds
    ) -> Iterator[UnmaskingEvidence]:
        """Yield the evidence against the culprits; see `find_culprits`."""
        block = self._sum.block
        files = self._sum.files
        for name in culprits.masks:
            author = NodeId(name)
            message = self._answers[author]
            vectors = self._vectors[author]
            yield FalseOpening(
                collection=block,
                epoch=self._sum.epoch.candidate,
                answer=message.answer,
                signature=message.signature,
                pledge=files.pledges[author],
                proof=files.proofs[author],
                payload=vectors.payload,
                response=vectors.response,
                own_seed=own[author],
            )
        for claim in culprits.claims:
            claimant, author, partner = map(NodeId, claim)
            message = self._answers[claimant]
            pair = pair_of(author, partner)
            opening = outside[pair] if pair in outside else self._seeds[pair]
            yield FalseClaim(
                collection=block,
                epoch=self._sum.epoch.candidate,
                answer=message.answer,
                signature=message.signature,
                author=author,
                partner=partner,
                proof=files.proofs[author],
                seed=opening.seed,
                path=b"".join(opening.path),
            )
        if culprits.adder:
            yield FalseSum(
                collection=block,
                epoch=self._sum.epoch.candidate,
                pledges=tuple((author, files.pledges[author]) for author in self._sum.authors),
                payloads=tuple(
                    (author, self._vectors[author].payload) for author in self._sum.authors
                ),
                masked=files.masked,
            )

    def _assign_blame(self, outside: Seeds) -> Blame:
        """Find culprits from the revealed values. A seed of two authors is used only if due."""
        due_seeds = {pair: opening for pair, opening in self._seeds.items() if pair in self.due}
        seeds = {pair: opening.seed for pair, opening in {**outside, **due_seeds}.items()}
        return blame(self._revealed, self._sum.masked, seeds)

    @property
    def responses(self) -> Mapping[str, bytes]:
        """By author, the revealed masked form of y, the random vector of its norm proof."""
        return {str(author): vectors.response for author, vectors in self._vectors.items()}

    def draw(self, responses: Mapping[str, bytes]) -> tuple[PairName, ...]:
        """Draw the pairs that must reveal their seeds if the answers identify no culprit."""
        # Counting only key holders would let colluders prevent the draw by shrinking the epoch.
        epoch = self._sum.epoch
        return draw_pairs(
            responses, self._sum.collection.value, epoch.member_count, epoch.threshold
        )

    def _all_functionals(self) -> Mapping[NodeId, Functional]:
        if not self._functionals:
            proofs = self._sum.files.proofs
            value = self._sum.collection.value
            self._functionals = {
                entry.author: author_functional(self._sum.norm, value, entry, proofs[entry.author])
                for entry in self._sum.collection.candidate.updates
            }
        return self._functionals

    def _collect_revealed(
        self, author: NodeId, own_seed: bytes, function: Functional
    ) -> RevealedValues:
        rule = self._sum.norm
        proof = self._sum.files.proofs[author]
        vectors = self._vectors[author]
        payload = masked_payload(rule, vectors.payload, self._sum.pledge(author).payload)
        response = masked_response(rule, vectors.response, proof)
        answer = self._answers[author].answer
        return collect_revealed_values(rule, payload, response, own_seed, proof, answer, function)
