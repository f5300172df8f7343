"""Labelled patients that only a hospital's experts have."""

from dataclasses import replace

import numpy as np

from ..errors import DataError
from .cohort import Cohort, Share


def with_expert_sets(cohort: Cohort, fraction_ppm: int, generator: np.random.Generator) -> Cohort:
    """Move a fraction of each hospital's training patients, with all their rows, to its experts.

    Raises:
        DataError: The experts or the training would have no patient.
    """
    shares, expert_sets = [], []
    for share in cohort.shares:
        train = share.train
        whose = np.arange(len(train)) if train.patients is None else train.patients
        patients = generator.permutation(np.unique(whose))
        count = len(patients) * fraction_ppm // 1_000_000
        if not 0 < count < len(patients):
            raise DataError(
                f"experts would get {count} of a hospital's {len(patients)} training patients; "
                "both they and the training need at least one"
            )
        chosen = np.isin(whose, patients[:count])
        shares.append(Share(train.take(np.flatnonzero(~chosen)), share.local))
        expert_sets.append(train.take(np.flatnonzero(chosen)))
    return replace(cohort, shares=tuple(shares), expert_sets=tuple(expert_sets))
