"""Synthetic inputs for testing an exported model, which must work without its training data."""

import torch

from ..data.model_inputs import ModelInputs
from .plain_trial import ROW_COUNT


def make_up_features(inputs: ModelInputs) -> torch.Tensor:
    """Return synthetic features like those that this preprocessing gives, float32[n, d]."""
    if inputs.description["clip"] is not None or "normalise" in inputs.description:
        return draw_features(inputs.feature_count)
    # Unscaled features may be ids. Ones fit every vocabulary, and zeros pad them to one length.
    *_, length = inputs.description["image_shape"] or [inputs.feature_count]
    positions = torch.arange(inputs.feature_count) % length
    return torch.lt(positions, torch.linspace(length, 1, ROW_COUNT)[:, None]).float()


def draw_features(count: int) -> torch.Tensor:
    """Return standardised features, float32[n, count], which are the same in each call."""
    return torch.randn(ROW_COUNT, count, generator=torch.Generator().manual_seed(0))


def as_measured(inputs: ModelInputs, features: torch.Tensor) -> torch.Tensor:
    """Invert the preprocessing: return raw values that give about these features, [n, columns].

    The result is float32.
    """
    description = inputs.description
    divisor: float = description["divide_by"]
    if "normalise" in description:
        return features * divisor
    measured = torch.zeros(len(features), len(inputs.columns))
    for feature, scaled in zip(description["features"], features.numpy().T, strict=True):
        values = scaled * feature.get("deviation", 1.0) + feature.get("mean", 0.0)
        column = measured.numpy()[:, feature["column"]]
        if "equals" in feature or "is_missing" in feature:
            column[values > 0.5] = feature.get("equals", torch.nan)
        else:
            column[:] = values * divisor
    return measured
