"""Exports a model as the `state_dict` of its module, which a user can load without tclearn."""

from typing import Final

import torch

from tclearn.errors import Error

from .net import Net
from .plain_calls import Tensors
from .plain_trial import are_close, evaluate_module

STATE_BYTES_MAX: Final = 2**30 - 2**21
"""The size limit of the tensors. A larger file could not be checked against its model card."""


def read_state(net: Net, weights: Tensors, rows: torch.Tensor) -> tuple[Tensors, str | None]:
    """Return a model's `state_dict`, and a warning if loading it into a new module needs care.

    A module from another seed loads the state, and is tried on the rows, float32[n, d].

    Raises:
        Error: The module fails, as its guard reports it.
    """
    fresh = net.build(net.template.other_seed)
    module = net.load(weights)
    # A constructor that ends with eval() may expect its adapters to be merged.
    for layer, as_constructed in zip(module.modules(), fresh.modules(), strict=False):
        if layer.training != as_constructed.training:
            net.guard(layer.eval if layer.training else layer.train, "in train()")
    whole = net.guard(module.state_dict, "in state_dict()")
    state = {name: value for name, value in whole.items() if _is_storable(value)}
    if sum(tensor.nbytes for tensor in state.values()) > STATE_BYTES_MAX:
        known = net.guard(fresh.state_dict, "in state_dict()")
        state = {name: tensor for name, tensor in state.items() if not tensor.equal(known[name])}
    if not net.follows_pytorch:
        # Programs read the exports of such runs by the ledger's names, such as `running_log_var`.
        state = {**weights, **state}
    state = {name: tensor.detach().clone() for name, tensor in state.items()}  # some may be tied
    try:
        net.guard(lambda: fresh.load_state_dict(state, strict=False), "in load_state_dict()")
        outputs = evaluate_module(net, fresh, rows)
    except Error as error:
        return state, f"a new module cannot load this file: {error}"
    expected = net.scores(weights, rows)
    if expected.isnan().any():
        return state, "this file was not tested, because the model gives NaN for the test inputs"
    if not are_close(outputs, expected):
        return state, _explain_difference(net, weights, rows)
    advice = "load this file with strict=False"
    if left_out := whole.keys() - state.keys():
        return state, f"the constructor gives {_name_some(left_out)}; {advice}"
    if added := state.keys() - whole.keys():
        return state, f"as in earlier releases, it also holds {_name_some(added)}; {advice}"
    return state, None


def _name_some(names: set[str]) -> str:
    return f"'{min(names)}' and others" if len(names) > 1 else f"'{min(names)}'"


def _is_storable(value: object) -> bool:
    if not isinstance(value, torch.Tensor):
        return False
    return value.layout == torch.strided and not (value.is_quantized or value.is_complex())


def _explain_difference(net: Net, weights: Tensors, rows: torch.Tensor) -> str:
    with_own_seed = evaluate_module(net, net.load(weights), rows)
    if not are_close(with_own_seed, net.scores(weights, rows)):
        return "after eval(), the outputs differ from those that were validated; rerun the scenario"
    return (
        "the module has frozen values outside its state_dict, so a new one gives other outputs; "
        f"if they are random, call torch.manual_seed({net.template.seed}) before you construct it"
    )
