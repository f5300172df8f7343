"""Self-tests that show whether the outputs of a model's frozen part can be reused, bit for bit.

The part must map one tensor to another, and its input must depend neither on trained weights nor
on random numbers.

- Outputs for an equal batch of G, L or T are reused if the part draws no random numbers, stores
  nothing, leaves its input as it is, does not branch on its values, and uses no tensor or method
  of another layer.
- Outputs for an equal row are reused in the built-in loop on the CPU, if the part also has only
  layers such as convolutions, BatchNorm, ReLU and pooling, and gives a probe the same bits at
  every place in batches of both sizes.

G is the shared validation set, L a hospital's local validation set, and T the test set.
"""

import hashlib
import io
import pickle
import re
import weakref
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final, Literal

import torch
from torch import nn
from torch.overrides import TorchFunctionMode

from .generators import read_generators, seeded

Reuse = Literal["never", "batches", "rows"]
"""Whether a cached output is valid for the same batch only, or for the same row in any batch."""

_ROW_WISE: Final = re.compile(
    r"conv\dd|linear|batch_norm|(adaptive_)?(max|avg)_pool\dd|interpolate|mean|dropout"
    r"|relu|hardtanh|i?(add|sub|mul)|div|cat|flatten|view(_as)?|reshape|expand|repeat"
    r"|dim|size|len|get"
)
"""The torch functions that are safe for caching by row. They are exact, or their rounding depends
on the batch only in a way that `probe_rounding` detects. Others, such as `sigmoid`, round a few
values differently at the end of a batch, which that test would miss."""

_READING_VALUES: Final = re.compile(
    r"__(bool|int|float|index|array)__|item|tolist|numpy|equal|allclose"
)
"""Operations that expose tensor values to Python. Code may branch on them, so a trial then says
nothing about other rows."""

_PROBE_VALUES_MIN: Final = 64
"""The fewest distinct outputs of a probe. Fewer could match by chance, even with a different order
of summation."""

_TORCH_INTERNALS: Final = frozenset({*vars(nn.Module()), "forward"} - {"training"})


def digest_tensor(tensor: torch.Tensor) -> bytes:
    """Return the SHA-256 of a tensor's values."""
    return hashlib.sha256(tensor.contiguous().numpy().data).digest()


def digest_settings(part: nn.Module) -> bytes | None:
    """Hash all layers' modes, attributes and hooks; None unless all are plain values."""
    settings = [dict(_list_settings(layer)) for layer in part.modules()]
    file = io.BytesIO()
    try:
        _PlainPickler(file).dump(settings)
    except pickle.PicklingError, TypeError, AttributeError:
        return None
    return hashlib.sha256(file.getvalue()).digest()


def _list_settings(layer: nn.Module) -> Iterator[tuple[str, object]]:
    for name, value in vars(layer).items():
        if name not in _TORCH_INTERNALS:
            yield name, value
        elif "forward" in name and "hooks" in name and value:
            yield name, [*value.values()]  # their keys differ from copy to copy


def find_reuse(part: nn.Module, row: torch.Tensor) -> Reuse:
    """Test whether a frozen submodule's outputs can be cached by row, by batch or never.

    The test calls the submodule to look for side effects, and may modify it.
    """
    # Whatever mixes the rows of a batch spreads NaN to the one in the middle.
    rows = torch.stack((row * torch.nan, row, row * torch.nan))

    def read_state() -> list[bytes | None]:
        tensors = (rows, *part.buffers())
        return [read_generators(), digest_settings(part), *map(digest_tensor, tensors)]

    recorder = _Recorder((rows, *part.parameters(), *part.buffers()))
    try:
        with seeded(0):
            before = read_state()
            with recorder:
                # The view is recorded, so that a stored input is noticed too.
                output = part.forward(rows.view_as(rows))
            output = output.clone()  # frees the recorded tensor
            has_effects = read_state() != before or recorder.has_stored_results()
    except Exception:
        return "never"
    if has_effects or not recorder.is_self_contained:
        return "never"
    if output.requires_grad or output.dtype != torch.float32:
        return "never"
    keeps_rows_apart = output.shape[:1] == rows.shape[:1] and bool(output[1].isfinite().all())
    return "rows" if keeps_rows_apart and recorder.is_row_wise else "batches"


def probe_rounding(part: nn.Module, rows: torch.Tensor) -> bytes | None:
    """Identify how a part rounds in batches of this size and layout, by its output for a fixed row.

    Returns:
        None if that depends on the place in the batch, or cannot be told.
    """
    steps = zip(rows.shape[1:], rows.stride()[1:], strict=True)
    if sum((size - 1) * stride for size, stride in steps) >= rows.stride(0):
        return None  # the rows are interleaved in memory
    row = torch.randn(rows.stride(0), generator=torch.Generator().manual_seed(0))
    outputs = part.forward(row.repeat(len(rows)).as_strided(rows.shape, rows.stride()))
    if len(outputs) != len(rows) or outputs.stride() != torch.stack([*outputs]).stride():
        return None
    digests = set(map(digest_tensor, outputs))
    is_conclusive = outputs.isfinite().all() and len(outputs[0].unique()) >= _PROBE_VALUES_MIN
    return digests.pop() if len(digests) == 1 and is_conclusive else None


class _PlainPickler(pickle.Pickler):
    def reducer_override(self, value: object) -> Any:
        if isinstance(value, torch.Tensor | nn.Module):
            raise pickle.PicklingError("it may belong to a trained layer")
        return NotImplemented


class _Recorder(TorchFunctionMode):
    """Watches the functions of torch that are called, and the tensors that they return."""

    def __init__(self, inputs: Iterable[torch.Tensor]) -> None:
        super().__init__()
        self.is_self_contained = True
        """Whether all tensors came from the inputs, and no value of theirs went to Python."""
        self.is_row_wise = True
        """Whether all calls were of the functions in `_ROW_WISE`."""
        self._inputs = {id(tensor): tensor for tensor in inputs}
        """The tracked tensors by id. Holding them keeps their ids from being reused."""
        self._results = weakref.WeakValueDictionary[int, torch.Tensor]()
        """The returned tensors that something still refers to, by id."""

    def has_stored_results(self) -> bool:
        """Whether a result was stored somewhere, as by a hook that collects features."""
        return bool(self._results)

    def __torch_function__(
        self,
        func: Callable[..., Any],
        types: object,
        args: tuple[Any, ...] = (),
        kwargs: dict[str, Any] | None = None,
    ) -> Any:
        used = map(id, _find_tensors([args, *(kwargs or {}).values()]))
        are_known = all(
            tensor_id in self._inputs or tensor_id in self._results for tensor_id in used
        )
        if not are_known or _READING_VALUES.fullmatch(func.__name__):
            self.is_self_contained = False
        result = func(*args, **(kwargs or {}))
        if not _ROW_WISE.fullmatch(func.__name__.strip("_")):
            self.is_row_wise = False
        self._results.update({id(tensor): tensor for tensor in _find_tensors(result)})
        return result


def _find_tensors(value: object) -> Iterator[torch.Tensor]:
    if isinstance(value, torch.Tensor):
        yield value
    elif isinstance(value, list | tuple):
        for item in value:
            yield from _find_tensors(item)
