"""Rates the quality of a hospital's block of records from summary statistics alone.

A block is a batch of records that a hospital adds to its training data. The other hospitals see
only its `BlockSums`, and check them for missing values, outliers, duplicates, drift and image
noise. The owner computes the sums, so they reveal accidents such as a changed unit, but not a
deliberate lie.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import sqrt
from typing import Final

import numpy as np

from .dataset import Measurements, Samples
from .quality import image_quality

PATIENTS_MIN: Final = 10
"""The fewest patients for which column sums are revealed."""
_DRIFT_TOLERATED: Final = 1.0
"""How far a block's mean and deviation may lie from those of the other hospitals without counting
as drift, in standard deviations."""
_SAMPLING_ERRORS: Final = 4.0
"""The number of standard errors that are tolerated in addition to `_DRIFT_TOLERATED`."""


@dataclass(frozen=True, slots=True)
class BlockSums:
    """The summary statistics of a batch of records, which are all that reviewers see of it."""

    row_count: int
    gap_ppm: int = 0
    """The share of values that were missing."""
    outlier_count: int = 0
    """Rows with a value that is outside the range in the shared validation set G by more than half
    its width."""
    duplicate_count: int = 0
    """Rows that repeat an earlier one."""
    noise_ppm: int = 0
    """The share of the variance of images that is noise."""
    moments: bytes = b""
    """Sums and sums of squares of a table's columns, float64[2, d]; empty if withheld."""


@dataclass(frozen=True, slots=True)
class BlockDefects:
    """The findings of a review, each from 0 (none) to 1."""

    gaps: float
    outliers: float
    duplicates: float
    noise: float
    drift: float

    @property
    def score(self) -> float:
        """The quality of the block, from 0 to 1."""
        defects = self.gaps, self.outliers, self.duplicates, self.noise, self.drift
        return float(np.prod([1 - defect for defect in defects]))


def image_sums(samples: Samples) -> BlockSums:
    """Summarise square images."""
    noise_ppm = round((1 - image_quality(samples.features[:])) * 1e6)
    return BlockSums(len(samples), duplicate_count=_duplicate_count(samples), noise_ppm=noise_ppm)


def table_sums(samples: Samples, global_set: Samples) -> BlockSums:
    """Summarise a table's rows for review; the shared validation set defines the usual range."""
    values = samples.features[:].astype(np.float64)
    low, high = global_set.features[:].min(axis=0), global_set.features[:].max(axis=0)
    margin = np.where(high > low, (high - low) / 2, np.inf)
    inside = (values >= low - margin) & (values <= high + margin)
    patients = len(samples if samples.patients is None else np.unique(samples.patients))
    moments = np.array([values.sum(axis=0), (values**2).sum(axis=0)], "<f8")
    return BlockSums(
        row_count=len(samples),
        gap_ppm=0 if samples.gaps is None else round(float(samples.gaps.mean()) * 1e6),
        outlier_count=int((~inside.all(axis=1)).sum()),
        duplicate_count=_duplicate_count(samples) if _tells_patients_apart(global_set) else 0,
        moments=moments.tobytes() if patients >= PATIENTS_MIN else b"",
    )


def _duplicate_count(samples: Samples) -> int:
    return len(samples) - len(np.unique(samples.features[:], axis=0))


def _tells_patients_apart(samples: Samples) -> bool:
    """Whether identical rows can be taken for duplicates; with a few coarse columns they cannot."""
    values = [len(np.unique(column)) for column in samples.features[:].T]
    return bool(sum(np.log10(value) for value in values if value > 2) >= 6)


def is_well_formed(sums: BlockSums, width: int) -> bool:
    """Whether another hospital's sums are plausible for a block with this number of features."""
    counts = sums.outlier_count, sums.duplicate_count
    return (
        0 < sums.row_count < 2**53
        and all(0 <= count <= sums.row_count for count in counts)
        and all(0 <= share <= 1e6 for share in (sums.gap_ppm, sums.noise_ppm))
        and len(sums.moments) in (0, 16 * width)
        and bool((np.abs(np.frombuffer(sums.moments, "<f8")) < 1e100).all())
    )


def find_defects(sums: BlockSums, others: Sequence[BlockSums], global_set: Samples) -> BlockDefects:
    """Rate a batch's well-formed sums against the shared set and the other hospitals' sums."""
    return BlockDefects(
        gaps=sums.gap_ppm / 1e6,
        outliers=sums.outlier_count / sums.row_count,
        duplicates=sums.duplicate_count / sums.row_count,
        noise=sums.noise_ppm / 1e6,
        drift=_drift(sums, others, global_set) if sums.moments else 0.0,
    )


def _drift(sums: BlockSums, others: Sequence[BlockSums], global_set: Samples) -> float:
    """Measure how far a batch's most shifted column exceeds the tolerated drift, from 0 to 1.

    The distance is that between (mean, deviation) and the median of these over G and the other
    hospitals, which a minority cannot move far. If it exceeds the tolerance by x standard
    deviations, the result is x / (1 + x).
    """
    values = global_set.features[:].astype(np.float64)
    global_moments = np.array([values.mean(axis=0), values.std(axis=0)])
    usual = np.median(
        [global_moments, *(_mean_and_deviation(other) for other in others if other.moments)], axis=0
    )
    low, high = values.min(axis=0), values.max(axis=0)
    # The deviation of a rare category is tiny, so columns of two values are scaled by their range.
    binary = ((values == low) | (values == high)).all(axis=0)
    unit = np.where(binary, (high - low) / 2, np.maximum(usual[1], global_moments[1]))
    distances = np.hypot(*(_mean_and_deviation(sums) - usual))[unit > 0] / unit[unit > 0]
    tolerated = _DRIFT_TOLERATED + _SAMPLING_ERRORS / sqrt(sums.row_count)
    excess = max(0.0, float(distances.max(initial=0)) - tolerated)
    return excess / (1 + excess)


def _mean_and_deviation(sums: BlockSums) -> Measurements:
    """Mean and standard deviation of each column, float64[2, d]."""
    mean, square = np.frombuffer(sums.moments, "<f8").reshape(2, -1) / sums.row_count
    return np.array([mean, np.sqrt(np.maximum(square - mean**2, 0))])
