"""Linear inequalities about a committed vector g: <v, g> + t >= 0, for public v and t.

The margin <v, g> + t is written as two digits in base K, each a sum of four squares (Lagrange):

    |b|^2 + |c|^2 = U                  the high digit is small, so K |b|^2 cannot wrap modulo q
    K |b|^2 + |e|^2 - <v, g> = t

Here |b|^2 is the high digit, U its largest value, and |e|^2 the low digit. Both equations join the
norm equations of `relations`, and b, c and e join their slack, so no sum of payloads reveals them.
Older editions have only |e|^2 - <v, g> = t, whose slack is as long as the root of the margin and
limits v to a few bits.

Source: docs/spec/norm-proof.md, linear inequalities.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

import numpy as np

from ..digest import Digest
from ..errors import ProofError
from .commitment import checked_values, layer_norms2, place
from .hashing import hash_parts
from .matrices import vectors
from .parameters import MARGIN_MAX, Params
from .residues import Ints, fold, modulo, multiply, squared_norm
from .ring import Z_LIMB_BITS, Hat, N, matrix_product

NORMAL_NORM_MAX: Final = 2**22
"""The largest norm of v, so that its products with a response are exact in double precision."""


@dataclass(frozen=True, slots=True, eq=False)
class HalfSpace:
    """A linear inequality <v, g> + t >= 0 that the committed vector g must satisfy."""

    params: Params
    """The parameters of the proofs about this half-space."""
    normal: Ints = field(repr=False)
    """The normal vector v of the half-space, int64[d]."""
    offset: int
    """The offset t of the half-space, from 0 to 2^40."""
    reach: int
    """An upper bound of |<v, g>| + t, for every g within the norm bounds."""
    digest: Digest
    """The digest of v and t."""
    hats: Hat = field(repr=False)
    """The transforms of sigma(v_i), complex[128, R, m]."""

    def margin(self, values: Ints) -> int:
        """Return <v, g> + t for g, int64[d]: negative outside the half-space."""
        return int(self.normal @ values) + self.offset


def decode_normal(params: Params, data: bytes, entry_size: int = 1) -> Ints:
    """Read a normal from signed little-endian integers, padded with zeros to int64[d]."""
    padded = data.ljust(params.length * entry_size, b"\0")
    return np.frombuffer(padded, f"<i{entry_size}").astype(np.int64)


def half_space(params: Params, normal: Ints, offset: int) -> HalfSpace:
    """Prepare the inequality <normal, g> + offset >= 0, once for all proofs about it.

    Raises:
        ProofError: The normal is not int64[d] of a norm up to 2^22, or the offset is out of range.
    """
    if squared_norm(checked_values(params, normal)) > NORMAL_NORM_MAX**2:
        raise ProofError(f"half-space: expected a normal of a norm of at most {NORMAL_NORM_MAX}")
    if type(offset) is not int or not 0 <= offset <= MARGIN_MAX:
        raise ProofError(f"half-space: expected an offset of 0 to 2^40, found {offset!r}")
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
        ProofError: The count or the parameters differ, or a margin can be so large that its
            equation would wrap modulo q.
    """
    if len(within) != len(params.margins):
        raise ProofError(f"expected {len(params.margins)} half-spaces, found {len(within)}")
    for space, margin in zip(within, params.margins, strict=True):
        if space.params != params:
            raise ProofError(f"half-space: expected one for {params}, found {space.params}")
        if space.reach > margin:
            raise ProofError(f"half-space: expected margins up to {margin}, found {space.reach}")


def slack_norms2(params: Params, number: int, margin: int) -> tuple[int, int, int]:
    """Split an inequality's left side into two digits, which are proven as sums of squares.

    Returns |b|^2, |c|^2 and |e|^2 for the half-space of this number.
    """
    base, high_max = params.digits[number]
    high, low = divmod(margin, base)
    return high, high_max - high, low


def right_sides(params: Params, within: Sequence[HalfSpace]) -> list[int]:
    """Return the constants of the equations that prove the inequalities, three for each.

    They are 0, U and t, for the slack elements b, c and e.

    The element b has no equation of its own, hence the 0. Older editions have only t.
    """
    if not params.edition.splits_margins:
        return [space.offset for space in within]
    by_space = zip(params.digits, within, strict=True)
    return [side for (_, high_max), space in by_space for side in (0, high_max, space.offset)]


def weigh_high_digits(params: Params, mu: Ints) -> Ints:
    """Adjust the equations' random weights mu, int64[3, L], for the inequalities' high digits.

    The weight of each slack element b is replaced.

    |b|^2 occurs once in the equation of c and K times in that of e. In the weighted sum of all
    equations, its weight must therefore be mu_c + K mu_e.
    """
    if not params.edition.splits_margins:
        return mu
    tied = mu.copy()
    first = len(params.norm_widths)
    bases = np.array([base for base, _ in params.digits], np.int64)
    tied[:, first::3] = modulo(mu[:, first + 1 :: 3] + multiply(mu[:, first + 2 :: 3], bases))
    return tied


def linear_terms(params: Params, within: Sequence[HalfSpace], hats: Hat) -> Ints:
    """Multiply vectors by the inequalities' normals: int64[equations, R, count, 256].

    The products are sigma(v_i)^T x_j, and are zero for the norm equations.

    Args:
        within: The half-spaces, whose normals are the v.
        hats: The vectors x_j, complex[128, columns, count].
    """
    terms = np.zeros((params.equations, params.blocks, hats.shape[2], N), np.int64)
    for number, space in enumerate(within, 1):
        last = len(params.norm_widths) + number * params.margin_terms - 1
        terms[last] = matrix_product(space.hats, hats[:, : params.width])
    return terms


def split_linear_terms(params: Params, within: Sequence[HalfSpace], split: Hat) -> Ints:
    """Return `linear_terms` of a vector split into digits: residues int64[equations, R, 256]."""
    parts = linear_terms(params, within, split)
    return fold((parts[:, :, 0], parts[:, :, 1]), Z_LIMB_BITS)
