"""ALIE and Min-Max, the attacks that shift the honest mean along the standard deviations.

Both papers shift every weight to the same side. A two-class model has a row of output weights for
each class, and their updates mirror each other. Both rows would then get the same shift, which the
softmax cancels. Here they move in opposite directions, which equals the published attack on a model
with one output: the log odds of the second class.

With more classes there is no such model to follow, so the published formula applies unchanged.
"""

from collections.abc import Iterator
from typing import Final

import torch

from ..aggregation.rules import split_columns
from ..models.model import ModelSpec, flatten, shapes
from ..models.net import Net

_CANCELLED_SHARE_MAX: Final = 1e-3
"""The share of the effect of opposite shifts below which equal shifts count as cancelling."""


def alie_attack(
    honest: torch.Tensor, deviations: float, spec: ModelSpec | None = None
) -> torch.Tensor:
    """Return the "a little is enough" update: the honest mean minus some standard deviations."""
    return honest.mean(0) - deviations * _find_shift(honest, spec)


def min_max(honest: torch.Tensor, sign: float = 1, spec: ModelSpec | None = None) -> torch.Tensor:
    """Return the honest mean, plus the largest inconspicuous multiple of the standard deviations.

    The authors subtract them from gradients, and an update is a negative gradient. A `sign` of -1
    subtracts them from the update instead.

    The result is no farther from any honest update than the two most distant ones are from each
    other. Each squared distance is a parabola in the multiple, so the quadratic formula finds it.
    """
    mean = honest.mean(0)
    direction = sign * _find_shift(honest, spec)
    limit = torch.cdist(honest, honest).max() ** 2
    away = mean - honest
    square = (direction @ direction).clamp(min=1e-30)
    linear = away @ direction
    constant = (away * away).sum(1) - limit
    steps = (-linear + (linear * linear - square * constant).clamp(min=0).sqrt()) / square
    return mean + float(steps.min()) * direction


def _find_shift(honest: torch.Tensor, spec: ModelSpec | None) -> torch.Tensor:
    """The standard deviations [n_params], negated for the first output of a two-class model."""
    deviations = _find_deviations(honest)
    if spec is None or not _has_two_classes(spec):
        return deviations
    signs = {name: torch.ones(shape) for name, shape in shapes(spec).items()}
    if spec.net is None:
        output_axes = dict.fromkeys(list(signs)[-2:], 0)  # the last layer's bias and weight
    else:
        output_axes = dict(_find_output_axes(spec.net))
    for name, axis in output_axes.items():
        signs[name].select(axis, 0).neg_()
    return deviations * flatten(signs)


def _find_deviations(rows: torch.Tensor) -> torch.Tensor:
    """`rows.std(0, correction=0)`, which also computes in float64, but takes five times as long."""
    variances = []
    for block in split_columns(rows):
        centred = block.to(torch.float64, copy=True)
        centred -= centred.mean(0)
        variances.append(centred.square_().mean(0))
    return torch.cat(variances).sqrt_().to(rows.dtype)


def _has_two_classes(spec: ModelSpec) -> bool:
    """Whether a model has two outputs for a row or pixel, and only their difference counts."""
    if spec.output_shape[0] != 2:
        return False
    outputs = torch.zeros(1, *spec.output_shape)
    return spec.task.predict(outputs).equal(spec.task.predict(outputs + 1))


def _find_output_axes(net: Net) -> Iterator[tuple[str, int]]:
    """Yield each tensor that has a slice for each of two classes, with the axis of those slices.

    The names in a module do not say which layer is the last, so each tensor is shifted on trial.
    """
    weights = net.start(net.template.seed)

    def find_log_odds(changed: dict[str, torch.Tensor]) -> torch.Tensor:
        with torch.no_grad():
            return net.scores(weights | changed, net.rows.flatten(1)).diff(dim=1)

    def measure_effect(name: str, shift: torch.Tensor) -> float:
        return float((find_log_odds({name: weights[name] + shift}) - log_odds).abs().max())

    log_odds = find_log_odds({})
    rng = torch.Generator().manual_seed(0)
    for name, shape in net.shapes:
        for axis in (axis for axis, size in enumerate(shape) if size == 2):
            # A constant shift would have no effect on normalised features, whose sum is zero.
            shift = torch.rand((*shape[:axis], 1, *shape[axis + 1 :]), generator=rng) + 1
            effect_if_opposite = measure_effect(name, torch.cat((-shift, shift), axis))
            if measure_effect(name, shift) < _CANCELLED_SHARE_MAX * effect_if_opposite:
                yield name, axis
                break
