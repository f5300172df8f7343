"""Scores that count correctly ordered pairs, exactly; a tie of predictions counts half."""

from fractions import Fraction

import numpy as np
from numpy.typing import NDArray

from .base import MILLION, Counts


def mean_auroc(predictions: NDArray[np.float64], positive: NDArray[np.bool_]) -> int | None:
    """Return the mean area under the ROC curve of the columns [n, k] that have both outcomes."""
    columns = np.flatnonzero(positive.any(axis=0) & ~positive.all(axis=0))
    if not len(columns):
        return None
    if not np.isfinite(predictions).all():
        return 0
    areas = [auroc(predictions[:, column], positive[:, column]) for column in columns]
    return int(sum(areas) * MILLION / len(areas))


def auroc(predictions: NDArray[np.float64], positive: NDArray[np.bool_]) -> Fraction:
    """Return the share of pairs in which the positive row is ranked above the negative one."""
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
    halves, pairs = resampled_concordance(risks, times, events, np.ones((1, len(risks)), np.intp))
    return int(halves[0]), int(pairs[0])


def resampled_concordance(
    risks: NDArray[np.float64],
    times: NDArray[np.float64],
    events: NDArray[np.bool_],
    counts: Counts,
) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the two numbers of `concordance` for each resample."""
    positions = 2 * np.unique(times, return_inverse=True)[1] + ~events
    ranks, size = np.unique(risks, return_inverse=True)[1], len(risks)
    halves, pairs = np.zeros(len(counts), np.int64), np.zeros(len(counts), np.int64)
    for bit in range(int(positions.max(initial=0)).bit_length()):
        is_later, starts = (positions >> bit & 1).astype(bool), (positions >> bit + 1) * size
        keys, earlier = starts + ranks, events & ~is_later
        order = np.flatnonzero(is_later)[keys[is_later].argsort()]
        later_keys, start, event_keys = keys[order], starts[earlier], keys[earlier]
        below = np.zeros((len(order) + 1, len(counts)), np.int64)  # of later rows, by key
        counts.T[order].cumsum(axis=0, out=below[1:])
        before, weights = below[later_keys.searchsorted(start)], counts.T[earlier]
        pairs += (weights * (below[later_keys.searchsorted(start + size)] - before)).sum(axis=0)
        lower = (
            below[later_keys.searchsorted(event_keys)]
            + below[later_keys.searchsorted(event_keys, "right")]
        )
        halves += (weights * (lower - 2 * before)).sum(axis=0)
    return halves, pairs


def resampled_auroc(
    predictions: NDArray[np.float64], positive: NDArray[np.bool_], counts: Counts
) -> NDArray[np.float64]:
    """Return `mean_auroc` of finite predictions for each resample, NaN for none."""
    total, columns = np.zeros(len(counts)), np.zeros(len(counts))
    for risks, events in zip(predictions.T, positive.T, strict=True):
        halves, pairs = resampled_concordance(risks, np.zeros(len(risks)), events, counts)
        total += halves / np.maximum(2 * pairs, 1)
        columns += pairs > 0
    return in_millionths(total, columns)


def in_millionths(parts: NDArray[np.number], wholes: NDArray[np.number]) -> NDArray[np.float64]:
    """Return fractions in millionths, rounded down; NaN where the whole is 0."""
    shares = parts.astype(np.float64) * MILLION / np.where(wholes > 0, wholes, np.nan)
    return np.asarray(np.floor(shares), np.float64)
