"""Reads a possibly leaked logistic or MLP model from any common format, to trace watermarks.

The file may be safetensors, a PyTorch checkpoint or ONNX, with any floating-point type, tensor
names and metadata. No code in it is run. `fl.models.model_files`, which reads the ledger, is
strict.
"""

import io
import re
import warnings
import zipfile
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from pickle import UnpicklingError
from typing import Final

import safetensors.torch
import torch

from tclearn.analysis.exporting.cards import read_model_file
from tclearn.errors import raise_if_out_of_memory
from tclearn.fl.errors import WeightsError
from tclearn.fl.models.model import LAYER_COUNT_MAX, PARAMETER_COUNT_MAX, ModelSpec, Weights
from tclearn.fl.models.model_files import read_model_spec, to_bytes
from tclearn.installing import pip_install

from .errors import MarkError

UNPACKED_BYTES_MAX: Final = 2**31
"""The largest unpacked size of a PyTorch checkpoint."""

_ZIP: Final = b"PK\x03\x04"
_Layer = tuple[torch.Tensor, torch.Tensor]
"""Weight [outputs, inputs] and bias [outputs]."""


@dataclass(frozen=True, slots=True)
class SuspectModel:
    """A model read from a file of unknown origin, such as a leaked copy."""

    spec: ModelSpec
    weights: Weights
    """The model's parameters."""


def load(path: Path) -> SuspectModel:
    """Read a model in any form that `import_weights` knows, without checking its origin.

    Raises:
        MarkError: The file cannot be read, or contains no model.
    """
    try:
        weights = import_weights(read_model_file(path))
        return SuspectModel(read_model_spec(to_bytes(weights)), weights)
    except WeightsError as error:
        raise MarkError(f"{path} contains no model: {error}") from None


def import_weights(data: bytes) -> Weights:
    """Return the linear layers of a file as float32, under the names of `fl.models.model`.

    Raises:
        WeightsError: The format is unknown, or the tensors form no chain of linear layers.
    """
    tensors = _read_tensors(data)
    layers = []
    for name in sorted(tensors, key=lambda name: re.sub(r"\d+", lambda n: n[0].zfill(9), name)):
        weight, bias = tensors[name], tensors.get(name.removesuffix("weight") + "bias")
        if bias is None or weight.ndim != 2 or bias.shape != weight.shape[:1]:
            continue
        for each in (weight, bias):
            if not each.is_floating_point() or each.layout != torch.strided or each.is_meta:
                raise WeightsError(f"{name!r} is {each.dtype}; save dense floating-point weights")
        layers.append((weight, bias))
    size = sum(weight.numel() for weight, _ in layers)
    if len(layers) > LAYER_COUNT_MAX or size > PARAMETER_COUNT_MAX:
        raise WeightsError(f"over {LAYER_COUNT_MAX} layers or {PARAMETER_COUNT_MAX} parameters")
    chain = _order_layers(layers)
    if not chain or any(tensor.ndim > 2 for tensor in tensors.values()):
        raise WeightsError(
            f"expected the tensors of a logistic model or an mlp, found {sorted(tensors)[:4]}"
        )
    return {
        f"layers.{number:02}.{part}": value.detach().to(torch.float32).clone()
        for number, layer in enumerate(chain)
        for part, value in zip(("weight", "bias"), layer, strict=True)
    }


def _order_layers(layers: list[_Layer]) -> list[_Layer]:
    """Order layers so that each takes the outputs of the previous one; names break ties."""
    if all(len(bias) == weight.shape[1] for (_, bias), (weight, _) in pairwise(layers)):
        return layers
    square_first = sorted(layers, key=lambda layer: layer[0].shape[0] != layer[0].shape[1])
    for start in range(len(layers)):
        left = list(square_first)
        chain = [left.pop(start)]
        while fitting := [at for at, (w, _) in enumerate(left) if w.shape[1] == len(chain[-1][1])]:
            chain.append(left.pop(fitting[0]))
        if not left:
            return chain
    return []


def _read_tensors(data: bytes) -> Mapping[str, torch.Tensor]:
    """Recognise the format by its first bytes, and read it."""
    try:
        if data[8:9] == b"{":
            return safetensors.torch.load(data)
        if data.startswith((_ZIP, b"\x80")):
            return _read_checkpoint(data)
        if data.startswith(b"\x08"):  # the field ir_version
            return _read_onnx(data)
    except WeightsError:
        raise
    except UnpicklingError:
        raise WeightsError(
            "it contains Python objects, or has the format of PyTorch before 1.6, which is unsafe "
            "to load; save the state_dict() alone, with a current PyTorch"
        ) from None
    except Exception as error:  # the three parsers have no common base of errors
        raise_if_out_of_memory(error)
        raise WeightsError(str(error).partition("\n")[0][:200] or "it is truncated") from None
    raise WeightsError("expected safetensors, a PyTorch state_dict or ONNX")


def _read_checkpoint(data: bytes) -> Mapping[str, torch.Tensor]:
    if data.startswith(_ZIP):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            if sum(member.file_size for member in archive.infolist()) > UNPACKED_BYTES_MAX:
                raise WeightsError(f"more than {UNPACKED_BYTES_MAX} bytes unpacked")
            if any(name.endswith("/constants.pkl") for name in archive.namelist()):
                raise UnpicklingError  # TorchScript
    with warnings.catch_warnings(action="ignore"):
        saved = torch.load(io.BytesIO(data), map_location="cpu", weights_only=True)
    # Training scripts nest the weights: {"epoch": 3, "state_dict": …, "optimizer": …}.
    for state in (saved, *saved.values()) if isinstance(saved, Mapping) else ():
        if isinstance(state, Mapping) and any(str(name).endswith("weight") for name in state):
            return {str(key): value for key, value in state.items() if torch.is_tensor(value)}
    return {}


def _read_onnx(data: bytes) -> Mapping[str, torch.Tensor]:
    try:
        import onnx
    except ImportError:
        raise WeightsError(f"reading ONNX needs a package: {pip_install('onnx')}") from None
    return {
        tensor.name: torch.tensor(onnx.numpy_helper.to_array(tensor))
        for tensor in onnx.load_from_string(data).graph.initializer
        if tensor.data_location != tensor.EXTERNAL  # a suspect file must not name other files
    }
