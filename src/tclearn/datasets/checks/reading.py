"""Adds the warnings and findings that need a data set's source files, not just its values."""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from tclearn.fl.columns.missing_values import as_number
from tclearn.fl.data.dataset import Dataset
from tclearn.fl.data.findings import Declaration, Finding
from tclearn.text import fold_text, format_names

from ..files.suffixes import HEART_SUFFIX, suffix_of
from ..tables.spec import TableSpec
from .coding_warnings import compare_codes
from .column_warnings import count_values, group_rows_by_site
from .leaks import is_copy
from .missing_codes import SENTINELS, declare_code
from .non_features import advise_drop, report_non_feature
from .questions import ask_for_positive_class
from .repeats import Repeats
from .series import warn_of_series

if TYPE_CHECKING:
    from ..cells.table import Table

_SETS: Final = re.compile(r"(?P<test>test(ing)?)|train(ing)?|val(id(ation)?)?|dev|hold ?out")
"""The values of a column that assigns rows to sets."""


def with_reading_warnings(
    dataset: Dataset, tables: "Sequence[Table]", spec: TableSpec | None
) -> Dataset:
    """Return the data set with warnings about how it was read, given its source tables, if any."""
    warnings = [*warn_of_series(dataset)] if dataset.is_time_series else []
    findings = [
        *dataset.findings,
        *ask_for_positive_class(dataset, "" if spec is None else spec.label),
    ]
    # The markers of the heart disease files are built in, so no user could correct them.
    if spec is not None and tables and suffix_of(tables[0].path) != HEART_SUFFIX:
        from .missing_markers import warn_of_markers  # Arrow loads here

        dataset = replace(dataset, marker_remarks=tuple(warn_of_markers(tables, spec)))
        warnings += dataset.marker_remarks
        findings += (*_find_bookkeeping(dataset, tables), *_find_test_fold(tables, spec))
        findings += _find_unused_ids(dataset, tables, spec)
    if spec is not None and spec.event:
        findings += _examine_events(dataset, tables, spec)
    return replace(dataset, remarks=(*dataset.remarks, *warnings), findings=tuple(findings))


def _examine_events(
    dataset: Dataset, tables: "Sequence[Table]", spec: TableSpec
) -> Iterator[Finding]:
    """Check a survival event column for unknown codes read as censored, and differing sites."""
    from ..tables.columns import drop_incomplete_rows  # Arrow loads here
    from ..tables.targets import count_events, read_event_cells

    complete = [drop_incomplete_rows(table, spec) for table in tables]
    name, events, censored = count_events(complete, spec)
    for text in censored if len(censored) > 1 and not spec.censored else ():
        if as_number(text) in SENTINELS - {-1}:
            doubt = (
                f"{text!r} counts as censored: if it means unknown, add it to data.missing.where"
            )
            yield Finding(name, doubt, declare_code(text), code="missing-code")
    cells = read_event_cells(complete, spec)
    counts = count_values(cells.codes, group_rows_by_site(dataset), (*cells.texts, "").__getitem__)
    # Other words are settled once each site has one for the event. Shifted numbers cannot be.
    have_events = all(events.keys() & values for values in counts.values() if len(values) > 1)
    if not have_events or None not in map(as_number, cells.texts):
        yield from filter(None, [compare_codes(name, counts, is_outcome=True)])


def _find_unused_ids(
    dataset: Dataset, tables: "Sequence[Table]", spec: TableSpec
) -> Iterator[Finding]:
    """Find the columns that look like ids, among those that are no features and have no role."""
    from ..cells.conversions import read_names  # Arrow loads here
    from ..cells.names import concatenate_names
    from ..tables.columns import drop_incomplete_rows

    used = {*spec.outcomes, spec.site, spec.patient, spec.censoring_time, spec.image, spec.mask}
    used |= {*spec.test, *spec.public, *(() if spec.image else dataset.feature_names)}
    unused = [name for name in tables[0].names if name not in used]
    complete = [drop_incomplete_rows(table, spec) for table in tables] if unused else []
    repeats = Repeats(dataset)
    for name in (name for name in unused if all(name in table.names for table in tables)):
        cells = concatenate_names(
            [read_names(table.cells(name), spec.gaps(name)) for table in complete]
        )
        for finding in repeats.find_id(name, np.where(cells.codes < 0, np.nan, cells.codes)):
            ranks = np.append(np.argsort(np.argsort(cells.texts)), np.nan)
            with suppress(ValueError):  # numbers may be the outcome in another unit
                numbers = np.array([*cells.texts, "nan"], np.float64)
                if is_copy(numbers[cells.codes], dataset):
                    continue
                ranks[:-1] = np.argsort(np.argsort(numbers[:-1]))  # long ids are equal as floats
            if repeats.are_alike(ranks[cells.codes]):
                yield finding


def _find_bookkeeping(dataset: Dataset, tables: "Sequence[Table]") -> Iterator[Finding]:
    """Find the features that REDCap's format adds to every export."""
    from ..cells.redcap import find_bookkeeping  # Arrow loads here

    for name in dict.fromkeys(name for table in tables for name in find_bookkeeping(table)):
        if dataset.rules and name in dataset.feature_names:
            yield report_non_feature(name, "it is REDCap's bookkeeping", advise_drop(dataset))


def _find_test_fold(tables: "Sequence[Table]", spec: TableSpec) -> Iterator[Finding]:
    """Find a column whose values are the names of sets, such as `train` and `test`."""
    from ..cells.conversions import read_names, text_at  # Arrow loads here

    unused = {*spec.outcomes, spec.site, spec.patient, *spec.drop, *spec.public}
    for name in () if spec.test or not len(tables[0]) else tables[0].names:
        is_set = _SETS.fullmatch(fold_text(text_at(tables[0].cells(name), 0)))
        if not is_set or name in unused or any(name not in table.names for table in tables):
            continue
        parts = (read_names(table.cells(name), spec.gaps(name)).texts for table in tables)
        sets = {text: _SETS.fullmatch(fold_text(text)) for texts in parts for text in texts}
        values = tuple(text for text, match in sets.items() if match and match["test"])
        if all(sets.values()) and 0 < len(values) < len(sets):
            text = (
                f"seems to mark the test rows with {format_names(values)}: name them under "
                "data.test, or list it under data.columns.drop"
            )
            effect = Declaration("test", "its values name the sets", values)
            yield Finding(name, text, effect, code="fold")
            return
