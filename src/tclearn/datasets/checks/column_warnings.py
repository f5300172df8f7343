"""Tests the columns of a data set, for `data check` and for a run alike.

A column can be read, but may mean something else. Each finding says what to declare then.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import Final

import numpy as np

from tclearn.fl.columns.missing_values import as_number
from tclearn.fl.columns.rules import ColumnRule
from tclearn.fl.data.dataset import Dataset, Measurements, Rows
from tclearn.fl.data.findings import REMARK, STOP, Finding
from tclearn.text import fold_text, format_names

from ..cells.answers import NO, YES
from ..cells.usual_markers import is_likely_missing
from ..tables.spec import TableSpec
from .coding_warnings import CODES_MAX, Counts, compare_codes
from .leaks import find_leak, list_outcomes
from .missing_codes import SENTINELS, declare_code, find_codes, report_code
from .non_features import find_non_feature
from .presenting import apply_confirmations, as_remark, list_codes
from .repeats import Repeats
from .series import read_channels
from .spellings import find_spellings
from .unit_warnings import Shifts, compare_units, measure_shifts

OUTCOME: Final = "outcome"
"""The name of the classes if no column names them."""

_REPEATED_FOLLOW_UP: Final = (
    "some patients have several rows, and each would be scored as a whole follow-up from day 0. "
    "That is wrong for visits that repeat the patient's time and event, and for intervals from a "
    "start to a stop, where even noise gets a high score: keep one row for each patient, with the "
    "first measurements, the whole time and the event. It is right if each row has its own "
    "follow-up from the start, as a patient's two eyes do"
)

_OUTLIER_GAP_RANGES: Final = 50
"""The gap that marks an outlier, in multiples of the other values' range. Skewed laboratory values
often leave smaller gaps."""
_NARROW_COLUMNS_MAX: Final = 32
"""A wider array may hold pixels or signals."""
_PREDICTIVE: Final = (
    "each of {} alone gives the outcome, as a leak or a patient's id does. Remove such columns "
    "from the file, and save ids as the array `patients`; confirm this if the task is that easy"
)


def examine_data(
    dataset: Dataset,
    spec: TableSpec | None,
    confirmed: Sequence[str],
    *,
    is_array: bool = False,
    are_hospitals: Callable[[Dataset], bool] = lambda _: True,
) -> list[Finding]:
    """Return the findings on a data set with its task. Every command gets them from here.

    Args:
        spec: The rules of a user's table or array of features. Without one, the findings on
            columns are remarks.
        confirmed: The entries of `data.confirmed`.
        is_array: Whether the features are an array, which stops only for codes, leaks and ids.
        are_hospitals: Tells whether each site of the data set becomes a hospital.
    """
    by_site, shifts = group_rows_by_site(dataset), cache(partial(measure_shifts, dataset))
    findings = [*_examine_outcome(dataset, None if is_array else spec, by_site, shifts)]
    for name, series in read_channels(dataset) if dataset.is_time_series else ():
        steps = np.arange(series.size).reshape(series.shape)
        steps_by_site = {site: steps[rows].ravel() for site, rows in by_site.items()}
        on_channel = _examine_numbers(name, series.ravel(), steps_by_site, shifts)
        findings += (replace(finding, is_minor=False) for finding in on_channel)
    if dataset.task.name == "survival":
        findings += _examine_follow_up(dataset, (spec and spec.patient) or "patients")
    repeats = Repeats(dataset)
    on_features = (
        []
        if dataset.image_shape
        else [*_examine_features(dataset, by_site, shifts, repeats, are_hospitals)]
    )
    if spec is None or is_array:
        kept = _select_for_array(dataset, [*findings, *on_features]) if is_array else set()
        findings = [entry if entry in kept else replace(entry, effect=REMARK) for entry in findings]
        on_features = [entry if entry in kept else as_remark(entry) for entry in on_features]
        # An array drops no column, so a leak must not hide that column's other findings.
        on_features = [
            replace(entry, effect=STOP) if _is_leak_or_id(entry) else entry for entry in on_features
        ]
    copies = repeats.find_copies({entry.name for entry in on_features if entry.code == "leak"})
    findings = [*dataset.findings, *copies, *findings, *on_features]
    findings = apply_confirmations(findings, confirmed, spec.real if spec else {})
    leaks = [entry for entry in findings if _is_leak_or_id(entry)]
    if is_array and len(dataset.feature_names) > _NARROW_COLUMNS_MAX and len(leaks) > 1:
        names = format_names([*dict.fromkeys(entry.name for entry in leaks)])
        stop = Finding("predictive-columns", _PREDICTIVE.format(names), STOP)
        findings = [entry for entry in findings if not _is_leak_or_id(entry)]
        findings += apply_confirmations([stop], confirmed, {})
    return findings


def _is_leak_or_id(finding: Finding) -> bool:
    return finding.code in ("leak", "no-id") and finding.effect != REMARK


def _select_for_array(dataset: Dataset, findings: Sequence[Finding]) -> set[Finding]:
    """Select the findings that still apply to an array: leaks, ids and missing-value codes.

    In a wide array, a code is left out if it is an ordinary value of the pixels or signals.
    """
    codes = {entry for entry in findings if list_codes(entry)}
    if len(dataset.feature_names) > _NARROW_COLUMNS_MAX:
        low, high = dataset.measurements.min(axis=0), dataset.measurements.max(axis=0)
        for entry in [entry for entry in codes if entry.name in dataset.feature_names]:
            value = low.dtype.type(list_codes(entry)[0])
            if (
                (low < value) & (value < high)
            ).mean() > 1 / 4:  # it is on the columns' common scale
                codes.remove(entry)
    return codes | set(filter(_is_leak_or_id, findings))


def _examine_outcome(
    dataset: Dataset, spec: TableSpec | None, by_site: Mapping[str, Rows], shifts: Shifts
) -> Iterator[Finding]:
    """Yield the findings on the targets, or on the classes; only a table has a `spec`."""
    label = (spec and spec.label) or OUTCOME
    if dataset.targets is None:
        yield from _examine_classes(label, dataset, is_table=spec is not None)
        counts = count_values(dataset.labels, by_site, dataset.class_names.__getitem__)
        yield from filter(None, [compare_codes(label, counts, is_outcome=True)])
    elif not dataset.has_masks:
        for name, column in zip(dataset.target_names, dataset.targets.T, strict=False):
            rule = spec.rule(name) if spec else None
            yield from _examine_numbers(name, column.astype(np.float64), by_site, shifts, rule)


def _examine_follow_up(dataset: Dataset, patient_column: str) -> Iterator[Finding]:
    """Find survival data without censoring, or with several rows of a patient."""
    if np.asarray(dataset.targets)[:, 1].all():
        advice = "if the censored were left out for lack of a time, set data.censoring_time"
        yield Finding(OUTCOME, f"all rows are events: {advice}")
    if dataset.patients is not None and len(np.unique(dataset.patients)) < len(dataset):
        yield Finding(patient_column, _REPEATED_FOLLOW_UP, STOP)


def _examine_classes(label: str, dataset: Dataset, *, is_table: bool) -> Iterator[Finding]:
    """Find classes that may stand for an unknown outcome."""
    names = dataset.class_names
    has_answers = not any(words.isdisjoint(map(fold_text, names)) for words in (YES, NO))
    numbers = np.array([*map(as_number, names)], np.float64)
    codes = {*numbers} & SENTINELS  # among words, a number is no grade
    if np.isfinite(numbers).sum() > 1:
        values = numbers[dataset.labels]
        found = find_codes(*np.unique(values[np.isfinite(values)], return_counts=True))
        codes = {code.value for code in found if code.is_clear}
    for text, number in zip(names, numbers, strict=True) if len(names) > 2 else ():
        is_apart = number in SENTINELS and number - 1 not in numbers
        is_third = has_answers and np.isnan(number) and fold_text(text) not in YES | NO
        if number in codes or is_apart or is_third or is_likely_missing(text, names):
            remedy = "add it to data.missing.where" if is_table else "remove its rows"
            doubt = f"{text!r} is a class: if it means unknown, {remedy}"
            yield Finding(
                label, doubt, declare_code(text) if number in codes else REMARK, code="missing-code"
            )


def _examine_features(
    dataset: Dataset,
    by_site: Mapping[str, Rows],
    shifts: Shifts,
    repeats: Repeats,
    are_hospitals: Callable[[Dataset], bool],
) -> Iterator[Finding]:
    """Yield the findings on the features of a table, given the rows of each site."""
    outcomes = list_outcomes(dataset)
    for index, name in enumerate(dataset.feature_names):
        column = dataset.measurements[:, index].astype(np.float64) / dataset.pixel_max
        texts = dataset.categories.get(index)
        yield from filter(None, [find_non_feature(dataset, index, by_site, are_hospitals)])
        if texts is None:
            yield from _examine_numbers(name, column, by_site, shifts, dataset.rules.get(index))
        else:
            yield from find_spellings(dataset, index, outcomes)
            counts = count_values(column, by_site, texts.__getitem__)
            yield from filter(None, [compare_codes(name, counts)])
        yield from (leaks := [*find_leak(dataset, index, outcomes)])
        # A threshold explains why equal numbers have one outcome. An id's categories leak too.
        if texts is not None or all(leak.effect == REMARK for leak in leaks):
            yield from repeats.find_id(name, column)


def _examine_numbers(
    name: str,
    column: Measurements,
    by_site: Mapping[str, Rows],
    shifts: Shifts,
    rule: ColumnRule | None = None,
) -> Iterator[Finding]:
    """Check a numeric column for missing-value codes, differences between sites, and outliers.

    `rule` is the rule by which the column was read, if it comes from a table.
    """
    values, counts = np.unique(column[~np.isnan(column)], return_counts=True)
    entries = rule.codebook.entries if rule is not None and rule.codebook is not None else ()
    labelled = {as_number(entry.code) for entry in entries if entry.label}
    for code in find_codes(values, counts):  # a value label such as "99 or older" knows better
        judged = code._replace(is_clear=code.is_clear and code.value not in labelled)
        yield report_code(name, judged, has_rules=rule is not None)
        column, values = (
            np.where(column == code.value, np.nan, column),
            values[values != code.value],
        )

    are_codes = len(values) <= CODES_MAX and (values % 1 == 0).all() and (values < 100).all()
    if are_codes:
        finding = compare_codes(name, count_values(column, by_site, str))
    else:
        finding = compare_units(name, column, by_site, shifts)
    yield from [finding] if finding else _find_outliers(name, values)


def _find_outliers(name: str, values: Measurements) -> Iterator[Finding]:
    """Report extreme outliers among sorted distinct values: those many ranges beyond the rest."""
    for ordered in (values, values[::-1]) if len(values) > CODES_MAX else ():
        gaps, ranges = abs(np.diff(ordered)), abs(ordered[:-1] - ordered[0])
        is_wide = (gaps > _OUTLIER_GAP_RANGES * ranges) & (np.arange(len(gaps)) >= len(gaps) / 2)
        if is_wide.any():
            cause = "far outside its usual values: if that is an error, correct it"
            yield Finding(name, f"reaches {ordered[-1]:.12g}, {cause}", cause=f"has values {cause}")


def count_values(
    column: Measurements | Rows, by_site: Mapping[str, Rows], spell: Callable[[int], str]
) -> Counts:
    """Count the whole numbers of a column at each site."""
    counted = {}
    for site, rows in by_site.items():
        values, counts = np.unique(column[rows][~np.isnan(column[rows])], return_counts=True)
        counted[site] = dict(zip(map(spell, map(int, values)), counts.tolist(), strict=True))
    return counted


def group_rows_by_site(dataset: Dataset) -> Mapping[str, Rows]:
    """Return the rows of each site."""
    if dataset.sites is None:
        return {}
    order = np.argsort(dataset.sites, kind="stable")
    ends = np.searchsorted(dataset.sites[order], np.arange(1, len(dataset.site_names)))
    return dict(zip(dataset.site_names, np.split(order, ends), strict=True))
