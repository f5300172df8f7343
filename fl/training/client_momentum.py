"""Client momentum: a hospital sends a moving average of its updates.

The average varies less than one update, which leaves attackers less noise to hide in.
Source: Karimireddy, He and Jaggi, "Learning from history for Byzantine robust optimization", 2021.
"""

from typing import Final

import torch

from ..models.model import ModelSpec, statistics_mask
from ..precision import round_to_grid
from .loop_memory import LoopState

_MOMENTUM: Final = "momentum"
"""The name of the average in a hospital's state."""


def add_momentum(
    spec: ModelSpec, delta: torch.Tensor, state: LoopState, momentum: float
) -> tuple[torch.Tensor, LoopState]:
    """Return the average after an update float32[n_params], and the state that holds it.

    `momentum` is the weight of the earlier average, which is zero in an empty state.
    """
    earlier = state[_MOMENTUM] if state else torch.zeros_like(delta)
    average = round_to_grid(torch.lerp(delta.to(spec.dtype), earlier.to(spec.dtype), momentum))
    if spec.has_statistics:
        # Running statistics are averages already, and a momentum would make them overshoot.
        average = torch.where(statistics_mask(spec), delta, average)
    return average, {_MOMENTUM: average}
