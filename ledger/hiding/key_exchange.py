"""The key exchange of an epoch: each member publishes a card, and extends it in three steps.

    1  a fresh key, to seal messages to its owner
    2  sealed to each other member: the root that both will have, drawn by the lower name, and the
       owner's part of the key for files
    3  what it holds with whom, as commitments

Cards are signed. Their decryption keys derive from a secret that each epoch replaces, so a stolen
disk reveals no earlier epoch. A leader proposes the members whose commitments all match
(`ledger.format.epoch`).

Source: RFC 9180 with X-Wing for the sealing; docs/secure-aggregation.md, epochs.
"""

from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, field
from itertools import combinations
from typing import Final

from tclearn.crypto.channel import KemPublicKey, Suite, kem_key, open_sealed, seal
from tclearn.crypto.digest import DIGEST_SIZE, Digest, digest, sha256
from tclearn.crypto.encoding import Value
from tclearn.crypto.errors import ChannelError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import derived, seed_commitment

from ..errors import Violation
from ..format.epoch import EpochCandidate
from ..wire import Disclosure, Purpose, WireMessage
from .keys import EpochKeys

CARD_LABEL: Final = "tclearn/key-card/v1"
"""Domain label and FIPS 204 context of a card's signature."""

_DRAWN_LABEL: Final = "tclearn/epoch-draw/v1"
_SEALED_LABEL: Final = "tclearn/epoch-root/v1"
_FILES_LABEL: Final = "tclearn/epoch-files/v1"
_NAMED_LABEL: Final = "tclearn/epoch-files-name/v1"


@dataclass(frozen=True, slots=True)
class KeyCard:
    """What a member shows of the keys that it makes in a slot."""

    slot: int
    """The slot in which they are to be agreed on."""
    node: NodeId
    """Whose card it is."""
    key: bytes
    """What others seal to it: X-Wing's public key."""
    part: Digest
    """SHA-256 of its part of the files key."""
    sealed: tuple[tuple[NodeId, bytes], ...] = ()
    """By member, what it has sealed to that one."""
    held: tuple[tuple[NodeId, Digest, Digest], ...] = ()
    """By member: the commitment to the seeds of the pair, and the SHA-256 of that one's part."""


@dataclass(frozen=True, slots=True)
class KeyMessage(WireMessage):
    """A card on its way."""

    card: KeyCard
    """The card."""
    signature: bytes
    """Its owner's."""

    purpose = Purpose.KEYS
    discloses = Disclosure.KEY_CARD

    @property
    def slot(self) -> int:
        """The slot that it is for."""
        return self.card.slot

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire: names count as digests."""
        sealed = sum(DIGEST_SIZE + len(each) for _, each in self.card.sealed)
        held = 3 * DIGEST_SIZE * len(self.card.held)
        return 3 * DIGEST_SIZE + len(self.card.key) + sealed + held + len(self.signature)


def card_fields(card: KeyCard, chain_id: Digest) -> list[Value]:
    """What a member signs of its card, under `CARD_LABEL`."""
    sealed: list[Value] = [[node, each] for node, each in card.sealed]
    held: list[Value] = [list(each) for each in card.held]
    return [chain_id, card.slot, card.node, card.key, card.part, sealed, held]


@dataclass(frozen=True, slots=True)
class ReceivedKeys:
    """What a hospital holds of the others' keys before they are agreed on. Secret."""

    slot: int
    """The slot in which they are to be."""
    roots: Mapping[NodeId, bytes] = field(repr=False)
    """By member, the root that both have."""
    parts: Mapping[NodeId, bytes] = field(repr=False)
    """By member, its part of the files key; its own is among them."""


class KeyExchange:
    """One hospital's side of one exchange."""

    def __init__(
        self,
        node: NodeId,
        chain_id: Digest,
        slot: int,
        slot_count: int,
        members: Iterable[NodeId],
        secret: bytes,
    ) -> None:
        """Know nobody's card yet.

        Args:
            node: The hospital.
            chain_id: The coalition.
            slot: The slot in which the keys are to be agreed on.
            slot_count: Slots for which they are to serve.
            members: Who may have them.
            secret: What all that this hospital draws follows from: 32 bytes, others in each epoch.
        """
        self._node, self._chain_id, self._slot = node, chain_id, slot
        self._slot_count = slot_count
        self._others = tuple(sorted(set(members) - {node}))
        self._secret = secret
        self._key = kem_key(Suite.HYBRID, self._drawn("key"))
        self._cards: dict[NodeId, KeyCard] = {}
        self._sealed: dict[NodeId, bytes] = {}
        self._roots: dict[NodeId, bytes] = {}
        self._parts = {node: self._drawn("part")}
        self._held: dict[NodeId, tuple[Digest, Digest]] = {}

    @property
    def received(self) -> ReceivedKeys:
        """What it holds by now: on the disk before a card says so."""
        return ReceivedKeys(self._slot, dict(self._roots), dict(self._parts))

    def knows(self, members: Set[NodeId]) -> bool:
        """Whether these have shown their keys."""
        return members <= self._cards.keys()

    def holds(self, members: Set[NodeId]) -> bool:
        """Whether it has what it needs of these."""
        return members <= self._roots.keys()

    def card(self) -> KeyCard:
        """What it shows by now."""
        held = tuple((each, *names) for each, names in sorted(self._held.items()))
        part, key = sha256(self._parts[self._node]), self._key.public_key.raw
        return KeyCard(self._slot, self._node, key, part, tuple(sorted(self._sealed.items())), held)

    def take(self, card: KeyCard) -> None:
        """Take in another member's card, whose signature was checked.

        Raises:
            Violation: ``BAD_EPOCH``: it is no card of this exchange, or of another key than before.
            ChannelError: Its key is none, or what it seals does not open.
        """
        author = card.node
        known = self._cards.get(author)
        if card.slot != self._slot or author not in self._others:
            raise Violation("BAD_EPOCH", f"a card for slot {self._slot} by a member", author)
        if known is not None and (known.key, known.part) != (card.key, card.part):
            raise Violation("BAD_EPOCH", f"the key that {author} has shown", "another")
        if author not in self._sealed:
            public = KemPublicKey(Suite.HYBRID, card.key)
            body = self._parts[self._node]
            if self._node < author:
                body += self._drawn("root", author)
            self._sealed[author] = seal(public, self._info(self._node, author), body)
        self._cards[author] = card
        sealed = dict(card.sealed).get(self._node)
        if sealed is not None and author not in self._roots:
            self._open(author, sealed, card.part)

    def _open(self, author: NodeId, sealed: bytes, part: Digest) -> None:
        """Take in what another member has sealed to this one."""
        body = open_sealed(self._key, self._info(author, self._node), sealed)
        given, root = body[:DIGEST_SIZE], body[DIGEST_SIZE:]
        if self._node < author:
            root += self._drawn("root", author)
        if len(root) != DIGEST_SIZE or sha256(given) != part:
            raise ChannelError(f"expected a root and the part that {author} has named")
        self._roots[author], self._parts[author] = root, given
        self._held[author] = seed_commitment(root, self._slot_count), part

    def agreeing(self) -> Sequence[tuple[NodeId, NodeId]]:
        """The pairs of members, sorted, who hold the same of each other."""
        cards = {**self._cards, self._node: self.card()}
        held = {node: {each: rest for each, *rest in card.held} for node, card in cards.items()}
        return [
            (one, other)
            for one, other in combinations(sorted(cards), 2)
            if held[one].get(other) is not None
            and held[other].get(one) is not None
            and held[one][other][0] == held[other][one][0]
            and held[one][other][1] == cards[other].part
            and held[other][one][1] == cards[one].part
        ]

    def candidate(self, number: int, members: Iterable[NodeId]) -> EpochCandidate:
        """What is put to the vote.

        Args:
            number: Of the epoch.
            members: Every two of whom hold the same of each other; this hospital is among them.
        """
        members = tuple(sorted(members))
        cards = {**self._cards, self._node: self.card()}
        held = {node: {each: name for each, name, _ in cards[node].held} for node in members}
        pairs = b"".join(held[one][other] for one, other in combinations(members, 2))
        files = _name(files_key(self._slot, self._parts, members))
        return EpochCandidate(number, self._slot + 1, self._slot_count, members, pairs, files)

    def _drawn(self, *purpose: str) -> bytes:
        return derived(self._secret, _DRAWN_LABEL, self._slot, *purpose)

    def _info(self, sender: NodeId, receiver: NodeId) -> list[Value]:
        return [_SEALED_LABEL, self._chain_id, self._slot, sender, receiver]


def next_secret(secret: bytes, slot: int) -> bytes:
    """What takes the place of a hospital's secret once keys were agreed on: no way leads back."""
    return derived(secret, _DRAWN_LABEL, slot, "next")


def files_key(slot: int, parts: Mapping[NodeId, bytes], members: Iterable[NodeId]) -> Digest:
    """The key for the files of an epoch: nobody knows it who lacks one member's part."""
    return digest(_FILES_LABEL, [slot, *(parts[each] for each in sorted(members))])


def agreed_keys(
    node: NodeId, epoch: EpochCandidate, secret: bytes, received: ReceivedKeys
) -> EpochKeys | None:
    """The keys of an epoch, as one hospital holds them; None if the chain says others.

    Args:
        node: The hospital.
        epoch: What the chain says.
        secret: What the hospital had when it made them.
        received: What it holds of the others'.
    """
    others = [each for each in epoch.members if each != node]
    slot, held = epoch.since - 1, set(others) <= received.roots.keys()
    if slot != received.slot or node not in epoch.members or not held:
        return None
    pairs = {each: received.roots[each] for each in others}
    files = files_key(slot, received.parts, epoch.members)
    same = all(
        epoch.commitment(node, each) == seed_commitment(root, epoch.slot_count)
        for each, root in pairs.items()
    )
    if not same or epoch.files != _name(files):
        return None
    own = derived(secret, _DRAWN_LABEL, slot, "own")
    return EpochKeys(node, epoch.since, epoch.slot_count, own, pairs, files)


def _name(key: Digest) -> Digest:
    return digest(_NAMED_LABEL, [key])
