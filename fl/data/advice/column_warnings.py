"""Warnings about columns that can be read, but may mean something else.

They do not change the data. Each says what to declare for the other meaning.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Final

import numpy as np

from ...readers.answers import NO, YES
from ...readers.codes import group_equal_numbers
from ...readers.missing_values import as_number, is_likely_missing
from ...readers.text import fold_text, group_spellings
from ..dataset import Dataset, Labels, Measurements, Rows
from .coding_warnings import (
    CODES_MAX,
    Counts,
    remark_on_categories,
    remark_on_codes,
    warn_of_codings,
)
from .column_meanings import likely_positive
from .leaks import warn_of_leak
from .remarks import Remark, join_remarks
from .unit_warnings import have_two_scales, remark_on_units

ROWS_MAX: Final = 20_000
"""The number of rows that are inspected to decide whether a column is a row counter."""

_EXAMPLES_MAX: Final = 3
_OUTLIER_GAP_RANGES: Final = 50
"""The gap that marks an outlier, in multiples of the other values' range. Skewed laboratory values
often leave smaller gaps."""
_GROUP_GAP_RANGES: Final = 10
"""The gap that suffices if a whole group of values lies beyond it, which a long tail does not
explain."""
_GROUP_ROWS_MIN: Final = 5
_OUTLIER_SHARE_MAX: Final = 0.01
"""The share of the rows that may lie far from a column of very few values. More of them are no
error, but doses or costs that are zero for most patients."""
_ROW_COUNTER: Final = "counts the rows: drop it unless it measures something"
_ID: Final = re.compile(r"(^|[^a-z])(id|ids|nr|no|number|mrn|code|index|key)([^a-z]|$)")
SENTINELS: Final = frozenset({-1, -9, -99, -999, -9999, 9, 88, 99, 888, 999, 8888, 9999, 99999})


def warn_of_numbers(
    name: str, column: Measurements, by_site: Mapping[str, Rows]
) -> Iterator[Remark]:
    """Explain what looks odd in numbers.

    Args:
        name: The column.
        column: float64[n], NaN where a value is missing.
        by_site: The rows of each site.
    """
    present = column[~np.isnan(column)]
    values, counts = np.unique(present, return_counts=True)
    if len(values) <= 1:
        yield Remark("has one value in all rows" if len(values) else "has no value: drop it")
        return
    is_whole = bool((values == np.floor(values)).all())
    if is_whole and (text := _warn_of_id(name, present, len(values))):
        yield Remark(text)  # that also explains why its numbers differ between sites
    else:
        placeholders = _count_placeholders(values, counts)
        if is_whole and 2 < len(values) - len(placeholders) <= CODES_MAX and values[-1] < 100:
            numbers = ", ".join(f"{value:g}" for value in values)
            advice = "only: if they are codes, list it under data.columns.categories"
            yield Remark(
                f"contains the numbers {numbers} {advice}", f"contains a few small numbers {advice}"
            )
        yield from _warn_of_values(name, column, placeholders, by_site)


def _warn_of_id(name: str, numbers: Measurements, distinct_count: int) -> str:
    """Explain why whole numbers may identify rows or patients; empty if nothing suggests it."""
    if distinct_count == len(numbers):
        if _is_row_counter(numbers):
            return _ROW_COUNTER
        if _is_named_like_id(name):
            return "is a different number in each row: an id? drop it"
    elif distinct_count > len(numbers) / CODES_MAX and re.search(r"(?i)(\b|_)id$", name):
        return "looks like an id: name it under data.patient, or drop it"
    return ""


def _is_named_like_id(name: str) -> bool:
    return bool(_ID.search(re.sub("(?<=[a-z])(?=[A-Z])", " ", name).lower()))


def find_row_counters(dataset: Dataset) -> Iterator[str]:
    """Yield the features that number the rows, also if the table was sorted by another column.

    They are distinct whole numbers that are in order, mostly consecutive, or named like an id.
    """
    for index, name in enumerate(dataset.feature_names):
        column = dataset.measurements[:, index]
        if index in dataset.categories or (column % 1 != 0).any():
            continue
        steps = np.diff(np.sort(column))
        # Distinct measurements lie far apart; a counter has gaps only where rows were removed.
        is_serial = steps.all() and (np.median(steps) == 1 or _is_named_like_id(name))
        if is_serial or _is_row_counter(column):
            yield name


def warn_of_target(
    name: str, column: Measurements, by_site: Mapping[str, Rows]
) -> Iterator[Remark]:
    """Explain what looks odd in a target, given the rows of each site."""
    values, counts = np.unique(column, return_counts=True)
    if len(values) == 1:
        yield Remark("has one value in all rows")
        return
    advice = ", and add the column to data.missing.drop_rows"
    yield from _warn_of_values(name, column, _count_placeholders(values, counts), by_site, advice)


def _warn_of_values(
    name: str,
    column: Measurements,
    placeholders: Mapping[float, int],
    by_site: Mapping[str, Rows],
    advice: str = "",
) -> Iterator[Remark]:
    """Warn about placeholders, with further `advice`, and on the units of the other values."""
    doubt = "far from all others: if that marks a missing value"
    for value, count in placeholders.items():
        setting = f"data.missing.where: {{{name}: {value:g}}}"
        yield Remark(
            f"is {value:g} in {count} rows, {doubt}, set {setting}{advice}",
            f"is {value:g} in some rows, {doubt}, list it under data.missing.where{advice}",
        )
    on_sites = list(_compare_numbers(column, placeholders, by_site))
    present = column[~np.isnan(column) & ~np.isin(column, list(placeholders))]
    yield from _warn_of_outliers(present, only_rare=bool(on_sites))  # a site's unit explains many
    yield from on_sites


def _warn_of_outliers(present: Measurements, *, only_rare: bool) -> Iterator[Remark]:
    """Warn of values that lie many times the range of most others away from them."""
    for sign in (1, -1):
        if (limit := _find_usual_limit(sign * present, only_rare=only_rare)) is None:
            continue
        others, extreme = present[sign * present <= limit], present[(sign * present).argmax()]
        advice = "correct it, or list it under data.missing.where"
        yield Remark(
            f"reaches {extreme:.12g}, far outside the usual {others.min():g} to {others.max():g}: "
            f"if that is an error, {advice}",
            f"has a value far outside its usual range: if that is an error, {advice}",
        )


def _find_usual_limit(present: Measurements, *, only_rare: bool) -> float | None:
    """Return the largest usual value, if a wide gap separates a minority of higher ones from it."""
    values, counts = np.unique(present, return_counts=True)
    if len(values) <= CODES_MAX:
        return None
    beyond = len(present) - counts.cumsum()[:-1]  # the rows above each gap
    gaps = np.diff(values)
    is_rare = (beyond <= max(1, _OUTLIER_SHARE_MAX * len(present))) & (gaps == gaps.max())
    follows_many_values = np.arange(len(beyond)) >= CODES_MAX
    is_minority = follows_many_values & (2 * beyond < len(present)) & (not only_rare)
    ranges = np.where(
        is_minority & (beyond >= _GROUP_ROWS_MIN), _GROUP_GAP_RANGES, _OUTLIER_GAP_RANGES
    )
    is_wide = gaps > ranges * (values[:-1] - values[0])
    limits = values[:-1][is_wide & (is_rare | is_minority)]
    return float(limits[0]) if len(limits) else None


def _compare_numbers(
    column: Measurements,
    placeholders: Iterable[float],
    by_site: Mapping[str, Rows],
    *,
    only_clear: bool = False,
) -> Iterator[Remark]:
    """Warn of sites with other codes or units; with `only_clear`, of clear unit changes only."""
    if len(by_site) < 2:
        return
    is_measured = ~np.isnan(column) & ~np.isin(column, list(placeholders))
    measured = {site: column[rows[is_measured[rows]]] for site, rows in by_site.items()}
    values = np.unique(column[is_measured])
    remark = None
    if len(values) <= CODES_MAX and (values % 1 == 0).all() and (values < 100).all():
        remark = remark_on_codes(_count_values(measured, str))
    if remark is None and (not only_clear or have_two_scales(measured)):
        remark = remark_on_units(measured)
    if remark:
        yield remark


def compare_categories(
    column: Measurements, names: Sequence[str], by_site: Mapping[str, Rows]
) -> Iterator[Remark]:
    """Warn about sites with other categories, given the number of each row's category."""
    codes = {site: column[rows] for site, rows in by_site.items()}
    if remark := remark_on_categories(_count_values(codes, names.__getitem__)):
        yield remark


def _count_values(by_site: Mapping[str, Measurements], spell: Callable[[int], str]) -> Counts:
    """Count the whole numbers of each site, the most frequent first."""
    counted = {}
    for site, column in by_site.items():
        values, counts = np.unique(column[~np.isnan(column)], return_counts=True)
        order = np.argsort(-counts, kind="stable")
        counted[site] = {spell(int(values[at])): int(counts[at]) for at in order}
    return counted


def group_rows_by_site(dataset: Dataset) -> Mapping[str, Rows]:
    """Return the rows of each site."""
    if dataset.sites is None:
        return {}
    order = np.argsort(dataset.sites, kind="stable")
    ends = np.searchsorted(dataset.sites[order], np.arange(1, len(dataset.site_names)))
    return dict(zip(dataset.site_names, np.split(order, ends), strict=True))


def warn_of_categories(names: Sequence[str]) -> Iterator[str]:
    """Explain what looks odd in the names of categories."""
    yield from _warn_of_spellings(names, "categories")
    numbers = [name for name in names if as_number(name) is not None]
    if len(numbers) > CODES_MAX and len(numbers) > len(names) / 2:
        yield f"{len(numbers)} of its {len(names)} categories are numbers: is it a measurement?"
    gaps = [name for name in names if is_likely_missing(name, names)]
    if gaps:
        yield (
            f"{_format_list(gaps)} is a category: if it marks a missing value, add it to "
            "data.missing.values"
        )


def warn_of_classes(counts: Mapping[str, int]) -> Iterator[str]:
    """Warn about classes that may be a code for an unknown outcome, or a typing error."""
    words = set(map(fold_text, counts))
    has_yes_and_no = bool(words & YES and words & NO)
    for name, count in counts.items():
        number = as_number(name)
        is_code = number in SENTINELS and str(number - 1) not in counts
        is_third_answer = has_yes_and_no and number is None and fold_text(name) not in YES | NO
        if len(counts) > 2 and (is_code or is_third_answer or is_likely_missing(name, counts)):
            yield f"{name!r} is a class: if it means unknown, add it to data.missing.where"
        elif count == 1:
            yield f"the class {name!r} has one row: a typing error, or a row of totals?"


def warn_of_positive(classes: Sequence[str]) -> Iterator[str]:
    """Name the positive one of two classes, if only the alphabet chose it."""
    are_words = any(as_number(name) is None for name in classes)
    if len(classes) == 2 and are_words and likely_positive(classes) != classes[1]:
        yield (
            f"{classes[1]!r} counts as the positive class, because it follows {classes[0]!r} in "
            "the alphabet: data.label.positive declares it"
        )


def warn_of_site_names(names: Sequence[str]) -> Iterator[str]:
    """Warn about site names that may denote the same site."""
    return _warn_of_spellings(names, "sites")


def collect_warnings(dataset: Dataset) -> Iterator[str]:
    """Yield a run's warnings: skipped input, misread names, inconsistent sites, leaks."""
    by_site = group_rows_by_site(dataset) if dataset.rules else {}
    yield from dataset.remarks
    yield from warn_of_site_names(dataset.site_names)
    if dataset.targets is None:
        counts = np.bincount(dataset.labels, minlength=len(dataset.class_names)).tolist()
        yield from warn_of_classes(dict(zip(dataset.class_names, counts, strict=True)))
        labels = {site: dataset.labels[rows].astype(np.float64) for site, rows in by_site.items()}
        classes = _count_values(labels, dataset.class_names.__getitem__)
        yield from (f"the outcome: {text}" for text in warn_of_codings(classes))
        if not dataset.has_declared_positive:
            yield from warn_of_positive(dataset.class_names)
    yield from join_remarks(_remark_on_columns(dataset, by_site))


def _remark_on_columns(
    dataset: Dataset, by_site: Mapping[str, Rows]
) -> Iterator[tuple[str, Remark]]:
    if dataset.targets is not None and not dataset.has_masks:
        for name, column in zip(dataset.target_names, dataset.targets.T, strict=False):
            yield from ((name, remark) for remark in warn_of_target(name, column, {}))
            on_sites = _compare_numbers(column, missing_codes(column), by_site, only_clear=True)
            yield from ((name, remark) for remark in on_sites)
    for index, names in dataset.categories.items():
        for text in _warn_of_spellings(names, "categories"):
            yield dataset.feature_names[index], Remark(text)
    for index in dataset.rules:
        is_numeric = index not in dataset.categories
        if is_numeric and _is_row_counter(dataset.measurements[:ROWS_MAX, index]):
            yield dataset.feature_names[index], Remark(_ROW_COUNTER)
        for text in warn_of_leak(dataset, index):
            yield dataset.feature_names[index], Remark(text)
        for remark in _compare_sites(dataset, index, by_site) if by_site else ():
            yield dataset.feature_names[index], remark


def _compare_sites(dataset: Dataset, index: int, by_site: Mapping[str, Rows]) -> Iterator[Remark]:
    """Yield the same warnings about a feature's codes and units as `data check`."""
    column = dataset.measurements[:, index]
    if index in dataset.categories:
        yield from compare_categories(column, dataset.categories[index], by_site)
    elif not _is_row_counter(column[:ROWS_MAX]):
        yield from _compare_numbers(column, missing_codes(column), by_site, only_clear=True)


def _is_row_counter(column: Measurements) -> bool:
    """Whether a column rises or falls in every row by a whole number."""
    steps = np.diff(column)
    is_monotonic = (steps > 0).all() or (steps < 0).all()
    return len(steps) > 1 and bool(is_monotonic and (steps % 1 == 0).all())


def _warn_of_spellings(names: Sequence[str], what: str) -> Iterator[str]:
    if groups := group_spellings(names):
        listing = " and ".join(map(_format_list, groups[:_EXAMPLES_MAX]))
        more = " and others" if len(groups) > _EXAMPLES_MAX else ""
        yield f"{listing}{more} differ in spelling only, and are {sum(map(len, groups))} {what}"
    for codes in group_equal_numbers(names)[:_EXAMPLES_MAX]:
        yield f"{_format_list(codes)} are the same number, and stay {len(codes)} {what}"


def missing_codes(column: Measurements) -> list[float]:
    """Return the numbers of a column that look like codes for a missing value, such as 999."""
    values, counts = np.unique(column[~np.isnan(column)], return_counts=True)
    return list(_count_placeholders(values, counts))


def _count_placeholders(values: Measurements, counts: Labels) -> dict[float, int]:
    """Return the likely codes for a missing value among distinct values, with their counts."""
    ends = {at: _find_sentinel(values, counts, at) for at in (0, -1) if len(values) > 1}
    return {value: int(counts[at]) for at, value in ends.items() if value is not None}


def _find_sentinel(values: Measurements, counts: Labels, at: int) -> float | None:
    """Return the smallest (`at` 0) or largest (`at` -1) value if it looks like a missing code."""
    value, others = float(values[at]), values[1:] if at == 0 else values[:-1]
    nearest, spread = float(others[at]), float(others[-1] - others[0])
    if value in SENTINELS and spread and abs(nearest - value) > max(spread / 2, 1):
        return value
    if counts[at] < 2 or len(others) < CODES_MAX:
        return None
    if value in SENTINELS and value < 0 <= nearest:
        return value
    # A living patient's cholesterol is not 0, where the least of the others is 85.
    is_zero = value == 0 == at and nearest > float(np.median(others)) / 4
    return value if is_zero else None


def _format_list(names: Sequence[str]) -> str:
    return ", ".join(map(repr, names))
