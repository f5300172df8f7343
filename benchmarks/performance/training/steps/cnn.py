"""A CNN with the layers of ByzFL's model for MNIST, and 431,080 weights."""

import torch
from torch import nn


class Net(nn.Module):
    """Two convolutions and two dense layers."""

    def __init__(self) -> None:
        super().__init__()
        self.first = nn.Conv2d(1, 20, 5)
        self.second = nn.Conv2d(20, 50, 5)
        self.hidden = nn.Linear(800, 500)
        self.last = nn.Linear(500, 10)

    def forward(self, signal: torch.Tensor) -> torch.Tensor:
        """Return the logits of images float32[n, 1, 28, 28]."""
        for convolution in (self.first, self.second):
            signal = nn.functional.max_pool2d(convolution(signal).relu(), 2)
        logits: torch.Tensor = self.last(self.hidden(signal.flatten(1)).relu())
        return logits
