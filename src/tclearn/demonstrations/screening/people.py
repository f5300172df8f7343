"""Splits a data set into volunteers and screened people, with the visits of each."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import numpy as np

from tclearn.config.errors import ScenarioError
from tclearn.datasets.sources import from_csv
from tclearn.datasets.tables.known_tables import OASIS
from tclearn.fl.data import Dataset, Fractions, Iid, Samples, breast_cancer, build_cohort, divide
from tclearn.fl.data.ageing import ageing
from tclearn.fl.data.dataset import Rows
from tclearn.formatting.spreadsheet import csv_text

COHORTS: Final[Mapping[str, Callable[[], Dataset]]] = {
    "breast-cancer": breast_cancer,
    "ageing": ageing,
}
"""The cohorts that are known by name."""

_FRACTIONS: Final = Fractions(global_ppm=100_000, local_ppm=50_000, test_ppm=300_000)


@dataclass(frozen=True, slots=True, eq=False)
class ScreeningCohort:
    """A preprocessed data set, split into volunteers for training and people to screen."""

    name: str
    """Where the rows come from."""
    volunteers: Samples
    """The people on whom a model is trained in plaintext."""
    volunteer_visits: Rows
    """For each row of `volunteers`, its number among its person's visits, from 0; int64[n]."""
    screened: Samples
    """The people who are screened under encryption."""
    persons: Rows
    """For each row of `screened`, its person, int64[m]; each person's visits are in order."""
    rows: Rows
    """For each row of `screened`, its index in the data set, int64[m]."""


def read_cohort(name: str) -> Dataset:
    """Return a cohort by name, or the table of OASIS-2 from a file.

    Raises:
        DataError: The file is no such table.
        ScenarioError: There is no such cohort.
    """
    if name in COHORTS:
        return COHORTS[name]()
    if Path(name).suffix.lower() != ".csv":
        raise ScenarioError(
            f"{name}: no such cohort; known cohorts: {', '.join(COHORTS)}, and a file such as "
            "oasis_longitudinal.csv"
        )
    return from_csv(Path(name), OASIS)


def split_screening_cohort(dataset: Dataset, seed: int) -> ScreeningCohort:
    """Divide a cohort into volunteers and people to screen, without overlap.

    Raises:
        DataError: There are too few.
    """
    division = divide(dataset, 1, Iid(), _FRACTIONS, seed)
    cohort = build_cohort(dataset, division)
    persons = np.arange(len(dataset)) if dataset.patients is None else dataset.patients
    return ScreeningCohort(
        dataset.name,
        cohort.shares[0].train,
        _visits(persons)[division.hospitals[0].train],
        cohort.test_set,
        persons[division.test_rows],
        division.test_rows,
    )


def _visits(persons: Rows) -> Rows:
    """For each row, its number among its person's visits, from 0."""
    order = np.argsort(persons, kind="stable")
    ordered = persons[order]
    starts = np.flatnonzero(np.append(True, ordered[1:] != ordered[:-1]))
    counts = np.diff(np.append(starts, len(persons)))
    visits = np.empty_like(order)
    visits[order] = np.arange(len(persons)) - np.repeat(starts, counts)
    return visits


def joined_table(dataset: Dataset, rows: Rows) -> bytes:
    """Return the plaintext records of people who join a study, as a table for a scenario."""
    lines = [["patient", *dataset.feature_names, "class"]]
    persons = np.arange(len(dataset)) if dataset.patients is None else dataset.patients
    for row in rows:
        values = (_cell(dataset, column, row) for column in range(len(dataset.feature_names)))
        lines.append([str(persons[row]), *values, dataset.class_names[dataset.labels[row]]])
    return csv_text(lines).encode()


def _cell(dataset: Dataset, column: int, row: int) -> str:
    value = dataset.measurements[row, column]
    if np.isnan(value):
        return ""
    if column in dataset.categories:
        return dataset.categories[column][int(value)]
    return f"{value:.12g}"
