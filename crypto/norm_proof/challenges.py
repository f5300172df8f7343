"""The set of challenges C, and how challenges are drawn from a seed.

A challenge is the sum of 34 pairs +-(X^i - X^(256 - i)): the automorphism sigma, X -> 1/X, leaves
it unchanged, its coefficients are -1, 0 and 1, and the difference of two distinct challenges is
invertible in R_q. Candidates of large operator norm are refused.

The operator norm is a challenge's largest absolute value at a root of X^256 + 1. It is taken from
a table of cosines in fixed point, so that all machines agree. The table holds integers as doubles:
sums of them, and of their squares, stay below 2^53 and are exact in any order.

Source: docs/spec/norm-proof.md; Lyubashevsky and Seiler, EUROCRYPT 2018, for invertibility.
"""

import math
from typing import Final

import numpy as np

from .hashing import expand_bytes
from .parameters import ETA, ETA_TENTHS, PAIRS
from .residues import Ints
from .ring import H, N
from .versions import LATEST, Edition

_PLACES: Final = N // 2 - 1
"""The number of coefficient pairs that could be nonzero: X^i - X^(256 - i) for i from 1 to 127."""

_SCALE_BITS: Final = 20
# 2 cos(pi i (2 j + 1) / 256), from the 512 values that it can have.
_COSINES: Final = np.array(
    [round(math.cos(math.pi * k / N) * 2 ** (_SCALE_BITS + 1)) for k in range(2 * N)], np.float64
)
_VALUES: Final = _COSINES[np.outer(np.arange(1, _PLACES + 1), 2 * np.arange(H) + 1) % (2 * N)]
"""float64[127, 128]: the value of each pair at each root, times 2^20."""


def joint_challenges(label: str, seed: bytes, count: int, edition: Edition = LATEST) -> Ints:
    """Draw `count` challenges, int64[count, 256], within the bound on their joint operator norm.

    The bound is eta_R for R = `count`: see `ETA_TENTHS`.
    """
    # eta_R is given in tenths, so its square is compared with 100 times the squared norm.
    limit = (ETA_TENTHS[count] << _SCALE_BITS) ** 2
    attempt = 0
    while True:
        halves = _draw_halves(f"{label}/{attempt}", seed, count, edition)
        joint = np.square(halves @ _VALUES).sum(axis=0)
        if count == 1 or int(joint.max()) * 100 <= limit:
            return _mirror(halves)
        attempt += 1


def single_challenges(label: str, seed: bytes, count: int, edition: Edition = LATEST) -> Ints:
    """Draw challenges, int64[count, 256], each with an operator norm of at most 24."""
    return _mirror(_draw_halves(f"{label}/0", seed, count, edition))


def _draw_halves(label: str, seed: bytes, count: int, edition: Edition) -> Ints:
    """Draw coefficients 1 to 127 of challenges of small operator norm: int64[count, 127]."""
    halves: list[Ints] = []
    attempt = 0
    while len(halves) < count:
        half = _read_half(expand_bytes(f"{label}/{attempt}", seed, 8 * _PLACES, edition))
        attempt += 1
        if int(np.abs(half @ _VALUES).max()) <= ETA << _SCALE_BITS:
            halves.append(half)
    return np.stack(halves)


def _read_half(data: bytes) -> Ints:
    """Turn random bytes into 127 coefficients, of which 34 are 1 or -1 and the others 0.

    Each place gets a key of 64 bits. The smallest keys win, and their lowest bits give the signs.
    """
    keys = np.frombuffer(data, dtype="<u8")
    places = np.argsort(keys, kind="stable")[:PAIRS]
    half = np.zeros(_PLACES, np.int64)
    half[places] = 1 - 2 * (keys[places] & np.uint64(1)).astype(np.int64)
    return half


def _mirror(halves: Ints) -> Ints:
    """Expand coefficients 1 to 127 to whole antisymmetric challenges, int64[count, 256]."""
    challenges = np.zeros((len(halves), N), np.int64)
    challenges[:, 1:H] = halves
    challenges[:, H + 1 :] = -halves[:, ::-1]
    return challenges
