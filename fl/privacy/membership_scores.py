"""Two membership inference attacks, which score whether a record contributed to model updates.

Each sees what the other misses. The span attack is far stronger on a dense layer with many units,
but noise or a small number of changes blinds it. The gradient attack applies to any model, and
adds up weak evidence over the rounds. Both discount what any similar patient would explain, by
comparing with some `public` records. Higher scores mean "member".
"""

from collections.abc import Iterator, Sequence
from typing import Final

import torch
from torch.nn.functional import normalize

from ..data import Samples
from ..models.model import (
    ModelSpec,
    Weights,
    as_tensors,
    differentiate,
    in_batches,
    scores,
    shapes,
    statistics_mask,
    view_weights,
)

_ROUNDING_FLOOR: Final = 1e-8
"""Directions with less than this share of the changes' mean variance count as rounding errors."""
_PUBLIC_GRADIENTS_MAX: Final = 256
_PUBLIC_VALUES_MAX: Final = 2**26
"""The most numbers in the gradients of the public records, which are held in memory together."""


def find_input_layer(spec: ModelSpec) -> str | None:
    """Return the name of the first weight matrix that has one column for each feature, if any."""
    dense = (name for name, shape in shapes(spec).items() if shape[1:] == (spec.input_count,))
    return next(dense, None)


def score_by_span(
    spec: ModelSpec,
    layer: str,
    changes: Sequence[torch.Tensor],
    public: Samples,
    sets: Sequence[Samples],
) -> Sequence[torch.Tensor]:
    """Score each set's records by their closeness to the span of a layer's changes, float64[n].

    The weights of a unit in a dense first layer change by a mix of the training records, so these
    lie near the space that the changes of all units and rounds span.

    Args:
        layer: The name from `find_input_layer`.
        changes: Each float32[n_params], of any length.
    """
    layers = (view_weights(spec, change)[layer].double().nan_to_num(0, 0, 0) for change in changes)
    mixes = torch.cat([normalize(rows.flatten(), dim=0).view_as(rows) for rows in layers])
    records = torch.cat([as_tensors(spec, samples)[0] for samples in sets]).double()
    from_public = _measure_distances(as_tensors(spec, public)[0].double(), records, 1)
    closeness = from_public / _measure_distances(mixes, records, _ROUNDING_FLOOR)
    return closeness.nan_to_num(0, 0, 0).split_with_sizes([len(samples) for samples in sets])


def _measure_distances(rows: torch.Tensor, records: torch.Tensor, floor: float) -> torch.Tensor:
    """Squared Mahalanobis distances up to a factor; `floor` is a share of the mean variance."""
    _, lengths, directions = torch.linalg.svd(rows, full_matrices=False)
    variances = lengths.square()
    explained = variances / (variances + floor * variances.sum() / rows.shape[1])
    inside: torch.Tensor = (records @ directions.T).square() @ explained
    return records.square().sum(1) - inside


def score_by_gradients(
    spec: ModelSpec,
    base: Weights,
    changes: Sequence[torch.Tensor],
    public: Samples,
    sets: Sequence[Samples],
) -> Sequence[torch.Tensor]:
    """Return the cosines of each set's negative gradients with the changes, float64[n, changes].

    The part of a change that the gradients of the public records explain is removed first, by ridge
    regression. A loss that is zero for a single record, such as Cox's, gives zeros.

    Args:
        base: The model from which all the changes were trained.
        changes: Each float32[n_params], of any length.
    """
    descents = -torch.stack(list(changes)).to(spec.dtype).nan_to_num(0, 0, 0)
    descents = normalize(descents * ~statistics_mask(spec))

    count = min(_PUBLIC_GRADIENTS_MAX, max(1, _PUBLIC_VALUES_MAX // descents.shape[1]))
    rows = torch.arange(0, len(public), -(-len(public) // count)).numpy()
    typical = torch.stack(list(_unit_gradients(spec, base, public.take(rows))))
    ridge = typical @ typical.T + torch.eye(len(typical))
    unexplained = normalize(descents - torch.linalg.solve(ridge, typical @ descents.T).T @ typical)

    return [
        torch.stack([unexplained @ unit for unit in _unit_gradients(spec, base, samples)]).double()
        for samples in sets
    ]


def _unit_gradients(spec: ModelSpec, base: Weights, samples: Samples) -> Iterator[torch.Tensor]:
    """Yield the gradient of each record's loss, scaled to length 1, [n_params]."""
    leaves = {name: base[name].to(spec.dtype, copy=True).requires_grad_() for name in sorted(base)}
    for features, truth in in_batches(spec, samples):
        for row, target in zip(features[:, None], truth[:, None], strict=True):
            loss = spec.task.loss(scores(spec, leaves, row), target)
            gradient = torch.cat([part.flatten() for part in differentiate(spec, loss, leaves)])
            yield normalize(gradient.nan_to_num(0, 0, 0), dim=0)
