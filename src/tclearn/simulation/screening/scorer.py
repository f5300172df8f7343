"""Models in a form that can be computed under encryption: sums and products alone.

A logistic model is one weighted sum. In a network with one hidden layer each ReLU is replaced by
the parabola that fits it best on volunteers' plaintext records, scaled by its output weight. What
is left is a sum of squares minus a sum of squares, two products in a row.

A score is the difference of the two classes' outputs, which is the log odds of the second class.
"""

from dataclasses import dataclass
from typing import Final

import numpy as np
from numpy.typing import NDArray

from tclearn.fl.data.dataset import Features
from tclearn.fl.errors import SpecError
from tclearn.fl.models.model import ModelSpec, Weights

LIMIT: Final = 10.0
"""Features are clipped to this many standard deviations, so that no result overflows."""
CURVE_MIN: Final = 0.02
"""The least curvature of a fitted parabola; a unit that is always active is nearly linear."""

Floats = NDArray[np.float64]


@dataclass(frozen=True, slots=True, eq=False)
class Scorer:
    """A model as a polynomial that CKKS can evaluate: a weighted sum, or sums of squares."""

    plus: Floats
    """float64[h, d + 1], the last column for a feature that is always 1: a weighted sum if
    there is no `minus`, else sums whose squares are added."""
    minus: Floats | None = None
    """float64[h, d + 1]: sums whose squares are subtracted; None for a weighted sum."""


def build_scorer(
    spec: ModelSpec, weights: Weights, volunteers: Features, threshold: float = 0.0
) -> Scorer:
    """Return a model in the form that is computed under encryption.

    Args:
        spec: The model.
        weights: Its parameters.
        volunteers: The plaintext records that it may be fitted on, float32[n, d].
        threshold: The score that divides the classes; a network is fitted best around it.

    Raises:
        SpecError: The model has more than two classes or more than one hidden layer.
    """
    if spec.class_count != 2:
        raise SpecError(f"screening needs 2 classes, and the model has {spec.class_count}")
    if len(spec.hidden) > 1:
        raise SpecError(
            f"a model with {len(spec.hidden)} hidden layers needs {2 * len(spec.hidden)} levels "
            "of encrypted multiplication, and screening supports 2; use one hidden layer"
        )
    layers = [
        np.column_stack([weights[f"layers.{n:02}.weight"], weights[f"layers.{n:02}.bias"]])
        for n in range(len(spec.hidden) + 1)
    ]
    last = (layers[-1][1] - layers[-1][0]).astype(np.float64)
    if not spec.hidden:
        return Scorer(last[None])
    return _squares(layers[0].astype(np.float64), last, clip_and_add_bias(volunteers), threshold)


def scores(scorer: Scorer, features: Features) -> Floats:
    """Return the scores of a screening, computed in plaintext: float64[n]."""
    inputs = clip_and_add_bias(features)
    if scorer.minus is None:
        linear: Floats = inputs @ scorer.plus[0]
        return linear
    plus, minus = (np.square(inputs @ rows.T).sum(1) for rows in (scorer.plus, scorer.minus))
    difference: Floats = plus - minus
    return difference


def clip_and_add_bias(features: Features) -> Floats:
    """Prepare features for screening: clip them to `LIMIT`, and append a column of ones."""
    cut = np.clip(features.astype(np.float64), -LIMIT, LIMIT)
    return np.column_stack([cut, np.ones(len(cut))])


def _squares(hidden: Floats, last: Floats, volunteers: Floats, threshold: float) -> Scorer:
    """Replace each ReLU by a parabola: a h^2 + b h + c = a (h + b / 2a)^2 + c - b^2 / 4a."""
    constant = last[-1]
    outputs = np.maximum(volunteers @ hidden.T, 0) @ last[:-1] + constant
    # Near the threshold, a small error changes a patient's class.
    weights = 1 / (1 + np.abs(outputs - threshold))
    rows = []
    for row, weight in zip(hidden, last[:-1], strict=True):
        curve, slope, offset = _fit_parabola(volunteers @ row, weights)
        constant += weight * (offset - slope**2 / (4 * curve))
        moved = row.copy()
        moved[-1] += slope / (2 * curve)
        rows.append(np.sign(weight) * abs(weight) ** 0.5 * curve**0.5 * moved)
    signs = np.sign(last[:-1])
    unit = np.zeros(hidden.shape[1])
    unit[-1] = abs(constant) ** 0.5
    rows, signs = [*rows, unit], np.append(signs, np.sign(constant))
    return Scorer(np.array(rows)[signs > 0], np.array(rows)[signs <= 0])


def _fit_parabola(inputs: Floats, weights: Floats) -> tuple[float, float, float]:
    """The a, b and c of the parabola nearest to a ReLU at weighted inputs, float64[n]."""
    spread = float(inputs.std()) or 1.0
    relu = np.maximum(inputs, 0)
    curve = max(float(np.polyfit(inputs, relu, 2, w=weights)[0]), CURVE_MIN / spread)
    slope, offset = np.polyfit(inputs, relu - curve * inputs**2, 1, w=weights)
    return curve, float(slope), float(offset)
