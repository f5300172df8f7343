"""Extracts the logits from a structured model output, such as those of `transformers`."""

from collections.abc import Mapping
from typing import Any

import torch
from torch import nn


def read_logits(output: Any) -> Any:
    """Return the attribute or entry `logits` of an output; any other output as it is."""
    if isinstance(output, Mapping):
        return output.get("logits", output)
    return getattr(output, "logits", output)


class LogitsSequential(nn.Sequential):
    """An `nn.Sequential` that can cast its input to integers, and passes on only logits."""

    takes_integers = False
    """Whether the modules need int64 inputs, as for token ids."""

    def forward(self, features: torch.Tensor) -> torch.Tensor:
        """Return the logits of the last module."""
        signal = features.long() if self.takes_integers else features
        for layer in self:
            signal = read_logits(layer(signal))
        return signal
