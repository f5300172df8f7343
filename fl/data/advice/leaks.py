"""Finds features that leak the outcome. `data check` and a run give the same warnings.

A feature leaks if its values, or whether they are missing, predict a class for nearly all rows. It
also leaks if many patients with one particular value, or all who have a value at all, share an
outcome, and chance cannot explain that.
"""

from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np

from ..dataset import Dataset, Labels, Measurements

_ROWS_MAX: Final = 20_000
"""The most rows that are sampled to test whether a column predicts the outcome alone."""
_CLASSES_MAX: Final = 10
"""The most classes that are each tested against all others."""
_LEAK_ACCURACY_MIN: Final = 0.995
_P_VALUE_MAX: Final = 1e-9
"""The largest p-value, for all rows with one value sharing their outcome, that counts as a leak. It
is tiny because strong risk factors reach far below 1 %."""
_IMPLYING_ROWS_MIN: Final = 20


def warn_of_leak(dataset: Dataset, index: int) -> Iterator[str]:
    """Warn about a feature that predicts a class alone, or else has a value that implies one."""
    column = np.asarray(dataset.measurements[:, index], np.float64)
    categories = dataset.categories.get(index, ())
    rows = np.unique(np.linspace(0, len(column) - 1, min(len(column), _ROWS_MAX)).astype(np.int64))
    accuracy = _predict_alone(column[rows], dataset.labels[rows], len(categories))
    if accuracy is not None:
        yield (
            f"alone predicts the outcome for {100 * accuracy:.1f} % of the rows: was it known "
            "before the outcome?"
        )
    elif fact := _describe_implied_outcome(column, categories, dataset):
        yield f"{fact}: if it is known only later, list it under data.columns.drop"


def _predict_alone(values: Measurements, labels: Labels, category_count: int) -> float | None:
    """The accuracy with which a column tells a class from all others; None unless nearly all."""
    missing = np.isnan(values)
    order = np.argsort(values, kind="stable")[: (~missing).sum()]
    ends = np.flatnonzero(np.diff(values[order])) + 1
    for label in np.unique(labels)[:_CLASSES_MAX]:
        members = labels == label
        right_counts = np.array([(missing == members).sum()])
        if not category_count:  # the rows below each threshold, or those above it, are the class
            below = np.concatenate(([0], np.cumsum(members[order])))[ends]
            above = len(values) - ends - (members.sum() - below)
            right_counts = np.append(right_counts, below + above)
        elif category_count <= len(values) / 5:  # small categories would fit any outcome
            table = np.zeros((category_count + 1, 2), np.int64)
            codes = np.where(missing, -1, values).astype(np.int64)
            np.add.at(table, (codes, members.astype(np.int64)), 1)
            right_counts = np.append(right_counts, table.max(axis=1).sum())
        shares = right_counts / len(values)
        accuracy = float(np.maximum(shares, 1 - shares).max())
        if accuracy >= _LEAK_ACCURACY_MIN > max(members.mean(), 1 - members.mean()):
            return accuracy
    return None


def _describe_implied_outcome(
    column: Measurements, categories: Sequence[str], dataset: Dataset
) -> str:
    """Describe a value whose rows share one outcome, such as a death; empty if none."""
    if dataset.targets is None:
        outcomes = dataset.labels
        meanings = [f"have the class {name!r}" for name in dataset.class_names]
    elif dataset.task.name == "survival":
        outcomes = dataset.targets[:, 1].astype(np.int64)
        meanings = ["are censored", "have the event"]
    else:
        return ""
    present = ~np.isnan(column)
    groups = [("a value", np.flatnonzero(present), outcomes)]
    # Only categories and binary columns are tested: a top grade may rightly imply the outcome.
    if categories or len(np.unique(column[present][:_ROWS_MAX])) <= 2:
        values = np.unique(column[present])
        known = outcomes[present]
        for value in values if categories or len(values) == 2 else ():
            name = repr(categories[int(value)]) if categories else f"{value:g}"
            groups.append((name, np.flatnonzero(column == value), known))
    for name, rows, compared in groups:
        group_outcomes = outcomes[rows]
        if len(group_outcomes) < _IMPLYING_ROWS_MIN or (group_outcomes != group_outcomes[0]).any():
            continue
        patient_count = len(
            group_outcomes if dataset.patients is None else np.unique(dataset.patients[rows])
        )
        p_value = (compared == group_outcomes[0]).mean() ** patient_count
        if patient_count >= _IMPLYING_ROWS_MIN and p_value <= _P_VALUE_MAX:
            return f"all {len(group_outcomes)} rows with {name} {meanings[group_outcomes[0]]}"
    return ""
