"""The decision threshold of a binary classifier, and the offset that corrects its mean risk.

The threshold maximises sensitivity plus specificity on the shared validation set G (Youden,
"Index for rating diagnostic tests", 1950). It is stored as log odds, because the probabilities of a
confident model all round to 0 or 1.
"""

from bisect import bisect_left
from dataclasses import dataclass, replace
from typing import Final

import numpy as np
import torch
from numpy.typing import NDArray

from ..data import Samples
from ..models.model import ModelSpec, Weights
from ..tasks import CLASSIFICATION, MILLION
from .outputs import predict

_OFFSET_PPM_MAX: Final = 50 * MILLION


@dataclass(frozen=True, slots=True)
class CutOff:
    """A decision threshold: patients above it are classified as positive."""

    log_odds: float
    """The output for the second class minus that for the first."""
    risk_offset: float = 0.0
    """The calibration offset that the model's predictions add to `log_odds`."""

    @property
    def probability(self) -> float:
        """The threshold as a predicted probability of the second class."""
        return float(np.exp(-np.logaddexp(0, -self.log_odds - self.risk_offset)))

    def classify(self, spec: ModelSpec, weights: Weights, samples: Samples) -> NDArray[np.bool_]:
        """Return whether a model calls each row positive at this cut-off."""
        return _predict_log_odds(spec, weights, samples) > self.log_odds


def choose_cut_off(
    spec: ModelSpec, weights: Weights, samples: Samples, risk_offset: float = 0.0
) -> CutOff | None:
    """Return a model's best cut-off on some rows; None unless it has two classes."""
    if spec.task is not CLASSIFICATION or spec.class_count != 2:
        return None
    cut_off = youden_cut_off(_predict_log_odds(spec, weights, samples), samples.labels == 1)
    return cut_off and replace(cut_off, risk_offset=risk_offset)


def fit_risk_offset(spec: ModelSpec, weights: Weights, samples: Samples) -> float:
    """Return the shift of the log odds with which the mean risk of some rows equals their rate.

    This is "recalibration in the large". It is in whole millionths, so that processors agree. It is
    0 unless the model has two classes, both occur, and its outputs are finite.
    """
    if spec.task is not CLASSIFICATION or spec.class_count != 2:
        return 0.0
    log_odds, rate = _predict_log_odds(spec, weights, samples), float(samples.labels.mean())
    if not (0 < rate < 1 and np.isfinite(log_odds).all()):
        return 0.0

    def mean_risk(offset_ppm: int) -> float:
        return float(np.exp(-np.logaddexp(0, -log_odds - offset_ppm / MILLION)).mean())

    position = bisect_left(range(-_OFFSET_PPM_MAX, _OFFSET_PPM_MAX), rate, key=mean_risk)
    return (position - _OFFSET_PPM_MAX) / MILLION


def add_risk_offset(outputs: torch.Tensor, offset: float) -> torch.Tensor:
    """Add an offset to the second of two logits, [n, 2]; with 0, any outputs stay as they are."""
    return outputs + outputs.new_tensor([0, offset]) if offset else outputs


def _predict_log_odds(spec: ModelSpec, weights: Weights, samples: Samples) -> NDArray[np.float64]:
    outputs = torch.cat([batch for batch, _ in predict(spec, weights, samples)]).double()
    return (outputs[:, 1] - outputs[:, 0]).numpy()


def youden_cut_off(log_odds: NDArray[np.float64], is_positive: NDArray[np.bool_]) -> CutOff | None:
    """Return the best cut-off halfway between two rows; ties go to the one nearest 0.5.

    It is None if a class is absent, or if the log odds are all equal or not all finite.
    """
    values = np.unique(log_odds)
    positives = np.sort(log_odds[is_positive])
    negatives = np.sort(log_odds[~is_positive])
    if len(values) < 2 or not np.isfinite(values).all() or not (len(positives) and len(negatives)):
        return None
    cuts = (values[:-1] + values[1:]) / 2
    missed = np.searchsorted(positives, cuts, side="right")
    cleared = np.searchsorted(negatives, cuts, side="right")
    # Youden's index times both class sizes: whole numbers, so that ties are exact.
    index = cleared * len(positives) - missed * len(negatives)
    best = cuts[index == index.max()]
    return CutOff(float(best[np.abs(best).argmin()]))
