"""A small convolutional network for the classes of images and time series."""

import math
from collections.abc import Sequence
from typing import Final

import torch
from torch import nn

_CHANNELS_PER_GROUP: Final = 4
"""The number of channels that are normalised together, if they are divisible by it."""


def convolutions(
    input_shape: tuple[int, ...],
    channels: Sequence[int],
    class_count: int,
    *,
    max_pool: bool = False,
) -> nn.Module:
    """Return convolutions of size 3 that halve each side of the input, and a linear layer."""
    before, *sides = input_shape
    convolution = (nn.Conv1d, nn.Conv2d, nn.Conv3d)[len(sides) - 1]
    layers: list[nn.Module] = []
    for count in channels:
        groups = count // _CHANNELS_PER_GROUP if count % _CHANNELS_PER_GROUP == 0 else 1
        halving = convolution(before, count, 3, stride=2, padding=1)
        layers += [halving, nn.GroupNorm(groups, count), nn.ReLU()]
        before, sides = count, [-(-side // 2) for side in sides]
    if max_pool:
        return nn.Sequential(*layers, _PoolingHead(before, math.prod(sides), class_count))
    return nn.Sequential(*layers, nn.Flatten(), nn.Linear(before * math.prod(sides), class_count))


class _PoolingHead(nn.Module):
    """Adds a linear layer on the maximum of each channel to one on all positions.

    A maximum finds a small lesion wherever it lies. The many positions are scaled down, because
    they would otherwise memorise the training images before the maxima have learned anything.
    """

    def __init__(self, channel_count: int, position_count: int, class_count: int) -> None:
        super().__init__()
        self.positions = nn.Linear(channel_count * position_count, class_count, bias=False)
        self.maxima = nn.Linear(channel_count, class_count)
        self._position_weight = 1 / math.sqrt(position_count)

    def forward(self, signal: torch.Tensor) -> torch.Tensor:
        by_position = self._position_weight * self.positions(signal.flatten(1))
        scores: torch.Tensor = by_position + self.maxima(signal.flatten(2).amax(2))
        return scores
