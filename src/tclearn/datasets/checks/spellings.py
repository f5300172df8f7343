"""Finds categories that differ only in letter case, and tells whether they mean the same.

`Current` and `current` do. The genotypes `AA`, `Aa` and `aa` do not, and neither do other spellings
whose patients have different outcomes.
"""

import re
from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np

from tclearn.fl.data.dataset import Dataset, Labels, Measurements
from tclearn.fl.data.findings import REMARK, Declaration, Finding
from tclearn.text import fold_text, format_names, group_spellings

from ..cells.codes import group_equal_numbers
from .leaks import Outcomes

ANY_CASE: Final = Declaration("columns.any_case", "some of its values differ only in spelling")

_GENOTYPE: Final = re.compile(r"(([a-z])[/| ]?\2 ?)+")
"""Matches pairs of alleles in lower case, such as `aa`, `a/a` and `aabb`."""
_Z_MIN: Final = 3.3
"""The score from which the outcomes of a spelling differ: a two-sided p-value of 0.001."""


def find_spellings(dataset: Dataset, index: int, outcomes: Outcomes) -> Iterator[Finding]:
    """Report a feature's categories that differ only in spelling, or that are the same number."""
    name, texts = dataset.feature_names[index], dataset.categories[index]
    if groups := group_spellings(texts):
        are_distinct = are_genotypes(texts) or any(
            _have_other_outcomes(dataset, index, [*map(texts.index, group)], outcomes)
            for group in groups
        )
        advice = "if they mean the same, list the column under data.columns.any_case"
        text = f"{format_names(groups[0])} differ in spelling only: {advice}"
        yield Finding(name, text, REMARK if are_distinct else ANY_CASE, code="spelling")
    for codes in group_equal_numbers(texts)[:1]:
        yield Finding(name, f"{format_names(codes)} are the same number, and stay apart")


def are_genotypes(texts: Sequence[str]) -> bool:
    """Whether a column holds pairs of alleles, whose case matters.

    Beside other values, such as `failed`, only a mixed pair such as `Aa` shows that.
    """
    pairs = [text for text in texts if _GENOTYPE.fullmatch(fold_text(text))]
    return len(pairs) == len(texts) or any(
        text not in (text.lower(), text.upper()) for text in pairs
    )


def _have_other_outcomes(
    dataset: Dataset, index: int, codes: Sequence[int], outcomes: Outcomes
) -> bool:
    """Whether the outcome depends on which of some categories a patient has, by a score test.

    Patients are compared within their sites, because sites differ in spellings and outcomes alike.
    """
    column = dataset.measurements[:, index]
    rows = np.flatnonzero(np.isin(column, codes))
    if dataset.patients is not None:
        rows = rows[np.unique(dataset.patients[rows], return_index=True)[1]]
    sites = np.zeros(len(rows), np.int64) if dataset.sites is None else dataset.sites[rows]
    spellings = [_centre(column[rows] == code, sites) for code in codes]
    flags = (labels[rows] == label for labels in outcomes.classes for label in np.unique(labels))
    for outcome in (*flags, *(numbers[rows] for numbers in outcomes.numbers)):
        residuals = _centre(np.asarray(outcome, np.float64), sites)
        for spelling in spellings:
            products = spelling * residuals
            # The first variance is too small if a rare spelling meets a rare outcome.
            variance = max(spelling @ spelling * residuals.var(), products @ products)
            if abs(products.sum()) > _Z_MIN * np.sqrt(variance):
                return True
    return False


def _centre(values: Measurements, sites: Labels) -> Measurements:
    """Subtract the mean of each row's site."""
    means = np.bincount(sites, values) / np.maximum(np.bincount(sites), 1)
    return np.asarray(values - means[sites], np.float64)


def warn_of_site_names(names: Sequence[str]) -> Iterator[str]:
    """Warn about names that may denote the same site."""
    for group in (*group_spellings(names), *group_equal_numbers(names)):
        yield f"{format_names(group)} differ in spelling only, and are {len(group)} sites"
