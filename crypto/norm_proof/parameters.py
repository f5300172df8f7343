"""The parameters of a proof, the bounds that follow from them, and their validity checks.

Bounds that a verifier compares with are integers, computed from fractions: no float decides. The
letters are those of docs/spec/norm-proof.md, and the steps are numbered as in `prover`. *barp* is
the loose bound on the witness's norm that the projections prove. A *shift* is the secret term that
a response adds to its mask, and *garbage terms* are what the prover commits to during a proof.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from typing import Final

from ..encoding import Value, encode
from ..errors import ProofError
from .residues import Q_BITS, Q
from .ring import N
from .versions import LATEST, Edition

KAPPA: Final = 6
"""kappa: rank of the block commitments, rows of A."""
LAMBDA: Final = 10
"""lambda: ring elements of randomness r' of a block."""
RANDOM: Final = KAPPA + LAMBDA
"""All ring elements of randomness of a block, r' and r''."""
KAPPA_0: Final = 5
"""kappa_0: rank of the commitment to the garbage terms, rows of A_0."""
LAMBDA_0: Final = 10
"""lambda_0: ring elements of its randomness s'."""
PROJECTIONS: Final = 256
"""Rows of the projection R': one ring element holds the projections of a block."""
REPETITIONS: Final = 3
"""Repetitions of the check of constant coefficients: its error is (2/q)^3."""
PAIRS: Final = 34
"""Nonzero pairs of a challenge."""

ETA: Final = 24
"""Bound on the operator norm of one challenge."""
ETA_TENTHS: Final = {
    1: 240,
    2: 275,
    3: 300,
    4: 325,
    5: 345,
    6: 365,
    7: 380,
    8: 395,
    9: 410,
    10: 425,
    12: 450,
}
"""{R: eta_R in tenths}: bounds on the joint operator norm of R challenges."""

SIGMA_R: Final = Fraction(9, 2)
"""Standard deviation of the randomness of commitments."""
GAMMA_1: Final = LATEST.gamma_1
"""The standard deviation sigma_1 of the mask y, as a multiple of the largest secret term that y
hides in the response z."""
GAMMA_S: Final = LATEST.gamma_s
"""The standard deviation sigma_s of the mask y_s, as a multiple of the largest secret term that y_s
hides in the response z_s."""
STRETCH_MAX: Final = 337
"""A prover starts again if the projections' squared norm exceeds `witness2` times this."""
STRETCH_MIN: Final = 26
"""A projection multiplies a squared norm by at least this, except with probability 2^-128."""
TAIL: Final = 14
"""Every entry of a response lies within this many standard deviations of zero."""

LENGTH_MAX: Final = 2**25
"""The maximum number of values. Module SIS gets easier as the response grows: see `estimate`."""
LAYERS_MAX: Final = 64
"""The maximum number of layers with bounds of their own."""
INEQUALITIES_MAX: Final = 16
"""The maximum number of linear inequalities."""
MARGIN_MAX: Final = 2**40
"""The largest left side of a linear inequality."""
BOUND_MAX: Final = 2**15
"""The largest norm bound. The checks of `Params` reject most bounds above 2^14.3."""
_EXPANSION: Final = 41 * N  # times columns and barp: what an equation over the integers may reach
_Z_ENTRY_MAX: Final = 2**28
_PRECISE_SUM_MAX: Final = 2**24


@dataclass(frozen=True, slots=True)
class Layer:
    """Consecutive values with a bound of their own."""

    length: int
    """The number of values in the layer."""
    bound: int
    """B: the largest Euclidean norm of the layer that can be proven."""


@dataclass(frozen=True)  # no slots: what follows from the fields is computed once
class Params:
    """The statement's size and bounds; most callers get them from `parameters`.

    Raises:
        ProofError: The parameters do not exclude that a norm wraps modulo q, or are out of range.
    """

    layers: tuple[Layer, ...]
    """The values from first to last, each in one layer."""
    blocks: int
    """R: blocks that the values are divided into; one opening serves all of them."""
    edition: Edition = LATEST
    """The edition of the proofs."""
    margins: tuple[int, ...] = ()
    """For each linear inequality <v, g> + t >= 0 that is proven, the largest left side."""

    def __post_init__(self) -> None:
        if not (_is_int(self.blocks) and self.blocks in ETA_TENTHS):
            raise ProofError(f"expected blocks of {list(ETA_TENTHS)}, found {self.blocks!r}")
        if not 1 <= len(self.layers) <= LAYERS_MAX:
            raise ProofError(f"expected 1 to {LAYERS_MAX} layers, found {len(self.layers)}")
        for layer in self.layers:
            if not (_is_int(layer.length) and 1 <= layer.length <= LENGTH_MAX):
                raise ProofError(f"expected a length of 1 to {LENGTH_MAX}, found {layer.length!r}")
            if not (_is_int(layer.bound) and 0 <= layer.bound <= BOUND_MAX):
                raise ProofError(f"expected a bound of 0 to {BOUND_MAX}, found {layer.bound!r}")
        if self.length > LENGTH_MAX:
            raise ProofError(f"expected at most {LENGTH_MAX} values, found {self.length}")
        fitting = all(_is_int(margin) and 0 <= margin <= MARGIN_MAX for margin in self.margins)
        if len(self.margins) > INEQUALITIES_MAX or not fitting:
            expected = f"at most {INEQUALITIES_MAX} margins of 0 to 2^40"
            raise ProofError(f"expected {expected}, found {self.margins!r}")
        self._exclude_wrapping()

    def _exclude_wrapping(self) -> None:
        """Reject parameters under which an equation modulo q need not hold over the integers.

        Source: docs/spec/norm-proof.md, parameters.
        """
        if not self.shortness2 + self._linear_reach < Q:
            raise ProofError(
                f"expected barp^2 < q, found barp of 2^{math.log2(self.shortness2) / 2:.1f}: the "
                "bound is too large for this modulus"
            )
        if not (_EXPANSION * self.columns) ** 2 * self.shortness2 < Q**2:
            raise ProofError(
                "expected 41 * 256 * columns * barp < q, found more: too many values, or too "
                "large a bound"
            )
        if not (self.z_entry_max < _Z_ENTRY_MAX and self.sigma_s2 * TAIL**2 < _Z_ENTRY_MAX**2):
            raise ProofError("expected responses below 2^28, found parameters that need more")
        if not self.witness2 * (8 * N) < _PRECISE_SUM_MAX**2:  # projections in single precision
            raise ProofError("expected sums of 2048 entries below 2^24, found more")

    @property
    def _linear_reach(self) -> int:
        """The most that inequalities add to the size of an equation, which must stay below q.

        These terms are |<v, g>| + t and K |b|^2, and come on top of barp^2.
        """
        if self.edition.splits_margins:
            return 2 * sum(self.margins)
        return sum(self.margins)

    # Shapes.

    @cached_property
    def length(self) -> int:
        """d: the number of values."""
        return sum(layer.length for layer in self.layers)

    @cached_property
    def bounds2(self) -> int:
        """The squared bounds, summed: the most that the squared norm of all values can be."""
        return sum(layer.bound**2 for layer in self.layers)

    @cached_property
    def equations(self) -> int:
        """L: the number of weighted sums of squares, each with one ring element of slack.

        One for each layer, one for the randomness, then three for each inequality. Older editions
        have none for the randomness, and one for an inequality.
        """
        return len(self.norm_widths) + len(self.margins) * self.margin_terms

    @cached_property
    def margin_terms(self) -> int:
        """The number of slack elements per inequality; the last equation has the linear term."""
        return 3 if self.edition.splits_margins else 1

    @cached_property
    def digits(self) -> tuple[tuple[int, int], ...]:
        """For each inequality, the base K of its left side, and the largest high digit U."""
        bases = (math.isqrt(margin) + 1 for margin in self.margins)
        return tuple(
            (base, margin // base) for base, margin in zip(bases, self.margins, strict=True)
        )

    @cached_property
    def norm_widths(self) -> tuple[int, ...]:
        """Ring elements, in every block, of each part of the payload whose norm is proven."""
        return (*self.widths, RANDOM) if self.edition.bounds_randomness else self.widths

    @cached_property
    def norm_bounds2(self) -> tuple[int, ...]:
        """The squared bound of each part of the payload whose norm is proven."""
        layers = tuple(layer.bound**2 for layer in self.layers)
        return (*layers, self.block_randomness2) if self.edition.bounds_randomness else layers

    @cached_property
    def widths(self) -> tuple[int, ...]:
        """Ring elements of each layer in every block."""
        return tuple(-(-layer.length // (self.blocks * N)) for layer in self.layers)

    @cached_property
    def width(self) -> int:
        """m: ring elements of values in a block."""
        return sum(self.widths)

    @cached_property
    def payload(self) -> int:
        """The number of ring elements in a block's values and randomness, which get encrypted."""
        return self.width + RANDOM

    @cached_property
    def columns(self) -> int:
        """Ring elements in a block of the witness: payload, slack, and the slack's randomness."""
        return self.payload + self.equations + RANDOM

    @cached_property
    def rows_1(self) -> int:
        """The number of masks that the prover commits to in step 1: y3_1..y3_R, m_1..m_3."""
        return self.blocks + REPETITIONS

    @cached_property
    def rows_2(self) -> int:
        """The number of garbage terms that the prover commits to in step 3.

        They are the coefficients D_i, E_ij, E_0i and E_00 of a polynomial in the challenges.
        """
        return (self.blocks + 1) * (self.blocks + 2) // 2

    @cached_property
    def rows(self) -> int:
        """The number of garbage terms, of steps 1 and 3 together."""
        return self.rows_1 + self.rows_2

    @cached_property
    def hiding_columns(self) -> int:
        """m_s: the length of the garbage commitment's randomness s, in ring elements.

        Its parts are s = (s_0 | s_e | s').
        """
        return KAPPA_0 + self.rows + LAMBDA_0

    # Norms; a name that ends in 2 is that of a square.

    @cached_property
    def randomness2(self) -> Fraction:
        """B_r^2: the greatest squared norm of the randomness of an honest prover."""
        return (Fraction(106, 100) * SIGMA_R) ** 2 * ((self.blocks + 1) * RANDOM * N)

    @cached_property
    def block_randomness2(self) -> int:
        """The bound on the squared norm of the blocks' randomness: their share of B_r^2.

        The commitment to the slack has the rest.
        """
        return math.floor(self.randomness2 * self.blocks / (self.blocks + 1))

    @cached_property
    def witness2(self) -> Fraction:
        """X^2: the greatest squared norm of the whole witness of an honest prover."""
        if self.edition.splits_margins:
            slack2 = sum(base + high_max for base, high_max in self.digits)
        else:
            slack2 = sum(self.margins)
        return self.bounds2 + slack2 + self.randomness2

    @cached_property
    def sigma_1_2(self) -> Fraction:
        """sigma_1^2: the variance of the mask y, which hides the witness in the response z."""
        return (self.edition.gamma_1 * Fraction(ETA_TENTHS[self.blocks], 10)) ** 2 * self.witness2

    @cached_property
    def gamma_3(self) -> int:
        """The width sigma_3 of the projections' masks, relative to the largest secret they hide.

        A larger value makes fewer proofs start again, but raises barp. This is the largest with
        which no equation wraps modulo q. If there is none, `_exclude_wrapping` raises an error.
        """
        room = min(Fraction(Q - self._linear_reach), Fraction(Q, _EXPANSION * self.columns) ** 2)
        gammas = self.edition.gamma_3_range
        fitting = (gamma for gamma in reversed(gammas) if self._shortness2(gamma) < room)
        return next(fitting, gammas.start)

    @cached_property
    def sigma_3_2(self) -> Fraction:
        """sigma_3^2: the variance of the masks y3_i, which hide the random projections."""
        return self._sigma_3_2(self.gamma_3)

    def _sigma_3_2(self, gamma: int) -> Fraction:
        return gamma**2 * STRETCH_MAX * self.witness2

    @cached_property
    def hiding2(self) -> Fraction:
        """The largest squared norm of the garbage commitment's randomness s.

        Each entry of s has variance 1.
        """
        return Fraction(106, 100) ** 2 * (self.hiding_columns * N)

    @cached_property
    def sigma_s2(self) -> Fraction:
        """sigma_s^2: the variance of the mask y_s, which hides the garbage's randomness s."""
        return (self.edition.gamma_s * ETA) ** 2 * self.hiding2

    @cached_property
    def z_norm2_max(self) -> int:
        """beta_1^2: the greatest squared norm of z that a verifier accepts."""
        return math.floor(Fraction(105, 100) ** 2 * self.sigma_1_2 * (N * self.columns))

    @cached_property
    def z_entry_max(self) -> int:
        """The largest entry of z."""
        return math.isqrt(math.floor(TAIL**2 * self.sigma_1_2))

    @cached_property
    def z3_norm2_max(self) -> int:
        """beta_3^2: the greatest squared norm of z_3 that a verifier accepts.

        beta_3 is (1 + 0.15/sqrt(R)) sigma_3 sqrt(256 R).
        """
        return self._z3_norm2_max(self.gamma_3)

    def _z3_norm2_max(self, gamma: int) -> int:
        slack = Fraction(150_000, math.isqrt(self.blocks * 10**12))  # 0.15 / sqrt(R)
        return math.floor((1 + slack) ** 2 * self._sigma_3_2(gamma) * (PROJECTIONS * self.blocks))

    @cached_property
    def z_s_norm2_max(self) -> int:
        """beta_s^2: the greatest squared norm of z_s that a verifier accepts."""
        return math.floor(Fraction(107, 100) ** 2 * self.sigma_s2 * (N * self.hiding_columns))

    @cached_property
    def z_s_entry_max(self) -> int:
        """The largest entry of z_s."""
        return math.isqrt(math.floor(TAIL**2 * self.sigma_s2))

    @cached_property
    def shortness2(self) -> Fraction:
        """The loose bound on each block's squared norm that the random projections prove.

        This is barp^2 = 4 beta_3^2 / 26.
        """
        return self._shortness2(self.gamma_3)

    def _shortness2(self, gamma: int) -> Fraction:
        return Fraction(4 * self._z3_norm2_max(gamma), STRETCH_MIN)

    @cached_property
    def tag(self) -> bytes:
        """The parameters as they are hashed."""
        fields: dict[str, Value] = {
            "blocks": self.blocks,
            "layers": [[layer.length, layer.bound] for layer in self.layers],
            "pairs": PAIRS,
            "q": Q,
            "ranks": [KAPPA, LAMBDA, KAPPA_0, LAMBDA_0],
            "ring": N,
        }
        # These keys are absent where they are unused, so that older proofs keep their hashes.
        if self.margins:
            fields["margins"] = list(self.margins)
        if self.edition.bounds_randomness:
            fields["randomness"] = self.block_randomness2
        return encode(fields)


def parameters(
    length: int, bound: int = 2**14, *, blocks: int | None = None, edition: Edition = LATEST
) -> Params:
    """Return the parameters of one bound on the norm of all values.

    Args:
        length: d, the number of values.
        bound: B, the greatest norm that can be proven; the honest bound is the same integer.
        blocks: R; by default the number that makes the proof short.

    Raises:
        ProofError: No parameters exclude that a norm wraps modulo q.
    """
    return layered_parameters([Layer(length, bound)], blocks=blocks, edition=edition)


def layered_parameters(
    layers: Sequence[Layer],
    *,
    blocks: int | None = None,
    edition: Edition = LATEST,
    margins: Sequence[int] = (),
) -> Params:
    """Return the parameters of a bound for each layer, and of an inequality for each margin.

    Raises:
        ProofError: No parameters exclude that a norm wraps modulo q.
    """
    if blocks is not None:
        return Params(tuple(layers), blocks, edition, tuple(margins))
    # More blocks need more room below q; fewer blocks are longer, and may wrap in a projection.
    candidates: list[Params] = []
    errors = []
    for count in sorted(ETA_TENTHS):
        if candidates and count * N > candidates[0].length:
            break  # the values would not even fill one ring element in each block
        try:
            candidates.append(Params(tuple(layers), count, edition, tuple(margins)))
        except ProofError as error:
            errors.append(error)
    if not candidates:
        raise errors[0]
    return min(candidates, key=size_estimate)


def size_estimate(params: Params) -> int:
    """Return about how many bytes a commitment and a proof take together."""
    residues = (params.blocks + 1) * KAPPA + KAPPA_0 + params.rows + REPETITIONS
    gaussians = (
        (params.blocks * PROJECTIONS, params.sigma_3_2),
        (params.columns * N, params.sigma_1_2),
        (params.hiding_columns * N, params.sigma_s2),
    )
    bits = residues * N * Q_BITS
    return round((bits + sum(count * _entropy_bits(var) for count, var in gaussians)) / 8)


def _entropy_bits(variance: Fraction) -> float:
    """The approximate bits of one entry in a Golomb-Rice code: sign, remainder and quotient."""
    return math.log2(variance) / 2 + 2.37


def _is_int(value: object) -> bool:
    return type(value) is int
