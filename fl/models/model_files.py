"""Writes and reads a model's file: safetensors without metadata, whose values fix its bytes.

Besides the weights, a file may hold extras: the state of the server's optimiser and of aggregation
rules. `fl.validation.validate` checks that the values are finite and useful.
"""

from collections.abc import Sequence
from contextlib import suppress
from functools import lru_cache
from typing import Literal

import numpy as np
import torch
from safetensors.torch import load, save

from tclearn.crypto.errors import TensorFileError
from tclearn.crypto.tensors import TensorEntry, read_tensors

from ..errors import SpecError, WeightsError
from ..tasks import CLASSIFICATION, TASKS
from .model import ModelSpec, Weights, clone_weights, parameter_count, shapes

_CACHED_FILE_BYTES_MAX = 2**16
"""The largest model file that is cached. Up to this size, parsing the header dominates."""

MOMENTS = ("~server.first", "~server.second")
"""The names of FedAdam's moments in a model file, each float32[n_params]."""

RULE_NOTES = "~rule."
"""The name prefix of the tensors in which aggregation rules store state in a model file."""


def to_bytes(weights: Weights) -> bytes:
    """Return the weights as a safetensors file; equal values give equal bytes."""
    _check_memory(sum(tensor.nbytes for tensor in weights.values()))
    return save({name: weights[name].contiguous() for name in sorted(weights)})


def _check_memory(size_bytes: int) -> None:
    """Raise `MemoryError` unless two copies fit: safetensors would abort the process, or hang."""
    np.empty(2 * size_bytes, np.uint8)  # never touched, so it costs no time


def from_bytes(spec: ModelSpec, data: bytes) -> Weights:
    """Return the weights in a safetensors file; values may be non-finite.

    Raises:
        WeightsError: The file is malformed, or its names, types or shapes are not the model's.
    """
    if _is_cached(spec, data):
        return clone_weights(_read_small_file(spec, bytes(data))[0])
    # The state of a rule may be many times as large as the weights.
    entries = _read_entries(spec, data)
    return {entry.name: _to_tensor(entry) for entry in entries if not _is_extra(entry.name)}


def zero_moments(spec: ModelSpec) -> Weights:
    """Return FedAdam's initial moments, all zero; empty without FedAdam."""
    return {name: torch.zeros(parameter_count(spec)) for name in MOMENTS if spec.has_moments}


def without_extras(data: bytes) -> bytes:
    """Return a model file with its weights alone; other files are returned as they are."""
    with suppress(TensorFileError):
        if any(_is_extra(entry.name) for entry in read_tensors(data)):
            _check_memory(len(data))
            tensors = load(data).items()
            return to_bytes({name: tensor for name, tensor in tensors if not _is_extra(name)})
    return data


def read_with_extras(spec: ModelSpec, data: bytes) -> tuple[Weights, Weights]:
    """Like `from_bytes`, but also return FedAdam's moments and the aggregation rules' state."""
    if _is_cached(spec, data):
        weights, extras = _read_small_file(spec, bytes(data))
        return clone_weights(weights), clone_weights(extras)
    return _read_file(spec, data)


def split_extras(tensors: Weights) -> tuple[Weights, Weights]:
    """Split a model file's tensors into the weights and the extras (optimiser and rule state)."""
    weights = dict(tensors)
    extras = {name: weights.pop(name) for name in tensors if _is_extra(name)}
    return weights, extras


def _read_file(spec: ModelSpec, data: bytes) -> tuple[Weights, Weights]:
    return split_extras({entry.name: _to_tensor(entry) for entry in _read_entries(spec, data)})


_read_small_file = lru_cache(16)(_read_file)
"""A cached `_read_file`, because a round reads its base and its candidate six times."""


def _is_cached(spec: ModelSpec, data: bytes) -> bool:
    return spec.net is None and len(data) <= _CACHED_FILE_BYTES_MAX


def _is_extra(name: str) -> bool:
    return name in MOMENTS or name.startswith(RULE_NOTES)


def _read_entries(spec: ModelSpec, data: bytes) -> Sequence[TensorEntry]:
    """Parse a model file's tensors, and check that their names, types and shapes fit the model."""
    try:
        entries = read_tensors(data)
    except TensorFileError as error:
        raise WeightsError(str(error)) from error
    actual = {entry.name: f"{entry.dtype} {list(entry.shape)}" for entry in entries}
    expected = {name: f"F32 {list(shape)}" for name, shape in shapes(spec).items()}
    if spec.has_moments:
        expected |= dict.fromkeys(MOMENTS, f"F32 {[parameter_count(spec)]}")
    if spec.has_rule_notes:
        # Only the rules know their shapes. Validators compare them when they build the model.
        notes = (entry for entry in entries if entry.name.startswith(RULE_NOTES))
        expected |= {entry.name: f"F32 {list(entry.shape)}" for entry in notes}
    if actual.keys() != expected.keys():
        raise WeightsError(f"expected the tensors {list(expected)}, found {list(actual)}")
    for name, form in expected.items():
        if actual[name] != form:
            raise WeightsError(f"tensor {name!r}: expected {form}, found {actual[name]}")
    return entries


def _to_tensor(entry: TensorEntry) -> torch.Tensor:
    values = np.frombuffer(entry.raw, dtype="<f4").astype(np.float32, copy=False)
    return torch.tensor(values.reshape(entry.shape))


def read_model_spec(data: bytes) -> ModelSpec:
    """Return the architecture of the model in a safetensors file, by the shapes of its tensors.

    A file does not name its task: this is a classifier, or a regression if it has one output.

    Raises:
        WeightsError: The file is malformed, or contains no supported model.
    """
    try:
        file_shapes = {entry.name: entry.shape for entry in read_tensors(data)}
    except TensorFileError as error:
        raise WeightsError(str(error)) from error
    weights = [file_shapes[name] for name in sorted(file_shapes) if name.endswith(".weight")]
    if weights and all(len(shape) == 2 for shape in weights):
        hidden = tuple(outputs for outputs, _ in weights[:-1])
        with suppress(SpecError):
            kind: Literal["logistic", "mlp"] = "mlp" if hidden else "logistic"
            task = CLASSIFICATION if weights[-1][0] > 1 else TASKS["regression"]
            spec = ModelSpec(kind, weights[0][1], weights[-1][0], hidden, task=task)
            if shapes(spec) == file_shapes:
                return spec
    raise WeightsError(
        f"expected the tensors of a logistic model or an mlp, found {sorted(file_shapes)[:4]}"
    )
