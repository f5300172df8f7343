"""Detects an undeclared column of patient ids by its values.

The rows of one patient agree in "traits": columns such as sex or year of birth that are constant
per patient, but differ between patients. A column whose small groups of equal values share several
traits is probably an id. Columns are given as float64[n], with the codes of texts, and NaN for a
missing value.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ...readers.text import format_names
from ..dataset import Labels, Measurements, Rows
from ..traits import is_trait, pair_neighbours

ROWS_MAX: Final = 100_000
"""The number of leading rows that are searched for ids and traits."""

_PATIENTS_MIN: Final = 20
_GROUP_ROWS_MAX: Final = 100
"""The largest mean number of rows per patient; larger groups are wards or diagnoses."""
_SITE_SHARE_MAX: Final = 1 / 3
"""The largest share of a site's rows that a typical row's patient has. A value that fills more of a
site is one of its habits, such as a setting of its scanner."""
_REPEATS_MIN: Final = 0.05
"""The smallest share of rows that must repeat an id."""
TRAITS_MIN: Final = 2
"""The fewest columns that must be constant per id; a single one may just describe a code."""


def warn_of_patient_column(
    columns: Mapping[str, Measurements], candidates: Iterable[str], sites: Labels
) -> Iterator[str]:
    """Warn about the candidate that looks most like the ids of patients with several rows."""
    traits = {name: _find_traits(name, columns, sites) for name in candidates}
    name = max(traits, key=lambda trait: len(traits[trait]), default="")
    if len(traits.get(name, ())) >= TRAITS_MIN:
        yield (
            f"{name!r} may identify patients, because rows with the same value agree in "
            f"{format_names(traits[name][:3])}: if so, name it under data.patient, or one "
            "patient's rows are used both to train and to test"
        )


def _find_traits(name: str, columns: Mapping[str, Measurements], sites: Labels) -> list[str]:
    """The columns that are constant in the small groups of rows that one column forms at a site."""
    ids = columns[name]
    rows = np.flatnonzero(~np.isnan(ids))
    if (ids[rows] % 1).any() or len(np.unique(ids[rows])) < _PATIENTS_MIN:
        return []
    rows, is_repeat = _sort_into_groups(ids, sites)
    if not _REPEATS_MIN <= is_repeat.mean() <= 1 - 1 / _GROUP_ROWS_MAX:
        return []
    groups = np.concatenate(([0], np.cumsum(~is_repeat)))
    site_shares = np.bincount(groups)[groups] / np.bincount(sites[rows])[sites[rows]]
    if np.median(site_shares) > _SITE_SHARE_MAX:
        return []
    return find_constant_columns(ids, columns, sites)


def find_constant_columns(
    ids: Measurements, columns: Mapping[str, Measurements], sites: Labels
) -> list[str]:
    """Return the columns that agree in the rows with one id at one site, and differ between ids."""
    # The largest group is ignored: non-smokers share 0 pack years and 0 cigarettes, but no id.
    distinct, counts = np.unique(ids[~np.isnan(ids)], return_counts=True)
    ids = np.where(ids == distinct[counts.argmax()], np.nan, ids)
    rows, is_repeat = _sort_into_groups(ids, sites)
    same, others = pair_neighbours(rows, is_repeat)
    return [
        other
        for other, column in columns.items()
        if is_trait(column, same, others) and not _is_derived(column[rows], ids[rows])
    ]


def _sort_into_groups(ids: Measurements, sites: Labels) -> tuple[Rows, NDArray[np.bool_]]:
    """The rows that have an id, by site and id, and whether each is in the group of the next."""
    # Neighbours in the table are often of one patient, and would agree in any group.
    rows = np.random.default_rng(0).permutation(np.flatnonzero(~np.isnan(ids)))
    rows = rows[np.lexsort((ids[rows], sites[rows]))]
    return rows, (np.diff(ids[rows]) == 0) & (np.diff(sites[rows]) == 0)


def _is_derived(column: Measurements, ids: Measurements) -> bool:
    """Whether a column only rises or only falls with the ids, as the year of birth with the age."""
    values = column[np.argsort(ids, kind="stable")]
    steps = np.diff(values[~np.isnan(values)])
    return bool((steps >= 0).all() or (steps <= 0).all())
