"""Simulates patients who arrive over time, and scanners that drift.

Each row of a split data set gets the number of the "block" of data in which it arrives; block 0 is
there from the start. The numbers come from a column of dates, or from a constant rate of arrival.
"""

from typing import Final

import numpy as np

from .dataset import Features, Labels, Measurements, Rows
from .patient_groups import PatientGroups
from .splits import Division, HospitalRows

DAYS_PER_YEAR: Final = 365.25
_PLACEHOLDER_YEARS: Final = 20


def blocks_by_date(days: Measurements, first: float, blocks_per_year: int) -> Labels:
    """Assign each row to a batch of arrivals by its date, int64[n].

    The oldest fraction `first` of the rows is block 0.
    """
    start = np.quantile(days, first, method="inverted_cdf")
    periods = np.ceil((days - start) * blocks_per_year / DAYS_PER_YEAR)
    return np.asarray(np.maximum(periods, 0), np.int64)


def format_day(day: float) -> str:
    """Write days since 1970 as a date."""
    return str(np.datetime64(int(np.floor(day)), "D"))


def find_placeholder_days(days: Measurements) -> list[float]:
    """Find likely placeholder dates: the earliest and the latest, if decades from all others."""
    distinct = np.unique(days)
    is_far = np.diff(distinct) > _PLACEHOLDER_YEARS * DAYS_PER_YEAR
    return [float(distinct[end]) for end in (0, -1) if len(distinct) > 2 and is_far[end]]


def blocks_by_rate(
    patients: PatientGroups,
    division: Division,
    fractions: tuple[float, float],
    shift: float,
    rng: np.random.Generator,
) -> Labels:
    """Assign each row to a batch of arrivals at a constant rate, int64[n].

    All rows of a patient arrive together.

    Args:
        patients: The patient of each row.
        division: The sets, which all grow at the same rate.
        fractions: The fraction of a set's patients in block 0, and in each later block.
        shift: Population drift, from 0 to 1: the fraction of the patients who arrive in the order
            of their classes. The others arrive in random order.
        rng: The only randomness.
    """
    (first, later), count = fractions, len(patients.labels)
    times = rng.random(count)
    by_class = np.argsort(np.argsort(patients.labels + times)) / count
    times = np.where(rng.random(count) < shift, by_class, times)
    blocks = np.zeros(count, np.int64)
    for _, rows in division.sets():
        members = np.unique(patients.of_rows[rows])
        queue = np.arange(len(members)) / max(1, len(members))
        numbers = np.maximum(np.floor((queue - first) / later) + 1, 0)
        blocks[members[np.argsort(times[members])]] = numbers
    return blocks[patients.of_rows]


def first_block(division: Division, blocks: Labels) -> Division:
    """Restrict every set of a split to block 0, the rows that are there from the start."""

    def early(rows: Rows) -> Rows:
        return rows[np.flatnonzero(blocks[rows] == 0)]

    hospitals = tuple(HospitalRows(*map(early, hospital)) for hospital in division.hospitals)
    public = division.global_rows, division.test_rows, division.root_rows
    in_global, in_test, in_root = map(early, public)
    return Division(in_global, in_test, in_root, hospitals)


def apply_drift(features: Features, amounts: Measurements, direction: Measurements) -> Features:
    """Return features float32[n, d] with the gain and offset of a drifting scanner applied.

    Args:
        features: Without drift.
        amounts: How far the scanner has drifted at each row, float64[n].
        direction: The change of each feature's gain and offset per unit of drift, float64[2, d].
    """
    gain, offset = direction
    return np.asarray(features + amounts[:, None] * (gain * features + offset), np.float32)
