"""Finds features that leak the outcome.

A feature leaks if its values, or whether they are missing, give the outcome. An exact leak is
dropped. A near leak is a stop, because only the user can tell it from an excellent test. So is a
column that gives only a part of the outcome, such as one class of several or the highest numbers: a
rare condition with a strong effect does that too.

If a time of survival counts from an earlier origin, such as birth, nobody's event precedes their
entry. The entry then predicts the time although it says nothing about the risk. Its sign is that
it never exceeds the time of its own row, although it exceeds those of many others.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final, Literal, NamedTuple

import numpy as np
from numpy.typing import NDArray

from tclearn.fl.data.dataset import Dataset, Labels, Measurements, Rows
from tclearn.fl.data.findings import REMARK, STOP, Declaration, Finding

from .non_features import advise_drop

_ROWS_MAX: Final = 20_000
"""The most rows that are sampled to test whether a column predicts the outcome alone."""
_CLASSES_MAX: Final = 10
"""The most classes that are each tested against all others."""
_EXACT_MINORITY_MIN: Final = 20
_NEAR_MINORITY_MIN: Final = 10
"""The fewest rows of the smaller class from which a leak is exact, or near."""
_ROWS_PER_CATEGORY_MIN: Final = 5
"""The smallest mean category size for the leak test; smaller ones would fit any outcome."""
_EXACT_CORRELATION_MIN: Final = 0.995
_NEAR_CORRELATION_MIN: Final = 0.98
"""The Spearman correlation with a numeric outcome from which a feature is a near leak."""
_GAP_CORRELATION_MIN: Final = 0.7
"""The correlation between a class and a column's missingness from which it is a near leak.

For example, only deaths have a cause of death.
"""
_CODES_MAX: Final = 50
_P_VALUE_MAX: Final = 1e-9
"""The significance level at which a value implies a class.

It is tiny because strong risk factors reach far below 1 %.
"""
_COPIED_SHARE_MIN: Final = 0.9
_SAME_TIME_SHARE_MIN: Final = 0.25
"""The share of rows in which a column must equal the survival time to be another endpoint.

Such an endpoint is censored on the same day as the first.
"""
_ENTRY_ROWS_MIN: Final = 20
_NOTED_ENTRY_ROWS_MIN: Final = 3
"""The evidence needed to report a column as the start of follow-up: for a stop, and a remark.

It is the number of rows in which the column would exceed shuffled times. With fewer, an entry time
says little about the survival time.
"""
_ERROR_SHARE_MAX: Final = 0.05
"""How often a start of follow-up may exceed its row's time, through typing errors.

It is a share of the rows in which it would exceed shuffled times.
"""

_DROP: Final = Declaration(
    "columns.drop", "it alone gives the outcome, so it is hardly known before the outcome"
)
_QUESTION: Final = "was it known before the outcome? If not,"


class Outcomes(NamedTuple):
    """The columns that are predicted, by their kind."""

    classes: Sequence[Labels]
    numbers: Sequence[Measurements]


class _Limits(NamedTuple):
    """How good a rule on one column must be to count as a leak."""

    exact_accuracy: float
    """The least accuracy of an exact leak.

    The errors must also be few relative to the smaller class, because a high accuracy is easy if
    that class is rare.
    """
    near_balanced_accuracy: float
    near_minority_share: float
    """An alternative limit for a near leak: the most errors, as a share of the smaller class."""


_OF_CODES: Final = _Limits(0.995, 0.95, 1 / 3)
_OF_MEASUREMENTS: Final = _Limits(0.998, 0.975, 0.15)
"""The limits for continuous values; stricter, since a good laboratory test is often right."""
_EXACT_MINORITY_SHARE: Final = 0.05
_NEAR_ACCURACY_MIN: Final = 0.975


class _Fit(NamedTuple):
    """How well a rule on a single column predicts a class, if that is exact or nearly so."""

    is_exact: bool
    accuracy: float


def _as_partial(fits: Iterable[_Fit]) -> list[_Fit]:
    """Mark fits as inexact, because their rules predict only a part of the outcome."""
    return [fit._replace(is_exact=False) for fit in fits]


def list_outcomes(dataset: Dataset) -> Outcomes:
    """Sort the outcome columns into classes and numbers; a two-valued target counts as classes."""
    if dataset.targets is None:
        return Outcomes([dataset.labels], [])
    classes, numbers = [], []
    for column in dataset.targets.T if dataset.targets.ndim == 2 else ():
        values, codes = np.unique(column, return_inverse=True)
        if len(values) <= 2:
            classes.append(codes)
        else:
            numbers.append(column.astype(np.float64))
    return Outcomes(classes, numbers)


def sample_rows(count: int) -> Rows:
    """Return evenly spaced rows, enough to judge a column by."""
    return np.linspace(0, count - 1, min(count, _ROWS_MAX)).round().astype(np.int64)


def _correlate(one: Measurements, other: Measurements) -> float:
    """Return the correlation in the rows that have both values; 0 if either is constant."""
    pairs = np.array((one, other), np.float64)[:, ~np.isnan(one) & ~np.isnan(other)]
    if not pairs.size or not np.ptp(pairs, axis=1).all():
        return 0.0
    return float(np.corrcoef(pairs[0], pairs[1])[0, 1])


def find_leak(dataset: Dataset, index: int, outcomes: Outcomes) -> Iterator[Finding]:
    """Yield findings if a feature leaks the outcome, that is, predicts it on its own."""
    name, category_count = dataset.feature_names[index], len(dataset.categories.get(index, ()))
    rows, drop = sample_rows(len(dataset)), advise_drop(dataset)
    column = np.asarray(dataset.measurements[rows, index], np.float64)
    fits = [
        fit
        for labels in outcomes.classes
        for fit in _predict_alone(column, labels[rows], category_count)
    ]
    present = ~np.isnan(column)
    grades, classes = np.unique(column[present] if outcomes.numbers else [], return_inverse=True)
    if 2 <= len(grades) <= _CLASSES_MAX:  # it may cut a number
        for target in outcomes.numbers:
            fits += _as_partial(_predict_alone(target[rows][present], classes, 0))
    if fits:
        is_exact, accuracy = max(fits)
        rows_text = f"{100 * accuracy:.1f} % of the rows"
        text = f"alone predicts the outcome, or a part of it, for {rows_text}: {_QUESTION} {drop}"
        yield Finding(name, text, _DROP if is_exact else STOP, code="leak")
    elif _implies_class(column, category_count, outcomes, rows):
        yield Finding(name, f"has a value whose many rows all have one outcome: {_QUESTION} {drop}")
    for target in () if category_count else outcomes.numbers:
        # The targets are stored in 32 bits, so equal numbers stay equal only in that type.
        values = column.astype(np.float32).astype(np.float64)
        found = _compare_with_number(values, target[rows], drop, dataset.task.name == "survival")
        for text, effect in found:
            if not fits or effect == _DROP:
                yield Finding(name, text, effect, code="leak")


def _implies_class(
    values: Measurements, category_count: int, outcomes: Outcomes, rows: Rows
) -> bool:
    """Whether all rows with one code, or with any value, have one class, far beyond chance."""
    present = ~np.isnan(values)
    distinct = np.unique(values[present])
    # Only categories and flags are tested: a top grade may rightly imply the outcome.
    codes = distinct[:_CODES_MAX] if category_count or len(distinct) == 2 else ()
    for labels in (labels[rows] for labels in outcomes.classes):
        for group in (
            labels[members] for members in (present, *(values == code for code in codes))
        ):
            is_pure = len(group) >= _EXACT_MINORITY_MIN and not np.ptp(group)
            if is_pure and (labels == group[0]).mean() ** len(group) <= _P_VALUE_MAX:
                return True
    return False


def _compare_with_number(
    values: Measurements, target: Measurements, drop: str, is_time: bool
) -> Iterator[tuple[str, Declaration | Literal["remark", "stop"]]]:
    """Yield the text and effect of a finding if a column leaks a numeric outcome.

    It may track the outcome or, for survival, be another endpoint or the start of follow-up.
    """
    is_rare = target != np.median(target)  # two columns may both be mostly 0
    equal_share = (values == target)[is_rare].mean() if is_rare.any() else 0
    ordered, rare = np.sort(values), target[is_rare]
    matches = np.searchsorted(ordered, rare, "right") - np.searchsorted(ordered, rare)
    chance_share = matches.sum() / max(len(rare) * len(values), 1)
    strength = _correlate_ranks(values, target)
    is_endpoint = is_time and equal_share - chance_share >= _SAME_TIME_SHARE_MIN
    if strength >= _EXACT_CORRELATION_MIN and (equal_share == 1 or not is_endpoint):
        yield f"alone predicts the outcome, in the same order: {_QUESTION} {drop}", _DROP
    elif is_endpoint:
        fact = "often equals the time of follow-up, like that of another endpoint"
        yield f"{fact}: {drop}, together with its event", STOP
    elif strength >= _NEAR_CORRELATION_MIN:
        yield f"alone predicts the outcome, in the same order: {_QUESTION} {drop}", STOP
    elif equal_share >= _COPIED_SHARE_MIN:
        yield f"nearly always equals the outcome: {_QUESTION} {drop}", STOP
    elif is_time:
        expected = np.searchsorted(np.sort(target), values[~np.isnan(values)]).sum() / len(target)
        is_below = (values > target).sum() <= _ERROR_SHARE_MAX * expected
        if is_below and expected >= _NOTED_ENTRY_ROWS_MIN:
            text = (
                "never exceeds the time, like the start of follow-up or a duration that the event "
                "cuts short, and would give noise a high score: subtract a start from the time, or "
                f"{drop}, with columns such as the year of birth"
            )
            yield (text, STOP if expected >= _ENTRY_ROWS_MIN else REMARK)


def is_copy(values: Measurements, dataset: Dataset) -> bool:
    """Whether a column ranks the rows almost exactly like a numeric outcome, or in reverse."""
    targets = list_outcomes(dataset).numbers
    return any(_correlate_ranks(values, target) >= _EXACT_CORRELATION_MIN for target in targets)


def _correlate_ranks(values: Measurements, target: Measurements) -> float:
    """Return Spearman's rho without its sign: 1 for the target in another unit or scale."""
    present = ~np.isnan(values)
    if present.sum() < _EXACT_MINORITY_MIN:
        return 0
    return abs(_correlate(_rank(values[present]), _rank(target[present])))


def _rank(values: Measurements) -> Measurements:
    _, codes, counts = np.unique(values, return_inverse=True, return_counts=True)
    return np.asarray((counts.cumsum() - counts / 2)[codes], np.float64)


def _predict_alone(values: Measurements, labels: Labels, category_count: int) -> Iterator[_Fit]:
    """Yield a fit for each rule by which a column tells a class in nearly all rows."""
    missing = np.isnan(values)
    classes = np.flatnonzero(np.bincount(labels))[:_CLASSES_MAX]
    for members in (labels == label for label in classes if missing.any()):
        of_gaps = _fit_groups(missing.astype(np.int64), members)
        yield from of_gaps if len(classes) <= 2 else _as_partial(of_gaps)
        is_ample = min(members.sum(), (~members).sum()) >= _NEAR_MINORITY_MIN
        if is_ample and abs(_correlate(1.0 * missing, 1.0 * members)) >= _GAP_CORRELATION_MIN:
            agreement = float((missing == members).mean())
            yield _Fit(is_exact=False, accuracy=max(agreement, 1 - agreement))
    if (~missing).sum() < _EXACT_MINORITY_MIN:
        return

    distinct, codes = np.unique(values[~missing], return_inverse=True)
    labels = labels[~missing]
    if category_count or len(distinct) <= 2:
        if _ROWS_PER_CATEGORY_MIN * len(distinct) <= len(codes):
            by_class = [fit for label in classes for fit in _fit_groups(codes, labels == label)]
            yield from (
                sorted(by_class)[:1] if len(by_class) == len(classes) else _as_partial(by_class)
            )
        return

    # One of several classes may just be easy, so a leak has a threshold between all of them.
    present = np.flatnonzero(np.bincount(labels))[:_CLASSES_MAX]
    by_size = sorted(present, key=lambda label: codes[labels == label].mean())
    limits = _OF_CODES if len(distinct) <= _CLASSES_MAX else _OF_MEASUREMENTS
    fits: list[_Fit] = []
    for count in range(1, len(by_size)):
        is_low = np.isin(labels, by_size[:count])
        fits += _judge(np.bincount(codes, is_low), np.bincount(codes, ~is_low), limits)
        if len(fits) < count:
            return
    yield from sorted(fits)[:1]


def _fit_groups(codes: Labels, members: NDArray[np.bool_]) -> Iterator[_Fit]:
    """Test whether unordered categories predict membership of a class well enough to be a leak."""
    inside, outside = np.bincount(codes, members), np.bincount(codes, ~members)
    order = np.argsort(outside / np.maximum(inside + outside, 1))
    limits = _OF_CODES
    if _ROWS_PER_CATEGORY_MIN * len(order) > min(inside.sum(), outside.sum()):
        limits = limits._replace(near_balanced_accuracy=np.inf)  # a rare class lies in few groups
    return _judge(inside[order], outside[order], limits)


def _judge(inside: Measurements, outside: Measurements, limits: _Limits) -> Iterator[_Fit]:
    """Find the best cut through ordered groups of rows, and yield its fit if that is a leak.

    The rule assigns the groups before the cut to the class.

    Args:
        inside: The rows of the class in each group.
        outside: The other rows in each group.
    """
    size, other_size = inside.sum(), outside.sum()
    minority = min(size, other_size)
    if minority < _NEAR_MINORITY_MIN:
        return
    missed, mistaken = size - inside.cumsum(), outside.cumsum()
    error_count = (missed + mistaken).min()
    accuracy = float(1 - error_count / (size + other_size))
    balanced_accuracy = 1 - (missed / size + mistaken / other_size).min() / 2
    is_close = error_count <= _EXACT_MINORITY_SHARE * minority and minority >= _EXACT_MINORITY_MIN
    if is_close and accuracy >= limits.exact_accuracy:
        yield _Fit(is_exact=True, accuracy=accuracy)
    elif balanced_accuracy >= limits.near_balanced_accuracy or (
        accuracy >= _NEAR_ACCURACY_MIN and error_count <= limits.near_minority_share * minority
    ):
        yield _Fit(is_exact=False, accuracy=accuracy)
