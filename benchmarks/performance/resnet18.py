"""ResNet-18 (He, Zhang, Ren and Sun, 2016), with the 3 x 3 stem that is usual for small images."""

from itertools import pairwise

import torch
from torch import nn

WIDTHS = (64, 64, 64, 128, 128, 256, 256, 512, 512)


def convolve(inputs: int, outputs: int, size: int, stride: int = 1) -> nn.Module:
    """A convolution with its normalisation."""
    convolution = nn.Conv2d(inputs, outputs, size, stride, size // 2, bias=False)
    return nn.Sequential(convolution, nn.BatchNorm2d(outputs))


class Block(nn.Module):
    """Two convolutions with a shortcut; a block that widens also halves the image."""

    def __init__(self, inputs: int, outputs: int) -> None:
        super().__init__()
        stride = outputs // inputs
        self.body = nn.Sequential(
            convolve(inputs, outputs, 3, stride), nn.ReLU(), convolve(outputs, outputs, 3)
        )
        self.shortcut = nn.Identity() if stride == 1 else convolve(inputs, outputs, 1, stride)

    def forward(self, images: torch.Tensor) -> torch.Tensor:
        """Return the block's feature maps."""
        return torch.relu(self.body(images) + self.shortcut(images))


class Model(nn.Module):
    """The whole network, with 11 million parameters."""

    def __init__(self, classes: int, input_shape: tuple[int, ...]) -> None:
        super().__init__()
        blocks = (Block(*widths) for widths in pairwise(WIDTHS))
        self.features = nn.Sequential(convolve(input_shape[0], WIDTHS[0], 3), nn.ReLU(), *blocks)
        self.head = nn.Linear(WIDTHS[-1], classes)

    def forward(self, images: torch.Tensor) -> torch.Tensor:
        """Return the logits."""
        logits: torch.Tensor = self.head(self.features(images).mean((2, 3)))
        return logits
