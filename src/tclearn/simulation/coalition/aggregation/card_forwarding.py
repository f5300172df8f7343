"""Forwards signed key cards to the members that have no working link to the card's owner.

A *key card* is a member's message in the key exchange. `card.sealed` has an encrypted secret for
each member whose public key the owner has received, and `card.held` has commitments to the secrets
that it has received. A card therefore shows whom its owner has not heard. Nothing is forwarded
until a card shows such a gap, so a timely exchange over working links needs no further messages.

A member can claim false gaps. Each hospital then sends it every card at most twice; only the leader
also gets the later versions with more commitments.

Source: docs/spec/secure-aggregation.md, key periods.
"""

from bisect import bisect
from collections.abc import Set
from typing import Final

from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.secure_aggregation.key_exchange import KeyCard, KeyMessage

_FORWARDERS_MAX: Final = 5
"""The most members that forward one card to one receiver; more would flood slow links."""


class CardForwarding:
    """The cards that one hospital can pass on in one exchange, and who needs them."""

    def __init__(self, node: NodeId, leader: NodeId, members: Set[NodeId]) -> None:
        self._node = node
        self._leader = leader
        self._members = members
        self._messages: dict[NodeId, KeyMessage] = {}
        """The most complete card of each other member."""
        self._missed: dict[NodeId, set[NodeId]] = {}
        """By receiver, the owners whose cards it needs from this hospital."""
        self._sent_stages: dict[tuple[NodeId, NodeId], int] = {}
        """By owner and receiver, the stage of the last card that was passed on."""

    def take(self, message: KeyMessage) -> list[tuple[NodeId, KeyMessage]]:
        """Keep a checked card; return the cards to pass on now, each with its receiver."""
        card = message.card
        known = self._messages.get(card.node)
        if known is not None and _count_entries(card) < _count_entries(known.card):
            return []
        self._messages[card.node] = message
        if card.node in self._missed:
            self._missed[card.node] |= self._find_missed(card, _FORWARDERS_MAX)
        elif card.sealed:  # a first card is sent before any has arrived, so it shows no gap
            # The missing cards may only be slow, so one member forwards until the gap shows again.
            self._missed[card.node] = self._find_missed(card, 1)

        links = [(owner, card.node) for owner in self._missed.get(card.node, ())]
        links += [(card.node, node) for node, owners in self._missed.items() if card.node in owners]
        forwards = []
        for owner, receiver in sorted(links):
            stage = self._find_stage(owner, receiver)
            if stage > self._sent_stages.get((owner, receiver), 0):
                self._sent_stages[owner, receiver] = stage
                forwards.append((receiver, self._messages[owner]))
        return forwards

    def _find_missed(self, card: KeyCard, forwarder_count: int) -> set[NodeId]:
        """The members that a card's owner has not heard, and for which this hospital forwards."""
        heard = sorted(node for node, _ in card.sealed)
        if self._node not in heard:
            return set()
        # The forwarders follow the unheard member in the order of names, which spreads the load.
        place = heard.index(self._node)
        return {
            owner
            for owner in self._members - {card.node, *heard}
            if (place - bisect(heard, owner)) % len(heard) < forwarder_count
        }

    def _find_stage(self, owner: NodeId, receiver: NodeId) -> int:
        """Rank how much of what a receiver needs is in an owner's card; 0 if it needs none."""
        if owner not in self._messages:
            return 0
        card = self._messages[owner].card
        has_secrets = any(node == receiver for node, _ in card.sealed)
        stage = 2 if has_secrets else 1
        if receiver == self._leader:
            # Only the leader needs the commitments, to find the members that agree.
            return stage + len(self._members & {node for node, *_ in card.held})
        is_served = any(node == owner for node, *_ in self._messages[receiver].card.held)
        return 0 if is_served else stage


def _count_entries(card: KeyCard) -> int:
    return len(card.sealed) + len(card.held)
