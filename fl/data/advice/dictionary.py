"""A data dictionary: the type and the anomalies of each column of a data set.

It is computed from the parsed data, so it shows how every cell was read.
"""

from collections import Counter
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice
from typing import TYPE_CHECKING, Final, Literal

import numpy as np

from ..dataset import Dataset, Labels, Measurements, Rows
from ..spec import TableSpec
from ..traits import COLUMNS_MAX
from .coding_warnings import warn_of_codings, warn_of_sites
from .column_warnings import (
    compare_categories,
    group_rows_by_site,
    warn_of_categories,
    warn_of_classes,
    warn_of_numbers,
    warn_of_positive,
    warn_of_site_names,
    warn_of_target,
)
from .id_inference import ROWS_MAX, warn_of_patient_column
from .leaks import warn_of_leak
from .remarks import Remark, join_remarks
from .series import read_channels
from .site_inference import warn_of_site_column

if TYPE_CHECKING:
    from ...readers.table import Table
    from ..targets import EventCounts

Role = Literal[
    "outcome",
    "site",
    "patient",
    "arrival",
    "test fold",
    "public rows",
    "feature",
    "image",
    "mask",
    "dropped",
]
Kind = Literal["numbers", "categories", "names", "dates"]

NAMES_MAX: Final = 50
"""The most distinct names of one column that are counted; the most frequent are kept."""

OUTCOME: Final = "outcome"
"""The name of the classes if no column names them."""


@dataclass(frozen=True, slots=True)
class ValueSummary:
    """The values of a column, or of the rows of one site."""

    gaps: int
    """How many values are missing."""
    least: float | None = None
    median: float | None = None
    most: float | None = None
    """The largest number, as the model receives it; None, like `least` and `median`, if there is
    none."""
    names: Mapping[str, int] = field(default_factory=dict)
    """The count of each category, the most frequent first."""


@dataclass(frozen=True, slots=True)
class ColumnSummary:
    """The role and the values of one column of a data set."""

    name: str
    role: Role
    kind: Kind
    """How the column's cells are read."""
    distinct: int
    """The number of distinct values."""
    values: ValueSummary
    """A summary of the values across all sites."""
    gap_words: Mapping[str, int] = field(default_factory=dict)
    """The markers of missing values, with their counts; an empty cell is the empty text."""
    sites: Mapping[str, ValueSummary] = field(default_factory=dict)
    """A summary of the values at each site; empty if the data have no sites."""
    remarks: tuple[str, ...] = ()
    """Warnings about the column."""
    causes: Mapping[str, str] = field(default_factory=dict)
    """Maps a warning with column-specific figures to a generic text that other columns may
    share."""


@dataclass(frozen=True, slots=True)
class ColumnDictionary:
    """All columns of a data set."""

    entries: tuple[ColumnSummary, ...]
    """The columns in the order of the file; for images, only the outcome."""
    remarks: tuple[str, ...]
    """Warnings about input that was skipped in the files."""
    events: "EventCounts | None" = None
    """How the event column of a survival table was read."""


def build_dictionary(
    dataset: Dataset, tables: "Sequence[Table]" = (), spec: TableSpec | None = None
) -> ColumnDictionary:
    """Describe a data set.

    Args:
        dataset: The data that were read.
        tables: The tables that it was read from, if there are such.
        spec: The declarations of their columns.
    """
    by_site = group_rows_by_site(dataset)
    features = {
        name: _describe_feature(dataset, index, by_site)
        for index, name in enumerate(() if dataset.image_shape else dataset.feature_names)
    }
    for name, series in read_channels(dataset) if dataset.is_time_series else ():
        features[name] = _describe_numeric_column(name, "feature", series, by_site)
    if not tables or spec is None:
        outcome = _describe_names(OUTCOME, "outcome", dataset.labels, dataset.class_names, by_site)
        return ColumnDictionary((*features.values(), outcome), dataset.remarks)
    from ...readers.dates import looks_like_date  # Arrow loads here
    from ...readers.names import concatenate_names
    from ..columns import drop_incomplete_rows
    from ..targets import count_events, read_values

    tables = [drop_incomplete_rows(table, spec) for table in tables]
    roles: dict[str | None, Role] = {
        **dict.fromkeys(spec.test, "test fold"),
        **dict.fromkeys(spec.public, "public rows"),
        spec.label: "outcome",
        spec.site: "site",
        spec.patient: "patient",
        spec.image: "image",
        spec.mask: "mask",
    }
    events = count_events(tables, spec) if dataset.task.name == "survival" else None
    entries = []
    columns = {}
    texts = {dataset.feature_names[index]: names for index, names in dataset.categories.items()}
    for name in tables[0].names:
        if name in features:
            entries.append(_add_missing_markers(features[name], dataset, tables))
            columns[name] = dataset.measurements[:ROWS_MAX, dataset.feature_names.index(name)]
        elif name == spec.arrival and dataset.days is not None:
            distinct, values = len(np.unique(dataset.days)), _describe_numbers(dataset.days)
            entries.append(ColumnSummary(name, "arrival", "dates", distinct, values))
        elif name in spec.targets and dataset.targets is not None:
            column = dataset.targets[:, spec.targets.index(name)]
            entries.append(_describe_target(name, column.astype(np.float64), by_site))
        elif name == spec.censoring_time and dataset.targets is not None:
            times, is_event = dataset.targets.T
            entries.append(_describe_target(name, times[is_event == 0].astype(np.float64), {}))
        elif all(name in table.names for table in tables):
            cell_names = concatenate_names([read_values(table, name, spec) for table in tables])
            entry = _describe_names(
                name, roles.get(name, "dropped"), cell_names.codes, cell_names.texts, by_site
            )
            entries.append(_add_remarks(entry, spec))
            # Dates are skipped: their rows share weekday and season, so they would look like ids.
            if not any(map(looks_like_date, cell_names.texts[:1])):
                codes = cell_names.codes[:ROWS_MAX]
                columns[name] = np.where(codes < 0, np.nan, codes)
                texts[name] = cell_names.texts
    remarks = (*dataset.remarks, *_warn_of_undeclared_groups(dataset, columns, texts, roles))
    return ColumnDictionary(tuple(entries), remarks, events)


def list_column_remarks(entries: Iterable[ColumnSummary]) -> Iterator[str]:
    """Yield the warnings on some columns, merging those that many columns share."""
    return join_remarks(
        (entry.name, Remark(text, entry.causes.get(text, "")))
        for entry in entries
        for text in entry.remarks
    )


def _warn_of_undeclared_groups(
    dataset: Dataset,
    columns: Mapping[str, Measurements],
    texts: Mapping[str, Sequence[str]],
    assigned: Container[str | None],
) -> list[str]:
    """Look for patients and sites, unless declared columns already group the rows."""
    first = dict(islice(columns.items(), COLUMNS_MAX))
    candidates = {name: texts.get(name, ()) for name in first if name not in assigned}
    patients = None if dataset.patients is None else dataset.patients[:ROWS_MAX]
    remarks: list[str] = []
    if dataset.patients is None or len(np.unique(dataset.patients)) == len(dataset):
        sites = np.zeros(len(dataset), np.int64) if dataset.sites is None else dataset.sites
        remarks += warn_of_patient_column(first, candidates, sites[:ROWS_MAX])
    if dataset.sites is None:
        remarks += warn_of_site_column(first, candidates, patients)
    return remarks


def _describe_target(name: str, column: Measurements, by_site: Mapping[str, Rows]) -> ColumnSummary:
    """Describe a target by the numbers that are learned."""
    entry = _describe_numeric_column(name, "outcome", column, by_site)
    if not len(column):
        return entry
    return _with_remarks(entry, list(warn_of_target(name, column, by_site)))


def _describe_feature(dataset: Dataset, index: int, by_site: Mapping[str, Rows]) -> ColumnSummary:
    """Describe a column that is learned from."""
    name = dataset.feature_names[index]
    column = dataset.measurements[:, index].astype(np.float64) / dataset.pixel_max
    if index in dataset.categories:
        texts = dataset.categories[index]
        codes = np.where(np.isnan(column), -1, column).astype(np.int64)
        entry = _describe_names(name, "feature", codes, texts, by_site)
        on_names = map(Remark, (*warn_of_categories(texts), *warn_of_leak(dataset, index)))
        on_sites = compare_categories(column, texts, by_site)
        return _with_remarks(replace(entry, kind="categories"), [*on_names, *on_sites])
    entry = _describe_numeric_column(name, "feature", column, by_site)
    on_numbers = warn_of_numbers(name, column, by_site)
    on_outcome = map(Remark, warn_of_leak(dataset, index))
    return _with_remarks(entry, [*on_numbers, *on_outcome])


def _describe_numeric_column(
    name: str, role: Role, column: Measurements, by_site: Mapping[str, Rows]
) -> ColumnSummary:
    """Describe a column of numbers, in all rows and at each site, without remarks."""
    return ColumnSummary(
        name=name,
        role=role,
        kind="numbers",
        distinct=len(np.unique(column[~np.isnan(column)])),
        values=_describe_numbers(column),
        sites={site: _describe_numbers(column[rows]) for site, rows in by_site.items()},
    )


def _with_remarks(entry: ColumnSummary, remarks: Sequence[Remark]) -> ColumnSummary:
    causes = {remark.text: remark.cause for remark in remarks if remark.cause}
    return replace(entry, remarks=tuple(remark.text for remark in remarks), causes=causes)


def _describe_numbers(column: Measurements) -> ValueSummary:
    present = column[~np.isnan(column)]
    gaps = column.size - len(present)
    if not len(present):
        return ValueSummary(gaps)
    return ValueSummary(gaps, float(present.min()), float(np.median(present)), float(present.max()))


def _describe_names(
    name: str, role: Role, codes: Labels, texts: Sequence[str], by_site: Mapping[str, Rows]
) -> ColumnSummary:
    """Summarise a text column, given as indices into `texts`, which are negative if missing."""

    def counted(rows: Labels) -> ValueSummary:
        missing = int((rows < 0).sum())
        if role in ("patient", "image", "mask") or (role == "dropped" and len(texts) > NAMES_MAX):
            return ValueSummary(missing)  # ids and free text may identify patients
        counts = np.bincount(rows[rows >= 0], minlength=len(texts))
        most_frequent = np.argsort(-counts, kind="stable")[:NAMES_MAX]
        names = {texts[index]: int(counts[index]) for index in most_frequent if counts[index]}
        return ValueSummary(missing, names=names)

    sites = {site: counted(codes[rows]) for site, rows in by_site.items()}
    return ColumnSummary(name, role, "names", len(texts), counted(codes), sites=sites)


def _add_remarks(entry: ColumnSummary, spec: TableSpec) -> ColumnSummary:
    """Add the remarks on sites and outcome, such as which values count as positive."""
    if entry.role == "site" and not spec.merge:
        return replace(entry, remarks=tuple(warn_of_site_names(list(entry.values.names))))
    if entry.role != "outcome":
        return entry
    by_site = {site: values.names for site, values in entry.sites.items()}
    if not spec.positive:
        order = [*warn_of_positive(sorted(entry.values.names))]
        if spec.positive_class is not None:
            order = [f"positive: {spec.positive_class!r}"]
        doubts = (*warn_of_classes(entry.values.names), *warn_of_codings(by_site))
        return replace(entry, remarks=(*doubts, *order))
    from ..roles import select_classes

    positive = select_classes(list(entry.values.names), spec.positive, spec)
    classes = {
        which: ", ".join(repr(name) for name in entry.values.names if (name in positive) is sign)
        for which, sign in (("positive", True), ("negative", False))
    }
    listing = "; ".join(f"{which}: {names}" for which, names in classes.items())
    return replace(entry, remarks=(listing, *warn_of_sites(by_site)))


def _add_missing_markers(
    entry: ColumnSummary, dataset: Dataset, tables: "Sequence[Table]"
) -> ColumnSummary:
    """Add the markers of a feature's missing values, with their counts."""
    if not entry.values.gaps:
        return entry
    from ...readers.cells import count_texts

    index, start, words = dataset.feature_names.index(entry.name), 0, Counter[str]()
    missing = np.isnan(dataset.measurements[:, index])
    for table in tables:
        words.update(count_texts(table.cells(entry.name), missing[start : start + len(table)]))
        start += len(table)
    return replace(entry, gap_words=dict(words.most_common(NAMES_MAX)))
