"""Finds the categories that get no feature: rare ones, and those absent from validation set G.

A model has a named feature for each category, and an export lists these names. The name of a rare
category would disclose a patient's own value, so it needs a minimum number of patients, as in the
suppression of small cells in health statistics.

G is the shared validation set.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

import numpy as np

from ..columns.rules import CATEGORY_SIZE_MIN
from .dataset import Dataset, Rows

_LABELS_MAX: Final = 10
"""The most distinct phrases that still count as labels, such as `Stage IIa`, rather than free
text."""

_LOST_SHARE_MAX: Final = 0.01
"""The share of the training rows that may lose their category without a warning."""

_RARE: Final = f"free text or categories of fewer than {CATEGORY_SIZE_MIN} patients"


def find_rare_categories(dataset: Dataset, column: int, rows: Rows) -> set[int]:
    """Return the numbers of a column's rare categories in some rows; in free text all are rare.

    A column is free text if most of its rows have a rare value, and most of its values, more than
    `_LABELS_MAX` of them, consist of several words.
    """
    rows = rows[~np.isnan(dataset.measurements[rows, column])]
    codes = dataset.measurements[rows, column].astype(np.int64)
    patients = rows if dataset.patients is None else dataset.patients[rows]
    names = dataset.categories[column]
    # A patient counts once, however many visits repeat the value.
    pairs = np.unique(patients * len(names) + codes)
    present, patient_counts = np.unique(pairs % len(names), return_counts=True)
    rare = present[patient_counts < CATEGORY_SIZE_MIN]
    is_mostly_rare = 2 * np.isin(codes, rare).sum() > len(codes)
    if is_mostly_rare and _are_phrases([names[code] for code in present]):
        return set(present.tolist())  # a frequent note may have been copied from visit to visit
    return set(rare.tolist())


def find_lost_columns(dataset: Dataset, global_rows: Rows, training_rows: Rows) -> list[str]:
    """Return the columns in which many training rows have a category that G lacks.

    Rare categories do not count, since they would get no feature of their own anyway.
    """
    names = []
    for column in dataset.categories:
        codes = dataset.measurements[:, column]
        rare = find_rare_categories(dataset, column, training_rows)
        is_lost = ~np.isnan(codes) & ~np.isin(codes, [*rare, *np.unique(codes[global_rows])])
        if is_lost[training_rows].sum() > _LOST_SHARE_MAX * len(training_rows):
            names.append(dataset.feature_names[column])
    return names


def _are_phrases(texts: Sequence[str]) -> bool:
    """Whether there are many texts, and most of them have several words."""
    phrase_count = sum(" " in text for text in texts)
    return phrase_count > max(_LABELS_MAX, len(texts) / 2)


def describe_pooling(columns: Sequence[str], *, in_g: bool) -> str:
    """List the columns with pooled categories; `in_g` if only the patients of G were counted."""
    rare = f"{_RARE} in G" if in_g else _RARE
    return f'{", ".join(columns)}: {rare} are pooled as "other", so that no export names them'


def describe_disclosure(counts: Mapping[str, int]) -> Iterator[str]:
    """Yield a warning for each column of which a model names rare categories."""
    for name, count in counts.items():
        yield (
            f"column {name!r}: the export names {_RARE} ({count} in all); before you share it, "
            "run the scenario again, which now pools them"
        )
