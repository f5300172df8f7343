"""Builds a `Net` from a module's constructor, and refuses modules unfit for federated training."""

import re
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from typing import Any, Final

import torch
from torch import nn

from tclearn.errors import Error, raise_if_out_of_memory

from ..errors import FLOAT32_ADVICE, SpecError
from .batch_norm import (
    read_statistics,
    tracking_layers,
)
from .generators import seed_torch
from .net import (
    Guard,
    Net,
    changing_buffer,
    describe_input,
    find_difference,
    fixed_tensors,
    trainable_parameters,
)
from .plain_calls import (
    list_tensors,
)
from .template import Template

_ASKS_FOR_INTEGERS: Final = re.compile(r"\b(long|longtensor|int64|integers?)\b", re.IGNORECASE)
"""Matches the errors of embeddings, indices and one-hot codes that were given floats."""


def build_net(
    name: str,
    make: Callable[[], object],
    input_shape: tuple[int, ...],
    output_shape: tuple[int, ...],
    guard: Guard | None = None,
    *,
    reuse: bool = True,
    seed: int = 0,
    rows: torch.Tensor | None = None,
    is_built_in: bool = False,
) -> Net:
    """Build a module, and test a forward and a backward pass.

    Args:
        reuse: Whether trainings may get copies of it, and kept outputs of its frozen parts.
        seed: That of the construction which gives the frozen tensors.
        rows: Real features, float32[n, d], for a net that `follows_pytorch`. Built-in nets and
            those of earlier releases are tried on zeros.

    Raises:
        SpecError: The result is not a module, or does not fit the data.
    """
    guard = guard or partial(_guard, name)
    samples = torch.zeros(2, *input_shape) if rows is None else rows[[0, -1]].view(2, *input_shape)
    build_for = partial(
        _build_net,
        name,
        make,
        output_shape,
        guard,
        reuse=reuse,
        seed=seed,
        follows_pytorch=rows is not None,
        is_built_in=is_built_in,
    )
    try:
        return build_for(samples)
    except Error as error:
        are_whole = rows is not None and rows.equal(rows.round())
        if not (are_whole and _ASKS_FOR_INTEGERS.search(str(error.__cause__))):
            raise
    return build_for(samples.long())


def _build_net(
    name: str,
    make: Callable[[], object],
    output_shape: tuple[int, ...],
    guard: Guard,
    samples: torch.Tensor,
    *,
    reuse: bool,
    seed: int,
    follows_pytorch: bool,
    is_built_in: bool,
) -> Net:
    build = partial(_build, name, make, samples, guard)
    # A constructor that ends with eval() may have merged adapters, which other weights cannot undo.
    template = Template(partial(build, for_training=follows_pytorch), seed, reuse=reuse)
    module = template.for_scoring
    guard(module.eval, "in eval()")
    for prefix, layer in tracking_layers(module):
        if getattr(layer, "momentum", 0) is None:
            why = "has momentum=None, which counts batches, and no update carries the count"
            raise SpecError(f"{name}: '{prefix.rstrip('.')}' {why}; give a number, such as 0.1")
    statistics = read_statistics(module)
    parameters = trainable_parameters(module)
    if not parameters:
        raise SpecError(f"{name} has no trainable parameters")
    for weight_name, value in parameters.items():
        if value.dtype != torch.float32:
            advice = f"; {FLOAT32_ADVICE}" if value.is_floating_point() else ""
            raise SpecError(
                f"{name}: expected '{weight_name}' to be float32, found {value.dtype}{advice}"
            )
    weights = parameters | statistics
    net = Net(
        name=name,
        input_shape=tuple(samples.shape[1:]),
        output_shape=output_shape,
        shapes=tuple(
            sorted((weight_name, tuple(value.shape)) for weight_name, value in weights.items())
        ),
        statistics=frozenset(statistics),
        build=build,
        template=template,
        guard=guard,
        rows=samples,
        follows_pytorch=follows_pytorch,
        is_built_in=is_built_in,
        cached_in_scoring=template.frozen_parts,
        cached_in_training=template.frozen_parts,
    )
    _check_frozen_reproducible(net)
    with torch.random.fork_rng(devices=[]), torch.enable_grad():
        return _try_training(net, net.load(weights))


def _build(
    name: str,
    make: Callable[[], object],
    samples: torch.Tensor,
    guard: Guard,
    seed: int,
    *,
    for_training: bool = False,
) -> nn.Module:
    """Build a module; lazy layers get their sizes from a first call."""
    with ExitStack() as undo:
        gpu_count = len(torch.cuda.default_generators)
        seed_torch(seed, undo)
        module = guard(make, "during construction")
        if len(torch.cuda.default_generators) > gpu_count:
            # The constructor has started CUDA, and may have drawn from it without a seed.
            seed_torch(seed, undo)
            module = guard(make, "during construction")
        if not isinstance(module, nn.Module):
            raise SpecError(f"{name}: expected a torch.nn.Module, found {type(module).__name__}")
        tensors = guard(partial(list_tensors, module), "during construction")
        if not all(tensor.is_cpu or tensor.is_meta for tensor in tensors.values()):
            guard(module.cpu, "during construction")  # `training.device` decides where it runs
        if any(map(nn.parameter.is_lazy, tensors.values())):
            guard(lambda: module.eval()(samples.clone()), describe_input(samples))
        if for_training:
            guard(module.train, "in train()")
    return module


def _check_frozen_reproducible(net: Net) -> None:
    """Check that every process will construct the same frozen parameters and buffers."""
    fixed = fixed_tensors(net.template.original)
    if not fixed:
        return
    # Pretrained layers are the same for any seed, so one construction serves two purposes.
    other = net.build(net.template.other_seed)
    net.template.first_weights[net.template.other_seed] = net.read(other)
    if not find_difference(fixed, fixed_tensors(other)):
        return
    if name := find_difference(fixed, fixed_tensors(net.template.construct())):
        raise SpecError(f"{net.name}: the frozen '{name}' differs each time; draw it with torch")


def _try_training(net: Net, module: nn.Module) -> Net:
    """Test a training step on two rows, and record whether the module also accepts a single row."""
    before = {name: tensor.clone() for name, tensor in fixed_tensors(module).items()}
    net.gradients(net.run(module, net.rows).sum(), trainable_parameters(module))
    if changed := find_difference(before, fixed_tensors(module)):
        raise changing_buffer(net.name, changed)
    try:
        net.run(module, net.rows[:1])
    except Error:
        return replace(net, takes_one_row=False)
    return net


def _guard(name: str, call: Callable[[], Any], context: str) -> Any:
    try:
        return call()
    except Exception as error:
        raise_if_out_of_memory(error)
        reason = str(error).partition("\n")[0] or type(error).__name__
        raise SpecError(f"{name}: {reason}, {context}") from error
