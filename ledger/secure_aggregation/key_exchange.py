"""The key exchange of an epoch: each member publishes a signed *card*, built up in three steps.

    1  a fresh key, to encrypt messages to its owner
    2  encrypted to each other member: their shared root, drawn by the lower name, and the
       owner's part of the key for files
    3  commitments to the secrets that it shares with each member

Cards are signed. Their decryption keys derive from a secret that each epoch replaces, so a stolen
disk reveals no earlier epoch. A leader proposes the members whose commitments all match
(`ledger.format.epoch`). With masks, it attaches the signed summaries of their cards.

A card never replaces one that has more commitments, so replaying an early card has no effect. One
with repeated, foreign or oversized entries is discarded, so that nobody forwards a large card.

Source: RFC 9180 with X-Wing for the encryption; docs/spec/secure-aggregation.md, key periods.
"""

from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, field
from itertools import combinations
from typing import Annotated, Final

from tclearn.crypto.channel import KemPublicKey, Suite, hpke_decrypt, hpke_encrypt, kem_key
from tclearn.crypto.digest import DIGEST_SIZE, Digest, digest, sha256
from tclearn.crypto.encoding import Value
from tclearn.crypto.errors import ChannelError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import derive_secret, seed_commitment

from ..codes import Code
from ..errors import Violation
from ..format.epoch import EpochCandidate
from ..format.protection import MEMBERS_MAX
from ..wire import Disclosure, Purpose, WireMessage
from .keys import EpochKeys

CARD_LABEL: Final = "tclearn/key-card/v2"
"""Domain label and FIPS 204 context of a card's signature."""

_CARD_SECRETS_LABEL: Final = "tclearn/key-card-secrets/v1"
_DERIVATION_LABEL: Final = "tclearn/epoch-draw/v1"
_ENCRYPTION_LABEL: Final = "tclearn/epoch-root/v1"
_FILES_LABEL: Final = "tclearn/epoch-files/v1"
_KEY_NAME_LABEL: Final = "tclearn/epoch-files-name/v1"

_CIPHERTEXT_SIZE_MAX: Final = 1120 + 2 * DIGEST_SIZE + 16
"""The maximum size of a card's ciphertext, in bytes: an X-Wing encapsulation, a contribution to the
file key, a pair's root secret and a tag."""


@dataclass(frozen=True, slots=True)
class CardSummary:
    """The signed form of a `KeyCard`: its commitments, and a digest of its key and ciphertexts."""

    slot: int
    node: NodeId
    part: Digest
    """The SHA-256 of the owner's contribution (*part*) to the key that encrypts files."""
    held: Annotated[Mapping[NodeId, tuple[Digest, Digest]], range(MEMBERS_MAX + 1)]
    """By member: the commitment to the seeds of the pair, and the SHA-256 of that member's part."""
    secrets: Digest
    """The digest of the card's key and ciphertexts."""


@dataclass(frozen=True, slots=True)
class SignedCard:
    """A member's signed key exchange summary, which accompanies the proposal of new keys."""

    node: NodeId
    """The card's signer."""
    summary: CardSummary
    signature: bytes

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire: names count as digests."""
        return 3 * DIGEST_SIZE * (1 + len(self.summary.held)) + len(self.signature)


@dataclass(frozen=True, slots=True)
class KeyCard:
    """A member's public contribution to the key exchange of a slot."""

    slot: int
    """The slot in which the keys are to be agreed on."""
    node: NodeId
    """The card's owner."""
    key: bytes
    """The X-Wing public key that others encrypt to."""
    part: Digest
    """The SHA-256 of the owner's contribution (*part*) to the key that encrypts files."""
    sealed: tuple[tuple[NodeId, bytes], ...] = ()
    """The encrypted secrets for each member."""
    held: tuple[tuple[NodeId, Digest, Digest], ...] = ()
    """By member: the commitment to the seeds of the pair, and the SHA-256 of that member's part."""

    @property
    def summary(self) -> CardSummary:
        """The form in which the card is signed."""
        ciphertexts: list[Value] = [[node, ciphertext] for node, ciphertext in self.sealed]
        secrets = digest(_CARD_SECRETS_LABEL, [self.key, ciphertexts])
        held = {node: (pair, part) for node, pair, part in self.held}
        return CardSummary(
            slot=self.slot, node=self.node, part=self.part, held=held, secrets=secrets
        )


@dataclass(frozen=True, slots=True)
class KeyMessage(WireMessage):
    """A message of the key exchange: a member's `KeyCard` with its signature."""

    card: KeyCard
    signature: bytes
    """The signature of the card's owner."""

    purpose = Purpose.KEYS
    discloses = Disclosure.KEY_CARD

    @property
    def slot(self) -> int:
        """The slot in which the keys are to be agreed on."""
        return self.card.slot

    @property
    def size_bytes(self) -> int:
        """Bytes on the wire: names count as digests."""
        ciphertexts = sum(DIGEST_SIZE + len(sealed) for _, sealed in self.card.sealed)
        held = 3 * DIGEST_SIZE * len(self.card.held)
        return 3 * DIGEST_SIZE + len(self.card.key) + ciphertexts + held + len(self.signature)


def card_fields(card: CardSummary, launch_id: Digest) -> list[Value]:
    """The fields of a card that its owner signs, under `CARD_LABEL`."""
    held: list[Value] = [[node, *card.held[node]] for node in sorted(card.held)]
    return [launch_id, card.slot, card.node, card.part, held, card.secrets]


@dataclass(frozen=True, slots=True)
class ReceivedKeys:
    """The secrets that a hospital has received from the others, before the keys are agreed on."""

    slot: int
    """The slot in which the keys are to be agreed on."""
    roots: Mapping[NodeId, bytes] = field(repr=False)
    """By member, the secret root that it shares with this hospital."""
    parts: Mapping[NodeId, bytes] = field(repr=False)
    """By member, its part of the key that encrypts files, including this hospital's own."""


class KeyExchange:
    """One hospital's state in the exchange of pairwise secrets for a new key epoch."""

    def __init__(
        self,
        node: NodeId,
        chain_id: Digest,
        slot: int,
        slot_count: int,
        members: Iterable[NodeId],
        secret: bytes,
    ) -> None:
        """Start without cards.

        Args:
            slot: The slot in which the keys are to be agreed on.
            slot_count: The number of slots for which they are valid.
            members: The hospitals that may have them.
            secret: 32 bytes, fresh in each epoch, from which this hospital derives everything.
        """
        self._node = node
        self._chain_id = chain_id
        self._slot = slot
        self._slot_count = slot_count
        self._others = tuple(sorted(set(members) - {node}))
        self._secret = secret
        self._key = kem_key(Suite.HYBRID, self._derive("key"))
        self._cards: dict[NodeId, CardSummary] = {}
        self._public_keys: dict[NodeId, bytes] = {}
        self._ciphertexts: dict[NodeId, bytes] = {}
        self._roots: dict[NodeId, bytes] = {}
        self._parts = {node: self._derive("part")}
        self._held: dict[NodeId, tuple[Digest, Digest]] = {}

    @property
    def received(self) -> ReceivedKeys:
        """The secrets received so far; they must be on disk before a card announces them."""
        return ReceivedKeys(self._slot, dict(self._roots), dict(self._parts))

    def knows(self, members: Set[NodeId]) -> bool:
        """Whether these members have published their keys."""
        return members <= self._cards.keys()

    def holds(self, members: Set[NodeId]) -> bool:
        """Whether this hospital has received the secrets of these members."""
        return members <= self._roots.keys()

    def card(self) -> KeyCard:
        """This hospital's card, with all that it has encrypted and committed to so far."""
        held = tuple((member, *names) for member, names in sorted(self._held.items()))
        part = sha256(self._parts[self._node])
        key = self._key.public_key.raw
        return KeyCard(
            self._slot, self._node, key, part, tuple(sorted(self._ciphertexts.items())), held
        )

    def take(self, card: KeyCard) -> bool:
        """Add another member's card, whose signature was checked; False if it is outdated.

        Raises:
            Violation: ``BAD_EPOCH``: it is no card of this exchange, is padded, or has a new key.
            ChannelError: Its key is malformed, or its secrets fail to decrypt.
        """
        author = card.node
        previous = self._cards.get(author)
        if card.slot != self._slot or author not in self._others:
            raise Violation(Code.BAD_EPOCH, f"a card for slot {self._slot} by a member", author)
        self._check_entries(card)
        if previous is not None:
            if card.key != self._public_keys[author] or card.part != previous.part:
                raise Violation(Code.BAD_EPOCH, f"the key that {author} has shown", "another")
            if len(card.held) < len(previous.held):
                return False  # anybody can replay an early card, to undo its owner's commitments

        # The author's first card brings its public key, to which our secrets can now be encrypted.
        if author not in self._ciphertexts:
            public = KemPublicKey(Suite.HYBRID, card.key)
            body = self._parts[self._node]
            if self._node < author:
                body += self._derive("root", author)
            self._ciphertexts[author] = hpke_encrypt(public, self._info(self._node, author), body)
        self._cards[author] = card.summary
        self._public_keys[author] = card.key
        ciphertext = dict(card.sealed).get(self._node)
        if ciphertext is not None and author not in self._roots:
            self._decrypt(author, ciphertext, card.part)
        return True

    def _check_entries(self, card: KeyCard) -> None:
        """Reject a card with more or longer entries than an honest one can have.

        A large card would block the uplinks of those who forward it. A repeated commitment leaves
        the signature valid, so anybody could make an early card pass for a later one.
        """
        members = {self._node, *self._others}
        for entries in (card.sealed, card.held):
            names = [entry[0] for entry in entries]
            if len(members.intersection(names)) < len(names):
                raise Violation(Code.BAD_EPOCH, "at most one entry for each member", "others")
        size = max((len(ciphertext) for _, ciphertext in card.sealed), default=0)
        if size > _CIPHERTEXT_SIZE_MAX:
            expected = f"ciphertexts of at most {_CIPHERTEXT_SIZE_MAX} bytes"
            raise Violation(Code.BAD_EPOCH, expected, str(size))

    def _decrypt(self, author: NodeId, ciphertext: bytes, part: Digest) -> None:
        """Decrypt the secrets that another member has sent to this one."""
        body = hpke_decrypt(self._key, self._info(author, self._node), ciphertext)
        received_part = body[:DIGEST_SIZE]
        root = body[DIGEST_SIZE:]
        if self._node < author:
            # This hospital draws the root. If the author sent one too, the length is refused below.
            root += self._derive("root", author)
        if len(root) != DIGEST_SIZE or sha256(received_part) != part:
            raise ChannelError(f"expected a root and the part that {author} has named")
        self._roots[author] = root
        self._parts[author] = received_part
        self._held[author] = seed_commitment(root, self._slot_count), part

    def agreeing(self) -> Sequence[tuple[NodeId, NodeId]]:
        """The pairs of members that have committed to the same shared secrets, sorted."""
        return list(_find_agreed_pairs([*self._cards.values(), self.card().summary]))

    def candidate(self, number: int, members: Iterable[NodeId]) -> EpochCandidate:
        """The epoch that is put to the vote.

        Args:
            number: The number of the epoch.
            members: Members whose commitments all match pairwise, including this hospital.
        """
        members = tuple(sorted(members))
        agreed = _find_agreed_pairs([*self._cards.values(), self.card().summary])
        pairs = b"".join(agreed[pair] for pair in combinations(members, 2))
        files = _name_key(files_key(self._slot, self._parts, members))
        return EpochCandidate(number, self._slot + 1, self._slot_count, members, pairs, files)

    def _derive(self, *purpose: str) -> bytes:
        return derive_secret(self._secret, _DERIVATION_LABEL, self._slot, *purpose)

    def _info(self, sender: NodeId, receiver: NodeId) -> list[Value]:
        return [_ENCRYPTION_LABEL, self._chain_id, self._slot, sender, receiver]


def _find_agreed_pairs(cards: Sequence[CardSummary]) -> dict[tuple[NodeId, NodeId], Digest]:
    """Find the pairs whose cards agree on their secrets, each with its commitment to the seeds."""
    parts = {card.node: card.part for card in cards}
    held = {(card.node, node): digests for card in cards for node, digests in card.held.items()}
    agreed = {}
    for one, other in combinations(sorted(parts), 2):
        if (one, other) not in held:
            continue
        commitment, part = held[one, other]
        if part == parts[other] and held.get((other, one)) == (commitment, parts[one]):
            agreed[one, other] = commitment
    return agreed


def check_cards(epoch: EpochCandidate, cards: Sequence[CardSummary]) -> None:
    """Check that a proposed key epoch has the commitments that its members signed.

    The signatures of the `cards` must have been checked already.

    Only a pair can check its commitment against its root, and the others would outvote it.

    Raises:
        Violation: ``BAD_EPOCH``.
    """
    expected = [(member, epoch.since - 1) for member in epoch.members]
    if [(card.node, card.slot) for card in cards] != expected:
        raise Violation(Code.BAD_EPOCH, "a card of each member for this slot", "other cards")
    agreed = _find_agreed_pairs(cards)
    for one, other in combinations(epoch.members, 2):
        if agreed.get((one, other)) != epoch.commitment(one, other):
            raise Violation(
                Code.BAD_EPOCH, f"the commitment that {one} and {other} signed", "another"
            )


def next_secret(secret: bytes, slot: int) -> bytes:
    """Derive a hospital's secret for the next epoch from its current one, irreversibly."""
    return derive_secret(secret, _DERIVATION_LABEL, slot, "next")


def files_key(slot: int, parts: Mapping[NodeId, bytes], members: Iterable[NodeId]) -> Digest:
    """Derive an epoch's file encryption key from the contributions (*parts*) of all members."""
    return digest(_FILES_LABEL, [slot, *(parts[member] for member in sorted(members))])


def agreed_keys(
    node: NodeId, epoch: EpochCandidate, secret: bytes, received: ReceivedKeys
) -> EpochKeys | None:
    """One hospital's keys of an epoch; None if they do not match the chain.

    Args:
        epoch: The epoch as the chain records it.
        secret: The hospital's secret during the exchange.
        received: The secrets from the other members.
    """
    others = [member for member in epoch.members if member != node]
    slot = epoch.since - 1
    has_roots = set(others) <= received.roots.keys()
    if slot != received.slot or node not in epoch.members or not has_roots:
        return None
    pairs = {member: received.roots[member] for member in others}
    files = files_key(slot, received.parts, epoch.members)
    pairs_match = all(
        epoch.commitment(node, member) == seed_commitment(root, epoch.slot_count)
        for member, root in pairs.items()
    )
    if not pairs_match or epoch.files != _name_key(files):
        return None
    own_root = derive_secret(secret, _DERIVATION_LABEL, slot, "own")
    return EpochKeys(node, epoch.since, epoch.slot_count, own_root, pairs, files)


def _name_key(key: Digest) -> Digest:
    """The digest by which the chain names a files key without revealing it."""
    return digest(_KEY_NAME_LABEL, [key])
