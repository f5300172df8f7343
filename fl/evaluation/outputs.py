"""Computes a model's outputs on a set: in batches, on its device or in workers, and only once.

Votes, filters, attacks, losses and results all call `predict`. The batches follow from the model
and the set alone, so the outputs do not depend on the number of workers.
"""

import math
import weakref
from collections import deque
from collections.abc import Callable, Hashable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from itertools import batched, islice
from typing import Final, Protocol

import numpy as np
import torch

from ..data import Samples
from ..kept_work import name_samples
from ..models.devices import CPU, count_row_bytes, read_batches
from ..models.model import (
    ModelSpec,
    Weights,
    check_samples,
    in_batches,
    parameter_count,
    rows_per_batch,
    scores,
    unflatten,
)
from ..models.model_cache import OUTPUT_BYTES_MAX
from ..models.weight_names import name_weights

_CHEAP_PRODUCTS_MAX: Final = 10**7
"""The largest rows times weights at which a logistic model or an mlp has no cache of outputs."""
_SHARE_BYTES_MAX: Final = 2**26
"""The most bytes of rows and outputs that are handled together, unless one batch is larger."""


class _PendingOutputs(Protocol):
    def result(self) -> torch.Tensor: ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Helpers:
    """Worker processes that compute a model's outputs on parts of a set."""

    count: int
    begin: Callable[..., _PendingOutputs]
    """Starts a call of a function, with the given arguments, in one of the workers."""
    rows_min: int
    """The fewest rows for which it pays to send a model to a worker."""


_HELPERS: Final[ContextVar[Helpers | None]] = ContextVar("helpers", default=None)


@contextmanager
def helped_by(helpers: Helpers) -> Iterator[None]:
    """Within this context, divide the outputs of large sets among other processes."""
    token = _HELPERS.set(helpers)
    try:
        yield
    finally:
        _HELPERS.reset(token)


def predict(
    spec: ModelSpec, weights: Weights, samples: Samples
) -> Iterator[tuple[torch.Tensor, torch.Tensor]]:
    """Yield a model's outputs on the CPU with their truth, in the order of the rows.

    A part has `ModelSpec.evaluation_batch` rows. By default it is the whole set, because a loss may
    compare rows, as Cox's does. Outputs with several axes, such as masks, come batch by batch.

    Raises:
        DataError: There are no samples, or they do not fit this model.
    """
    if is_cheap(spec, samples):
        for features, truth in in_batches(spec, samples):
            yield scores(spec, weights, features).detach(), truth
        return

    check_samples(spec, samples)
    size = rows_per_batch(spec)
    shares = _compute_shares(spec, weights, samples)
    if len(samples) * _count_output_bytes(spec) <= OUTPUT_BYTES_MAX:
        key = _name_outputs(spec, weights, samples)
        shares = iter([spec.cache.outputs.get_or_compute(key, lambda: torch.cat([*shares]))])
        if spec.evaluation_batch is None and len(spec.output_shape) == 1:
            size = len(samples)
    parts = (part for share in shares for part in torch.split(share, size))
    for start, outputs in zip(range(0, len(samples), size), parts, strict=True):
        # A copy, because a custom task may work in place.
        yield outputs.clone(), torch.tensor(samples.truth[start : start + size])


def predict_ahead(
    spec: ModelSpec, models: Iterable[torch.Tensor], count: int, samples: Samples
) -> Iterator[torch.Tensor]:
    """Yield `count` flat models unchanged, while workers precompute the next ones' outputs.

    `predict` then finds the outputs in the cache. A helper that takes a whole model is sent fewer
    weights than one that takes a share of each, and waits for no other helper. The last models are
    left to `predict` if they are fewer than the helpers, since it divides each among all of them.
    """
    helpers = _find_helpers(spec, samples, share_count=1)
    if helpers is None or len(samples) > _count_share_rows(spec, samples):
        yield from models
        return

    def begin(model: torch.Tensor) -> Callable[[], torch.Tensor]:
        weights = unflatten(spec, model)
        key = _name_outputs(spec, weights, samples)
        if key in spec.cache.outputs or not np.isfinite(model.numpy()).all():
            return lambda: model
        outputs = helpers.begin(_compute, spec, weights, samples, 0, len(samples))

        def finish() -> torch.Tensor:
            spec.cache.outputs.get_or_compute(key, outputs.result)
            return model

        return finish

    begun: deque[Callable[[], torch.Tensor]] = deque()
    remaining = iter(models)
    for model in islice(remaining, count - count % helpers.count):
        begun.append(begin(model))
        if len(begun) > helpers.count + 1:  # the next model is on its way when a helper is free
            yield begun.popleft()()
    while begun:
        yield begun.popleft()()
    yield from remaining


def _name_outputs(spec: ModelSpec, weights: Weights, samples: Samples) -> Hashable:
    return name_weights(weights), name_set(spec, samples)


def name_set(spec: ModelSpec, samples: Samples) -> Hashable:
    """The key of a set in a model's caches."""
    # Equal rows in a new object only cost time on a CPU. On a GPU, they might score differently.
    return weakref.ref(samples) if spec.device == CPU else name_samples(samples)


def is_cheap(spec: ModelSpec, samples: Samples) -> bool:
    """Whether the outputs on a set are computed about as quickly as they are looked up."""
    is_plain = spec.net is None and spec.device == CPU
    return is_plain and len(samples) * parameter_count(spec) <= _CHEAP_PRODUCTS_MAX


def _count_output_bytes(spec: ModelSpec) -> int:
    return math.prod(spec.output_shape) * spec.dtype.itemsize


def _count_share_rows(spec: ModelSpec, samples: Samples) -> int:
    """Return the most rows that are computed together, a multiple of the batch size."""
    batch_size = rows_per_batch(spec)
    row_bytes = count_row_bytes(samples) + _count_output_bytes(spec)
    return batch_size * max(1, _SHARE_BYTES_MAX // (batch_size * row_bytes))


def _find_helpers(spec: ModelSpec, samples: Samples, share_count: int) -> Helpers | None:
    """Return the worker processes if it pays to send them a set in `share_count` parts."""
    helpers = _HELPERS.get()
    if helpers is None or len(samples) < share_count * helpers.rows_min or is_cheap(spec, samples):
        return None
    # Each process would have to compute the outputs of a frozen part that this one has cached.
    return None if spec.net is not None and spec.net.cached_in_scoring else helpers


def _compute_shares(spec: ModelSpec, weights: Weights, samples: Samples) -> Iterator[torch.Tensor]:
    """Yield a model's outputs on consecutive parts of a set, using workers if that pays."""
    batch_size = rows_per_batch(spec)
    rows_max = _count_share_rows(spec, samples)
    helpers = _find_helpers(spec, samples, share_count=2)
    if helpers is None:
        for start in range(0, len(samples), rows_max):
            yield _compute(spec, weights, samples, start, start + rows_max)
        return

    # The shares are about equal, and as many as keep all helpers busy until the last one ends.
    batch_count = math.ceil(len(samples) / batch_size)
    helper_count = min(helpers.count, len(samples) // helpers.rows_min)
    share_count = helper_count * math.ceil(len(samples) / rows_max / helper_count)
    edges = batch_size * np.linspace(0, batch_count, min(share_count, batch_count) + 1).round()
    shares = np.split(np.arange(len(samples)), edges[1:-1].astype(int))
    for wave in batched(shares, helper_count, strict=False):
        begun = [
            helpers.begin(_compute, spec, weights, samples.take(rows), 0, len(rows))
            for rows in wave
        ]
        for share in begun:
            yield share.result()


def _compute(
    spec: ModelSpec, weights: Weights, samples: Samples, start: int, stop: int
) -> torch.Tensor:
    """Compute a model's outputs on the rows from `start` to `stop`, waiting for a GPU only once."""
    rows = np.arange(start, min(stop, len(samples)))
    batches = read_batches(samples, rows, rows_per_batch(spec), spec.device)
    return torch.cat([scores(spec, weights, features).detach() for features, _ in batches]).cpu()
