"""The `auto` tolerance of validation: how far a candidate's score may drop by sampling error alone.

Standard errors come from the delete-a-group jackknife over patients, so they need no randomness and
fit any score. Everything after the scores is integer arithmetic. Source: Kott, "The delete-a-group
jackknife", Journal of Official Statistics 17, 2001.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import isqrt
from typing import Final
from weakref import WeakKeyDictionary

import numpy as np

from ..data import Samples
from ..tasks import MILLION, Tallies, Task

GROUPS_MAX: Final = 40
"""The largest number of groups into which the jackknife divides the patients."""
_PATIENT_COUNTS: Final[WeakKeyDictionary[Samples, int]] = WeakKeyDictionary()


@dataclass(frozen=True, slots=True)
class Estimate:
    """A model's score on a set, in millionths."""

    ppm: int
    replicates: tuple[int, ...] = ()
    """The score without each group of patients; empty if no standard error is needed."""
    patients: int = 0
    """The number of patients in the set; 0 counts each group as one."""


@dataclass(frozen=True, slots=True)
class AutoTolerance:
    """The drop in score that validation tolerates, as a number of standard errors."""

    errors: int
    """The number of standard errors by which a score may drop."""
    floor_ppm: int
    """The drop that is always tolerated, in millionths. A smooth score can have so small a standard
    error that even a harmless drop would exceed it."""

    def least_score(self, best_ppm: int, last: Estimate, candidate: Sequence[int] = ()) -> int:
        """Return the least accepted score of a candidate, in millionths.

        Two limits apply. The drop from the last model is measured in standard errors of the paired
        difference. The drop from the best model is measured in standard errors of the last model's
        own score. This second limit keeps small drops from adding up, and an erratic candidate
        cannot widen it.

        Args:
            best_ppm: The best score of the accepted models.
            last: The estimate of the last accepted model.
            candidate: The candidate's replicates. Without them, the paired error counts as 0,
                which gives the strictest limit.
        """
        if not last.replicates:
            return best_ppm - self.floor_ppm
        pairs = zip(candidate or last.replicates, last.replicates, strict=True)
        paired_error = standard_error([new - old for new, old in pairs])
        # A perfect score has no standard error, but one patient can still change it.
        one_patient = MILLION // (last.patients or len(last.replicates))
        last_error = max(standard_error(last.replicates), one_patient)
        return max(
            last.ppm - max(self.floor_ppm, self.errors * paired_error),
            best_ppm - max(self.floor_ppm, self.errors * last_error),
        )


AUTO_GLOBAL: Final = AutoTolerance(errors=2, floor_ppm=20_000)
AUTO_LOCAL: Final = AutoTolerance(errors=3, floor_ppm=100_000)
"""The tolerance on the local validation set L. It is wider than the tolerance on the shared
validation set G, because many hospitals test each candidate, and a good model may suit one of them
less."""


def count_patients(samples: Samples) -> int:
    """Return the number of patients in a set; without their ids, each row is one."""
    if samples.patients is None:
        return len(samples)
    if samples not in _PATIENT_COUNTS:  # every hospital asks for those of G in every round
        _PATIENT_COUNTS[samples] = len(np.unique(samples.patients))
    return _PATIENT_COUNTS[samples]


def jackknife(task: Task, score: str, tallies: Tallies, samples: Samples) -> tuple[int, ...] | None:
    """Return the score without each group of patients; None if the set is too small for that."""
    patients = np.arange(len(samples)) if samples.patients is None else samples.patients
    groups = np.unique(patients, return_inverse=True)[1] % GROUPS_MAX
    if not groups.any():  # leaving out the only group would leave no rows
        return None
    scores = task.score_without_each(score, tallies, groups)
    replicates = tuple(ppm for ppm in scores if ppm is not None)
    if len(replicates) != len(scores):
        return None
    return replicates


def standard_error(replicates: Sequence[int]) -> int:
    """Return the jackknife's standard error, rounded down."""
    count = len(replicates)
    # The variance is (count - 1) / count times the sum of the squared deviations from the mean.
    # `spread` is count times that sum, which makes it an integer.
    spread = count * sum(ppm * ppm for ppm in replicates) - sum(replicates) ** 2
    return isqrt((count - 1) * spread // count**2)
