"""Undoes the permutation and scaling of a suspect model's hidden units against the original.

A model's outputs do not change if its hidden units are reordered, or if a unit's inputs are
multiplied by a number and its outputs divided by it. Either hides every watermark that is read by
position.
"""

import itertools

import torch
from scipy.optimize import linear_sum_assignment

from tclearn.fl.models.model import Weights


def align_units(original: Weights, suspect: Weights) -> Weights:
    """Return the suspect with its hidden units in the order and scale of the original.

    Args:
        suspect: A model of the same architecture; its outputs do not change.
    """
    weights = dict(suspect)
    names = sorted(original)
    layers = list(zip(names[0::2], names[1::2], strict=True))
    for (bias, weight), (_, following) in itertools.pairwise(layers):
        units = torch.cat([original[weight], original[bias][:, None]], 1)
        others = torch.cat([weights[weight], weights[bias][:, None]], 1).nan_to_num(0)
        likeness = _directions(units) @ _directions(others).t()
        order = torch.from_numpy(linear_sum_assignment(likeness.numpy(), maximize=True)[1])
        others = others[order]
        sizes = (units * others).sum(1) / (units * units).sum(1).clamp(min=1e-30)
        sizes = torch.where(sizes > 0, sizes, torch.ones_like(sizes))
        weights[weight], weights[bias] = others[:, :-1] / sizes[:, None], others[:, -1] / sizes
        weights[following] = weights[following][:, order] * sizes
    return weights


def _directions(units: torch.Tensor) -> torch.Tensor:
    return torch.nn.functional.normalize(units, dim=1)
