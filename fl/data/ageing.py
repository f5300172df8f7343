"""Synthetic people over several years, some of whom develop dementia.

They have the measurements of OASIS-2, near to its means and spreads (Marcus, Fotenos, Csernansky,
Morris and Buckner, "Open Access Series of Imaging Studies: longitudinal MRI data in nondemented and
demented older adults", Journal of Cognitive Neuroscience 22, 2010), and nothing else in common with
anybody. `datasets.tables.known_tables` has the rules for the real file.
"""

from typing import Final

import numpy as np

from .dataset import Dataset

PEOPLE: Final = 600
VISITS: Final = 4
"""The number of visits per person, one and a half years apart."""
SEED: Final = 2010

_NAMES: Final = ("M/F", "Age", "EDUC", "SES", "MMSE", "eTIV", "nWBV", "ASF")
_DEMENTED: Final = 1.0
"""The severity from which a person counts as demented."""


def ageing() -> Dataset:
    """Return 600 people with 4 visits each, in order; 1 = demented at that visit."""
    rng = np.random.default_rng(SEED)
    sick = rng.random(PEOPLE) < 0.45
    initial_severity = np.where(sick, rng.normal(0.9, 0.6, PEOPLE), rng.normal(0.0, 0.3, PEOPLE))
    speed = np.where(sick, rng.gamma(4, 0.08, PEOPLE), 0.0)
    years = np.arange(VISITS) * 1.5
    severity = np.maximum(initial_severity[:, None] + speed[:, None] * years, 0)
    age = rng.uniform(61, 90, PEOPLE)[:, None] + years
    man = (rng.random(PEOPLE) < 0.43).astype(np.float64)
    education = np.clip(rng.normal(14.6, 2.9, PEOPLE), 6, 23).round()
    socioeconomic_status = np.clip(5.5 - education / 5 + rng.normal(0, 0.8, PEOPLE), 1, 5).round()
    skull = rng.normal(1400, 120, PEOPLE) + 190 * man
    noise = rng.normal(size=(2, PEOPLE, VISITS))
    mmse_points = 29.2 - 2.4 * severity**1.3 + 0.08 * (education[:, None] - 14.6) + noise[0]
    brain = 0.745 - 0.0025 * (age - 75) - 0.016 * severity + 0.018 * noise[1]
    measured = [
        np.repeat(man, VISITS),
        age.ravel().round(),
        np.repeat(education, VISITS),
        np.repeat(socioeconomic_status, VISITS),
        np.clip(mmse_points, 4, 30).ravel().round(),
        np.repeat(skull, VISITS).round(),
        brain.ravel().round(3),
        np.repeat(1755 / skull, VISITS).round(3),
    ]
    return Dataset(
        "ageing",
        np.stack(measured, 1),
        (severity.ravel() >= _DEMENTED).astype(np.int64),
        _NAMES,
        ("nondemented", "demented"),
        patients=np.repeat(np.arange(PEOPLE), VISITS),
        stratifies_by_rarest=False,  # its classes have a fixed order
    )
