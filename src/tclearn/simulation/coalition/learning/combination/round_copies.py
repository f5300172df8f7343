"""Copies the model and the rules' state of a round, for a custom `score` or `measure`."""

import re
from collections.abc import Callable
from functools import partial
from typing import Any, Final

import torch

from tclearn.fl.models.logits import read_logits
from tclearn.fl.models.model import ModelSpec, Weights, unflatten
from tclearn.fl.models.model_files import RULE_NOTES
from tclearn.fl.tasks.regression import Regression
from tclearn.fl.training.by_autograd import dense_net

_STATE_KEY: Final = re.compile(rf"{re.escape(RULE_NOTES)}(?:own\.)?\d+\.(.*)")
"""The name under which a model file has an entry of a rule's state."""


def copy_rule_state(notes: Weights) -> dict[str, torch.Tensor]:
    """Copy the state that the rules have stored in a model file, under the keys that they gave."""
    keys = filter(None, map(_STATE_KEY.fullmatch, sorted(notes)))
    return {key[1]: notes[key[0]].clone() for key in keys}


def copy_module(spec: ModelSpec, weights: torch.Tensor) -> torch.nn.Module:
    """Return a new module in evaluation mode; a regression's outputs have the targets' unit."""
    net = (spec.net or dense_net(spec)).with_dtype(torch.float32)
    module = net.load(unflatten(spec, weights)).eval()
    if isinstance(task := spec.task, Regression):
        # A wrapper would rename the weights, and a hook would miss direct calls of `forward`.
        vars(module)["forward"] = partial(_call_in_target_unit, task, module.forward)
    return module


def _call_in_target_unit(
    task: Regression, forward: Callable[..., Any], /, *inputs: Any, **options: Any
) -> Any:
    outputs = forward(*inputs, **options)
    if isinstance(outputs, torch.Tensor):
        return task.to_target_unit(outputs)
    logits = read_logits(outputs)
    logits.copy_(task.to_target_unit(logits))  # in place, because the container may be immutable
    return outputs
