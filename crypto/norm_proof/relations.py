"""The equations that a proof is about: their random combination, and both sides of it.

Three times over (k = 1..3), with random rho_k, theta_k and mu_k, the following is zero modulo q:

    sum_l mu_kl (sum_i |g_i|^2 + |a|^2 - B^2 on layer l)
        + sum_i theta_ki (<phi_k, x_i> + <rho_k, y3_i> - <rho_k, z3_i>)

The randomness of the commitments is bounded like one more layer. A linear inequality adds two
equations, see `inequalities`.

The sum is the constant coefficient of a ring element, which is shown masked, as h_k. In the
amortised opening z = y + sum_i c_i x_i the same expression becomes a polynomial in the c_i, whose
coefficients D_i, E_ij, E_0i and E_00 are committed to as garbage.

Steps 1 to 4 are those of `prover`, and V2 and V3 those of `verifier.check_proof`.

Source: docs/spec/norm-proof.md.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cache
from itertools import accumulate, pairwise
from typing import Final

import numpy as np

from ..digest import Digest
from .challenges import single_challenges
from .hashing import uniform_residues
from .inequalities import HalfSpace, right_sides, weigh_high_digits
from .parameters import PROJECTIONS, REPETITIONS, Params
from .residues import Ints, fold, modulo, multiply, sum_residues
from .ring import (
    Z_LIMB_BITS,
    Hat,
    N,
    inner_product,
    inverse,
    matrix_product,
    sigma,
    small_inner_product,
    small_product,
    transform,
)
from .versions import LATEST, Edition

_ONE: Final = np.eye(1, N, dtype=np.int64)


@dataclass(frozen=True, slots=True, eq=False)
class Weights:
    """The random weights, modulo q, that combine all equations in step 2; drawn after z_3."""

    rho: Ints = field(repr=False)
    """rho_k: the weights of a block's 256 projections, int64[3, 256]."""
    theta: Ints = field(repr=False)
    """theta_k: the weights of the blocks, int64[3, R]."""
    mu: Ints = field(repr=False)
    """mu_k: the weights of the equations for the layers, the randomness and the inequalities,
    int64[3, L]."""


@dataclass(frozen=True, slots=True, eq=False)
class Mixture:
    """The challenges that merge the three repetitions of the combined equation; drawn after h."""

    nu: Ints = field(repr=False)
    """nu_k: small, int64[3, 256]; the first is 1."""
    norms: Ints = field(repr=False)
    """M_l = sum_k nu_k mu_kl: residues int64[L, 256]."""


def draw_weights(params: Params, tau_2: Digest) -> Weights:
    """Draw rho, theta and mu, the random weights that combine all equations into one."""
    blocks = params.blocks
    shape = (REPETITIONS, PROJECTIONS + blocks + params.equations)
    residues = uniform_residues("rho", tau_2, shape, params.edition)
    rho, theta, mu = np.split(residues, [PROJECTIONS, PROJECTIONS + blocks], axis=1)
    return Weights(rho, theta, weigh_high_digits(params, mu))


def draw_mixture(weights: Weights, tau_3: Digest, edition: Edition = LATEST) -> Mixture:
    """Draw nu, the challenges that merge the three repetitions of the combined equation."""
    nu = np.concatenate([_ONE, single_challenges("nu", tau_3, REPETITIONS - 1, edition)])
    terms = multiply(nu[:, None], weights.mu[:, :, None])
    return Mixture(nu, sum_residues(terms, 0))


def squares(params: Params, left: Hat, right: Hat) -> Ints:
    """Multiply vectors so that constant coefficients are their inner products, by equation.

    Returns sigma(a)^T b over the columns and the slack of each equation: int64[L, a, b, 256].

    Args:
        left: complex[128, columns, a].
        right: complex[128, columns, b].
    """
    slack = slice(params.payload, params.payload + params.equations)
    products = left[:, slack, :, None].conj() * right[:, slack, None, :]
    totals = inverse(products.transpose(1, 2, 3, 0))
    # The equations of inequalities come last, and square only their slack.
    for index, (start, stop) in enumerate(pairwise(accumulate(params.norm_widths, initial=0))):
        conjugates = left[:, start:stop].conj().transpose(0, 2, 1)
        totals[index] += matrix_product(conjugates, right[:, start:stop])
    return totals


def split_squares(params: Params, split: Hat) -> Ints:
    """Return the `squares` of one vector that is split into two digits: int64[L, 256].

    `split` is complex[128, columns, 2], and the result is sigma(v)^T v.
    """
    parts = squares(params, split, split)
    middle = parts[:, 0, 1] + parts[:, 1, 0]
    return fold((parts[:, 0, 0], middle, parts[:, 1, 1]), Z_LIMB_BITS)


def weighted_norms(mixture: Mixture, parts: Ints) -> Ints:
    """Sum `parts` over the equations, with their merged weights M_l: residues int64[..., 256].

    `parts` is int64[L, ..., 256].
    """
    norms = mixture.norms.reshape(len(mixture.norms), *(1,) * (parts.ndim - 2), N)
    return inner_product(norms, parts)


def constants(
    params: Params, weights: Weights, z_3: Ints, within: Sequence[HalfSpace] = ()
) -> Ints:
    """Return the public constant of each combined equation, from the bounds and z_3.

    That is sum_l mu_kl B_l^2 + sum_i theta_ki <rho_k, z3_i>: residues int64[3].
    """
    bounds2 = np.array([*params.norm_bounds2, *right_sides(params, within)], np.int64)
    inner = sum_residues(multiply(weights.rho[:, None], modulo(z_3)[None]), 2)
    bound_terms = sum_residues(multiply(weights.mu, bounds2[None]), 1)
    return modulo(bound_terms + sum_residues(multiply(weights.theta, inner), 1))


def target(
    params: Params,
    weights: Weights,
    mixture: Mixture,
    h: Ints,
    z_3: Ints,
    within: Sequence[HalfSpace] = (),
) -> Ints:
    """Return the value v1 that the garbage terms must give in the first linear relation, f1.

    That is sum_k nu_k (h_k + `constants`), int64[256].
    """
    h_plus_constants = h.copy()
    h_plus_constants[:, 0] = modulo(
        h_plus_constants[:, 0] + constants(params, weights, z_3, within)
    )
    return small_inner_product(mixture.nu, h_plus_constants)


@dataclass(frozen=True, slots=True, eq=False)
class Forms:
    """The coefficients of the linear relations f1 and f2 between the committed garbage terms.

    The verifier checks them in its step V3.
    """

    mixture: Mixture
    """nu_k are the coefficients of m_k in f1."""
    projections: Ints = field(repr=False)
    """The coefficients of y3_i in f1: sum_k theta_ki nu_k sigma(rho_k), residues int64[R, 256]."""
    quadratic: Ints = field(repr=False)
    """The factors c_i^2, c_i c_j, c_i, 1 of D_i, E_ij, E_0i, E_00 in f2: int64[rows_2, 256]."""


def linear_forms(weights: Weights, mixture: Mixture, challenges: Ints) -> Forms:
    """Return the two linear relations for challenges c_i, int64[R, 256]."""
    mixed = small_product(mixture.nu, modulo(sigma(weights.rho)))
    projections = sum_residues(multiply(mixed[:, None], weights.theta[:, :, None]), 0)
    hats = transform(challenges)
    first, second = pairs(len(challenges))
    products = inverse(np.concatenate([hats * hats, hats[first] * hats[second]]))
    quadratic = np.concatenate([products, challenges, _ONE])
    return Forms(mixture, projections, quadratic)


def apply_forms(forms: Forms, rows: Ints) -> tuple[Ints, Ints]:
    """Evaluate the forms f1 and f2 on one ring element per garbage term, int64[rows, 256].

    On the terms themselves, f1 gives the value that h demands, and f2 the value that z demands.
    """
    blocks = len(forms.projections)
    y_3, masks, rest = np.split(rows, [blocks, blocks + REPETITIONS])
    f_1 = inner_product(forms.projections, y_3) + small_inner_product(forms.mixture.nu, masks)
    f_1 += sum_residues(rest[:blocks], 0)
    return modulo(f_1), small_inner_product(forms.quadratic, rest)


@cache
def pairs(count: int) -> tuple[Ints, Ints]:
    """Return the indices i and j of all pairs i < j, in the order of E_ij."""
    first, second = np.triu_indices(count, k=1)
    return first.astype(np.int64), second.astype(np.int64)
