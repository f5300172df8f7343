"""Fingerprints: each member gets a copy of a model with small changes of its own.

A member's copy differs from the recorded model by a secret sign in each parameter. Detection
subtracts the recorded model and looks for the signs. Members who mix their copies can still be
identified, if they are few relative to the number of parameters (`signs`).

Source: Cox, Kilian, Leighton and Shamoon, "Secure spread spectrum watermarking for multimedia"
(IEEE Transactions on Image Processing 6, 1997).
"""

import math
from collections.abc import Sequence
from typing import Final

import torch

from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.models.model import Weights, flatten

from .signs import Match, match, signs

STRENGTH: Final = 0.1
"""The change of a parameter, as a multiple of the root mean square of its tensor."""

_PURPOSE: Final = "fingerprint"


def add_fingerprint(weights: Weights, key: bytes, member: NodeId) -> Weights:
    """Return a member's copy of the recorded model; `key` is the distributor's secret."""
    names = sorted(weights)
    sizes = [weights[name].numel() for name in names]
    member_signs = torch.from_numpy(signs(key, _PURPOSE, member, sum(sizes))).float()
    return {
        name: weights[name] + STRENGTH * _scale(weights[name]) * part.view_as(weights[name])
        for name, part in zip(names, torch.split(member_signs, sizes), strict=True)
    }


def trace(
    original: Weights,
    suspect: Weights,
    key: bytes,
    members: Sequence[NodeId],
    copy_count: int | None = None,
) -> tuple[Match, ...]:
    """Return how well a model agrees with the fingerprint of each member.

    Args:
        original: The recorded model that was distributed.
        suspect: A model of the same architecture; `align_units` restores the order of its units.
        key: The distributor's secret.
        members: The recipients of copies.
        copy_count: The total number of copies compared, if it exceeds these.
    """
    searched = copy_count or len(members)
    moved = {name: (suspect[name] - weight) / _scale(weight) for name, weight in original.items()}
    # A change larger than a fingerprint has another cause.
    values = flatten(moved).nan_to_num(0).clamp(-STRENGTH, STRENGTH).double().numpy()
    return tuple(match(member, values, key, _PURPOSE, searched) for member in members)


def _scale(weight: torch.Tensor) -> float:
    """The root mean square of a tensor; 1 if it is all zeros."""
    return float(weight.norm()) / math.sqrt(weight.numel()) or 1.0
