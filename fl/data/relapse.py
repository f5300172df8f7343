"""Synthetic times until a cancer relapses, at five sites of different sizes and case mixes.

The hazards are proportional and the times exponential (Bender, Augustin and Blettner, "Generating
survival times to simulate Cox proportional hazards models", 2005).
"""

from typing import Final

import numpy as np

from .dataset import Dataset

SEED: Final = 1972
_SITES: Final = {"central": 500, "east": 300, "north": 250, "south": 200, "west": 150}
"""The patients of each site."""
_EFFECTS: Final = {"age": 0.3, "size": 0.6, "nodes": 0.8, "grade": 0.5, "receptor": -0.7}
"""The logarithm of the hazard ratio per standard deviation of each feature that matters."""
_MARKER_COUNT: Final = 15
"""Features without any effect."""
_FOLLOW_UP_DAYS: Final = 365, 3650


def relapse() -> Dataset:
    """Return 1,400 patients with the days of follow-up, and 1 if it ended with a relapse."""
    rng = np.random.default_rng(SEED)
    names = (*_EFFECTS, *(f"marker {number + 1}" for number in range(_MARKER_COUNT)))
    sites = np.repeat(np.arange(len(_SITES)), list(_SITES.values()))
    case_mix = rng.normal(0, 0.3, (len(_SITES), len(names)))
    features = (case_mix[sites] + rng.normal(size=(len(sites), len(names)))).round(3)
    risks = sum(features[:, at] * effect for at, effect in enumerate(_EFFECTS.values()))
    relapses = rng.exponential(6000 * np.exp(-risks))
    ends = rng.uniform(*_FOLLOW_UP_DAYS, len(sites))
    targets = np.column_stack((np.ceil(np.minimum(relapses, ends)), relapses <= ends))
    return Dataset(
        name="relapse",
        measurements=features,
        labels=np.zeros(len(sites), np.int64),
        feature_names=names,
        class_names=("",),
        sites=sites,
        site_names=tuple(_SITES),
        targets=targets.astype(np.float32),
        target_names=("days", "relapse"),
    )
