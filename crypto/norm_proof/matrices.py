"""The public matrices of the norm proof's commitments, and fast products with them.

The matrices A, S, A_0 and B' are kept in the transform domain.

The *transform domain* is the Fourier transform of `ring`, in which polynomials are multiplied value
by value. `witness` explains the *slack*, and `prover` the *garbage terms*.

All follow from a seed and the parameters, so no party can choose them. A opens the block
commitments, S the commitment to the slack, (A_0, B') the commitment to the garbage terms. The
identity blocks of the matrices are not stored.

Source: docs/spec/norm-proof.md.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final

import numpy as np

from ..digest import Digest
from .hashing import hash_parts, uniform_residues
from .parameters import KAPPA, KAPPA_0, LAMBDA, LAMBDA_0, Params
from .residues import Ints, fold
from .ring import (
    Q_LIMB_BITS,
    Q_LIMBS,
    Z_LIMB_BITS,
    Z_LIMBS,
    H,
    Hat,
    N,
    matrix_product,
    q_limbs,
    transform,
    z_limbs,
)

CACHED_MAX: Final = 4
"""The number of sets of matrices that are cached; one takes 23 MB for a million values."""

_BATCH_SIZE: Final = 256
"""The number of ring elements that are transformed at a time."""


@dataclass(frozen=True, slots=True, eq=False)
class Matrices:
    """The public matrices of some parameters; each is complex[128, 3 * rows, columns]."""

    params: Params
    """The parameters that the matrices belong to."""
    digest: Digest
    """The digest of the seed and the parameters, hashed under the label "pp"."""
    a: Hat = field(repr=False)
    """A, which commits to the blocks, without its identity part: kappa rows, m + lambda columns."""
    s: Hat = field(repr=False)
    """S, which commits to the slack, without its identity part: kappa rows, and columns for the
    slack and lambda more."""
    a_0: Hat = field(repr=False)
    """A_0, the binding part of the commitment to the garbage terms, without its identity part:
    kappa_0 rows, columns for s_e and s'."""
    b: Hat = field(repr=False)
    """B', which hides the garbage terms: a row for each term, lambda_0 columns."""


@lru_cache(CACHED_MAX)
def public_matrices(params: Params, seed: bytes | None = None) -> Matrices:
    """Return the matrices of these parameters, by default from the public seed."""
    edition = params.edition
    if seed is None:
        seed = edition.matrices_seed
    _keep_freed_memory()
    a = uniform_residues("A", seed, (KAPPA, params.width + LAMBDA, N), edition)
    s = uniform_residues("S", seed, (KAPPA, params.equations + LAMBDA, N), edition)
    a_0 = uniform_residues("A0", seed, (KAPPA_0, params.rows + LAMBDA_0, N), edition)
    b = uniform_residues("B", seed, (params.rows, LAMBDA_0, N), edition)
    digest = hash_parts("pp", seed, params.tag, edition=edition)
    return Matrices(params, digest, a=_matrix(a), s=_matrix(s), a_0=_matrix(a_0), b=_matrix(b))


def _keep_freed_memory() -> None:
    """Make glibc keep the freed memory of arrays for later ones.

    Requesting it from the system each time costs up to a tenth of a proof. glibc reuses blocks that
    are smaller than the largest one freed so far, up to 32 MiB (mallopt(3), M_MMAP_THRESHOLD).
    Allocating and dropping such an array raises that threshold, without touching its pages.
    """
    np.empty(2**25 - 2**16, np.uint8)


def _matrix(entries: Ints) -> Hat:
    """Transform residues int64[rows, columns, 256] to complex[128, 3 * rows, columns]."""
    rows, columns = entries.shape[:2]
    hats = np.empty((H, Q_LIMBS * rows, columns), dtype=np.complex128)
    for column in range(columns):  # one at a time: the limbs of all would take twice the memory
        hat = transform(q_limbs(entries[:, column]))
        hats[:, :, column] = hat.reshape(Q_LIMBS * rows, H).T
    return hats


def vectors(entries: Ints) -> Hat:
    """Transform vectors of small entries, int64[count, n, 256], to complex[128, n, count]."""
    hats = np.empty((H, entries.shape[1], len(entries)), np.complex128)
    for part in _parts(entries):
        hats[:, part] = transform(entries[:, part]).transpose(2, 1, 0)
    return hats


def split_vectors(entries: Ints) -> Hat:
    """Transform vectors int64[count, n, 256] below 2^27 to complex[128, n, 2 * count], by limbs."""
    hats = np.empty((H, entries.shape[1], len(entries), Z_LIMBS), np.complex128)
    for part in _parts(entries):
        hats[:, part] = transform(z_limbs(entries[:, part])).transpose(3, 2, 1, 0)
    return hats.reshape(H, entries.shape[1], -1)


def _parts(entries: Ints) -> Iterator[slice]:
    """Yield slices of columns to transform together, each small enough for the CPU cache."""
    width = max(1, _BATCH_SIZE // len(entries))
    for start in range(0, entries.shape[1], width):
        yield slice(start, start + width)


def apply(matrix: Hat, argument: Hat, *, split: bool) -> Ints:
    """Return the product of a matrix of residues and vectors: residues int64[rows, count, 256].

    Args:
        matrix: complex[128, 3 * rows, n].
        argument: complex[128, n, count], or [128, n, 2 * count] from `split_vectors`.
        split: Whether the argument is split into limbs.
    """
    return join_limbs(matrix_product(matrix, argument), split=split)


def join_limbs(
    limbs: Ints, *, split: bool, limb_count: int = Q_LIMBS, limb_bits: int = Q_LIMB_BITS
) -> Ints:
    """Combine a product that was computed limb by limb into residues int64[rows, count, 256].

    Args:
        limbs: int64[limb_count * rows, count, 256], with the lowest limb of the matrix first.
        split: Whether the vectors were split too, so that `limbs` has two columns for each.
    """
    by_limb = limbs.reshape(limb_count, -1, limbs.shape[1], N)
    residues = fold(by_limb, limb_bits)
    if not split:
        return residues
    pairs = residues.reshape(len(residues), -1, Z_LIMBS, N)
    return fold((pairs[:, :, 0], pairs[:, :, 1]), Z_LIMB_BITS)
