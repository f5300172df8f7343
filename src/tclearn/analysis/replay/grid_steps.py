"""Recognises the rare difference that rounding leaves between two processors in a portable run.

A portable run rounds weights to a fixed grid (`fl.precision`). A weight that lies almost halfway
between two grid points can still round either way on different processors. That affects one
hospital only, and so looks like cheating. Such a difference must blame nobody, but does not count
as equal either. Source: docs/spec/recomputation.md.
"""

from typing import Final

import torch

from tclearn.fl.aggregation.chain import UPDATE_WEIGHTS
from tclearn.fl.errors import UpdateError, WeightsError
from tclearn.fl.models.model import ModelSpec, flatten
from tclearn.fl.models.model_files import from_bytes, read_with_extras
from tclearn.fl.precision import GRID_STEP
from tclearn.fl.update import Delta

_STEPS_MAX: Final = 4
"""The grid steps by which weights may differ: the update, mean and sum each round once."""


def are_models_near(spec: ModelSpec, ours: bytes, theirs: bytes) -> bool:
    """Whether two files hold portable models that are at most a few steps apart in each value."""
    if not spec.is_portable:
        return False
    try:
        first, second = _read_tensors(spec, ours), _read_tensors(spec, theirs)
    except WeightsError:
        return False
    if first.keys() != second.keys():
        return False
    # `UPDATE_WEIGHTS` is no part of the model: it records each update's weight in the aggregate.
    return all(_are_near(first[name], second[name]) for name in first.keys() - {UPDATE_WEIGHTS})


def are_updates_near(spec: ModelSpec, base: bytes, ours: bytes, theirs: bytes) -> bool:
    """Whether two deltas move a portable model to weights that are at most a few steps apart."""
    if not spec.is_portable:
        return False
    try:
        start = flatten(from_bytes(spec, base)).double()
        first, second = (Delta.from_file(spec, file).to_tensor() for file in (ours, theirs))
    except UpdateError, WeightsError:
        return False
    return _are_near(start + first, start + second)


def _read_tensors(spec: ModelSpec, file: bytes) -> dict[str, torch.Tensor]:
    weights, extras = read_with_extras(spec, file)
    return {**weights, **extras}


def _are_near(ours: torch.Tensor, theirs: torch.Tensor) -> bool:
    if ours.shape != theirs.shape:
        return False
    error = _STEPS_MAX * GRID_STEP  # it is relative too, because float32 is coarser above 1
    return torch.allclose(theirs.double(), ours.double(), rtol=error, atol=error, equal_nan=True)
