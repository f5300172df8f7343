"""The masking keys that an observer has: its own, or those whose encryption it has broken.

At the start of an epoch, each member sends a *key card* with secrets that are encrypted for the
other members (`ledger.secure_aggregation.key_exchange`). The observer reads the cards from the
recorded traffic, and repeats the key exchange for each hospital whose secret it knows.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import cast

from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import ChannelError
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.epoch import EpochCandidate
from tclearn.ledger.secure_aggregation.key_exchange import (
    KeyCard,
    KeyExchange,
    agreed_keys,
    next_secret,
)
from tclearn.ledger.secure_aggregation.keys import EpochKeys
from tclearn.simulation.runs.measurements.wiretap import Content


def read_card(content: Content) -> KeyCard:
    """Decode a key card from the wire."""
    ciphertexts = cast("list[tuple[NodeId, bytes]]", content["sealed"])
    key_digests = cast("list[tuple[NodeId, Digest, Digest]]", content["held"])
    return KeyCard(
        cast(int, content["slot"]),
        cast(NodeId, content["node"]),
        cast(bytes, content["key"]),
        cast(Digest, content["part"]),
        tuple((node, each) for node, each in ciphertexts),
        tuple((node, pair, part) for node, pair, part in key_digests),
    )


@dataclass(frozen=True, slots=True)
class HeldEpoch:
    """A key epoch, with those of its keys that an observer holds."""

    record: EpochCandidate
    """The epoch's record on the chain."""
    keys: Mapping[NodeId, EpochKeys]
    """By hospital, the keys that the observer has."""


def derive_epoch_keys(
    cards: Iterable[KeyCard],
    epochs: Sequence[EpochCandidate],
    secrets: Mapping[NodeId, bytes],
    chain_id: Digest,
    holders: Collection[NodeId],
) -> Sequence[HeldEpoch]:
    """Derive the keys of the `holders` for each epoch of one chain, from the cards observed."""
    observed_cards = tuple(cards)
    current, held_keys = dict(secrets), []
    for epoch in epochs:
        slot, keys = epoch.since - 1, {}
        for node in sorted(set(holders) & set(epoch.members)):
            exchange = KeyExchange(
                node, chain_id, slot, epoch.slot_count, epoch.members, current[node]
            )
            for card in observed_cards:
                if card.slot == slot and card.node != node:
                    with suppress(ChannelError, Violation):
                        exchange.take(card)
            agreed = agreed_keys(node, epoch, current[node], exchange.received)
            if agreed is not None:
                keys[node] = agreed
        held_keys.append(HeldEpoch(epoch, keys))
        current = {node: next_secret(secret, slot) for node, secret in current.items()}
    return held_keys
