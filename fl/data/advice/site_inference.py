"""Detects an undeclared column of sites by its values, whatever the column is called.

Sites divide the rows into large groups, but so do sex and diagnosis. A column therefore also needs
one of these signs:

- values such as `Hospital A`;
- blocks of rows, some of which lack columns that others have;
- many groups that are each constant in other columns ("traits"), such as region and size.

Columns are given as float64[n], with the codes of texts, and NaN for a missing value.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import accumulate
from typing import Final

import numpy as np

from ...readers.text import format_names
from ..dataset import Dataset, Labels, Measurements, Rows
from ..partition import SAMPLES_MIN
from .id_inference import TRAITS_MIN, find_constant_columns
from .role_names import is_name_of_site

_SITE_ROWS_MIN: Final = 20
"""The smallest mean number of patients per site, and the fewest rows that show that a site lacks a
column."""
_BLOCKS_MIN: Final = 3
"""The fewest blocks of rows that suggest sites; two are more often cases and controls, or sexes."""
_RECORDED_MIN: Final = 0.9
"""The smallest share of rows with a value for a column to count as recorded at a site."""
_UNRECORDED_MAX: Final = 0.1
_STRAY_SHARE_MAX: Final = 0.02
"""The share of a column's varying rows that may differ from their site by mistake."""


def find_site_traits(dataset: Dataset) -> Iterator[str]:
    """Yield the features that have one value at each site, such as its city or its beds.

    A hospital can learn them only as a second intercept, which the average of all then cancels.
    """
    if dataset.sites is None or not 1 < len(dataset.site_names) <= len(dataset) / SAMPLES_MIN:
        return
    by_site = [np.flatnonzero(dataset.sites == site) for site in np.unique(dataset.sites)]
    for name, column in zip(dataset.feature_names, dataset.measurements.T, strict=True):
        strays_max = _STRAY_SHARE_MAX * _count_deviations(column)
        stray_counts = accumulate(_count_deviations(column[rows]) for rows in by_site)
        if all(count < strays_max for count in stray_counts):
            yield name


def _count_deviations(column: Measurements) -> int:
    """The number of values other than the commonest."""
    _, counts = np.unique(column[~np.isnan(column)], return_counts=True)
    return int(counts.sum() - counts.max(initial=0))


def warn_of_site_column(
    columns: Mapping[str, Measurements],
    candidates: Mapping[str, Sequence[str]],
    patients: Labels | None,
) -> Iterator[str]:
    """Warn about the first candidate that looks like the sites; each comes with its texts."""
    for name, texts in candidates.items():
        if reason := _explain_evidence(columns[name], texts, columns, patients):
            yield f"{name!r} may name the sites, because {reason}: if so, name it under data.site"
            return


def _explain_evidence(
    values: Measurements,
    texts: Sequence[str],
    columns: Mapping[str, Measurements],
    patients: Labels | None,
) -> str:
    """Explain why some values look like sites; empty if they do not."""
    rows = np.flatnonzero(~np.isnan(values))
    distinct, sites = np.unique(values[rows], return_inverse=True)
    patient_count = len(rows if patients is None else np.unique(patients[rows]))
    if not 1 < len(distinct) <= patient_count / _SITE_ROWS_MIN or (distinct % 1).any():
        return ""
    named = [*filter(is_name_of_site, texts)]
    if len(named) > 0.75 * len(texts):
        return f"it has values such as {named[0]!r}"
    if patients is not None and _varies_within_patients(patients[rows], sites):
        return ""
    if len(unrecorded := _find_unrecorded(rows, sites, columns)) >= TRAITS_MIN:
        return (
            f"its values come in blocks of rows, some of which lack {format_names(unrecorded[:3])}"
        )
    if len(traits := _find_traits(values, columns)) >= TRAITS_MIN:
        return f"large groups of rows with the same value agree in {format_names(traits[:3])}"
    return ""


def _varies_within_patients(patients: Labels, sites: Labels) -> bool:
    """Whether some patient has several values, as a visit number would, but a site would not."""
    return len(np.unique(patients * (sites.max() + 1) + sites)) > len(np.unique(patients))


def _find_unrecorded(rows: Rows, sites: Labels, columns: Mapping[str, Measurements]) -> list[str]:
    """The columns that only some sites record, if the table is their exports one after another."""
    sizes = np.bincount(sites)
    block_count = 1 + np.count_nonzero(np.diff(sites))
    if block_count != len(sizes) or block_count < _BLOCKS_MIN:
        return []
    unrecorded = []
    for name, column in columns.items():
        shares = (np.bincount(sites, ~np.isnan(column[rows])) / sizes)[sizes >= _SITE_ROWS_MIN]
        if shares.min() <= _UNRECORDED_MAX and shares.max() >= _RECORDED_MIN:
            unrecorded.append(name)
    return unrecorded


def _find_traits(values: Measurements, columns: Mapping[str, Measurements]) -> list[str]:
    """Return the columns that are constant within each group, except renamings of the groups."""
    count = len(np.unique(values))
    constant = find_constant_columns(values, columns, np.zeros(len(values), np.int64))
    return [name for name in constant if len(np.unique(columns[name])) < count]
