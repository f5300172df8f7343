"""95 % intervals of a task's scores: Wilson's for proportions, otherwise the percentile bootstrap.

Source: Efron and Tibshirani, "An introduction to the bootstrap", 1993, chapter 13. Patients are
resampled with all their rows, because the rows of one patient are not independent.
"""

import math
from collections.abc import Iterator
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ..tasks.base import MILLION, Counts
from .wilson import wilson_limits

RESAMPLES_MAX: Final = 1000
RESAMPLES_MIN: Final = 200
_DRAWS_MAX: Final = 4_000_000
"""The budget of resampled rows. Large sets, whose intervals are narrow, get fewer resamples."""
_CELLS_MAX: Final = 250_000
"""The most counts that are held in memory at once."""
_UNSCORED_SHARE_MAX: Final = 0.05


def wilson_interval(successes: int, count: int) -> tuple[int, int]:
    """Return the interval of a proportion of independent trials, rounded outwards to millionths."""
    low, high = wilson_limits(successes / count, count, 0.95)
    return math.floor(low * MILLION), math.ceil(high * MILLION)


def count_resamples(row_count: int) -> int:
    """Return the number of bootstrap resamples for a set of this size."""
    return max(RESAMPLES_MIN, min(RESAMPLES_MAX, _DRAWS_MAX // row_count))


def draw_resamples(
    patients: NDArray[np.int64], count: int, rng: np.random.Generator
) -> Iterator[Counts]:
    """Yield `count` bootstrap resamples of patients in chunks, as how often each row is drawn."""
    distinct, of_rows = np.unique(patients, return_inverse=True)
    size, step = len(distinct), max(1, _CELLS_MAX // len(patients))
    for first in range(0, count, step):
        draws = rng.integers(size, size=(min(step, count - first), size))
        cells = draws + size * np.arange(len(draws))[:, None]
        yield np.bincount(cells.ravel(), minlength=draws.size).reshape(draws.shape)[:, of_rows]


def percentile_interval(scores: NDArray[np.float64]) -> tuple[int, int] | None:
    """Return the central 95 % of the scores of resamples; NaN is a resample without a score.

    It is None if many resamples have no score, or if the interval has no width, as with an
    AUROC of 100 %: the bootstrap then says nothing of the error.
    """
    is_unscored = np.isnan(scores)
    if is_unscored.mean() > _UNSCORED_SHARE_MAX:
        return None
    low, high = np.quantile(scores[~is_unscored], (0.025, 0.975), method="inverted_cdf")
    return (int(low), int(high)) if int(low) < int(high) else None
