"""Linear inequalities about a committed vector g: <v, g> + t >= 0, for public v and t.

Four more integers b turn an inequality into the equation |b|^2 - <v, g> = t (Lagrange). It joins
the norm equations of `relations`, and b joins their slack, so no sum of payloads reveals it.

Source: docs/norm-proof.md, linear inequalities.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np

from ..digest import Digest
from ..errors import ProofError
from .commitment import checked_values, layer_norms2, place
from .hashing import hash_parts
from .matrices import vectors
from .parameters import BOUND_MAX, Params
from .residues import Ints, fold, largest
from .ring import Z_LIMB_BITS, Hat, N, inverse


@dataclass(frozen=True, slots=True, eq=False)
class HalfSpace:
    """The vectors g with <v, g> + t >= 0."""

    params: Params
    """The parameters of the proofs about it."""
    normal: Ints = field(repr=False)
    """v, int64[d]."""
    offset: int
    """t."""
    reach: int
    """An upper bound of |<v, g>| + t, for every g within the norm bounds."""
    digest: Digest
    """The digest of v and t."""
    hats: Hat = field(repr=False)
    """The transforms of sigma(v_i), complex[128, R, m]."""

    def margin(self, values: Ints) -> int:
        """Return <v, g> + t for g, int64[d]: negative outside the half-space."""
        return int(self.normal @ values) + self.offset


def decode_normal(params: Params, data: bytes) -> Ints:
    """Read a normal from signed bytes, padded with zeros to int64[d]."""
    return np.frombuffer(data.ljust(params.length, b"\0"), np.int8).astype(np.int64)


def half_space(params: Params, normal: Ints, offset: int) -> HalfSpace:
    """Prepare the inequality <normal, g> + offset >= 0, once for all proofs about it.

    Raises:
        ProofError: The normal is not int64[d] with entries up to 2^15, or the offset is out of
            range.
    """
    if largest(checked_values(params, normal)) > BOUND_MAX:
        raise ProofError(f"half-space: expected entries of at most {BOUND_MAX}")
    if type(offset) is not int or not 0 <= offset <= BOUND_MAX**2:
        raise ProofError(f"half-space: expected an offset of 0 to 2^30, found {offset!r}")
    by_layer = zip(layer_norms2(params, normal), params.layers, strict=True)
    # Cauchy-Schwarz; an inner product is an integer, so the root may be rounded down.
    reach = offset + sum(math.isqrt(norm2 * layer.bound**2) for norm2, layer in by_layer)
    blocks = place(params, normal)
    return HalfSpace(
        params=params,
        normal=normal.copy(),
        offset=offset,
        reach=reach,
        digest=hash_parts("half-space", params.tag, blocks, offset.to_bytes(8, "little")),
        hats=vectors(blocks).conj().transpose(0, 2, 1),
    )


def check_half_spaces(params: Params, within: Sequence[HalfSpace]) -> None:
    """Check that there is a half-space for each margin of the parameters, and that it fits.

    Raises:
        ProofError: There is not; an equation could then wrap modulo q.
    """
    if len(within) != len(params.margins):
        raise ProofError(f"expected {len(params.margins)} half-spaces, found {len(within)}")
    for space, margin in zip(within, params.margins, strict=True):
        if space.params != params:
            raise ProofError(f"half-space: expected one for {params}, found {space.params}")
        if space.reach > margin:
            raise ProofError(f"half-space: expected margins up to {margin}, found {space.reach}")


def linear_terms(params: Params, within: Sequence[HalfSpace], hats: Hat) -> Ints:
    """Return sigma(v_i)^T x_j, int64[equations, R, count, 256]; zero for the norm equations.

    Args:
        within: Its half-spaces.
        hats: The vectors x_j, complex[128, columns, count].
    """
    terms = np.zeros((params.equations, params.blocks, hats.shape[2], N), np.int64)
    for number, space in enumerate(within, len(params.layers)):
        terms[number] = inverse((space.hats @ hats[:, : params.width]).transpose(1, 2, 0))
    return terms


def split_linear_terms(params: Params, within: Sequence[HalfSpace], split: Hat) -> Ints:
    """Return `linear_terms` of one vector given by limbs: residues int64[equations, R, 256]."""
    parts = linear_terms(params, within, split)
    return fold((parts[:, :, 0], parts[:, :, 1]), Z_LIMB_BITS)
