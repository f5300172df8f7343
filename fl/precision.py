"""Arithmetic whose results almost never depend on the processor: compute in float64, round once.

Code converts its inputs to `ModelSpec.dtype`, computes, and calls `round_to_grid` before a value is
stored, sent or given to a user's code. Both steps do nothing for float32. Sums, matrix products,
exponentials and normal draws need them. A single addition, multiplication or division does not,
because IEEE 754 fixes its result. Source: docs/spec/recomputation.md.
"""

import math
from collections.abc import Sequence
from typing import Final

import numpy as np
import torch
from numpy.typing import NDArray

GRID_STEP: Final = 2.0**-24
"""The step to which values are rounded: the spacing of float32 just below 1. A plain cast would
keep the noise of a sum that cancels. With a step relative to the largest value, one huge weight
would round all learning away."""
_ROUNDING_OFFSET: Final = 0.4993819660112501
"""The offset that is added before rounding down.

It is nearly 0.5, but not a simple fraction, because means of rounded values often hit those
exactly.
"""
_NORMAL_BLOCK: Final = 16
"""How many uniform random numbers torch converts to normal ones at a time."""


def round_to_grid(values: torch.Tensor, origin: torch.Tensor | None = None) -> torch.Tensor:
    """Round float64 to multiples of `GRID_STEP`, and then to float32; float32 stays as it is.

    Args:
        origin: Where the grid starts, so that a weight which has not moved keeps its value.
    """
    if values.dtype != torch.float64:
        return values
    precise = values.numpy(force=True)  # NumPy has less overhead on the few values of a vote
    with np.errstate(all="ignore"):  # a diverged training overflows, and validation refuses it
        if origin is None:
            rounded = _round_to_steps(precise)
        else:
            rounded = origin.numpy() + _round_to_steps(precise - origin.numpy())
        stored = np.asarray(rounded, np.float32)
    stored[np.isnan(stored)] = np.nan  # the sign of a computed NaN depends on the processor
    return torch.from_numpy(stored)


def _round_to_steps(values: NDArray[np.float64]) -> NDArray[np.float64]:
    return np.floor(values / GRID_STEP + _ROUNDING_OFFSET) * GRID_STEP


def draw_normal(shape: Sequence[int], rng: torch.Generator, dtype: torch.dtype) -> torch.Tensor:
    """Return the numbers that `torch.randn` draws for float32, computed in `dtype`.

    torch's own draws for float64 are other numbers, so the precision would act like another seed.
    """
    count = math.prod(shape)
    if dtype == torch.float32 or count < _NORMAL_BLOCK:  # torch computes so few in float64 itself
        return torch.randn(shape, generator=rng).to(dtype)
    values = torch.rand(count, generator=rng).double()
    in_blocks = count - count % _NORMAL_BLOCK
    values[:in_blocks] = _box_muller(values[:in_blocks])
    if in_blocks < count:  # torch draws a whole new block for the end
        values[-_NORMAL_BLOCK:] = _box_muller(torch.rand(_NORMAL_BLOCK, generator=rng).double())
    return values.reshape(shape)


def _box_muller(uniform: torch.Tensor) -> torch.Tensor:
    """Turn blocks of uniform numbers into normal ones, pairing the two halves of each block."""
    first, second = uniform.view(-1, 2, _NORMAL_BLOCK // 2).unbind(1)
    radius = (-2 * (1 - first).log()).sqrt()
    angle = 2 * math.pi * second
    return torch.stack([radius * angle.cos(), radius * angle.sin()], 1).flatten()
