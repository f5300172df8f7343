"""Builds a data set from tables, by the role and type of each column.

Text and missing values are refused unless they are declared. Each of several files is a site.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import Final, NamedTuple, TypeAlias

import numpy as np

from tclearn.fl.columns.codebook import Codebook
from tclearn.fl.columns.missing_ranges import MissingRange
from tclearn.fl.columns.missing_values import MissingValues, as_number
from tclearn.fl.columns.rules import ColumnRule, DecimalSeparator
from tclearn.fl.data.arrivals import find_placeholder_days
from tclearn.fl.data.dataset import Dataset, Labels, Measurements
from tclearn.fl.errors import DataError
from tclearn.text import quote_cell

from ..cells.codes import match_name, remark_on_merges, sort_codes
from ..cells.conversions import read_names, text_at
from ..cells.measurements import read_column, read_measurements, refuse_missing
from ..cells.names import Names, concatenate_names, merge_spellings, sort_names
from ..cells.numbers import infer_decimal_separator, settle_separators
from ..cells.table import Table
from .folds import names_files, read_reserved
from .roles import locate_row, read_classes, read_patients, read_sites
from .spec import TableSpec
from .targets import Separator, find_missing, read_targets

ROW_COUNT_MIN: Final = 20
CATEGORY_COUNT_MAX: Final = 1000
"""The most categories of one column; each becomes a feature."""


class Feature(NamedTuple):
    """A column as it was parsed."""

    values: Measurements
    """float64[n]: the numbers, or the indices of the categories; NaN for a missing value."""
    rule: ColumnRule
    categories: tuple[str, ...] | None = None
    spellings: tuple[str, ...] = ()
    """The categories as the files write them."""


ParsedFeatures: TypeAlias = dict[tuple[object, ...], Feature]
"""The columns of one table that were parsed so far, for a caller that tries several rules on it.
Rows are told apart by their number, so later rules must not bring back a dropped row."""


def build_dataset(
    name: str, tables: Mapping[str, Table], spec: TableSpec, parsed: ParsedFeatures | None = None
) -> Dataset:
    """Return the rows of tables of one form as a data set.

    Args:
        name: The name of the data set.
        tables: By site; the key is ignored if there is only one.
        spec: The roles of their columns.
        parsed: The features of earlier calls, to which this one adds.

    Raises:
        DataError: Names the file, the line and the column of the first problem.
    """
    first = next(iter(tables.values()))
    check_named(tables, spec)
    for table in tables.values():
        _check_same_columns(first, table, spec)
    unfiltered = list(tables.values())
    tables = {site: drop_incomplete_rows(table, spec) for site, table in tables.items()}
    complete = list(tables.values())
    features = () if spec.image else list_features(complete[0], spec)
    count = sum(map(len, complete))
    if count < ROW_COUNT_MIN:
        check_complete_rows(unfiltered, spec)
    check_length(first.path, count)
    # A run takes rows, and a caller that tries rules examines columns.
    measurements = np.empty((count, len(features)), order="C" if parsed is None else "F")
    categories: dict[int, tuple[str, ...]] = {}
    rules: dict[int, ColumnRule] = {}
    merges: list[str] = []
    separators = [cache(partial(infer_decimal_separator, table)) for table in complete]
    for index, feature in enumerate(features):
        measurements[:, index], rules[index], names, spellings = read_feature(
            complete, feature, spec, separators, parsed
        )
        if names is not None:
            categories[index] = names
            merges += remark_on_merges(feature, spellings)
        if spec.semantics.uses_codebooks:
            rules[index] = replace(rules[index], codebook=first.codebooks.get(feature, Codebook()))
        if spec.semantics.keeps_missing_ranges:
            ranges = {span for table in complete for span in table.missing_ranges.get(feature, ())}
            rules[index] = _with_ranges(rules[index], sorted(ranges), measurements[:, index], names)
    sites, site_names = read_sites(tables, spec)
    labels: Labels = np.zeros(count, np.int64)
    class_names: tuple[str, ...] = ("",)
    if spec.label:
        labels, class_names = read_classes(complete, spec, sites, site_names)
    are_words = bool(spec.label) and any(as_number(text) is None for text in class_names)
    patients, id_remarks, findings = read_patients(complete, spec, sites)
    days, date_remarks = (
        (None, ()) if spec.arrival is None else _read_days(complete, spec.arrival, spec)
    )
    reserved, overlaps = read_reserved(tables, spec, patients)
    targets = read_targets(complete, spec, separators) if spec.targets else None
    cells = "as shown" if spec.semantics.reads_cells_as_shown else None
    options = {"encoding": spec.encoding, "sheet": spec.sheet, "cells": cells}
    options["decimals"] = "exact" if spec.semantics.reads_exact_decimals else None
    options["long_decimals"] = "exact" if spec.semantics.keeps_long_decimals else None
    return Dataset(
        name,
        measurements,
        labels,
        features,
        class_names,
        categories,
        sites,
        site_names,
        patients,
        has_doubtful_ids=bool(id_remarks or findings),
        findings=findings,
        reserved=reserved,
        has_public_source=bool(spec.public),
        has_alphabetical_classes=are_words and not spec.positive,
        targets=targets,
        target_names=spec.targets,
        remarks=(*_remarks(complete), *merges, *id_remarks, *date_remarks, *overlaps),
        rules=rules,
        days=days,
        dropped_rows=sum(map(len, unfiltered)) - count,
        file_options={key: value for key, value in options.items() if value is not None},
    )


def read_feature(
    tables: Sequence[Table],
    name: str,
    spec: TableSpec,
    separators: Sequence[Separator],
    parsed: ParsedFeatures | None = None,
) -> Feature:
    """Parse a column as categories or as numbers, unless `parsed` has it under the same rules.

    Raises:
        DataError: A cell does not fit the rules.
    """
    is_category = name in spec.categories or any(name in table.categories for table in tables)
    rule = spec.rule(name)
    reading = (is_category, name in spec.any_case, rule.gaps.texts, rule.limits, rule.unit)
    key = (name, sum(map(len, tables)), *reading)
    if parsed is not None and key in parsed:
        return parsed[key]
    if is_category:
        values, categories, spellings = encode_categories(tables, name, spec)
        feature = Feature(values, rule, categories, spellings)
    else:
        feature = Feature(*read_numbers(tables, name, spec, separators))
    if parsed is not None:
        parsed[key] = feature
    return feature


def _with_ranges(
    rule: ColumnRule,
    ranges: Sequence[MissingRange],
    column: Measurements,
    categories: Sequence[str] | None,
) -> ColumnRule:
    """Add the ranges that the files declare as missing to a column's rule.

    A range that contains a value of the training data is stored as "disputed", because the files
    then disagree about it.
    """
    values = column if categories is None else np.array([*map(as_number, categories)], np.float64)
    disputed = tuple(
        span for span in ranges if ((span.low <= values) & (values <= span.high)).any()
    )
    agreed = tuple(span for span in ranges if span not in disputed)
    return replace(rule, missing_ranges=agreed, disputed_ranges=disputed)


def _read_days(
    tables: Sequence[Table], name: str, spec: TableSpec
) -> tuple[Measurements, tuple[str, ...]]:
    """Return the dates of arrival, of which none may be missing, and remarks on placeholders."""
    parts = [read_measurements(table, name, spec.rule(name), lambda: None) for table in tables]
    for table, days in zip(tables, parts, strict=True):
        for row in np.flatnonzero(np.isnan(days))[:1].tolist():
            advice = f"fill it in, or add {name!r} to data.missing.drop_rows"
            raise DataError(f"{table.at(row, name)}: the date of arrival is missing; {advice}")
    days, remarks = np.concatenate(parts), []
    for day in find_placeholder_days(days):
        table, row = locate_row(tables, int((days == day).argmax()))
        remarks.append(
            f"{name}: {quote_cell(text_at(table.cells(name), row))} in {(days == day).sum()} rows "
            "is decades from all other dates: if it means unknown, add it to data.missing.where, "
            "and the column to data.missing.drop_rows"
        )
    return days, tuple(remarks)


def check_named(tables: Mapping[str, Table], spec: TableSpec) -> None:
    """Raise `DataError` if a table lacks a declared column; one to drop may be in any of them."""
    column_spec = replace(spec, public={}) if names_files(tables.values(), spec) else spec
    present = {name for table in tables.values() for name in (*table.names, *table.skipped)}
    for column, what in column_spec.named():
        if column not in spec.drop or column not in present:
            for table in tables.values():
                table.check(column, what)


def check_complete_rows(tables: Sequence[Table], spec: TableSpec) -> None:
    """Raise `DataError` with the cause if `data.missing.drop_rows` leaves too few rows."""
    filled = {
        name: ~np.concatenate([find_missing(table, name, spec) for table in tables])
        for name in spec.drop_rows
    }
    total = sum(map(len, tables))
    count = np.all(list(filled.values()), axis=0).sum() if filled else total
    if count >= min(total, ROW_COUNT_MIN):
        return
    for name, rows in filled.items():
        if rows.sum() < min(total, ROW_COUNT_MIN):
            raise DataError(
                f"{tables[0].path}: {rows.sum()} of {total} rows have a value in {name!r}, which "
                "is too few; fill it in, or name another column"
            )
    raise DataError(
        f"{tables[0].path}: {' and '.join(map(repr, filled))} are filled in different rows, as "
        f"with REDCap's events and repeating forms, so {count} of {total} rows are complete; "
        "join the rows of each patient into one"
    )


def check_length(path: Path, count: int) -> None:
    """Raise `DataError` if there are too few rows to split."""
    if count < ROW_COUNT_MIN:
        raise DataError(
            f"{path}: {count} data rows are too few to split; give at least {ROW_COUNT_MIN}"
        )


def list_features(table: Table, spec: TableSpec) -> tuple[str, ...]:
    """Return the names of the features.

    Raises:
        DataError: No column is a feature.
    """
    non_features = {
        spec.label,
        spec.site,
        spec.patient,
        spec.arrival,
        spec.censoring_time,
        *spec.drop,
    }
    non_features.update(spec.targets, spec.test, spec.public, _unnamed_index(table, spec))
    features = tuple(name for name in table.names if name not in non_features)
    if not features:
        where = f"{table.path}, line {table.header_line}"
        outcomes = ", ".join(map(repr, spec.outcomes or ("",)))
        raise DataError(f"{where}: there is no feature other than {outcomes}; add a numeric column")
    return features


def _unnamed_index(table: Table, spec: TableSpec) -> tuple[str, ...]:
    """The columns that number the rows, unless the specification names them."""
    named = {name for name, _ in spec.named()}
    return tuple(name for name in table.index if name not in named)


def _check_same_columns(first: Table, other: Table, spec: TableSpec) -> None:
    """Check that two files have the same columns, in whatever order."""
    for one, two in ((first, other), (other, first)):
        allowed = {*two.names, *spec.drop, *_unnamed_index(one, spec)}
        lacking = [name for name in one.names if name not in allowed]
        if lacking:
            raise DataError(
                f"{two.path} lacks the column {lacking[0]!r} that {one.path} has; drop it under "
                f"data.columns.drop or add it"
            )


def drop_incomplete_rows(table: Table, spec: TableSpec) -> Table:
    """Drop the rows that lack a column of `spec.drop_rows`; note skipped index columns."""
    for name in spec.drop_rows:
        table.check(name, "column for data.missing.drop_rows")
        missing = find_missing(table, name, spec)
        remark = f"{missing.sum()} rows without {name!r} are left out"
        if missing.sum() == 1:
            remark = f"1 row without {name!r} is left out"
        table = table.keep(~missing, remark)
    index = _unnamed_index(table, spec)
    remarks = (f"column {name!r} labels the rows and is skipped" for name in index)
    return replace(table, remarks=(*table.remarks, *remarks))


def drop_if_incomplete(table: Table, spec: TableSpec, name: str) -> TableSpec:
    """Add a column to `spec.drop_rows` if it has missing values, so that those rows are dropped."""
    if name in spec.drop_rows or not find_missing(table, name, spec).any():
        return spec
    return replace(spec, drop_rows=(*spec.drop_rows, name))


def strip_file_name(table: Table, error: DataError) -> str:
    """Return the message of an error without the name of the file."""
    return str(error).removeprefix(str(table.path)).lstrip(",: ")


def read_numbers(
    tables: Sequence[Table],
    name: str,
    spec: TableSpec,
    shown: Sequence[Callable[[], DecimalSeparator | None]],
) -> tuple[Measurements, ColumnRule]:
    """Return the measurements of a column, NaN where one is missing, and the rule for new cells.

    Args:
        tables: The tables that contain it.
        name: The column.
        spec: The declarations of the columns.
        shown: The decimal separator of each table, as its other columns show it.

    Raises:
        DataError: A cell is neither a number nor declared to be missing.
    """
    rule = spec.rule(name)
    parts = [
        read_column(table, name, rule, sign) for table, sign in zip(tables, shown, strict=True)
    ]
    values = np.concatenate([part for part, _ in parts])
    _reject_extreme_outliers(tables[0], name, values)
    separators = settle_separators(
        [file_separators for _, file_separators in parts], values, spec.decimal
    )
    return values, replace(rule, separators=separators)


def encode_categories(
    tables: Sequence[Table], name: str, spec: TableSpec
) -> tuple[Measurements, tuple[str, ...], tuple[str, ...]]:
    """Return the numbers of categories (NaN for none), their names, and all their spellings.

    Raises:
        DataError: A value is missing without being declared so, or there are too many categories.
    """
    where, gaps = f"{tables[0].path}, column {name!r}", spec.gaps(name)
    parts = _read_categories(tables, name, spec)
    for table, part in zip(tables, parts, strict=True):
        for text in ("", "?", "nan", "NaN"):
            if text not in gaps and text in (*part.missing, *part.texts):
                rows = read_names(table.cells(name), MissingValues((text,))).codes < 0
                refuse_missing(table.at(int(np.flatnonzero(rows)[0]), name), text)
    written = concatenate_names(parts)
    if name in spec.any_case:
        written = merge_spellings(written)
    categories = sort_names(where, written) if spec.codes_as_numbers else sort_codes(written)
    if len(categories.texts) > CATEGORY_COUNT_MAX:
        raise DataError(
            f"{where}: {len(categories.texts)} categories, over the limit of "
            f"{CATEGORY_COUNT_MAX}; drop the column under data.columns.drop"
        )
    return np.where(categories.codes < 0, np.nan, categories.codes), categories.texts, written.texts


def _read_categories(tables: Sequence[Table], name: str, spec: TableSpec) -> list[Names]:
    """Return the categories in each table. A marker such as 99.9 does not match the code 99.90."""
    gaps = spec.gaps(name)
    parts = [read_names(table.cells(name), gaps) for table in tables]
    dropped_texts = {text for part in parts for text in part.missing if text}
    exact_matches = {text for marker in gaps.texts for text in match_name(marker, dropped_texts)}
    if exact_matches == dropped_texts or not spec.semantics.prefers_exact_names:
        return parts
    return [read_names(table.cells(name), exact_matches) for table in tables]


def _reject_extreme_outliers(table: Table, name: str, values: Measurements) -> None:
    """Refuse a column that loses half of its values when it is scaled to 32-bit floats.

    That happens where one value lies so far from the others that they become one.
    """
    column = values[~np.isnan(values)]
    distinct = np.unique(column)
    if (count := len(distinct)) <= 1:
        return
    with np.errstate(all="ignore"):  # the deviation of the smallest numbers is 0
        scaled = ((distinct - column.mean()) / column.std()).astype(np.float32)
    if (left := len(np.unique(scaled))) <= count / 2:
        raise DataError(
            f"{table.path}, column {name!r}: {count} values become {left} when they are "
            f"scaled, because of extreme values; remove the outliers or the column"
        )


def _remarks(tables: Sequence[Table]) -> tuple[str, ...]:
    """Remarks on skipped input, each with its file if there are several."""
    several = len(tables) > 1
    return tuple(
        f"{table.path.name}: {remark}" if several else remark
        for table in tables
        for remark in table.remarks
    )
