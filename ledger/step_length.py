"""Measures the step between two model files against the limit of the genesis.

Validators measure it with torch (`fl.validation.step_length`). This version needs only the public
files, and no kernel changes its result. Source: docs/spec/ledger-format.md, the length of a step.
"""

import math
import re
import struct
from collections.abc import Iterable, Iterator, Sequence, Set
from dataclasses import dataclass
from typing import Final

from tclearn.crypto.tensors import TensorEntry, read_tensors

from .format.genesis import Genesis
from .format.norm import NormRule
from .format.selection import MILLION

_MEAN: Final = "running_mean"
_LOG_VARIANCE: Final = "running_log_var"
_MOMENTS: Final = ("~server.first", "~server.second")
"""The state of the server's optimiser, which a model file may hold, but is no part of a step."""
_LOG_MAX: Final = 80.0
"""Log-variances are clamped to this magnitude, so that a variance fits into a float32."""
_VARIANCE_UNIT_MIN: Final = 0.1
"""Added to a variance before dividing by it, so that a tiny one cannot inflate a change."""
_FLOAT32_EPSILON: Final = 2**-23
_MARGIN: Final = 1e-6
"""The relative amount by which a length computed here may exceed that of a validator, which
subtracts in float32."""
_CHUNK_BYTES: Final = 2**16
_UNBIASED: Final = re.compile(r"unbiased/n=(\d+)/clip=(0x[01]\.[0-9a-f]+p[+-]\d{1,3})/bound=\d+")


@dataclass(frozen=True, slots=True)
class LongStep:
    """A step that is too long for any honest validator to accept."""

    part: str
    """The part of the model that exceeds its limit: ``weights`` or ``statistics``."""
    length: float
    """The Euclidean length. It is not finite if a change is not, or if the candidate does not have
    the same float32 tensors as its base."""
    limit: float
    """The limit in the step's round."""


def find_long_step(
    genesis: Genesis, round_number: int, base_file: bytes, file: bytes
) -> LongStep | None:
    """Check a model's distance from its base against the step limit, allowing for rounding.

    Returns the part of the model that exceeds its limit, or None.

    Raises:
        TensorFileError: A file is not strict safetensors.
    """
    if genesis.step_limit is None:
        return None
    base = _read_model(base_file)
    lengths = _measure_step(base, _read_model(file))
    limits_ppm = genesis.step_limit.in_round(round_number)
    for part, length, limit_ppm in zip(("weights", "statistics"), lengths, limits_ppm, strict=True):
        limit = limit_ppm / MILLION
        if length <= limit:
            continue  # the allowance would cost another pass over the model
        allowed = (limit + _bound_rounding(base, genesis.norm)) * (1 + _MARGIN)
        if not math.isfinite(length) or length > allowed:
            return LongStep(part, length, limit)
    return None


def _read_model(file: bytes) -> list[TensorEntry]:
    return [tensor for tensor in read_tensors(file) if tensor.name not in _MOMENTS]


def _measure_step(base: Sequence[TensorEntry], model: Sequence[TensorEntry]) -> tuple[float, float]:
    """The lengths of the change of the weights, and of the running statistics."""
    if _list_layout(base) != _list_layout(model):
        return math.inf, math.inf
    if any(tensor.dtype != "F32" for tensor in model):
        return math.inf, math.inf  # read as float32, a long step of another type can look short
    statistics = _find_statistics({tensor.name for tensor in base})
    weight_distances: list[float] = []
    statistic_distances: list[float] = []
    for before, after in zip(base, model, strict=True):
        for old, new in zip(_read_chunks([before]), _read_chunks([after]), strict=True):
            if before.name not in statistics:
                weight_distances.append(math.dist(old, new))
            elif before.name.endswith(_LOG_VARIANCE):
                statistic_distances.append(
                    math.hypot(*map(_measure_variance_change, old, new, strict=False))
                )
            else:
                statistic_distances.append(math.dist(old, new))
    return math.hypot(*weight_distances), math.hypot(*statistic_distances)


def _list_layout(model: Iterable[TensorEntry]) -> list[tuple[str, str, tuple[int, ...]]]:
    return [(tensor.name, tensor.dtype, tensor.shape) for tensor in model]


def _find_statistics(names: Set[str]) -> set[str]:
    """Find the tensors that are running statistics: a layer's mean and log-variance, if both."""
    statistics: set[str] = set()
    for name in names:
        layer, dot, _ = name.rpartition(".")
        pair = {layer + dot + _MEAN, layer + dot + _LOG_VARIANCE}
        if pair <= names:
            statistics |= pair
    return statistics


def _read_chunks(tensors: Iterable[TensorEntry]) -> Iterator[tuple[float, ...]]:
    """Yield the float32 values in pieces, because Python's numbers take eight times the memory."""
    for tensor in tensors:
        for start in range(0, len(tensor.raw), _CHUNK_BYTES):
            chunk = tensor.raw[start : start + _CHUNK_BYTES]
            yield struct.unpack_from(f"<{len(chunk) // 4}f", chunk)


def _measure_variance_change(old_log: float, new_log: float) -> float:
    """The relative change of a variance, given its logarithm before and after the step."""
    old, new = (math.exp(min(max(log, -_LOG_MAX), _LOG_MAX)) for log in (old_log, new_log))
    return (new - old) / (old + _VARIANCE_UNIT_MIN)


def _bound_rounding(base: Sequence[TensorEntry], rule: NormRule | None) -> float:
    """An upper bound on how much float32 rounding and quantisation lengthen an honest step."""
    norm = math.hypot(*(math.hypot(*chunk) for chunk in _read_chunks(base)))
    float_error = _FLOAT32_EPSILON * norm
    if rule is None or (quantiser := _UNBIASED.fullmatch(rule.quantiser)) is None:
        return float_error

    # Unbiased rounding moves each value by up to one unit; `fl.quantize` derives this radius.
    count = min(int(quantiser[1]), rule.length)
    squared_slack = rule.bound**2 - count / 4 - 4 * math.sqrt(count)
    radius = math.sqrt(max(squared_slack, 0) + 16) - 4
    if radius <= 0:
        return float_error  # no update can be rounded under such a rule
    return float_error + math.sqrt(count) * float.fromhex(quantiser[2]) / radius
