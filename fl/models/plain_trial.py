"""Tests a custom module against plain PyTorch, to enable only optimisations that change nothing.

The plain path constructs the module, loads weights, and calls `eval()` or `backward()`. The trial
takes real rows, and weights that differ from the first ones. It has four steps:

1. A copy must behave like a construction; otherwise every module is constructed.
2. Gradients without dropout, as for DP-SGD, come from the mode that is most like training.
3. The outputs of a frozen part are kept only if its inputs recur.
4. Swapped weights and kept outputs must give the plain outputs and gradients; otherwise every
   model is loaded into a module of its own.

It follows from the code, the seed and the rows alone, so an auditor takes the same path. A trial
shows faults, not their absence.
"""

import warnings
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

import torch
from torch import nn

from tclearn.errors import Error

from .devices import CPU
from .frozen_outputs import recording_inputs
from .generators import read_generators, seeded
from .net import Net, trainable_parameters
from .plain_calls import GRADIENT_MODES, Tensors

ROW_COUNT: Final = 8
"""The rows that a trial scores. Gradients take more memory, and come from `Net.rows` alone."""

_RELATIVE_TOLERANCE: Final = 1e-3
"""The share of a tensor's largest value by which other kernels may differ."""
_RELATIVE_CHANGE: Final = 0.2
"""The largest test perturbation of a weight, as a share of the mean magnitude in its tensor."""
_CHANGE_MIN: Final = 0.02
"""The least scale of a weight's test perturbation.

Adapters start at zero, and would otherwise hide earlier layers.
"""
_SEED_EFFECT_MAX: Final = 0.1
"""The largest effect of the seed on a pretrained model's outputs, relative to their spread over the
rows. Some adapters start only near the identity; random weights have an effect of about 1."""


def choose_paths(net: Net, rows: torch.Tensor) -> Net:
    """Return the net with the optimisations that pass a self-test on rows float32[n, d].

    Raises:
        Error: The module fails on the plain path, as its guard reports it.
    """
    # The run itself repeats the module's warnings, and a filter must not change the path.
    with seeded(0), torch.enable_grad(), warnings.catch_warnings(action="ignore"):
        chosen = _try_paths(net, rows)
    net.template.forget_calls()
    return chosen


def _try_paths(net: Net, rows: torch.Tensor) -> Net:
    weights = change_weights(net.start(net.template.seed), 0)
    constructed = net.load(weights, into=net.template.construct())
    trained = _train(net, constructed, cached_parts=())
    # Loaded again, because the training has moved the running statistics.
    outputs = evaluate_module(net, net.load(weights, into=constructed), rows)

    plain = replace(net, swaps_weights=False, cached_in_scoring=(), cached_in_training=())
    if not _behaves_as(plain, weights, rows, outputs, trained):
        net.template.stop_copying()

    plain = _choose_gradient_mode(plain, weights)
    try:
        gradients = _differentiate(plain, weights)
    except Error:  # a run without DP-SGD may never ask for them
        gradients = {name: torch.zeros(weight.numel()) for name, weight in weights.items()}
    plain = replace(
        plain,
        detached=_find_detached(plain, weights, trained, gradients),
        ignores_seed=_ignores_seed(plain, rows),
    )

    fast = replace(
        plain,
        swaps_weights=True,
        cached_in_scoring=_find_recurring(plain, weights, training=False),
        cached_in_training=_find_recurring(plain, weights, training=True),
    )
    if not _behaves_as(fast, weights, rows, outputs, trained):
        return plain
    return fast if _gives_expected(lambda: _differentiate(fast, weights), gradients) else plain


def find_fault(net: Net, rows: torch.Tensor) -> str | None:
    """Explain why a net's outputs are not reproducible between hospitals; None if they are."""
    weights = change_weights(net.start(net.template.seed), 0)
    with torch.no_grad():
        together = net.scores(weights, rows)
        if not together.allclose(net.scores(weights, rows), rtol=0, atol=0, equal_nan=True):
            return (
                "gives two results for one input; is dropout left on, as by functional.dropout "
                "without training=self.training, or does forward draw random numbers?"
            )
        alone = torch.cat([net.scores(weights, row) for row in torch.split(rows, 1)])
    if not are_close(alone.nan_to_num(), together.nan_to_num()):
        return (
            "gives a patient another result alone than in a batch; does it normalise or attend "
            "across rows, as batch normalisation with track_running_stats=False does?"
        )
    if net.swaps_weights:
        return None
    again = evaluate_module(net, net.load(weights), rows)
    if not are_close(again.nan_to_num(), together.nan_to_num()):
        return (
            "gives other results each time that it is constructed, with the same seed and "
            "weights; draw the constructor's random numbers with torch"
        )
    return None


def find_untrained(net: Net) -> frozenset[str]:
    """The parameters that affect the outputs but get no gradient, as under `torch.no_grad()`.

    One without an effect on the rows of the trial is left out, because other rows may train it.
    """
    weights = change_weights(net.start(net.template.seed), 0)
    names = set(weights)
    with torch.enable_grad():
        for module in (net.load(weights), net.load_in_mode(weights, net.gradient_mode)):
            with suppress(Error):  # without dropout, it may have no gradient at all
                _train(net, module, cached_parts=())
            names &= {name for name, value in module.named_parameters() if value.grad is None}
    outputs = net.scores(weights, net.rows)

    def has_effect(name: str) -> bool:
        changed = weights | change_weights({name: weights[name]}, 1)
        return not net.scores(changed, net.rows).equal(outputs)

    return frozenset(filter(has_effect, sorted(names)))


def change_weights(weights: Tensors, seed: int) -> dict[str, torch.Tensor]:
    """Move each weight away from zero at random, so that a positive one stays positive."""
    rng = torch.Generator().manual_seed(seed)
    changed = {}
    for name, weight in weights.items():
        size = max(_CHANGE_MIN, _RELATIVE_CHANGE * float(weight.abs().mean()))
        changed[name] = weight + (size * torch.rand(weight.shape, generator=rng)).copysign(weight)
    return changed


def evaluate_module(net: Net, module: nn.Module, rows: torch.Tensor) -> torch.Tensor:
    """Return the outputs of a module of this net after `eval()`, without any shortcut."""
    net.guard(module.eval, "in eval()")
    with torch.no_grad():
        return net.run(module, rows)


def are_close(actual: torch.Tensor, expected: torch.Tensor, size_min: float = 0.0) -> bool:
    """Whether two tensors differ by rounding alone; NaN is close to nothing."""
    return actual.allclose(
        expected, rtol=0, atol=_RELATIVE_TOLERANCE * max(_largest(expected), size_min)
    )


def _largest(tensor: torch.Tensor) -> float:
    return float(tensor.nan_to_num(0, 0, 0).abs().max()) if tensor.numel() else 0.0


def _gives_expected(compute: Callable[[], Tensors], expected: Tensors) -> bool:
    """Whether a code path gives the expected results, without raising."""
    try:
        actual = compute()
    except Error:
        return False
    # A gradient that is zero in theory consists of the rounding errors of larger ones.
    size_min = _RELATIVE_TOLERANCE * max(map(_largest, expected.values()))
    return all(are_close(actual[name], tensor, size_min) for name, tensor in expected.items())


def _behaves_as(
    net: Net, weights: Tensors, rows: torch.Tensor, outputs: torch.Tensor, trained: Tensors
) -> bool:
    """Whether a net gives the outputs, and the gradients in training, of a constructed module."""

    def score() -> Tensors:
        if net.swaps_weights:
            net.scores(net.start(net.template.seed), rows)  # a module may cache what it derives
        return {"outputs": net.scores(weights, rows)}

    def train() -> Tensors:
        return _train(net, net.load(weights), net.cached_in_training)

    return _gives_expected(score, {"outputs": outputs}) and _gives_expected(train, trained)


def _train(net: Net, module: nn.Module, cached_parts: Sequence[str]) -> Tensors:
    """The gradient of each trainable parameter in a step of training."""
    with seeded(0), net.template.outputs.caching_in(module, cached_parts, by_row=True):
        return _take_gradients(net, net.run(module, net.rows), trainable_parameters(module))


def _differentiate(net: Net, weights: Tensors) -> Tensors:
    """The gradient of each weight without dropout, as DP-SGD and directions take it."""
    leaves = {name: weight.flatten().clone().requires_grad_() for name, weight in weights.items()}
    # Callers cut the weights out of a vector, and a sparse gradient cannot pass that.
    shaped = {name: leaf.view_as(weights[name]) for name, leaf in leaves.items()}
    return _take_gradients(net, net.scores(shaped, net.rows), leaves)


def _take_gradients(net: Net, outputs: torch.Tensor, leaves: Tensors) -> Tensors:
    # A random mix, because the plain sum of probabilities would have no gradient.
    mix = torch.randn(outputs.shape, generator=torch.Generator().manual_seed(0))
    return dict(zip(leaves, net.gradients((outputs * mix).sum(), leaves), strict=True))


def _choose_gradient_mode(net: Net, weights: Tensors) -> Net:
    """Return the net with the first gradient mode that is deterministic and matches `eval()`."""
    expected = net.scores(weights, net.rows)
    for mode in GRADIENT_MODES:
        with suppress(Error):
            module = net.template.last_loaded.get(weights, mode, CPU, net.load_in_mode)
            before = read_generators()
            outputs = net.run(module, net.rows)
            if read_generators() == before and are_close(outputs, expected):
                return replace(net, gradient_mode=mode)
    return net


def _find_detached(net: Net, weights: Tensors, trained: Tensors, gradients: Tensors) -> str:
    """The name of a weight that affects the outputs, but has a gradient only in training."""
    lost = [
        name
        for name in weights
        if name in trained and trained[name].any() and not gradients[name].any()
    ]
    if not lost:
        return ""
    others = {**weights, **change_weights({name: weights[name] for name in lost}, 1)}
    has_effect = not are_close(net.scores(others, net.rows), net.scores(weights, net.rows))
    return lost[0] if has_effect else ""


def _find_recurring(net: Net, weights: Tensors, *, training: bool) -> tuple[str, ...]:
    """The frozen parts whose inputs depend neither on the weights nor on random numbers."""
    parts = net.template.frozen_parts
    if not parts:
        return ()

    def record(seed: int) -> dict[str, list[bytes]]:
        module = net.load(change_weights(weights, seed))
        if not training:
            net.guard(module.eval, "in eval()")
        with seeded(seed), recording_inputs(module, parts) as inputs:
            net.run(module, net.rows)
        return inputs

    first = record(1)
    second = record(2)
    return tuple(path for path in parts if first[path] and first[path] == second[path])


def _ignores_seed(net: Net, rows: torch.Tensor) -> bool:
    """Whether constructions from two seeds give about the same outputs."""
    ours = evaluate_module(net, net.template.new_module(), rows)
    others = evaluate_module(net, net.build(net.template.other_seed), rows)
    spread = (ours - ours.mean(0)).norm()
    return bool((ours - others).norm() <= _SEED_EFFECT_MAX * spread)
