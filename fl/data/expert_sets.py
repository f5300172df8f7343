"""Labelled patients that only a hospital's experts have."""

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from ..errors import DataError
from .cohort import Cohort, Share
from .dataset import Labels


def expert_rows(patients: Labels, fraction_ppm: int, rng: np.random.Generator) -> NDArray[np.bool_]:
    """Draw a fraction of the patients of some rows, and mark all their rows, bool[n].

    Raises:
        DataError: The experts or the training would have no patient.
    """
    drawn = rng.permutation(np.unique(patients))
    count = len(drawn) * fraction_ppm // 1_000_000
    if not 0 < count < len(drawn):
        raise DataError(
            f"experts would get {count} of a hospital's {len(drawn)} training patients; "
            "both they and the training need at least one"
        )
    return np.isin(patients, drawn[:count])


def with_expert_sets(cohort: Cohort, fraction_ppm: int, rng: np.random.Generator) -> Cohort:
    """Move a fraction of each hospital's training patients to its experts; see `expert_rows`."""
    shares, expert_sets = [], []
    for share in cohort.shares:
        train = share.train
        whose = np.arange(len(train)) if train.patients is None else train.patients
        chosen = expert_rows(whose, fraction_ppm, rng)
        shares.append(Share(train.take(np.flatnonzero(~chosen)), share.local))
        expert_sets.append(train.take(np.flatnonzero(chosen)))
    return replace(cohort, shares=tuple(shares), expert_sets=tuple(expert_sets))
