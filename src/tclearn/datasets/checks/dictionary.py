"""A data dictionary: the type and the anomalies of each column of a data set.

It is computed from the parsed data, so it shows how every cell was read.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final, Literal

import numpy as np

from tclearn.fl.data.dataset import Dataset, Labels, Measurements, Rows
from tclearn.fl.data.findings import Finding

from ..tables.spec import TableSpec
from .column_warnings import OUTCOME, group_rows_by_site
from .series import read_channels
from .spellings import warn_of_site_names
from .unit_warnings import find_median

if TYPE_CHECKING:
    from ..cells.table import Table
    from ..tables.targets import EventCounts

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
    """The texts of the findings on the column."""


@dataclass(frozen=True, slots=True)
class ColumnDictionary:
    """All columns of a data set."""

    entries: tuple[ColumnSummary, ...]
    """The columns in the order of the file; for images, only the outcome."""
    remarks: tuple[str, ...]
    """Warnings about input that was skipped in the files."""
    findings: tuple[Finding, ...]
    """What the tests have noticed."""
    events: "EventCounts | None" = None
    """How the event column of a survival table was read."""


def build_dictionary(
    dataset: Dataset,
    tables: "Sequence[Table]" = (),
    spec: TableSpec | None = None,
    findings: Sequence[Finding] = (),
) -> ColumnDictionary:
    """Describe a data set.

    Args:
        dataset: The data that were read.
        tables: The tables that it was read from, if there are such.
        spec: The declarations of their columns.
        findings: What `examine_data` has found.
    """
    by_site = group_rows_by_site(dataset)
    findings = list(findings)
    features = {
        name: _describe_feature(dataset, index, by_site)
        for index, name in enumerate(() if dataset.image_shape else dataset.feature_names)
    }
    for name, series in read_channels(dataset) if dataset.is_time_series else ():
        features[name] = _describe_numeric_column(name, "feature", series, by_site)
    if not tables or spec is None:
        outcome = _describe_names(OUTCOME, "outcome", dataset.labels, dataset.class_names, by_site)
        return _assemble((*features.values(), outcome), dataset.remarks, findings)
    from ..cells.names import concatenate_names  # Arrow loads here
    from ..tables.columns import drop_incomplete_rows
    from ..tables.targets import count_events, read_values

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
    for name in tables[0].names:
        if name in features:
            entries.append(_add_missing_markers(features[name], dataset, tables))
        elif name == spec.arrival and dataset.days is not None:
            distinct, values = len(np.unique(dataset.days)), _describe_numbers(dataset.days)
            entries.append(ColumnSummary(name, "arrival", "dates", distinct, values))
        elif name in spec.targets and dataset.targets is not None:
            column = dataset.targets[:, spec.targets.index(name)]
            entries.append(_describe_numeric_column(name, "outcome", column, by_site))
        elif name == spec.censoring_time and dataset.targets is not None:
            times, is_event = dataset.targets.T
            entries.append(_describe_numeric_column(name, "outcome", times[is_event == 0], {}))
        elif all(name in table.names for table in tables):
            cell_names = concatenate_names([read_values(table, name, spec) for table in tables])
            entry = _describe_names(
                name, roles.get(name, "dropped"), cell_names.codes, cell_names.texts, by_site
            )
            entries.append(entry)
            findings += (Finding(name, text, is_minor=True) for text in _explain(entry, spec))
    return _assemble(entries, dataset.remarks, findings, events)


def _assemble(
    entries: Sequence[ColumnSummary],
    remarks: tuple[str, ...],
    findings: Sequence[Finding],
    events: "EventCounts | None" = None,
) -> ColumnDictionary:
    """Build the dictionary, attaching to each column the texts of its findings."""
    texts: dict[str, tuple[str, ...]] = {}
    for finding in findings:
        texts[finding.name] = (*texts.get(finding.name, ()), finding.text)
    described = (replace(entry, remarks=texts.get(entry.name, ())) for entry in entries)
    return ColumnDictionary(tuple(described), remarks, tuple(findings), events)


def _describe_feature(dataset: Dataset, index: int, by_site: Mapping[str, Rows]) -> ColumnSummary:
    """Describe a column that is learned from."""
    name = dataset.feature_names[index]
    column = dataset.measurements[:, index].astype(np.float64) / dataset.pixel_max
    if index not in dataset.categories:
        return _describe_numeric_column(name, "feature", column, by_site)
    codes = np.where(np.isnan(column), -1, column).astype(np.int64)
    entry = _describe_names(name, "feature", codes, dataset.categories[index], by_site)
    return replace(entry, kind="categories")


def _describe_numeric_column(
    name: str, role: Role, column: Measurements, by_site: Mapping[str, Rows]
) -> ColumnSummary:
    """Describe a column of numbers, in all rows and at each site."""
    column = column.astype(np.float64, copy=False)
    return ColumnSummary(
        name=name,
        role=role,
        kind="numbers",
        distinct=len(np.unique(column[~np.isnan(column)])),
        values=_describe_numbers(column),
        sites={site: _describe_numbers(column[rows]) for site, rows in by_site.items()},
    )


def _describe_numbers(column: Measurements) -> ValueSummary:
    present = column[~np.isnan(column)]
    gaps = column.size - len(present)
    if not len(present):
        return ValueSummary(gaps)
    return ValueSummary(gaps, float(present.min()), find_median(present), float(present.max()))


def _describe_names(
    name: str, role: Role, codes: Labels, texts: Sequence[str], by_site: Mapping[str, Rows]
) -> ColumnSummary:
    """Summarise a text column, given as indices into `texts`, which are negative if missing."""

    def counted(rows: Labels) -> ValueSummary:
        missing = int((rows < 0).sum())
        if role in ("patient", "image", "mask") or (role == "dropped" and len(texts) > NAMES_MAX):
            return ValueSummary(missing)  # ids and free text may identify patients
        counts = np.bincount(rows[rows >= 0], minlength=len(texts))
        most_frequent = np.argsort(-counts, kind="stable")[:NAMES_MAX].tolist()
        names = {texts[index]: int(counts[index]) for index in most_frequent if counts[index]}
        return ValueSummary(missing, names=names)

    sites = {site: counted(codes[rows]) for site, rows in by_site.items()}
    return ColumnSummary(name, role, "names", len(texts), counted(codes), sites=sites)


def _explain(entry: ColumnSummary, spec: TableSpec) -> Iterator[str]:
    """Yield the remarks on how sites and outcome are written, such as which values are positive."""
    if entry.role == "site" and not spec.merge:
        yield from warn_of_site_names(list(entry.values.names))
    elif entry.role == "outcome" and spec.positive_class is not None:
        yield f"positive: {spec.positive_class!r}"
    elif entry.role == "outcome" and spec.positive:
        from ..tables.roles import select_classes

        positive = select_classes(list(entry.values.names), spec.positive, spec)
        classes = {
            which: ", ".join(
                repr(name) for name in entry.values.names if (name in positive) is sign
            )
            for which, sign in (("positive", True), ("negative", False))
        }
        yield "; ".join(f"{which}: {names}" for which, names in classes.items())


def _add_missing_markers(
    entry: ColumnSummary, dataset: Dataset, tables: "Sequence[Table]"
) -> ColumnSummary:
    """Add the markers of a feature's missing values, with their counts."""
    if not entry.values.gaps:
        return entry
    from ..cells.conversions import count_texts

    index, start, words = dataset.feature_names.index(entry.name), 0, Counter[str]()
    missing = np.isnan(dataset.measurements[:, index])
    for table in tables:
        words.update(count_texts(table.cells(entry.name), missing[start : start + len(table)]))
        start += len(table)
    return replace(entry, gap_words=dict(words.most_common(NAMES_MAX)))
