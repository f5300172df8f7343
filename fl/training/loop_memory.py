"""The context of a custom training loop: its hospital's name, and state from earlier rounds."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, TypeAlias

import torch

LoopState: TypeAlias = Mapping[str, torch.Tensor]

NO_HOSPITAL: Final = "baseline"
"""The name under which baselines and the root set are trained."""


@dataclass(slots=True)
class LoopMemory:
    """The state that a custom training loop keeps at one hospital from round to round."""

    hospital: str = NO_HOSPITAL
    """The name of the hospital."""
    state: LoopState = field(default_factory=dict)
    """The loop's tensors. A training replaces the mapping, and leaves its tensors unchanged."""


def copy_state(state: LoopState, device: torch.device | str) -> dict[str, torch.Tensor]:
    """Copy a loop's state as if saved and reloaded: plain, dense tensors, sorted by name."""
    plain = ((name, state[name].detach().as_subclass(torch.Tensor)) for name in sorted(state))
    return {name: tensor.to(device, copy=True).contiguous() for name, tensor in plain}


def find_state_fault(state: object) -> str | None:
    """Explain why a loop's `round.state` cannot be saved; None if it can."""
    if not isinstance(state, Mapping):
        return type(state).__name__
    for name, value in state.items():
        if not isinstance(name, str) or name == "__metadata__":  # safetensors reserves it
            return f"the key {name!r:.60}"
        if not isinstance(value, torch.Tensor):
            return f"{type(value).__name__} under {name!r:.60}"
        if value.layout != torch.strided or value.is_complex() or value.is_quantized:
            return f"a sparse, complex or quantised tensor under {name!r:.60}"
    return None
