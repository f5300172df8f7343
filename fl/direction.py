"""The direction in which the loss on G falls fastest, as integers for a direction proof.

Source: docs/quiet-attackers.md.
"""

from typing import Final

import numpy as np
import torch
from numpy.typing import NDArray
from torch.nn.functional import cross_entropy

from .data import Samples
from .model import ModelSpec, Weights, as_tensors, scores

_BATCH_ROWS: Final = 1024
_ENTRY_MAX: Final = np.iinfo(np.int8).max


def steepest_descent(spec: ModelSpec, weights: Weights, samples: Samples) -> NDArray[np.float64]:
    """Return the negative gradient of the loss, float64[n_params]; zero if it is not finite."""
    features, labels = as_tensors(spec, samples)
    leaves = {name: weights[name].detach().clone().requires_grad_() for name in sorted(weights)}
    descent = np.zeros(sum(each.numel() for each in leaves.values()))
    for start in range(0, len(labels), _BATCH_ROWS):
        rows = slice(start, start + _BATCH_ROWS)
        loss = cross_entropy(scores(spec, leaves, features[rows]), labels[rows], reduction="sum")
        parts = torch.autograd.grad(loss, list(leaves.values()), materialize_grads=True)
        descent -= torch.cat([each.flatten() for each in parts]).numpy()
    return descent if np.isfinite(descent).all() else np.zeros(len(descent))


def round_direction(descent: NDArray[np.float64], norm: int) -> NDArray[np.int32]:
    """Scale a vector that is not zero to a norm, and round it: off by sqrt(n) / 2 at most."""
    length = np.sqrt(np.square(descent).sum())
    direction: NDArray[np.int32] = np.rint(descent * (norm / (length or 1))).astype("<i4")
    return direction


def truncate_direction(descent: NDArray[np.float64], norm_max: int) -> NDArray[np.int8]:
    """Scale a vector to at most a norm, and truncate it, as ledgers up to format 5 have it."""
    if not descent.any():
        return np.zeros(len(descent), np.int8)
    scale = min(norm_max / np.sqrt(np.square(descent).sum()), _ENTRY_MAX / np.abs(descent).max())
    direction: NDArray[np.int8] = np.trunc(descent * scale).astype(np.int8)
    return direction
