"""Applies the commitment matrices to vectors, as prover and verifier do to check openings.

A and S serve the blocks and the slack, and A_0 and B' the garbage terms.

Prover and verifier apply the same maps, one to masks and the other to responses. *Garbage* is
the masks and coefficients that the prover commits to during a proof. Each matrix has an identity
block that is not stored, so that part of a vector is added to the product.

Source: docs/spec/norm-proof.md.
"""

import numpy as np

from .matrices import Matrices, apply
from .parameters import KAPPA, KAPPA_0, LAMBDA
from .residues import Ints, modulo
from .ring import Hat


def open_blocks(matrices: Matrices, hats: Hat, vector: Ints) -> Ints:
    """Apply the commitment matrices of the values and of the slack to a vector v.

    The result is (A v | S v_a), residues int64[2 * kappa, 256], for v of int64[columns, 256].

    Args:
        hats: complex[128, columns, 2], the vector by limbs.
        vector: The vector itself.
    """
    params = matrices.params
    inner = params.width + LAMBDA
    main = apply(matrices.a, hats[:, :inner], split=True)[:, 0]
    return np.concatenate(
        [
            modulo(main + vector[inner : inner + KAPPA]),
            open_slack(matrices, hats, vector, split=True),
        ]
    )


def open_slack(matrices: Matrices, hats: Hat, vector: Ints, *, split: bool) -> Ints:
    """Apply the commitment matrix S to a vector's slack and its randomness, together v_a.

    The result is S v_a, residues int64[kappa, 256].
    """
    start = matrices.params.payload
    stop = start + matrices.s.shape[2]
    product = apply(matrices.s, np.ascontiguousarray(hats[:, start:stop]), split=split)[:, 0]
    return modulo(product + vector[stop : stop + KAPPA])


def open_garbage(matrices: Matrices, hats: Hat, s: Ints, *, split: bool) -> tuple[Ints, Ints]:
    """Apply the matrices of the commitment to the garbage terms to its randomness `s`.

    Returns s_0 + A_0 (s_e | s') and s_e + B' s': residues int64[kappa_0 and rows, 256].

    Args:
        hats: complex[128, m_s, 1 or 2], the vector, by limbs if ``split``.
        s: The vector itself, int64[m_s, 256].
        split: Whether it is split into limbs.
    """
    end = KAPPA_0 + matrices.params.rows
    top = apply(matrices.a_0, hats[:, KAPPA_0:], split=split)[:, 0]
    rows = apply(matrices.b, hats[:, end:], split=split)[:, 0]
    return modulo(s[:KAPPA_0] + top), modulo(s[KAPPA_0:end] + rows)
