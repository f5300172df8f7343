"""Holds out some of each hospital's training patients for its simulated human experts.

The experts rate models on these patients, on whom no model has been trained.
"""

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
    shuffled = rng.permutation(np.unique(patients))
    count = len(shuffled) * fraction_ppm // 1_000_000
    if not 0 < count < len(shuffled):
        raise DataError(
            f"experts would get {count} of a hospital's {len(shuffled)} training patients; "
            "both they and the training need at least one"
        )
    return np.isin(patients, shuffled[:count])


def with_expert_sets(cohort: Cohort, fraction_ppm: int, rng: np.random.Generator) -> Cohort:
    """Move a fraction of each hospital's training patients to its experts; see `expert_rows`."""
    shares, expert_sets = [], []
    for share in cohort.shares:
        train = share.train
        patients = np.arange(len(train)) if train.patients is None else train.patients
        is_expert = expert_rows(patients, fraction_ppm, rng)
        shares.append(Share(train.take(np.flatnonzero(~is_expert)), share.local))
        expert_sets.append(train.take(np.flatnonzero(is_expert)))
    return replace(cohort, shares=tuple(shares), expert_sets=tuple(expert_sets))
