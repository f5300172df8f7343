"""The running statistics of batch normalisation, as entries of a model and of its updates.

A variance is carried as its logarithm, so that no mean, mask, noise or attack makes it negative.
"""

from collections.abc import Iterator, Mapping
from typing import Final

import torch
from torch import nn

_MEAN: Final = "running_mean"
_VARIANCE: Final = "running_var"
_LOG_VARIANCE: Final = "running_log_var"

_LOG_MAX: Final = 80.0
"""Keeps a variance positive and finite in float32."""


def tracks_statistics(layer: nn.Module) -> bool:
    """Whether a layer keeps a running mean and variance."""
    return bool(getattr(layer, "track_running_stats", False))


def is_frozen(layer: nn.Module) -> bool:
    """Whether a layer has parameters, and none of them is trained."""
    parameters = [*layer.parameters()]
    return bool(parameters) and not any(each.requires_grad for each in parameters)


def tracking_layers(module: nn.Module, *, frozen: bool = False) -> Iterator[tuple[str, nn.Module]]:
    """Yield the layers with statistics, `frozen` ones too, each with the prefix of its names."""
    for path, layer in module.named_modules():
        if tracks_statistics(layer) and (frozen or not is_frozen(layer)):
            yield f"{path}." if path else "", layer


def read_statistics(module: nn.Module, *, frozen: bool = False) -> dict[str, torch.Tensor]:
    """Return the statistics of a module as a model file holds them."""
    statistics = {}
    for prefix, layer in tracking_layers(module, frozen=frozen):
        statistics[prefix + _MEAN] = layer.get_buffer(_MEAN)
        statistics[prefix + _LOG_VARIANCE] = layer.get_buffer(_VARIANCE).log().clamp(min=-_LOG_MAX)
    return statistics


def as_state(
    weights: Mapping[str, torch.Tensor], statistics: frozenset[str]
) -> dict[str, torch.Tensor]:
    """Return weights as a module holds them; `statistics` names those that are no parameters."""
    state = dict(weights)
    for name in statistics:
        value = state.pop(name).detach()
        if name.endswith(_LOG_VARIANCE):
            variance = value.clamp(-_LOG_MAX, _LOG_MAX).exp()
            state[name.removesuffix(_LOG_VARIANCE) + _VARIANCE] = variance
        else:
            state[name] = value
    return state
