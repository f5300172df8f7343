"""Masks that cancel in a sum: a member's vector is hidden, the sum of all is not.

    X_i = x_i + E(b_i) + sum_{j > i} E(s_ij) - sum_{j < i} E(s_ij)      mod p
    Y_i = y_i + E'(b_i) + sum_j E'(s_ij, i)

X_i hides the payload of a norm proof, Y_i the mask of its response. Pair masks cancel in the sum of
X; the masks that remain are those of each author's own seed b_i, which it reveals once the ledger
fixes the authors of the sum, and those with partners outside the sum. The masks of Y are the
author's own and never cancel: if they did, the Y of two members, which a dispute reveals, would
leak their vectors.

Source: Bonawitz et al., Practical secure aggregation (CCS 2017), double masks.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, TypeAlias

import numpy as np

from ..norm_proof import Params
from ..norm_proof.ring import N
from .field import Ints, Stream, Words, apply_streams, nearest, residues
from .seeds import derive_secret

_PAYLOAD: Final = "tclearn/mask-payload/v1"
_RESPONSE: Final = "tclearn/mask-response/v1"

PairName: TypeAlias = tuple[str, str]
"""The members of a pair, sorted."""


@dataclass(frozen=True, slots=True)
class Mask:
    """The secret mask of one member's vectors in one slot.

    A dispute also uses this class for the masked vectors X and Y, which have the same shapes.
    """

    payload: Words = field(repr=False)
    """The mask of the submitted vector (update and commitment randomness), uint32[R (m + 16)
    256]."""
    response: Words = field(repr=False)
    """The mask of the norm proof's random vector y, uint32[(m + 16) 256]."""


def payload_count(params: Params) -> int:
    """Return the length of a masked vector: the update with its commitment's randomness."""
    return params.blocks * params.payload * N


def response_count(params: Params) -> int:
    """Return the length of the norm proof's masked random vector y."""
    return params.payload * N


def pair_of(member: str, other: str) -> PairName:
    """Return the name of a pair."""
    return (member, other) if member < other else (other, member)


def own_mask(params: Params, seed: bytes) -> Mask:
    """Expand a member's private seed to its self mask."""
    return _mask(params, [_own_streams(seed)])


def pair_mask(params: Params, seed: bytes, author: str, partner: str) -> Mask:
    """Return the mask that the seed of a pair adds for one of its members."""
    return _mask(params, [_pair_streams(seed, author, partner)])


def derive_mask(params: Params, author: str, own_seed: bytes, pairs: Mapping[str, bytes]) -> Mask:
    """Return a member's whole mask: its self mask plus its pairwise masks.

    Args:
        author: The member's name.
        own_seed: The seed of the member's self mask in this slot.
        pairs: By partner, the seed that both have for the slot.
    """
    shared = [_pair_streams(seed, author, partner) for partner, seed in pairs.items()]
    return _mask(params, [_own_streams(own_seed), *shared])


def apply_mask(values: Ints, mask: Words) -> Words:
    """Add a mask to integers of any shape, and return the flat vector of residues."""
    return residues(values.reshape(-1) + mask)


def remove_mask(
    params: Params,
    masked_sum: Words,
    own_seeds: Iterable[bytes],
    absent: Mapping[tuple[str, str], bytes],
) -> Ints:
    """Remove the masks that do not cancel from a masked sum: int64[R, m + 16, 256].

    Args:
        masked_sum: The sum of some members' masked vectors.
        own_seeds: The own seed of each of them.
        absent: The shared seed of each such member and each partner outside the sum.
    """
    streams = [_own_streams(seed)[0] for seed in own_seeds]
    streams += [_pair_streams(seed, *pair)[0] for pair, seed in absent.items()]
    total = apply_streams(masked_sum, [(-sign, seed) for sign, seed in streams])
    return nearest(total).reshape(params.blocks, params.payload, N)


def _own_streams(seed: bytes) -> tuple[Stream, Stream]:
    """Derive the two streams of a self mask: for the submitted vector, and for the proof's y."""
    return (1, derive_secret(seed, _PAYLOAD)), (1, derive_secret(seed, _RESPONSE))


def _pair_streams(seed: bytes, author: str, partner: str) -> tuple[Stream, Stream]:
    """Derive the two streams of a pairwise mask; only that of the submitted vector cancels."""
    sign = 1 if author < partner else -1
    return (sign, derive_secret(seed, _PAYLOAD)), (1, derive_secret(seed, _RESPONSE, author))


def _mask(params: Params, streams: Sequence[tuple[Stream, Stream]]) -> Mask:
    payload, response = zip(*streams, strict=True)
    return Mask(
        apply_streams(np.zeros(payload_count(params), np.uint32), payload),
        apply_streams(np.zeros(response_count(params), np.uint32), response),
    )
