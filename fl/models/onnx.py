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
from .plain_trial import are_close

INPUT: Final = "features"
OUTPUT: Final = "scores"

_BATCH_SIZE: Final = 3
"""The batch size for checking an export. It differs from the size that the exporter saw, and is
small because rows may be volumes."""
_OUTPUT_MIN: Final = 0.1
"""The least scale for comparing outputs. A smaller output may be a difference of larger numbers,
and carry their rounding errors."""


def to_onnx(module: nn.Module, input_count: int, metadata: Mapping[str, Any]) -> bytes:
    """Return a module in ONNX; each value of the metadata is stored as JSON.

    Raises:
        SpecError: The libraries are not installed, or ONNX cannot express the module.
    """
    try:
        import onnxscript  # noqa: F401 (torch needs it, and would say so in a page)
    except ImportError:
        command = pip_install("onnx", "onnxscript", "onnxruntime")
        raise SpecError(f"ONNX needs other packages: {command}") from None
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
    if not model.graph.input[0].type.tensor_type.shape.dim[0].dim_param:  # torch gave up the axis
        why = "it fixes the size of a batch; write x.shape[0] instead of len(x)"
        raise SpecError(f"the model cannot be written as ONNX: {why}")
    parts: list[Any] = [model, model.graph, *model.graph.node, *model.graph.value_info]
    for part in parts:
        del part.metadata_props[:]  # stack traces, with paths of this machine
        part.doc_string = ""
    for key, value in metadata.items():
        model.metadata_props.add(key=key, value=json.dumps(value, ensure_ascii=False))
    serialised: bytes = model.SerializeToString(deterministic=True)
    return serialised


def try_graph(graph: bytes, module: nn.Module, inputs: torch.Tensor) -> str | None:
    """Compare a graph with its module on some inputs; return why that was impossible, if it was.

    Raises:
        SpecError: The graph fails where the module does not, or gives other outputs.
    """
    try:
        import onnxruntime
    except ImportError:
        return f"that needs another package: {pip_install('onnxruntime')}"
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    options.log_severity_level = 4  # its errors are raised too
    try:
        session = onnxruntime.InferenceSession(graph, options, ["CPUExecutionProvider"])
    except Exception as error:  # another runtime may have the operators that this one lacks
        return f"onnxruntime cannot load it: {_reason(error)}"

    tried_sizes = set()
    for rows in (inputs[:1], *torch.split(inputs, _BATCH_SIZE)):
        if (expected := _try_module(module, rows)) is None:
            continue
        try:
            (outputs,) = map(torch.from_numpy, session.run(None, {INPUT: rows.numpy()}))
        except Exception as error:
            raise SpecError(
                f"the ONNX graph fails on a batch of {len(rows)}: {_reason(error)}"
            ) from None
        if outputs.shape != expected.shape or not are_close(outputs, expected, _OUTPUT_MIN):
            raise SpecError(
                f"the ONNX graph gives other outputs than the model on a batch of {len(rows)}; "
                f"{_advise(module)}"
            )
        tried_sizes.add(len(rows))
    return None if len(tried_sizes) > 1 else "the model itself fails on the test inputs"


def _try_module(module: nn.Module, rows: torch.Tensor) -> torch.Tensor | None:
    """The outputs as a run scores them; None if these rows, which may be made up, give none."""
    try:
        with torch.no_grad(), warnings.catch_warnings(action="ignore"):
            outputs: torch.Tensor = module.eval()(rows.clone())
    except Exception as error:
        raise_if_out_of_memory(error)
        return None
    return None if outputs.isnan().any() else outputs


def _advise(module: nn.Module) -> str:
    if any(getattr(layer, "use_nested_tensor", False) for layer in module.modules()):
        return "only torch zeroes the padding of a TransformerEncoder, so mask it before pooling"
    return "export without --onnx, and load the weights into the module"


def _reason(error: BaseException) -> str:
    line = re.sub(r"\x1b\[[0-9;]*m", "", str(error)).strip().partition("\n")[0]
    if "data-dependent" in line.lower():
        return "it branches on the value of a tensor; use torch.where instead of if"
    if "but got FakeTensor" in line:
        return "a size depends on the value of a tensor, as in packed sequences; use a mask instead"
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
