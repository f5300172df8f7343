"""Summary statistics of a set of rows, for inspection before a run."""

from dataclasses import dataclass

import numpy as np

from tclearn.fl.data.dataset import Dataset, Rows

from .series import read_channels


@dataclass(frozen=True, slots=True)
class SetSummary:
    """Counts that summarise a set of rows."""

    rows: int
    """The number of rows."""
    patients: int
    """The number of patients; equal to `rows` if the data have no patient ids."""
    classes: tuple[int, ...]
    """The number of rows of each class."""
    missing: int
    """The number of missing values."""


def summarise_set(dataset: Dataset, rows: Rows) -> SetSummary:
    """Count what is in a set."""
    patients = rows if dataset.patients is None else np.unique(dataset.patients[rows])
    counts = np.bincount(dataset.labels[rows], minlength=len(dataset.class_names))
    missing = int(dataset.gaps(rows).sum())
    return SetSummary(len(rows), len(patients), tuple(counts.tolist()), missing)


def missing_by_column(dataset: Dataset, rows: Rows) -> dict[str, int]:
    """Count the missing values of each column that has any in the whole data set."""
    if dataset.is_time_series:
        by_channel = ((name, np.isnan(values)) for name, values in read_channels(dataset))
        return {
            name: int(is_missing[rows].sum()) for name, is_missing in by_channel if is_missing.any()
        }
    gaps = dataset.gaps(slice(None))
    return {
        dataset.feature_names[column]: int(gaps[rows, column].sum())
        for column in np.flatnonzero(gaps.any(axis=0)).tolist()
    }
