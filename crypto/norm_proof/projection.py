"""The random projections R', and the linear forms that represent them in an equation over R_q.

A random projection to 256 numbers roughly preserves a vector's norm. A short projection therefore
shows that the vector is short enough for its equations modulo q to hold over the integers too.

R' is a matrix of 256 rows, the same for all blocks. Each entry is the difference of two random
bits. The bits are turned into numbers only chunk by chunk, and as float32: products in single
precision are quick, and exact for integers below 2^24.

Source: docs/spec/norm-proof.md.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from .hashing import expand_bytes
from .matrices import join_limbs
from .parameters import PROJECTIONS, Params
from .residues import Ints, centre
from .ring import H, Hat, N, balanced_limbs, matrix_product, transform

CHUNK: Final = 8
"""Ring elements that are expanded at a time: 2 MB of float32 stay in the cache."""

STRIP: Final = 64
"""Columns of R' that are multiplied at a time: so few that BLAS does not start threads for them.

Its threads wait for each other in a loop. On a machine that others share, a product of 0.3 ms was
seen to take 60 ms with them.
"""

RHO_LIMBS: Final = 4
RHO_LIMB_BITS: Final = 14
"""The bits of each digit (limb) of the weights rho; few enough that sums of 256 products are exact
in float32."""

Rows: TypeAlias = NDArray[np.float32]
"""Columns of R', transposed: float32[256 * elements, 256]."""


@dataclass(frozen=True, slots=True)
class Chunk:
    """Consecutive columns of the random projection matrix R', as random bits."""

    start: int
    """The first ring element of a block that it belongs to."""
    count: int
    """The number of ring elements that it covers, with 256 columns each."""
    bits: bytes = field(repr=False)
    """Two bit planes, one after the other."""


def projection_chunks(params: Params, seed: bytes) -> Iterator[Chunk]:
    """Expand the seed tau_1 to the random projection matrix R', chunk by chunk."""
    for start in range(0, params.columns, CHUNK):
        count = min(CHUNK, params.columns - start)
        size = count * N * PROJECTIONS // 4  # two bits for each entry
        yield Chunk(start, count, expand_bytes(f"R/{start}", seed, size, params.edition))


def chunk_rows(chunk: Chunk) -> Rows:
    """Return the columns of R' in a chunk, transposed: float32[256 * count, 256] of -1, 0, 1."""
    bits = np.unpackbits(np.frombuffer(chunk.bits, np.uint8)).view(np.int8)
    first, second = bits.reshape(2, chunk.count * N, PROJECTIONS)
    first -= second  # in place: half a megabyte more would not stay in the cache
    return first.astype(np.float32)


def project(chunks: Sequence[Chunk], blocks: Ints) -> Ints:
    """Project each block x_i to R' x_i: int64[R, 256], for blocks int64[R, columns, 256].

    Exact where sums of 2048 entries stay below 2^24, as those of an honest witness do.
    """
    flat = blocks.reshape(len(blocks), -1, STRIP).astype(np.float32).transpose(1, 0, 2)
    total = np.zeros((len(blocks), PROJECTIONS), np.float64)
    for chunk in chunks:
        strips = chunk_rows(chunk).reshape(-1, STRIP, PROJECTIONS)
        start = chunk.start * N // STRIP
        total += np.matmul(flat[start : start + len(strips)], strips).sum(axis=0)
    return np.rint(total).astype(np.int64)


def rho_limbs(rho: Ints) -> Rows:
    """Split the projection weights rho_k, residues int64[3, 256], into digits: float32[12, 256]."""
    return np.ascontiguousarray(
        balanced_limbs(centre(rho), RHO_LIMBS, RHO_LIMB_BITS)
        .reshape(-1, PROJECTIONS)
        .astype(np.float32)
    )


def forms(limbs: Rows, chunk: Chunk) -> Hat:
    """Combine the projection rows of a chunk, weighted by rho_k, into one linear form each.

    The forms are phi_k = sigma(R'^T rho_k): complex[128, 12, count], by limbs of rho.
    """
    strips = chunk_rows(chunk).reshape(-1, STRIP, PROJECTIONS)
    products = np.matmul(limbs, strips.transpose(0, 2, 1))  # below 2^13 * 256 = 2^21: exact
    hats = transform(products.transpose(1, 0, 2).reshape(len(limbs), chunk.count, N))
    return np.conjugate(hats).transpose(2, 0, 1)


def all_forms(chunks: Sequence[Chunk], rho: Ints) -> Hat:
    """Compute the linear `forms` phi_k of consecutive chunks: complex[128, 12, columns]."""
    limbs = rho_limbs(rho)
    phi = np.empty((H, len(limbs), sum(chunk.count for chunk in chunks)), np.complex128)
    for chunk in chunks:
        start = chunk.start - chunks[0].start
        phi[:, :, start : start + chunk.count] = forms(limbs, chunk)
    return phi


def inner_products(phi: Hat, hats: Hat, *, split: bool) -> Ints:
    """Apply the linear forms phi_k to vectors v, given as complex[128, columns, count].

    Returns <phi_k, v>, residues int64[3, count, 256].
    """
    products = matrix_product(phi, hats)
    return join_limbs(products, split=split, limb_count=RHO_LIMBS, limb_bits=RHO_LIMB_BITS)
