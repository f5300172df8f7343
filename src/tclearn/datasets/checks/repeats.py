"""Finds signs that one patient's rows count as several patients: ids, and copies of rows.

Both show as groups of rows that each have one outcome, where chance would mix the outcomes.
"""

from collections.abc import Iterator, Set
from functools import cached_property
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from tclearn.fl.data.dataset import Dataset, Labels, Measurements, Rows
from tclearn.fl.data.findings import STOP, Finding
from tclearn.fl.data.patient_groups import REPEATS_MAX, hash_rows

_VALUES_MIN: Final = 10
"""The fewest groups expected to have mixed outcomes by chance, for uniform ones to be suspect."""
_MIXED_SHARE_MAX: Final = 0.1
"""The share of an id column's groups that may have mixed outcomes.

It is relative to the number that chance would mix, beyond `_VALUES_MIN`.
"""
_MIXED_COPIES_SHARE_MAX: Final = 1 / 3
"""Of the groups of identical features that chance would mix, the share that may have several
outcomes. It is large, because copies and coincidences may occur together."""
_ROWS_PER_VALUE_MAX: Final = 20
"""The most rows with one value that `are_alike` compares.

A common value, such as the last day of a study, would otherwise decide the comparison alone.
"""
_COMPARED_ROWS_MIN: Final = 80
"""The fewest rows for `are_alike` to test.

Fewer may hide a resemblance that raises a score by five points or more.
"""
_COMPARED_ROWS_MAX: Final = 2000
"""The number of rows beyond which `are_alike` samples.

That saves time, and lets a resemblance pass that is too faint to raise a score.
"""
_ALIKE_IN_ALL_Z_MIN: Final = 2.5
_ALIKE_IN_ONE_Z_MIN: Final = 4
"""The z-scores above which rows resemble each other: in all features, or in any one."""

_LIKE_AN_ID: Final = (
    "each of its repeated values has one outcome, like a patient's id, or like a column that gives "
    "the outcome. If it is an id, give it as {}, or a patient may be both trained and tested on; "
    "otherwise add no-id:{} to data.confirmed"
)
_COPIES: Final = (
    "of the rows are identical to another. Are they copies, as from a join or from oversampling? "
    "Then remove them from the file, as pandas' drop_duplicates() does, or the model is tested on "
    "rows that it was trained on. Confirm this if they are different patients"
)
_COPIES_WITH_IDS: Final = (
    "of the rows are identical to a row with another id. If one patient has several ids, as after "
    "oversampling, give those rows one id, or the model is tested on rows that it was trained on. "
    "Confirm this if they are different patients"
)


class Repeats:
    """Tests a data set for undeclared patient ids and duplicated rows, caching shared results."""

    def __init__(self, dataset: Dataset) -> None:
        self._dataset = dataset

    @cached_property
    def _outcomes(self) -> Labels:
        targets = self._dataset.targets
        if targets is None or self._dataset.has_masks:
            return self._dataset.labels
        return _number(hash_rows(targets.reshape(len(targets), -1)))

    @cached_property
    def _contents(self) -> Labels:
        """A number for each row that is equal for rows with identical features."""
        dataset = self._dataset
        return (
            _number(hash_rows(dataset.measurements))
            if dataset.originals is None
            else dataset.originals
        )

    def find_id(self, name: str, column: Measurements) -> Iterator[Finding]:
        """Yield a stop if a column looks like an undeclared patient id.

        The sign is that rows of supposedly different patients with the same value have the same
        outcome.
        """
        rows = np.flatnonzero(~np.isnan(column))
        values = _number(column[rows])
        needed = _VALUES_MIN + _count_mixed(values, self._outcomes[rows]) / _MIXED_SHARE_MAX
        if (np.bincount(values) > 1).sum() < needed:
            return  # as for nearly all columns
        for units in (self._dataset.patients, self._contents):
            rows = rows if units is None else rows[_find_firsts(column[rows], units[rows])]
        if self._expect_mixed(_number(column[rows])) >= needed:
            is_table = self._dataset.rules or self._dataset.image_names
            place = "data.patient" if is_table else "the array `patients`"
            yield Finding(name, _LIKE_AN_ID.format(place, name), STOP, code="no-id")

    def are_alike(self, column: Measurements) -> bool:
        """Whether rows with one value may resemble each other, so that a split inflates a score.

        A sign test compares the distance to a row with the same value with that to a row of the
        same class with a slightly lower value. They are equal for a measurement, even one that the
        features predict. They differ for an id, even one that is numbered by the outcome.
        """
        dataset, rows = self._dataset, np.flatnonzero(~np.isnan(column))
        if dataset.image_shape:
            return True  # the pixels of a patient's images need not be close
        if dataset.patients is not None:
            rows = rows[_find_firsts(column[rows], dataset.patients[rows])]
        rows = np.random.default_rng(0).permutation(rows)
        rows = rows[np.lexsort((column[rows], dataset.labels[rows]))]
        groups = _number(dataset.labels[rows], column[rows])
        is_kept = np.arange(len(rows)) - np.searchsorted(groups, groups) < _ROWS_PER_VALUE_MAX
        rows, groups, labels = rows[is_kept], groups[is_kept], dataset.labels[rows[is_kept]]

        anchors = np.flatnonzero(np.diff(groups) == 0) + 1
        lower = anchors - np.bincount(groups)[groups[anchors]]
        usable = np.flatnonzero((lower >= 0) & (labels[lower] == labels[anchors]))
        if len(usable) < _COMPARED_ROWS_MIN:
            return True
        usable = usable[:: 1 + len(usable) // _COMPARED_ROWS_MAX]
        anchor, same, other = (
            dataset.measurements[rows[places[usable]]] for places in (anchors, anchors - 1, lower)
        )
        signs = np.nan_to_num(np.sign(abs(anchor - other) - abs(anchor - same)))
        signs = np.column_stack((signs.sum(axis=1), signs))
        z_scores = signs.sum(axis=0) / np.sqrt((signs**2).sum(axis=0).clip(min=1))
        return bool(z_scores[0] > _ALIKE_IN_ALL_Z_MIN or z_scores.max() > _ALIKE_IN_ONE_Z_MIN)

    def find_copies(self, leaks: Set[str]) -> Iterator[Finding]:
        """Yield a stop if many rows look like duplicates: equal features, mostly equal outcomes.

        It applies if more rows are identical than a split keeps together (`REPEATS_MAX`).

        The columns in `leaks` are left out of the second test, since they keep any outcomes apart.
        """
        dataset, contents, outcomes = self._dataset, self._contents, self._outcomes
        if dataset.originals is not None:
            return  # copies of images always stay together
        rows = np.arange(len(dataset))
        if dataset.patients is not None:
            rows = _find_firsts(contents, outcomes, dataset.patients)
        sizes = np.bincount(_number(contents[rows], outcomes[rows]))
        share = sizes[sizes > 1].sum() / len(dataset)
        if leaks:
            is_leak = [name in leaks for name in dataset.feature_names]
            contents = _number(hash_rows(np.where(is_leak, 0, dataset.measurements)))
        groups = _number(contents[rows])
        needed = _count_mixed(groups, outcomes[rows]) / _MIXED_COPIES_SHARE_MAX
        if share <= REPEATS_MAX or (expected := self._expect_mixed(groups)) <= needed:
            return
        if expected < _VALUES_MIN + needed:
            # Few outcomes may agree by luck, so the rows must repeat more than shuffled columns do.
            shuffled = np.random.default_rng(0).permuted(dataset.measurements[rows], axis=0)
            if len(rows) - len(sizes) <= 2 * (len(rows) - len(np.unique(hash_rows(shuffled)))):
                return
        question = _COPIES if dataset.patients is None else _COPIES_WITH_IDS
        yield Finding("identical-rows", f"{100 * share:.0f} % {question}", STOP)

    def _expect_mixed(self, groups: Labels) -> float:
        """Return how many groups would have several outcomes by chance."""
        shares = np.bincount(self._outcomes) / len(self._outcomes)
        sizes, counts = np.unique(np.bincount(groups), return_counts=True)
        return float(counts @ [1 - (shares**size).sum() for size in sizes])


def _count_mixed(groups: Labels, outcomes: Labels) -> int:
    """Return how many groups have several outcomes."""
    samples = np.zeros(len(groups), np.int64)
    samples[groups] = outcomes
    return int(np.count_nonzero(np.bincount(groups, outcomes != samples[groups])))


def _number(*columns: NDArray[Any]) -> Labels:
    """Number the distinct rows of some columns from 0."""
    numbers = np.unique(columns[0], return_inverse=True)[1]
    return _number(numbers * len(numbers) + _number(*columns[1:])) if columns[1:] else numbers


def _find_firsts(*columns: NDArray[Any]) -> Rows:
    return np.unique(_number(*columns), return_index=True)[1]
