"""Synthetic radiotherapy patients for `planning.dosing`.

A patient's class is the best constant weekly dose. It is not used for training, only for non-IID
splits and to break down results.
"""

from typing import Final

import numpy as np

from ..data import Dataset
from ..planning.dosing import DOSES_GY, OBSERVED, WEEKS, DosePlanning
from ..tasks import DOSING

PATIENTS: Final = 800
SEED: Final = 1989


def dose_planning() -> Dataset:
    """Return 800 patients before their first week."""
    rng = np.random.default_rng(SEED)
    markers = np.clip(rng.normal(size=(2, PATIENTS)), -2, 2)
    cells = rng.uniform(0.5, 0.9, PATIENTS)
    rows = np.stack([cells, *markers, np.zeros(PATIENTS), np.ones(PATIENTS)], axis=1)
    treatment, returns = DosePlanning(rows), np.zeros((len(DOSES_GY), PATIENTS))
    for dose, total in enumerate(returns):
        treatment.reset()
        for _ in range(WEEKS):
            total += treatment.step(np.full(PATIENTS, dose))[1]
    best = returns.argmax(axis=0).astype(np.int64)
    dose_names = tuple(f"{dose} Gy" for dose in DOSES_GY)
    return Dataset("dose-planning", rows, best, OBSERVED, dose_names, task=DOSING)
