"""Caches for resuming the updates that attackers compute on a GPU, which is not reproducible."""

from collections.abc import Callable, Sequence, Set
from typing import Final, TypeAlias

import torch

from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.kept_work import JSON, TENSORS, Form, Inputs, remember
from tclearn.fl.models.devices import CPU
from tclearn.fl.models.model import ModelSpec

from .hiding import Deltas

_Choice: TypeAlias = tuple[Deltas, Set[NodeId] | None]
"""The updates of some colluders, and the authors that their leader is told to show."""


def keep_on_gpu[Result](
    spec: ModelSpec, form: Form[Result], inputs: Inputs, compute: Callable[[], Result]
) -> Result:
    """Compute a result, and cache it for resuming only on a GPU, since a CPU can repeat it."""
    return compute() if spec.device == CPU else remember(form, inputs, compute)


def _write_choice(choice: _Choice) -> Sequence[bytes]:
    deltas, shown = choice
    names = JSON.write([[*deltas], None if shown is None else sorted(shown)])
    return [*names, *(part for delta in deltas.values() for part in UPDATE.write(delta))]


def _read_choice(parts: Sequence[bytes]) -> _Choice:
    nodes, shown = JSON.read(parts)
    deltas = {node: UPDATE.read([part]) for node, part in zip(nodes, parts[1:], strict=True)}
    return deltas, None if shown is None else frozenset(shown)


UPDATE: Final[Form[torch.Tensor]] = Form(
    lambda delta: TENSORS.write([{"delta": delta}]), lambda parts: TENSORS.read(parts)[0]["delta"]
)
CHOICE: Final[Form[_Choice]] = Form(_write_choice, _read_choice)
