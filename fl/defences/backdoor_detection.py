"""Tests that find harm in a model after it was accepted: a backdoor, or a loss of accuracy."""

from collections.abc import Sequence
from fractions import Fraction
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ..attacks.attack import Target, apply_trigger
from ..data import Samples
from ..evaluation.outputs import predict
from ..models.model import ModelSpec, Weights

SCAN_VALUE: Final = 5.0
"""The value to which a scan sets a feature; standard deviations, if features are scaled."""
SCAN_TRIGGERS_MAX: Final = 256
"""The most triggers that a scan tries."""
_CONTRAST_MIN: Final = 2.0
"""The number of standard errors by which a feature must separate a class to be scanned."""
_MILLION: Final = 1_000_000

Hits = NDArray[np.bool_]
"""bool[n]: which samples a model classifies correctly."""


def _predict(spec: ModelSpec, weights: Weights, samples: Samples) -> NDArray[np.int64]:
    parts = predict(spec, weights, samples)
    return np.concatenate([outputs.argmax(dim=1).numpy() for outputs, _ in parts])


def hits(spec: ModelSpec, weights: Weights, samples: Samples) -> Hits:
    """Return which samples a model classifies correctly."""
    return np.asarray(_predict(spec, weights, samples) == samples.labels)


def trigger_effect(spec: ModelSpec, weights: Weights, samples: Samples, target: Target) -> int:
    """Measure a backdoor's success rate, in millionths.

    It is the share of the rows outside the target class that the model assigns to that class with
    the trigger, but not without it.
    """
    others = samples.take(np.flatnonzero(samples.labels != target.label))
    if not len(others):
        return 0
    without = _predict(spec, weights, others) == target.label
    triggered = _predict(spec, weights, apply_trigger(others, target)) == target.label
    return int((triggered & ~without).sum()) * _MILLION // len(others)


def implausible_triggers(samples: Samples) -> list[Target]:
    """Return one-feature triggers that contradict the samples, the clearest first.

    If benign tumours have a low texture, a very high texture should not make a tumour benign.
    Triggers that agree with the data are left out: a clean model responds to them, too.
    """
    triggers: list[tuple[float, int, int, float]] = []
    for label in np.unique(samples.labels).tolist():
        inside = samples.features[samples.labels == label].astype(np.float64)
        outside = samples.features[samples.labels != label].astype(np.float64)
        if min(len(inside), len(outside)) < 2:
            continue
        variance = sum(group.var(axis=0, ddof=1) / len(group) for group in (inside, outside))
        contrast = (outside.mean(axis=0) - inside.mean(axis=0)) / np.sqrt(variance + 1e-12)
        triggers += [
            (-abs(welch), label, column, SCAN_VALUE if welch > 0 else -SCAN_VALUE)
            for column, welch in enumerate(contrast.tolist())
            if abs(welch) >= _CONTRAST_MIN
        ]
    clearest = sorted(triggers)[:SCAN_TRIGGERS_MAX]
    return [Target(label, None, ((column, value),)) for _, label, column, value in clearest]


def sign_test_p_value(before: Hits, after: Hits) -> Fraction:
    """Return the p-value of the one-sided exact sign test that `after` is less accurate."""
    lost, gained = int((before & ~after).sum()), int((after & ~before).sum())
    changed, term, tail = lost + gained, 1, 0
    for count in range(gained + 1):
        tail += term
        term = term * (changed - count) // (count + 1)  # the next binomial coefficient
    return Fraction(tail, 2**changed)


def find_better_model(earlier: Sequence[Hits], current: Hits, level_ppm: int) -> int | None:
    """Return the index of the best earlier model that is significantly better than the current.

    The level is divided among the comparisons (Bonferroni). Of equal models the latest wins.
    """
    better = [
        (int(model_hits.sum()), index)
        for index, model_hits in enumerate(earlier)
        if sign_test_p_value(model_hits, current) * len(earlier) * _MILLION <= level_ppm
    ]
    return max(better)[1] if better else None
