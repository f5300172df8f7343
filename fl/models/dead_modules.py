"""Frees discarded torch modules that are in reference cycles, as from a hook or `weight_norm`.

Only Python's cycle collector can free those, and it waits for a number of objects, whatever their
size. A collection takes as long as a small training, so other modules must not cause one.
"""

import gc
import weakref
from collections.abc import Container
from typing import Final

import torch
from torch import nn

from .plain_calls import list_tensors

_LINGERING_BYTES_MAX: Final = 2**25
_MODULE_BYTES_MIN: Final = 2**20
"""The least size assumed for a module, since it may also hold gradients and activations."""

_WATCHED: Final[list[list[weakref.ref[torch.Tensor]]]] = []
"""The tensors of each module that was made since the last collection, and is still in memory."""


def watch_module(module: nn.Module, shared: Container[int] = ()) -> nn.Module:
    """Register a new module for `free_dead_modules`, and return it.

    `shared` has the ids of the tensors that the module does not own.
    """
    tensors = list_tensors(module).values()
    _WATCHED.append([weakref.ref(tensor) for tensor in tensors if id(tensor) not in shared])
    return module


def free_dead_modules() -> None:
    """Collect garbage if the watched modules that are still in memory have become large."""
    lingering = [(tensors, size) for tensors in _WATCHED if (size := _count_bytes(tensors))]
    _WATCHED[:] = [tensors for tensors, _ in lingering]
    if sum(max(size, _MODULE_BYTES_MIN) for _, size in lingering) > _LINGERING_BYTES_MAX:
        _WATCHED.clear()  # those that survive are in use
        gc.collect()


def _count_bytes(references: list[weakref.ref[torch.Tensor]]) -> int:
    tensors = (reference() for reference in references)
    return sum(tensor.numel() * tensor.itemsize for tensor in tensors if tensor is not None)
