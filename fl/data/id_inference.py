"""Tells by their values which rows belong to one patient: they agree in traits such as age and sex.

Columns are given as float64[n], with the codes of texts, and NaN for a missing value.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ..readers.text import format_names
from .dataset import Labels, Measurements, Rows

ROWS_MAX: Final = 100_000
COLUMNS_MAX: Final = 100
"""Ids and traits are sought in the first rows and columns of a table."""

_PAIRS_MIN: Final = 20
_PAIRS_MAX: Final = 1000
_PATIENTS_MIN: Final = 20
_GROUP_ROWS_MAX: Final = 100
"""The mean number of rows of a patient; larger groups are wards or diagnoses."""
_REPEATS_MIN: Final = 0.05
"""The share of the rows that repeat an id."""
TRAITS_MIN: Final = 2
"""One constant column may just describe a code."""
_AGREEMENT_MIN: Final = 0.95
"""Of a trait in two rows of a patient; it allows for typing errors and birthdays."""
_CHANCE_MAX: Final = 0.75
"""Of a trait in the rows of two patients."""
_RESTARTS_MIN: Final = 0.5
"""The share of the ids that are used again, of those that could be, if each site counts anew."""


def warn_of_patient_column(
    columns: Mapping[str, Measurements], candidates: Iterable[str], sites: Labels
) -> Iterator[str]:
    """Remark on the candidate that looks most like the ids of patients with several rows."""
    traits = {name: _find_traits(name, columns, sites) for name in candidates}
    name = max(traits, key=lambda each: len(traits[each]), default="")
    if len(traits.get(name, ())) >= TRAITS_MIN:
        yield (
            f"{name!r} may identify patients, because rows with the same value agree in "
            f"{format_names(traits[name][:3])}: if so, name it under data.patient, or one "
            "patient's rows are used both to train and to test"
        )


def restart_at_each_site(ids: Labels, sites: Labels, columns: Iterable[Measurements]) -> bool:
    """Whether the sites use the same ids for different patients, rather than share patients."""
    _, rows = np.unique(ids * (sites.max() + 1) + sites, return_index=True)
    is_reused = np.diff(ids[rows]) == 0
    could_be_reused = len(rows) - np.bincount(sites[rows]).max()
    if is_reused.sum() < max(_PAIRS_MIN, _RESTARTS_MIN * could_be_reused):
        return False
    same, others = _pair_neighbours(rows, is_reused)
    return not any(_is_trait(column, same, others) for column in columns)


def _find_traits(name: str, columns: Mapping[str, Measurements], sites: Labels) -> list[str]:
    """The columns that are constant in the small groups of rows that one column forms at a site."""
    ids = columns[name]
    rows = np.flatnonzero(~np.isnan(ids))
    if (ids[rows] % 1).any() or len(np.unique(ids[rows])) < _PATIENTS_MIN:
        return []
    _, is_repeat = _sort_into_groups(ids, sites)
    if not _REPEATS_MIN <= is_repeat.mean() <= 1 - 1 / _GROUP_ROWS_MAX:
        return []
    return find_constant_columns(ids, columns, sites)


def find_constant_columns(
    ids: Measurements, columns: Mapping[str, Measurements], sites: Labels
) -> list[str]:
    """Return the columns that agree in the rows with one id at one site, and differ between ids."""
    # One large group would decide alone, as those with 0 pack years, who all smoke 0 cigarettes.
    distinct, counts = np.unique(ids[~np.isnan(ids)], return_counts=True)
    ids = np.where(ids == distinct[counts.argmax()], np.nan, ids)
    rows, is_repeat = _sort_into_groups(ids, sites)
    same, others = _pair_neighbours(rows, is_repeat)
    return [
        other
        for other, column in columns.items()
        if _is_trait(column, same, others) and not _is_derived(column[rows], ids[rows])
    ]


def _sort_into_groups(ids: Measurements, sites: Labels) -> tuple[Rows, NDArray[np.bool_]]:
    """The rows that have an id, by site and id, and whether each is in the group of the next."""
    # Neighbours in the table are often of one patient, and would agree in any group.
    rows = np.random.default_rng(0).permutation(np.flatnonzero(~np.isnan(ids)))
    rows = rows[np.lexsort((ids[rows], sites[rows]))]
    return rows, (np.diff(ids[rows]) == 0) & (np.diff(sites[rows]) == 0)


def _pair_neighbours(rows: Rows, is_same: NDArray[np.bool_]) -> tuple[Rows, Rows]:
    """A sample of the neighbouring rows with the same id, and one of the others; [k, 2] each."""
    pairs = np.column_stack((rows[:-1], rows[1:]))
    same, others = pairs[is_same], pairs[~is_same]
    return same[:: 1 + len(same) // _PAIRS_MAX], others[:: 1 + len(others) // _PAIRS_MAX]


def _is_trait(column: Measurements, same: Rows, others: Rows) -> bool:
    return _agreement(column, same) >= _AGREEMENT_MIN and _agreement(column, others) <= _CHANCE_MAX


def _agreement(column: Measurements, pairs: Rows) -> float:
    """The share of the complete pairs whose values are equal; NaN if there are too few to tell."""
    values = column[pairs]
    one, other = values[~np.isnan(values).any(axis=1)].T
    return float((one == other).mean()) if len(one) >= _PAIRS_MIN / 2 else np.nan


def _is_derived(column: Measurements, ids: Measurements) -> bool:
    """Whether a column only rises or only falls with the ids, as the year of birth with the age."""
    values = column[np.argsort(ids, kind="stable")]
    steps = np.diff(values[~np.isnan(values)])
    return bool((steps >= 0).all() or (steps <= 0).all())
