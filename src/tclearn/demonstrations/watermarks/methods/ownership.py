"""An owner's watermark, embedded in the weights of a layer during training.

Source: Uchida, Nagai, Sakazawa and Satoh, "Embedding watermarks into deep neural networks" (ICMR
2017): the loss is E = E_0 + lambda E_R, where E_R is the cross-entropy between the mark's bits and
the signs of secret projections of the weights. Reading a mark needs the key and no original.
"""

import math
import sys
from dataclasses import dataclass, replace
from typing import Final

import numpy as np
import torch
from scipy.optimize import linear_sum_assignment
from scipy.special import bdtr
from torch.nn.functional import binary_cross_entropy_with_logits, cross_entropy, normalize

from tclearn.fl.data import Samples
from tclearn.fl.errors import SpecError
from tclearn.fl.models.model import ModelSpec, Weights, as_tensors, logits
from tclearn.fl.training.kernel import row_orders
from tclearn.fl.training.spec import TrainingSpec

from .signs import fair_signs

BIT_COUNT: Final = 256
"""Bits of a mark."""
BIT_COUNT_MIN: Final = 32
"""The minimum length of a watermark. With fewer bits, a random match is too likely."""
LAMBDA: Final = 0.1
"""Weight of the mark in the loss. Uchida et al. take 0.01; layers here have fewer weights."""
MARKING: Final = TrainingSpec(epochs=60, batch_size=16, learning_rate=0.05)
"""Training that suffices to embed a watermark in a trained model."""


@dataclass(frozen=True, slots=True)
class OwnerMark:
    """The watermark extracted from a model."""

    bit_count: int
    """Bits of the mark."""
    errors: int
    """Bits that differ from those of the key."""
    p_value: float
    """The probability that an unused key matches equally well."""


def embed(
    spec: ModelSpec,
    weights: Weights,
    samples: Samples,
    training: TrainingSpec,
    key: bytes,
    bit_count: int = BIT_COUNT,
) -> Weights:
    """Train a model further, so that it learns a key's watermark in addition to its task.

    Args:
        training: Epochs, batches and steps; momentum is not used.
        key: The owner's secret: it determines the bits, the projections and the order of the rows.

    Raises:
        DataError: The samples do not fit this model.
        SpecError: The layer is too small for this many bits.
    """
    layer = marked_layer(weights, bit_count)
    projections, bits = _secret(key, weights[layer].numel(), bit_count)
    target_bits = (bits + 1) / 2
    features, labels = as_tensors(spec, samples)
    trainable = {name: value.clone().requires_grad_() for name, value in weights.items()}
    order_key = np.frombuffer(key[:8], dtype=np.uint64)
    size = np.array([len(labels)], dtype=np.int64)
    for epoch in range(training.epochs):
        order = row_orders(order_key, size, epoch, len(labels))[0]
        for rows in torch.split(order, training.batch_size):
            task = cross_entropy(logits(trainable, features[rows]), labels[rows])
            read = projections @ trainable[layer].flatten()
            mark = binary_cross_entropy_with_logits(read, target_bits, reduction="sum")
            gradients = torch.autograd.grad(task + LAMBDA * mark, list(trainable.values()))
            with torch.no_grad():
                for value, gradient in zip(trainable.values(), gradients, strict=True):
                    value.sub_(gradient, alpha=training.learning_rate)
    return {name: value.detach() for name, value in trainable.items()}


def extract(weights: Weights, key: bytes, bit_count: int = BIT_COUNT) -> OwnerMark:
    """Read the mark of a key from a model.

    Raises:
        SpecError: The layer is too small for this many bits.
    """
    layer = weights[marked_layer(weights, bit_count)]
    projections, bits = _secret(key, layer.numel(), bit_count)
    errors = int((torch.sign(projections @ layer.flatten()) != bits).sum())
    return OwnerMark(bit_count, errors, float(bdtr(errors, bit_count, 0.5)))


def extract_in_any_order(weights: Weights, key: bytes, bit_count: int = BIT_COUNT) -> OwnerMark:
    """Read a watermark from a model whose hidden units may be permuted and rescaled.

    The units of the marked layer are normalised, and put in the order that fits the key best. The
    p-value counts every order, so this finds only long marks in few units. Those are the marks that
    change the units too much for them to be recognised by the unmarked model.

    Raises:
        SpecError: The layer is too small for this many bits.
    """
    layer = marked_layer(weights, bit_count)
    units = normalize(weights[layer].reshape(len(weights[layer]), -1)).nan_to_num(0)
    projections, bits = _secret(key, units.numel(), bit_count)
    fit = (bits @ projections).view_as(units) @ units.t()
    _, order = linear_sum_assignment(fit.numpy(), maximize=True)
    mark = extract({layer: units[order.tolist()]}, key, bit_count)
    log_p = math.log(max(mark.p_value, sys.float_info.min)) + math.lgamma(len(units) + 1)
    return replace(mark, p_value=math.exp(min(log_p, 0)))


def marked_layer(weights: Weights, bit_count: int) -> str:
    """Return the name of the layer that carries a mark: the one with the most weights.

    Raises:
        SpecError: The layer is too small for the bits, or they are too few to be significant.
    """
    layer = max(sorted(weights), key=lambda name: weights[name].numel())
    size = weights[layer].numel()
    if not BIT_COUNT_MIN <= bit_count <= size:
        raise SpecError(
            f"the largest layer has {size} weights and carries {BIT_COUNT_MIN} to {size} bits, "
            f"not {bit_count}; use fewer bits or a larger model"
        )
    return layer


def _secret(key: bytes, size: int, bit_count: int) -> tuple[torch.Tensor, torch.Tensor]:
    """The projections float32[bits, weights] and the bits float32[bits], all -1 or 1."""
    projections = fair_signs(key, "owner-projections", count=bit_count * size)
    bits = fair_signs(key, "owner-bits", count=bit_count)
    return torch.from_numpy(projections).float().view(bit_count, size), torch.from_numpy(
        bits
    ).float()
