"""Quantises updates to integers by clipping, scaling and rounding, and converts them back.

A `Quantizer` maps a vector u of real numbers to integers g of norm B at most, *always*; a norm
proof with the bound B is about these integers. With s the scale, in units of the integers per unit
of u, and u' the clipped vector (u' = u where |u| <= clip, else clip * u/|u|):

    rounding    scale s                error per entry of g/s - u'     mean of the error
    truncate    B / clip               less than 1/s, toward zero      up to 1/s: shrinks the update
    unbiased    a little less          less than 1/s                   zero but for 2^-38

so that |g/s - u'| < sqrt(n)/s, and for unbiased rounding the expected square of it is at most
n/(4 s^2). Unbiased rounding makes a vector longer, by about n/(8 B) at most; its scale leaves room
for that, and for a deviation that happens once in 10^13 updates: then the vector is rounded again.
Layers with bounds of their own share the scale, and each is clipped and rounded within its bound.

Source: docs/spec/norm-proof.md.
"""

import math
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

import numpy as np
import torch
from numpy.typing import NDArray

from .errors import SpecError, UpdateError
from .update import l2_norm, scale_by_largest

BOUND_MAX: Final = 2**15
"""The largest integer norm that a norm proof supports."""

ATTEMPTS_MAX: Final = 64
"""How many times rounding is tried before a vector is truncated instead."""

TRUNCATED_MAX: Final = 2**17
"""The most parameters that are truncated by default.

Truncation shrinks a vector g by about 0.4 sqrt(n): at this length and B = 2^14, by 9 % if g has a
tenth of the bound.
"""

_MARGIN: Final = 1e-12  # of the scale, for the rounding errors of norm and products
_DEVIATIONS: Final = 8.0


class Rounding(StrEnum):
    """The rounding of real numbers to integers."""

    TRUNCATE = "truncate"
    """Toward zero: never longer, a little smaller."""
    UNBIASED = "unbiased"
    """Up or down at random, exact in expectation."""


def default_rounding(length: int) -> Rounding:
    """The rounding under which honest updates of this many parameters keep their length."""
    return Rounding.TRUNCATE if length <= TRUNCATED_MAX else Rounding.UNBIASED


@dataclass(frozen=True, slots=True)
class Quantizer:
    """A map from updates to integers that all hospitals of a round share.

    Raises:
        SpecError: No scale keeps a vector of this length within the bound.
    """

    length: int
    """n: parameters of an update."""
    clip: float
    """The norm to which longer updates are scaled down."""
    bound: int
    """B: the norm of the integers, at most."""
    rounding: Rounding = Rounding.TRUNCATE
    layers: tuple[tuple[int, int], ...] = ()
    """The parameter count and the norm bound of each layer, if layers are bounded separately."""

    def __post_init__(self) -> None:
        if self.length < 1:
            raise SpecError(f"length is at least 1, not {self.length}")
        if not (math.isfinite(self.clip) and self.clip > 0):
            raise SpecError(f"clip is a positive number, not {self.clip}")
        if not 1 <= self.bound <= BOUND_MAX:
            raise SpecError(f"bound is 1 to {BOUND_MAX}, not {self.bound}")
        lengths, bounds = zip(*self.parts, strict=True)
        if sum(lengths) != self.length or sum(bound**2 for bound in bounds) > self.bound**2:
            raise SpecError(
                f"layers share {self.length} parameters and a norm of {self.bound}, which does not "
                f"match {self.layers}"
            )
        for length, bound in ((self.length, self.bound), *self.layers):
            if self.rounding is Rounding.UNBIASED and self.radius(length, bound) <= 0:
                raise SpecError(
                    f"{length} parameters cannot be rounded without bias within a norm of "
                    f"{bound}: use a larger bound, or truncate"
                )
        if not (math.isfinite(self.scale) and self.scale > 0):
            raise SpecError(f"a scale of {self.bound}/{self.clip} cannot be computed with")

    @property
    def parts(self) -> tuple[tuple[int, int], ...]:
        """The length and norm bound of each layer or, without layers, of the whole vector."""
        return self.layers or ((self.length, self.bound),)

    def radius(self, length: int, bound: int) -> float:
        """The norm of a clipped vector after scaling: B, or what leaves room for rounding.

        Rounding adds e with |e_i| < 1 and mean 0: |g|^2 = r^2 + 2 <u s, e> + |e|^2. By Hoeffding
        both terms stay below r t and n/4 + t sqrt(n)/2, except with probability exp(-t^2/2) each,
        with t = 8.
        """
        if self.rounding is Rounding.TRUNCATE:
            return float(bound)
        room = bound**2 - length / 4 - _DEVIATIONS * math.sqrt(length) / 2
        return math.sqrt(room + _DEVIATIONS**2 / 4) - _DEVIATIONS / 2 if room > 0 else 0.0

    @property
    def scale(self) -> float:
        """s: integers per unit of an update."""
        return self.radius(self.length, self.bound) / self.clip * (1 - _MARGIN)

    @property
    def clips(self) -> tuple[float, ...]:
        """The norm to which each of the `parts` is scaled down."""
        whole = self.radius(self.length, self.bound)
        return tuple(self.clip * (self.radius(*part) / whole) for part in self.parts)

    @property
    def name(self) -> str:
        """A text that binds a norm proof to this quantiser.

        It omits the layers, which are part of the proof's parameters.
        """
        return f"{self.rounding}/n={self.length}/clip={self.clip.hex()}/bound={self.bound}"


@dataclass(frozen=True, slots=True, eq=False)
class QuantizedUpdate:
    """An update as integers."""

    values: NDArray[np.int64]
    """int64[n_params], of norm B at most."""
    scale: float
    """Integers per unit of the update."""


def quantize(
    quantizer: Quantizer, delta: torch.Tensor, rng: np.random.Generator | None = None
) -> QuantizedUpdate:
    """Clip an update and round it to integers.

    Args:
        delta: float32 or float64[n_params].
        rng: The randomness of unbiased rounding.

    Raises:
        UpdateError: The delta has another length, or a value that is not finite.
        SpecError: There is no generator where one is needed.
    """
    scaled = clip_delta(quantizer, delta) * quantizer.scale
    if quantizer.rounding is Rounding.UNBIASED:
        if rng is None:
            raise SpecError("unbiased rounding needs a random number generator")
        parts = zip(_split(quantizer, scaled), quantizer.parts, strict=True)
        values = np.concatenate([_round_unbiased(part, bound, rng) for part, (_, bound) in parts])
    else:
        values = np.trunc(scaled).astype(np.int64)
    return QuantizedUpdate(values, quantizer.scale)


def dequantize(quantized: QuantizedUpdate) -> torch.Tensor:
    """Convert integers back to an update, float32[n_params], by dividing by the scale."""
    return torch.from_numpy((quantized.values / quantized.scale).astype(np.float32))


def clip_delta(quantizer: Quantizer, delta: torch.Tensor) -> NDArray[np.float64]:
    """Return a delta as float64[n_params], each part scaled down to its clip norm if longer.

    Raises:
        UpdateError: The delta has another length, or a value that is not finite.
    """
    if delta.shape != (quantizer.length,) or not delta.dtype.is_floating_point:
        raise UpdateError(
            f"expected a delta of {quantizer.length} floats, found {delta.dtype} "
            f"{list(delta.shape)}"
        )
    values = delta.detach().to(torch.float64, copy=True).numpy()
    for part, clip in zip(_split(quantizer, values), quantizer.clips, strict=True):
        largest = float(np.abs(part).max())
        if not math.isfinite(largest):
            raise UpdateError("expected finite numbers in a delta, found others")
        if largest > 0:
            shape, norm = scale_by_largest(part, largest)
            if largest * norm > clip:  # an infinite product is larger
                part[:] = shape * (clip / norm)
    return values


def is_clipped(quantizer: Quantizer, delta: torch.Tensor) -> bool:
    """Whether a delta float32[n_params], or one of its layers, is longer than its clip norm."""
    parts = torch.split(delta, [length for length, _ in quantizer.parts])
    return any(l2_norm(part) > clip for part, clip in zip(parts, quantizer.clips, strict=True))


def rounding_error(quantizer: Quantizer, delta: torch.Tensor, values: NDArray[np.int64]) -> float:
    """The distance of int64[n_params] from a clipped delta, as a share of that delta's norm.

    Raises:
        UpdateError: The delta has another length, or a value that is not finite.
    """
    scaled = clip_delta(quantizer, delta) * quantizer.scale
    norm2 = float(np.square(scaled).sum())
    scaled -= values
    return math.sqrt(float(np.square(scaled).sum()) / norm2) if norm2 else 0.0


def _split(quantizer: Quantizer, values: NDArray[np.float64]) -> list[NDArray[np.float64]]:
    """Split a vector into views, one for each of the quantiser's `parts`."""
    return np.split(values, np.cumsum([length for length, _ in quantizer.parts])[:-1])


def _round_unbiased(
    scaled: NDArray[np.float64], bound: int, rng: np.random.Generator
) -> NDArray[np.int64]:
    """Round stochastically, and retry while the norm exceeds `bound`; at last, truncate."""
    for _ in range(ATTEMPTS_MAX):
        values = np.floor(scaled + rng.random(len(scaled))).astype(np.int64)
        if int(values @ values) <= bound**2:
            return values
    return np.trunc(scaled).astype(np.int64)
