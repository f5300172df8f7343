"""Finds out whether `copy.deepcopy` of a module can stand in for a call of its constructor."""

import copy
import io
import pickle
from types import BuiltinMethodType, FunctionType, ModuleType
from typing import Final

import torch
from torch import nn

_CONSTRUCTION_MARKS: Final = frozenset({"_is_buffer", "_is_hf_initialized"})
"""Attributes that torch and transformers give to tensors, and read only during construction."""


def is_copyable(module: nn.Module) -> bool:
    """Whether a deep copy behaves like the module, and shares nothing with it.

    It does not if the module holds a local function such as a `lambda`, or a parameter with a hook.
    """
    try:
        _Inspector().dump(module)
        copy.deepcopy(module)
    except Exception:
        return False
    return True


class _Inspector(pickle.Pickler):
    """Visits all that a module holds, and raises `PicklingError` where a copy would differ."""

    def __init__(self) -> None:
        super().__init__(io.BytesIO())
        self._by_storage: dict[int, torch.Tensor] = {}
        """The first tensor that was seen in each storage, by its address."""

    def persistent_id(self, value: object) -> int | None:
        if isinstance(value, FunctionType):
            # A decorator's wrapper takes the name of the function, but not that of its code.
            if "<locals>" in value.__code__.co_qualname:
                raise pickle.PicklingError("a local function may refer to the original's layers")
        elif isinstance(value, BuiltinMethodType):
            if not isinstance(value.__self__, ModuleType | type | None):
                raise pickle.PicklingError("a built-in method stays bound to the original")
        elif isinstance(value, torch.Tensor):
            self._check_tensor(value)
        elif not isinstance(value, type):
            return None
        return id(value)

    def _check_tensor(self, tensor: torch.Tensor) -> None:
        # torch has no public way to list the hooks of a tensor.
        hooks = ("_backward_hooks", "_post_accumulate_grad_hooks")
        attributes = vars(tensor).keys() - _CONSTRUCTION_MARKS
        if attributes or any(getattr(tensor, name) for name in hooks):
            raise pickle.PicklingError("a copied parameter loses its hooks and attributes")
        if isinstance(tensor, nn.Parameter) and tensor.clone().stride() != tensor.stride():
            raise pickle.PicklingError("a copied slice has another layout, and may round otherwise")
        address = tensor.untyped_storage().data_ptr()
        if address and self._by_storage.setdefault(address, tensor) is not tensor:
            raise pickle.PicklingError("a copied parameter no longer shares its memory")
