"""Baselines for a dosing policy: the usual schedule, and the optimal one."""

from itertools import product
from typing import Final

import numpy as np
import numpy.typing as npt

from .dosing import DOSES_GY, WEEKS, DosePlanning, Floats

USUAL_GY: Final = 2.0
"""The conventional dose of a fraction."""


def usual_returns(patients: npt.ArrayLike) -> Floats:
    """The return of each patient who gets the conventional dose in every week, float64[n]."""
    rows = np.asarray(patients)
    return _returns(rows, np.full((len(rows), WEEKS), DOSES_GY.index(USUAL_GY)))


def best_returns(patients: npt.ArrayLike) -> Floats:
    """The return of each patient under the best of all 4^6 schedules, float64[n].

    The environment is deterministic, so no policy does better.
    """
    schedules = np.array(list(product(range(len(DOSES_GY)), repeat=WEEKS)))
    copies = (np.tile(row, (len(schedules), 1)) for row in np.asarray(patients))
    return np.array([_returns(copy, schedules).max() for copy in copies])


def _returns(patients: npt.ArrayLike, schedules: npt.NDArray[np.int64]) -> Floats:
    """Treat each patient by its own schedule, int64[n, WEEKS]."""
    treatment = DosePlanning(patients)
    return np.asarray(sum(treatment.step(doses)[1] for doses in schedules.T))
