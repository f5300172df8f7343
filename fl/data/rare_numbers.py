"""Finds the numeric columns whose statistics would give away the values of a few patients.

An export states each column's median, mean and deviation. If one patient has the value x and all
others 0, then x is mean + deviation² / mean. So the minimum size of a category holds here too.
"""

import warnings
from collections.abc import Mapping
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from ..columns.rules import CATEGORY_SIZE_MIN
from ..errors import DataError
from .dataset import Dataset, Rows


@dataclass(frozen=True, slots=True)
class RareNumbers:
    """The columns, by index, for which no statistic is fitted."""

    unmeasured: frozenset[int] = frozenset()
    """The columns in which too few patients have any value."""
    usual_values: Mapping[int, float] = field(default_factory=dict)
    """The columns in which too few patients differ from the majority, with the majority's value."""


def find_rare_numbers(dataset: Dataset, rows: Rows) -> RareNumbers:
    """Find the numeric columns that too few patients have a value in, or an unusual value.

    Raises:
        DataError: The rows have too few patients for any statistic.
    """
    patients = rows if dataset.patients is None else dataset.patients[rows]
    order = np.argsort(patients, kind="stable")
    _, starts = np.unique(patients[order], return_index=True)
    if len(starts) < CATEGORY_SIZE_MIN:
        raise DataError(
            f"{dataset.name}: G has {len(starts)} patients, and a model would publish their "
            f"averages; give it at least {CATEGORY_SIZE_MIN}, under data.global_fraction or "
            "data.global"
        )

    def count_patients(cells: NDArray[np.bool_]) -> NDArray[np.int64]:
        """Count, for each column of bool[n, d], the distinct patients with a true cell."""
        counts: NDArray[np.int64] = np.logical_or.reduceat(cells, starts, axis=0).sum(axis=0)
        return counts

    values = dataset.measured(rows[order])
    with warnings.catch_warnings(action="ignore", category=RuntimeWarning):  # an empty column
        medians = np.nanmedian(values, axis=0)  # the value of a majority, if there is one
    is_measured = ~np.isnan(values)
    measured = count_patients(is_measured)
    unusual = count_patients(is_measured & (values != medians))
    is_number = ~np.isin(np.arange(len(medians)), list(dataset.categories))
    is_unmeasured = is_number & (measured < CATEGORY_SIZE_MIN)
    is_few = (unusual > 0) & (unusual < CATEGORY_SIZE_MIN) & (2 * unusual < measured)
    nearly_constant = np.flatnonzero(is_number & ~is_unmeasured & is_few)
    return RareNumbers(
        frozenset(np.flatnonzero(is_unmeasured).tolist()),
        {int(index): float(medians[index]) for index in nearly_constant},
    )


def describe_unmeasured(columns: tuple[str, ...]) -> str:
    """List the columns whose values the model does not use."""
    return (
        f"{', '.join(columns)}: the model ignores these values, because an export would state the "
        f"average of fewer than {CATEGORY_SIZE_MIN} patients; a larger G may have more of them"
    )
