"""Calls a module as plain PyTorch does: load the weights, set the mode, call, and `backward()`.

This is the path of a GPU, and of modules for which `plain_trial` rules out the faster
`functional_call`.
"""

from collections.abc import Callable, Hashable, Mapping, Sequence
from itertools import chain
from typing import Any, Final, Literal

import torch
from torch import nn
from torch.nn.modules.dropout import _DropoutNd

from .batch_norm import DifferentiableStatistics, tracking_layers, tracks_statistics
from .weight_names import name_weights

GradientMode = Literal["train", "flags", "eval"]
"""How a module gives gradients without dropout. `eval()` may merge adapters into frozen weights.

- `train`: `eval()` is called only on the layers of dropout and of running statistics.
- `flags`: every attribute `training` is cleared, but no method is called.
- `eval`: `eval()` is called on the module.
"""

GRADIENT_MODES: Final[tuple[GradientMode, ...]] = ("train", "flags", "eval")
"""The gradient modes, ordered from most to least similar to ordinary training."""

Tensors = Mapping[str, torch.Tensor]


def set_gradient_mode(module: nn.Module, mode: GradientMode) -> None:
    """Prepare a module in training mode for `call_with_gradients`."""
    match mode:
        case "train":
            for layer in module.modules():
                if isinstance(layer, _DropoutNd) or tracks_statistics(layer):
                    layer.eval()
        case "flags":
            for layer in module.modules():
                layer.training = False
        case "eval":
            module.eval()
    # Layer by layer, because gradient checkpointing calls them again in the backward pass.
    for _, layer in tracking_layers(module):
        vars(layer)["forward"] = _with_differentiable_statistics(layer.forward)


def _with_differentiable_statistics(forward: Callable[..., Any]) -> Callable[..., Any]:
    def call(*args: Any, **kwargs: Any) -> Any:
        with DifferentiableStatistics():
            return forward(*args, **kwargs)

    return call


def list_tensors(module: nn.Module) -> dict[str, torch.Tensor]:
    """The parameters and buffers of a module; a shared one appears once."""
    return dict(chain(module.named_parameters(), module.named_buffers()))


def backpropagate(loss: torch.Tensor, leaves: Sequence[torch.Tensor]) -> list[torch.Tensor]:
    """Return the dense gradient of each leaf; that of an unused one is zero.

    `autograd.grad` would miss the parameters under reentrant gradient checkpointing.
    """
    for leaf in leaves:
        leaf.grad = None
    torch.autograd.backward(loss)
    return [
        torch.zeros_like(leaf) if leaf.grad is None else leaf.grad.to_dense() for leaf in leaves
    ]


def call_with_gradients(
    call: Callable[[], torch.Tensor], module: nn.Module, state: Tensors
) -> torch.Tensor:
    """Call a module loaded with copies of `state`, so that gradients flow back to `state`."""
    held = list_tensors(module)
    copies = [held[name].requires_grad_() for name in state]
    output: torch.Tensor = _Bridge.apply(call, copies, *state.values())
    return output


class _Bridge(torch.autograd.Function):
    """Connects the graph of a loaded module to the tensors from which it was loaded."""

    @staticmethod
    def forward(
        ctx: Any,
        call: Callable[[], torch.Tensor],
        copies: Sequence[torch.Tensor],
        *_originals: torch.Tensor,
    ) -> torch.Tensor:
        with torch.enable_grad():
            output = call()
        ctx.output = output
        ctx.copies = copies
        return output.detach().clone()

    @staticmethod
    def backward(ctx: Any, gradient: torch.Tensor) -> tuple[torch.Tensor | None, ...]:
        with torch.enable_grad():
            # The output has no graph at all if every trained tensor was merged into a frozen one.
            loss = (ctx.output * gradient).sum().requires_grad_()
        return None, None, *backpropagate(loss, ctx.copies)


class LastLoaded:
    """Caches the last loaded module, because one model is called for many batches or patients."""

    def __init__(self) -> None:
        self._module: nn.Module | None = None
        self._key: Hashable = None
        """The weights, mode and device of `_module`."""

    def get(
        self,
        weights: Tensors,
        mode: GradientMode | None,
        device: str,
        load: Callable[[Tensors, GradientMode | None, str], nn.Module],
    ) -> nn.Module:
        """Return the cached module for these weights, mode and device, or else call `load`."""
        key = name_weights(weights), mode, device
        if self._module is None or key != self._key:
            self._module = None  # two modules may not fit a GPU
            with torch.inference_mode(False):  # the module outlives the mode of a user's code
                self._module = load(weights, mode, device)
            self._key = key
        return self._module
