"""Five members about to unmask a sum of masked updates, with real records and proofs."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import repeat

from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.keys.envelope import sign_value
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.norm_proof import commit
from tclearn.crypto.norm_proof.residues import Ints
from tclearn.ledger.evidence.files import UnmaskingEvidence, encode_evidence
from tclearn.ledger.evidence.verify import check_evidence, decode_evidence
from tclearn.ledger.format.block import Block, RecordType
from tclearn.ledger.format.collection import ANSWER_LABEL, Answer, answer_fields
from tclearn.ledger.format.epoch import EpochCandidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.notice import Misconduct
from tclearn.ledger.format.protection import EpochRule
from tclearn.ledger.secure_aggregation.key_exchange import KeyExchange, agreed_keys
from tclearn.ledger.secure_aggregation.keys import EpochKeys
from tclearn.ledger.secure_aggregation.masking import (
    MaskedContribution,
    UpdateContext,
    build_collection,
    mask_update,
)
from tclearn.ledger.secure_aggregation.messages import (
    AnswerMessage,
    CollectionFiles,
    DisputeVectors,
    SeedMessage,
)
from tclearn.ledger.secure_aggregation.unmasking import CollectionUnmasking
from tclearn.ledger.secure_aggregation.unmasking_state import CollectedSum
from tclearn.ledger.state import ChainState, epoch_of
from tclearn.simulation.coalition.learning.training.prover import commit_widely
from tests.support.forge import Forge, grow, small_rule, start, values_of

COUNT, THRESHOLD = 5, 4
SLOT = 2
"""The slot that collects the masked updates; the key exchange is in the slot before."""
RULE = small_rule(COUNT)
MEMBERS = tuple(NodeId(f"h{number}") for number in range(1, COUNT + 1))


@dataclass(frozen=True)
class Founding:
    """The keys and the chain before the first round."""

    forge: Forge
    keys: Mapping[NodeId, EpochKeys]
    genesis: Block
    state: ChainState


@dataclass(frozen=True)
class LyingKeys(EpochKeys):
    """Keys of a member that takes false seeds for masks, or deals out shares of false ones."""

    lies: Iterator[bool] = field(default_factory=lambda: repeat(True))
    """Whether the seeds that are asked for next are false."""

    def pair_seeds(self, slot: int) -> Mapping[NodeId, bytes]:
        true = EpochKeys.pair_seeds(self, slot)
        return dict.fromkeys(true, bytes(32)) if next(self.lies) else true


def lying(own: EpochKeys, *lies: bool) -> LyingKeys:
    """A member's keys that give false seeds on those calls for which `lies` is true."""
    parts = (own.node, own.since, own.slot_count, own.own, own.pairs, own.files)
    return LyingKeys(*parts, iter(lies))


@cache
def founding() -> Founding:
    forge = Forge(count=COUNT, norm=RULE)
    body = forge.founding.body
    assert isinstance(body, Genesis)
    forge.founded = replace(forge.founding, body=replace(body, epochs=EpochRule(2, masks=True)))
    genesis = forge.genesis()
    state = start(genesis)
    candidate, keys = new_keys(forge.nodes, state.chain_id)
    core = forge.core(state, RecordType.EPOCH, candidate)
    return Founding(forge, keys, genesis, grow(state, forge.seal(core, accepting=forge.voters)))


def new_keys(
    nodes: Sequence[NodeId], chain_id: Digest, slot: int = 1, seed: str = ""
) -> tuple[EpochCandidate, Mapping[NodeId, EpochKeys]]:
    """Run an honest key exchange; return the epoch's record and each member's keys."""
    secrets = {node: sha256(f"{seed}{node}".encode()) for node in nodes}
    slots = 2 * 2 + len(nodes)
    place = (chain_id, slot, slots, nodes)
    sides = {node: KeyExchange(node, *place, secrets[node]) for node in nodes}
    for _ in range(3):
        cards = [side.card() for side in sides.values()]
        for node, side in sides.items():
            for card in cards:
                if card.node != node:
                    side.take(card)
    candidate = sides[nodes[0]].candidate(1, nodes)
    agreed = {
        node: agreed_keys(node, candidate, secrets[node], side.received)
        for node, side in sides.items()
    }
    return candidate, {node: keys for node, keys in agreed.items() if keys is not None}


def hand_in(
    keys: EpochKeys, other: Ints | None = None, *, wide: bool = False
) -> MaskedContribution:
    """A masked update. An attacker uses the `other` values, or `wide` commitment randomness."""
    state = founding().state
    place = UpdateContext(SLOT, state.head, state.model.tensors)
    values = values_of(RULE, keys.node, place.slot) if other is None else other
    secrets = [sha256(f"{keys.node}/{number}".encode()) for number in range(2)]
    committer = commit_widely if wide else commit
    return mask_update(RULE, THRESHOLD, values, 90, place, keys, secrets, committer)


@cache
def honestly(node: NodeId) -> MaskedContribution:
    """The masked update of an honest member."""
    return hand_in(founding().keys[node])


class Coalition:
    """Five members in the slot after a collection."""

    def __init__(
        self,
        authors: tuple[str, ...] = MEMBERS,
        cheats: Mapping[NodeId, MaskedContribution] = {},
        off_by: int = 0,
    ) -> None:
        made = founding()
        self.forge, self.keys, self.genesis, state = made.forge, made.keys, made.genesis, made.state
        self.hidden = {
            node: cheats[node] if node in cheats else honestly(node)
            for node in map(NodeId, authors)
        }
        entries = tuple(each.entry for each in self.hidden.values())
        payloads = [each.payload for each in self.hidden.values()]
        candidate, masked = build_collection(entries, payloads, state)
        if off_by:
            masked = bytes([masked[0] ^ off_by]) + masked[1:]
            candidate = replace(candidate, masked=sha256(masked))
        self.candidate = candidate
        core = self.forge.core(state, RecordType.COLLECTED, candidate)
        self.block: Block = self.forge.seal(core, accepting=self.forge.voters)
        self.state = grow(state, self.block)
        self.epoch = epoch_of(self.state).candidate
        proofs = {node: each.proof for node, each in self.hidden.items()}
        pledges = {node: each.pledge for node, each in self.hidden.items()}
        self.files = CollectionFiles(masked, proofs, pledges)

    def opening(self, node: str) -> CollectionUnmasking:
        """A member's unmasking state before anybody has revealed a seed."""
        assert self.state.collection is not None
        place = (self.block, self.state.collection, self.files)
        summed = CollectedSum(*place, RULE, epoch_of(self.state))
        return CollectionUnmasking(summed, self.keys[NodeId(node)])

    def seeds(self, node: str) -> SeedMessage:
        """The seeds that a member reveals of its own masks."""
        found = self.opening(node).seeds()
        assert found is not None
        return found

    def shares(self, silent: NodeId) -> Mapping[NodeId, SeedMessage]:
        """The shares that each other member reveals if only `silent` withholds its seeds."""
        found = {}
        for helper in self.forge.nodes:
            if helper != silent:
                opening = self.opening(helper)
                for node in self.hidden.keys() - {silent}:
                    opening.take(self.seeds(node))
                message = opening.shares()
                assert message is not None
                found[helper] = message
        return found

    def answer(self, node: NodeId) -> AnswerMessage:
        """What an author truthfully says in a dispute."""
        return self.signed(self.opening(node).dispute.answer())

    def vectors(self, node: NodeId) -> SeedMessage:
        """The masked vectors that a contributor reveals once all have answered."""
        hidden = self.hidden[node]
        return SeedMessage(SLOT + 1, node, vectors=DisputeVectors(hidden.payload, hidden.response))

    def signed(self, answer: Answer, signer: NodeId | None = None) -> AnswerMessage:
        """An answer as it is sent, signed by its node or by another."""
        fields = answer_fields(answer, self.forge.launch_id())
        signature = sign_value(self.forge.keys[signer or answer.node], ANSWER_LABEL, fields)
        return AnswerMessage(SLOT + 1, answer, signature)


def convicts(
    coalition: Coalition, evidence: UnmaskingEvidence
) -> tuple[Misconduct, tuple[NodeId, ...]]:
    """Encode, decode and verify evidence against the genesis; return what it proves."""
    found = check_evidence(decode_evidence(encode_evidence(evidence)), coalition.genesis)
    return found.misconduct, found.culprits
