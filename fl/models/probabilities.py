"""Recognises a custom module that returns probabilities, where a task expects logits.

The task would apply a second softmax or sigmoid, which confines every risk to a narrow range.
"""

import re
from functools import partial
from typing import Final

import torch
from torch import nn
from torch.autograd.graph import Node

from .net import Net
from .plain_trial import change_weights

_SQUASHING: Final = re.compile(r"(Softmax|Sigmoid|Hardsigmoid)Backward\d*")
_PASSING: Final = re.compile(
    r"(\w*View|Reshape\w*|Squeeze|Unsqueeze|Permute|Transpose|T|Expand|Slice|Select|Alias|Clone"
    r"|ToCopy|Cat|Stack|Mean|Max|Amax|Clamp|Upsample\w*|\w*Pool\w*)Backward\d*"
)
"""The operations of autograd whose results are probabilities if their inputs are."""


def find_probability_layer(net: Net) -> str | None:
    """Describe the layer or call that makes a module's outputs probabilities, if there is one."""
    module = net.load(change_weights(net.start(net.template.seed), 0))
    layers: dict[Node | None, str] = {}

    def note_layer(name: str, layer: nn.Module, _inputs: object, output: object) -> None:
        if isinstance(output, torch.Tensor):
            layers[output.grad_fn] = f"the layer '{name}' ({type(layer).__name__})"

    for name, layer in module.named_modules():
        if isinstance(layer, nn.Softmax | nn.Softmax2d | nn.Sigmoid | nn.Hardsigmoid):
            layer.register_forward_hook(partial(note_layer, name))
    # Some modules return logits in training, and probabilities otherwise.
    net.guard(module.eval, "in eval()")
    with torch.enable_grad():
        outputs = net.run(module, net.rows)

    if (outputs < 0).any() or (outputs > 1).any():
        return None
    node = outputs.grad_fn
    while node is not None and _PASSING.fullmatch(node.name()):
        node = node.next_functions[0][0]
    if node is not None and (operation := _SQUASHING.fullmatch(node.name())):
        return layers.get(node, f"the last call of {operation[1].lower()}")
    if outputs.shape[1] > 1 and outputs.sum(1).allclose(outputs.new_ones(())):
        return "the last step, which makes the outputs sum to 1"
    return None
