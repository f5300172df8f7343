"""A cache of the outputs of a model's large frozen parts, such as a pretrained backbone.

Validation sets come in the same batches in every round, so their outputs are cached per batch.
Training shuffles its rows, so their outputs are cached per row, if `frozen_trials` allows that.
"""

import copy
from collections.abc import Hashable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from typing import Any, Final

import torch
from torch import nn
from torch.overrides import has_torch_function

from .batch_norm import is_frozen, tracking_layers
from .frozen_trials import Reuse, digest_settings, digest_tensor, find_reuse, probe_rounding

KEPT_BYTES_MAX: Final = 2**28
"""The cache size per model and process; further outputs are recomputed each time."""
PARAMETERS_MIN: Final = 100_000
"""The smallest part worth caching; a smaller one is computed as fast as it is looked up."""
_ENTRY_BYTES: Final = 1024
"""An allowance for the key and the objects of each kept output."""
_TRIALS_MAX: Final = 128
"""The most self-tests to run; a part whose attributes change in every call would be tested
endlessly."""


def find_frozen_parts(module: nn.Module) -> list[str]:
    """Return the paths of the large submodules that no update changes."""
    return [
        path
        for path, part in module.named_modules()
        if is_frozen(part)
        and not any(tracking_layers(part))
        and "forward" not in vars(part)
        and not isinstance(part, torch.jit.ScriptModule)
        and sum(parameter.numel() for parameter in part.parameters()) >= PARAMETERS_MIN
    ]


@contextmanager
def recording_inputs(module: nn.Module, paths: Sequence[str]) -> Iterator[dict[str, list[bytes]]]:
    """Collect the digests of the inputs that some parts of a module receive, by path."""
    digests: dict[str, list[bytes]] = {path: [] for path in paths}

    def record(path: str, _part: nn.Module, args: Sequence[Any]) -> None:
        with suppress(Exception):  # such an input is not kept either
            digests[path].append(digest_tensor(args[0]))

    with ExitStack() as hooks:
        for path in paths:
            part = module.get_submodule(path)
            hooks.enter_context(part.register_forward_pre_hook(partial(record, path)))
        yield digests


class FrozenOutputs:
    """A cache of the outputs of frozen submodules, shared by all copies of one module."""

    def __init__(self) -> None:
        self._reuse: dict[Hashable, Reuse] = {}
        """The reuse that the self-test allows, by kind of call: submodule, settings and layout."""
        self._roundings: dict[Hashable, bytes | None] = {}
        """The result of `probe_rounding`, by kind of call and size of batch."""
        self._outputs: dict[Hashable, torch.Tensor] = {}
        """Cached outputs of batches and rows. Callers get copies, and only `clear` removes any."""
        self._cached_bytes = 0
        """The size of `_outputs`, at most `KEPT_BYTES_MAX`."""
        self._is_inside_part = False
        """Whether a part is being looked up; the parts within it then bypass the cache."""

    def clear(self) -> None:
        """Empty the cache of outputs, but keep the results of the self-tests."""
        self._outputs.clear()
        self._cached_bytes = 0

    @contextmanager
    def caching_in(
        self, module: nn.Module, paths: Sequence[str], *, by_row: bool
    ) -> Iterator[None]:
        """Within this context, cache the outputs of the frozen submodules at `paths`."""
        parts = {path: module.get_submodule(path) for path in paths}
        for path, part in parts.items():
            bound = (self, path, part, _list_addresses(part), by_row)
            vars(part)["forward"] = partial(FrozenOutputs._forward, *bound)
        try:
            yield
        finally:
            for part in parts.values():
                del vars(part)["forward"]

    def _forward(
        self,
        path: str,
        part: nn.Module,
        addresses: list[int],
        by_row: bool,
        /,
        *args: Any,
        **kwargs: Any,
    ) -> Any:
        is_plain = (
            not self._is_inside_part
            and not kwargs
            and len(args) == 1
            and _is_cacheable_input(args[0])
        )
        if is_plain:
            # Only the outermost part that allows it is kept.
            self._is_inside_part = True
            try:
                # An adapter may call the part with other weights, through `functional_call`.
                is_unchanged = _list_addresses(part) == addresses
                output = self._look_up(path, part, args[0], by_row) if is_unchanged else None
            except Exception:
                # Tensors under `vmap` have no values to hash. An error of the part recurs below.
                output = None
            finally:
                self._is_inside_part = False
            if output is not None:
                return output
        return type(part).forward(part, *args, **kwargs)

    def _look_up(
        self, path: str, part: nn.Module, rows: torch.Tensor, by_row: bool
    ) -> torch.Tensor | None:
        """Return a part's output, cached or computed; None if it cannot be reused."""
        settings = digest_settings(part)
        if settings is None:
            return None
        call = (path, settings, torch.is_grad_enabled(), rows.shape[1:], rows.stride())
        if call not in self._reuse and len(self._reuse) < _TRIALS_MAX:
            self._reuse[call] = find_reuse(copy.deepcopy(part, {id(self): self}), rows[0])
        reuse = self._reuse.get(call, "never")
        if by_row:
            return self._look_up_rows(call, part, rows) if reuse == "rows" else None
        return None if reuse == "never" else self._look_up_batch(call, part, rows)

    def _look_up_batch(self, call: Hashable, part: nn.Module, rows: torch.Tensor) -> torch.Tensor:
        key = (call, digest_tensor(rows))
        if key in self._outputs:
            return _copy_with_layout(self._outputs[key])
        output: torch.Tensor = part.forward(rows)
        self._store(key, output)
        return output

    def _look_up_rows(
        self, call: Hashable, part: nn.Module, rows: torch.Tensor
    ) -> torch.Tensor | None:
        if (call, len(rows)) not in self._roundings:
            self._roundings[call, len(rows)] = probe_rounding(part, rows)
        rounding = self._roundings[call, len(rows)]
        if rounding is None:
            return None
        keys = [(call, rounding, digest_tensor(row)) for row in rows]
        if all(key in self._outputs for key in keys):
            return torch.stack([self._outputs[key] for key in keys])
        # The missing rows alone would be a batch of another size, which may round differently.
        outputs: torch.Tensor = part.forward(rows)
        for key, output in zip(keys, outputs, strict=True):
            self._store(key, output.clone())
        return outputs

    def _store(self, key: Hashable, output: torch.Tensor) -> None:
        size_bytes = output.untyped_storage().nbytes() + _ENTRY_BYTES
        if key not in self._outputs and self._cached_bytes + size_bytes <= KEPT_BYTES_MAX:
            self._outputs[key] = _copy_with_layout(output)
            self._cached_bytes += size_bytes


def _list_addresses(part: nn.Module) -> list[int]:
    return [tensor.data_ptr() for tensor in (*part.parameters(), *part.buffers())]


def _copy_with_layout(output: torch.Tensor) -> torch.Tensor:
    """Copy a tensor with its strides: the next layer may work in place, or round by them."""
    storage = output.untyped_storage().clone()  # type: ignore[no-untyped-call]  # torch
    return output.new_empty(0).set_(storage, output.storage_offset(), output.shape, output.stride())


def _is_cacheable_input(rows: object) -> bool:
    """Whether an input is a batch of float32 that needs no gradient, under the usual arithmetic."""
    if not isinstance(rows, torch.Tensor) or has_torch_function((rows,)):
        return False
    if rows.requires_grad or rows.is_nested or torch.is_autocast_enabled("cpu"):
        return False
    is_dense = rows.layout == torch.strided and rows.dim() > 1 and rows.numel() > 0
    return is_dense and rows.is_cpu and rows.dtype == torch.float32
