"""The seeds of masks: one root for each pair of members, and from it one seed per slot.

Both members of a pair know its root k, from which the seeds of all slots derive. Before the first
is used, the coalition commits to them by a Merkle root over their leaf hashes. A revealed seed is
thus bound to its pair and slot, and two members cannot disagree on it. It reveals nothing about
other slots.

    root  ->  seeds of the slots  ->  leaf hashes  ->  commitment of the pair
    seed  ->  streams of masks (`crypto.masking.masks`)
    root  ->  keys of packets (`crypto.masking.packets`)

Source: RFC 5869 for HKDF-Expand; RFC 9162 for the trees.
"""

import hmac
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import lru_cache

from ..digest import Digest
from ..encoding import Value, encode
from ..errors import MaskingError, MerkleError
from ..merkle import inclusion_proof, leaf_hash, merkle_root, verify_inclusion
from ..prg import SEED_SIZE, expand_seed

_SEEDS_LABEL = "tclearn/mask-seeds/v1"
_PAIRS_MAX = 1024
"""The size of the caches: in a simulation, one process computes the tree for both members."""


def derive_secret(secret: bytes, label: str, *parts: Value) -> bytes:
    """Return 32 bytes that follow from a secret for one purpose: HKDF-Expand with SHA-256."""
    return hmac.digest(secret, encode([label, *parts]) + b"\x01", "sha256")


@dataclass(frozen=True, slots=True)
class SeedOpening:
    """The seed of a pair for one slot, with its Merkle path."""

    seed: bytes = field(repr=False)
    """The revealed seed, 32 bytes."""
    path: tuple[Digest, ...]
    """The Merkle path from the seed's leaf to the commitment of the pair."""


def slot_seeds(root: bytes, slot_count: int) -> Sequence[bytes]:
    """Return the seeds of a pair for the slots 1 to ``slot_count``."""
    stream = expand_seed(derive_secret(root, _SEEDS_LABEL), SEED_SIZE * slot_count)
    return [stream[start : start + SEED_SIZE] for start in range(0, len(stream), SEED_SIZE)]


@lru_cache(_PAIRS_MAX)
def seed_commitment(root: bytes, slot_count: int) -> Digest:
    """Return the Merkle root over a pair's seeds of all slots, which commits both to them."""
    return merkle_root([leaf_hash(seed) for seed in slot_seeds(root, slot_count)])


@lru_cache(_PAIRS_MAX)
def open_seed(root: bytes, slot: int, slot_count: int) -> SeedOpening:
    """Return a pair's seed for a slot, with the Merkle path to its commitment."""
    seeds = slot_seeds(root, slot_count)
    path = inclusion_proof([leaf_hash(seed) for seed in seeds], slot - 1)
    return SeedOpening(seeds[slot - 1], path)


def check_seed(opening: SeedOpening, slot: int, slot_count: int, commitment: Digest) -> None:
    """Check that a seed is the one that a pair committed to for a slot.

    Raises:
        MaskingError: The seed does not match the commitment.
    """
    leaf = leaf_hash(opening.seed)
    try:
        verify_inclusion(leaf, slot - 1, slot_count, opening.path, commitment)
    except MerkleError as error:
        raise MaskingError(f"seed of slot {slot}: {error}") from None
