"""Learnable watermarks, which show whether a model was trained on certain images.

The pattern is added to images of the second class and subtracted from all others, so that it helps
to tell them apart. A model that was trained on such images has learned some of it: its output
responds more to this pattern than to an unused one.

Source: Sablayrolles, Douze, Schmid and Jegou, "Radioactive data: tracing through training" (ICML
2020); here the pattern is in the pixels themselves.
"""

from collections.abc import Sequence
from typing import Final

import numpy as np
import torch

from tclearn.fl.data.dataset import Labels
from tclearn.fl.errors import DataError
from tclearn.fl.models.model import ModelSpec, Weights, logits

from .images import Images
from .signs import Match, match, signs

STEP: Final = 2
"""Grey levels by which each pixel is moved: 42 dB."""

_PURPOSE: Final = "learnable-mark"


def mark_learnably(images: Images, labels: Labels, key: bytes, destination: str) -> Images:
    """Return images with a pattern that depends on their class.

    Args:
        images: uint8[n, height, width].
        labels: int64[n], 1 for the second class.
        key: The distributor's secret.
        destination: The recipient.

    Raises:
        DataError: The numbers of labels and images differ.
    """
    if images.ndim != 3 or labels.shape != images.shape[:1]:
        raise DataError(f"{len(labels)} labels do not match images {list(images.shape)}")
    pattern = signs(key, _PURPOSE, destination, images[0].size).reshape(images.shape[1:])
    direction = np.where(labels == 1, STEP, -STEP)[:, None, None]
    return np.clip(images + direction * pattern, 0, 255).astype(np.uint8)


def trace_training(
    spec: ModelSpec,
    weights: Weights,
    images: Images,
    key: bytes,
    destinations: Sequence[str],
) -> tuple[Match, ...]:
    """Return how well a model's output follows the pattern of each recipient.

    Args:
        spec: A model with two classes.
        images: Probe images, uint8[n, height, width]: the originals, or others of their kind.
        key: The distributor's secret.
        destinations: The recipients.

    Raises:
        DataError: The images do not fit this model, or it has more classes.
    """
    pixels = images.reshape(len(images), -1).astype(np.float32)
    if spec.class_count != 2 or pixels.shape[1] != spec.input_count:
        raise DataError(
            f"expected a model of 2 classes and {pixels.shape[1]} pixels, found "
            f"{spec.class_count} classes and {spec.input_count} inputs"
        )
    spread = pixels.std(0) + np.float32(1)  # plus one grey level, since margins do not vary
    inputs = torch.tensor((pixels - pixels.mean(0)) / spread, requires_grad=True)
    outputs = logits(weights, inputs)
    (slopes,) = torch.autograd.grad((outputs[:, 1] - outputs[:, 0]).sum(), inputs)
    values = slopes.mean(0).double().numpy()
    # A pattern moves every pixel equally; steeper slopes come from the image content.
    limit = float(np.median(np.abs(values)))
    values = np.clip(values, -limit, limit)
    return tuple(match(name, values, key, _PURPOSE, len(destinations)) for name in destinations)
