"""Scores that count correctly ordered pairs, exactly; a tie of predictions counts half."""

from fractions import Fraction

import numpy as np
from numpy.typing import NDArray

from .base import MILLION


def mean_auroc(predictions: NDArray[np.float64], positive: NDArray[np.bool_]) -> int | None:
    """Return the mean area under the ROC curve of the columns [n, k] that have both outcomes."""
    columns = np.flatnonzero(positive.any(axis=0) & ~positive.all(axis=0))
    if not len(columns):
        return None
    if not np.isfinite(predictions).all():
        return 0
    areas = [_auroc(predictions[:, column], positive[:, column]) for column in columns]
    return int(sum(areas) * MILLION / len(areas))


def _auroc(predictions: NDArray[np.float64], positive: NDArray[np.bool_]) -> Fraction:
    negatives, positives = np.sort(predictions[~positive]), predictions[positive]
    halves = sum(int(negatives.searchsorted(positives, side).sum()) for side in ("left", "right"))
    return Fraction(halves, 2 * len(negatives) * len(positives))


def concordance(
    risks: NDArray[np.float64], times: NDArray[np.float64], events: NDArray[np.bool_]
) -> tuple[int, int]:
    """Return twice the number of concordant pairs, and the number of comparable pairs.

    An event is comparable with every later time, and with a censoring at the same time (Harrell
    et al., "Evaluating the yield of medical tests", 1982). Pairs are counted by the highest bit
    in which their positions in time differ, in O(n log² n).
    """
    positions = 2 * np.unique(times, return_inverse=True)[1] + ~events
    ranks, count = np.unique(risks, return_inverse=True)[1], len(risks)
    halves = pairs = 0
    for bit in range(int(positions.max(initial=0)).bit_length()):
        is_later, starts = (positions >> bit & 1).astype(bool), (positions >> bit + 1) * count
        later, earlier = np.sort((starts + ranks)[is_later]), events & ~is_later
        start, own = starts[earlier], (starts + ranks)[earlier]
        before = int(later.searchsorted(start).sum())
        pairs += int(later.searchsorted(start + count).sum()) - before
        halves += int((later.searchsorted(own) + later.searchsorted(own, "right")).sum())
        halves -= 2 * before
    return halves, pairs
