"""Constructs a module once, and hands out copies: a constructor may read a large checkpoint."""

import copy
import threading
from collections.abc import Callable
from typing import Final
from uuid import UUID, uuid4

import torch
from torch import nn

from .frozen_outputs import FrozenOutputs, find_frozen_parts
from .module_copies import is_copyable

FROZEN_SEED: Final = 0
"""Seeds the frozen parameters that a module draws at random."""

Build = Callable[[int], nn.Module]
"""Constructs a new module from a seed."""


class Template:
    """What a process keeps of one model of one run."""

    def __init__(self, build: Build, key: UUID | None = None, *, reuse: bool) -> None:
        """Construct the module; without `reuse`, nothing is copied and no output is kept."""
        self._build = build
        # A key of its own for each run: the same code may load another checkpoint in the next.
        self._key = key or uuid4()
        self.original = build(FROZEN_SEED)
        """The module as it was constructed; it is never called or changed."""
        self._is_copyable = reuse and is_copyable(self.original)
        self.for_scoring = self.new_module()
        """The module that is called with the weights of any model; it is never trained."""
        self.outputs = FrozenOutputs(find_frozen_parts(self.original) if self._is_copyable else ())
        self.first_weights: dict[int, dict[str, torch.Tensor]] = {}
        """The weights that the constructor gave, by seed."""

    def new_module(self) -> nn.Module:
        """Return a module like the original, which shares nothing with it."""
        return copy.deepcopy(self.original) if self._is_copyable else self._build(FROZEN_SEED)

    def __reduce__(self) -> tuple[Callable[..., "Template"], tuple[Build, UUID, bool]]:
        """A worker process constructs the module itself: that of a user may hold anything."""
        return _receive, (self._build, self._key, self._is_copyable)


class _Received(threading.local):
    """The template of a worker's last job. Threads share none, because scoring swaps weights."""

    key: UUID | None = None
    template: Template


_RECEIVED: Final = _Received()


def _receive(build: Build, key: UUID, reuse: bool) -> Template:
    if _RECEIVED.key != key:
        _RECEIVED.template = Template(build, key, reuse=reuse)
        _RECEIVED.key = key
    return _RECEIVED.template
