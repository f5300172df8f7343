"""Tells whether rows with one id are of one patient: they then agree in traits such as age and sex.

Columns are given as float64[n], with the codes of texts, and NaN for a missing value.
"""

from collections.abc import Iterable
from typing import Final

import numpy as np
from numpy.typing import NDArray

from tclearn.fl.data.dataset import Labels, Measurements, Rows

COLUMNS_MAX: Final = 100
"""The number of leading columns that are searched for traits."""

_PAIRS_MIN: Final = 20
_PAIRS_MAX: Final = 1000
_AGREEMENT_MIN: Final = 0.95
"""How often a trait must agree between rows of one patient; it allows for typos and birthdays."""
_CHANCE_AGREEMENT_MAX: Final = 0.75
"""How often a trait may agree between rows of different patients."""
_RESTARTS_MIN: Final = 0.5
"""The sites may number their patients independently only if ids repeat across sites at least this
often, as a share of the most repeats that are possible."""


def restart_at_each_site(ids: Labels, sites: Labels, columns: Iterable[Measurements]) -> bool:
    """Whether the sites use the same ids for different patients, rather than share patients."""
    _, rows = np.unique(ids * (sites.max() + 1) + sites, return_index=True)
    is_reused = np.diff(ids[rows]) == 0
    could_be_reused = len(rows) - np.bincount(sites[rows]).max()
    if is_reused.sum() < max(_PAIRS_MIN, _RESTARTS_MIN * could_be_reused):
        return False
    same, others = pair_neighbours(rows, is_reused)
    return not any(is_trait(column, same, others) for column in columns)


def pair_neighbours(rows: Rows, is_same: NDArray[np.bool_]) -> tuple[Rows, Rows]:
    """A sample of the neighbouring rows with the same id, and one of the others; [k, 2] each."""
    pairs = np.column_stack((rows[:-1], rows[1:]))
    same, others = pairs[is_same], pairs[~is_same]
    return same[:: 1 + len(same) // _PAIRS_MAX], others[:: 1 + len(others) // _PAIRS_MAX]


def is_trait(column: Measurements, same: Rows, others: Rows) -> bool:
    """Whether a column agrees in the pairs of rows with one id, and differs in the others."""
    return (
        _agreement(column, same) >= _AGREEMENT_MIN
        and _agreement(column, others) <= _CHANCE_AGREEMENT_MAX
    )


def _agreement(column: Measurements, pairs: Rows) -> float:
    """The share of the complete pairs whose values are equal; NaN if there are too few to tell."""
    values = column[pairs]
    one, other = values[~np.isnan(values).any(axis=1)].T
    return float((one == other).mean()) if len(one) >= _PAIRS_MIN / 2 else np.nan
