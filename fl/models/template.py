"""Constructs a module once, and hands out copies: a constructor may read a large checkpoint."""

import copy
import threading
from collections.abc import Callable
from typing import Final
from uuid import UUID, uuid4

import torch
from torch import nn

from .dead_modules import free_dead_modules, watch_module
from .devices import CPU
from .frozen_outputs import FrozenOutputs, find_frozen_parts
from .module_copies import is_copyable
from .plain_calls import LastLoaded

Build = Callable[[int], nn.Module]
"""Constructs a new module from a seed."""


class Template:
    """Holds a module as constructed once per process, and hands out copies and cached outputs."""

    def __init__(self, build: Build, seed: int, key: UUID | None = None, *, reuse: bool) -> None:
        """Construct the module; without `reuse`, nothing is copied and no output is kept."""
        self._build = build
        self.seed = seed
        """The seed of the original, and so of the frozen tensors that it draws at random."""
        self.other_seed = 0 if seed else 1
        """A seed that differs from `seed`, for testing which results depend on the seed."""
        # Each run has a new key: the same code may load another checkpoint in the next.
        self._key = key or uuid4()
        self.original = self.construct()
        """The module as it was constructed; it is never called or changed."""
        self._is_copyable = reuse and is_copyable(self.original)
        """Whether a copy can stand in for a construction; once false, it stays so."""
        self._originals = {CPU: self.original}
        """The original by device. Copies on a GPU are made there, without a transfer."""
        self.for_scoring = self.new_module()
        """The module that is called with the weights of any model; it is never trained."""
        self.idle: dict[torch.dtype, nn.Module] = {}
        """By dtype, a spare module of a built-in net, which the next training reuses."""
        self.outputs = FrozenOutputs()
        self.last_loaded = LastLoaded()
        self.first_weights: dict[int, dict[str, torch.Tensor]] = {}
        """The weights that the constructor gave, by seed."""

    @property
    def frozen_parts(self) -> tuple[str, ...]:
        """The paths of the frozen submodules whose outputs may be worth caching."""
        return tuple(find_frozen_parts(self.original)) if self._is_copyable else ()

    def construct(self) -> nn.Module:
        """Return a module like the original, from its constructor."""
        free_dead_modules()
        return watch_module(self._build(self.seed))

    def new_module(self, device: str = CPU, *, shares_frozen: bool = False) -> nn.Module:
        """Return a module like the original, on a device.

        It shares nothing with the original, except for the frozen parameters if `shares_frozen`.
        """
        if not self._is_copyable:
            module = self.construct()
            return module if device == CPU else module.to(device)
        original = self.original_on(device)
        frozen = (value for value in original.parameters() if not value.requires_grad)
        shared = {id(value): value for value in frozen if shares_frozen}
        free_dead_modules()
        module = watch_module(copy.deepcopy(original, dict(shared)), shared)
        for layer in module.modules():
            if isinstance(layer, nn.RNNBase):
                layer.flatten_parameters()  # cuDNN needs them in one block, which a copy loses
        return module

    def original_on(self, device: str) -> nn.Module:
        """Return the original module on a device, or the one on the CPU if it cannot be copied."""
        if device not in self._originals and self._is_copyable:
            self._originals[device] = copy.deepcopy(self.original).to(device)
        return self._originals.get(device, self.original)

    def stop_copying(self) -> None:
        """Construct every further module, because a copy has behaved differently."""
        self._is_copyable = False
        self.forget_calls()

    def forget_calls(self) -> None:
        """Clear the cached outputs and the last loaded module, for example after a self-test."""
        self.outputs.clear()
        self.last_loaded = LastLoaded()

    def __reduce__(self) -> tuple[Callable[..., "Template"], tuple[Build, int, UUID, bool]]:
        """Make a worker construct the module itself, because a custom one may not pickle."""
        return _unpickle_template, (self._build, self.seed, self._key, self._is_copyable)


class _WorkerCache(threading.local):
    """The template of a worker's last job. Threads share none, because scoring swaps weights."""

    key: UUID | None = None
    template: Template


_WORKER_CACHE: Final = _WorkerCache()


def _unpickle_template(build: Build, seed: int, key: UUID, reuse: bool) -> Template:
    if _WORKER_CACHE.key != key:
        _WORKER_CACHE.template = Template(build, seed, key, reuse=reuse)
        _WORKER_CACHE.key = key
    return _WORKER_CACHE.template
