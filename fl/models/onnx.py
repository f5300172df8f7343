"""Writes a model as ONNX: from `features`, float32[n, d], to `scores`, float32[n, ...]."""

import io
import json
import logging
import re
import warnings
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, redirect_stderr
from typing import Any, Final

import torch
from torch import nn

from tclearn.errors import raise_if_out_of_memory
from tclearn.installing import pip_install

from ..errors import SpecError

INPUT: Final = "features"
OUTPUT: Final = "scores"


def to_onnx(module: nn.Module, input_count: int, metadata: Mapping[str, Any]) -> bytes:
    """Return a module in ONNX; each value of the metadata is stored as JSON.

    Raises:
        SpecError: The libraries are not installed, or ONNX cannot express the module.
    """
    try:
        import onnxscript  # noqa: F401 (torch needs it, and would say so in a page)
    except ImportError:
        raise SpecError(f"ONNX needs other packages: {pip_install('onnx', 'onnxscript')}") from None
    try:
        with _silence_exporter():
            program = torch.onnx.export(
                module.eval(),
                (torch.zeros(2, input_count),),
                input_names=[INPUT],
                output_names=[OUTPUT],
                dynamic_shapes=({0: torch.export.Dim("patients")},),
                dynamo=True,
                verbose=False,
            )
    except Exception as error:
        raise_if_out_of_memory(error.__cause__ or error)
        cause = error.__cause__ or error  # the outer error only names the exporter's step
        raise SpecError(f"the model cannot be written as ONNX: {_reason(cause)}") from cause
    if program is None:
        raise SpecError("the model cannot be written as ONNX")
    model = program.model_proto
    parts: list[Any] = [model, model.graph, *model.graph.node, *model.graph.value_info]
    for part in parts:
        del part.metadata_props[:]  # stack traces, with paths of this machine
        part.doc_string = ""
    for key, value in metadata.items():
        model.metadata_props.add(key=key, value=json.dumps(value, ensure_ascii=False))
    serialised: bytes = model.SerializeToString(deterministic=True)
    return serialised


def _reason(error: BaseException) -> str:
    line = re.sub(r"\x1b\[[0-9;]*m", "", str(error)).strip().partition("\n")[0]
    if "data-dependent" in line.lower():
        return "it branches on the value of a tensor; use torch.where instead of if"
    return line or type(error).__name__


@contextmanager
def _silence_exporter() -> Iterator[None]:
    """Suppress the exporter's warnings about its own parts, and its dumps of partial graphs."""
    disabled = logging.root.manager.disable
    logging.disable(logging.ERROR)
    try:
        with warnings.catch_warnings(action="ignore"), redirect_stderr(io.StringIO()):
            yield
    finally:
        logging.disable(disabled)
