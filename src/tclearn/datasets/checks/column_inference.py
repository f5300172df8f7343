"""Infers the types of the columns of a table, given the roles that the user named.

Each type is tried with the reader that a run uses; a column that the reader refuses is dropped,
with the reason.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import cache, partial
from typing import Final

import pyarrow.compute as compute

from tclearn.fl.columns.codebook import Codebook
from tclearn.fl.data.dataset import Dataset
from tclearn.fl.data.findings import STOP, Finding
from tclearn.fl.errors import DataError
from tclearn.fl.tasks import TASKS
from tclearn.text import fold_text, format_names, group_spellings

from ..cells.answers import NO, YES
from ..cells.buffers import text_array, text_bytes
from ..cells.conversions import read_names
from ..cells.names import merge_spellings
from ..cells.numbers import infer_decimal_separator
from ..cells.table import Column, Table, is_among, is_text, to_mask
from ..cells.usual_markers import is_likely_missing
from ..positive_class import with_positive_class
from ..tables.columns import (
    ParsedFeatures,
    build_dataset,
    check_complete_rows,
    check_length,
    check_named,
    drop_if_incomplete,
    drop_incomplete_rows,
)
from ..tables.markers import check_markers
from ..tables.spec import TableSpec
from .feature_inference import infer_feature
from .reading import with_reading_warnings
from .spellings import are_genotypes
from .stacking import find_unshared_columns
from .target_inference import Proposal, propose_targets

_EXPLAINED_MAX: Final = 5
"""The most columns that one check leaves out with a remark each; more would bury other remarks."""


def infer_roles(table: Table, declared: TableSpec, task: str | None) -> Proposal:
    """Complete the user's column rules with those for missing values and for the outcome.

    `task` is the task that the user named, if any.

    Raises:
        DataError: A named column is missing, or the rows do not fit the task.
    """
    check_named(table.by_site, declared)
    check_length(table.path, len(table))
    unshared = find_unshared_columns(table, declared)
    spec = replace(_with_markers(table, declared), drop=(*declared.drop, *unshared))
    proposal = propose_targets(table, spec, task)
    spec = infer_classes(table, proposal.spec) if proposal.spec.label else proposal.spec
    for name in filter(None, (spec.site, spec.image, spec.mask)):
        table.check(name, "column")
        spec = drop_if_incomplete(table, spec, name)
    check_complete_rows(table.files, spec)
    for file in drop_incomplete_rows(table, spec).parts.values():
        if not len(file):
            raise DataError(f"{file.path}: no row has an outcome; fill it in, or omit the file")
    return proposal._replace(spec=spec, remarks=(*_explain_omissions(unshared), *proposal.remarks))


def infer_columns(
    table: Table, name: str, declared: TableSpec, proposal: Proposal
) -> tuple[Proposal, Callable[[TableSpec], Dataset]]:
    """Find out how each column without a role is read.

    Also return a reader of the table, which parses only the columns whose rules have changed.

    Args:
        table: The table, which may stack those of several sites.
        name: The name of the data set.
        declared: The user's own rules.
        proposal: The result of `infer_roles`.

    Raises:
        DataError: Nothing is left to learn from, or the rows do not fit the task.
    """
    spec, remarks = proposal.spec, list(proposal.remarks)
    complete = drop_incomplete_rows(table, spec)
    separators = [cache(partial(infer_decimal_separator, file)) for file in complete.files]
    parsed: ParsedFeatures = {}
    stops = [] if proposal.question is None else [proposal.question]
    reasons: dict[str, str] = {}
    for column in table.names if spec.image is None else ():  # beside images, none is a feature
        roles = (
            *spec.outcomes,
            *spec.test,
            *spec.public,
            spec.site,
            spec.patient,
            *spec.drop,
            *spec.categories,
        )
        if column in roles or column in table.index or column == spec.censoring_time:
            continue
        spec, reason, is_nearly_readable = infer_feature(complete, column, spec, separators, parsed)
        if is_nearly_readable:
            text = f"{reason}; or else list it under data.columns.categories or data.columns.drop"
            stops.append(Finding(column, text, STOP, code="unreadable"))
        elif reason:
            reasons[column] = reason
    remarks += _explain_omissions(reasons)
    unused = set(spec.drop) - set(declared.missing_where)
    markers = {name: texts for name, texts in spec.missing_where.items() if name not in unused}
    spec = replace(spec, missing_where=markers)

    def read(rules: TableSpec) -> Dataset:
        dataset = build_dataset(name, table.by_site, rules, parsed)
        if rules.positive_class is not None and rules.label:
            dataset = with_positive_class(dataset, rules.positive_class)
        dataset = replace(dataset, findings=(*dataset.findings, *stops))
        dataset = with_reading_warnings(dataset, table.files, rules)
        # Masks are read only later, with their images.
        return dataset if rules.mask else dataset.with_task(TASKS[proposal.task])

    return proposal._replace(spec=spec, remarks=tuple(remarks)), read


def _explain_omissions(reasons: Mapping[str, str]) -> Iterator[str]:
    """Say why columns are dropped."""
    names = list(reasons)
    yield from (f"{name!r} is left out: {reasons[name]}" for name in names[:_EXPLAINED_MAX])
    if others := names[_EXPLAINED_MAX:]:
        yield f"{len(others)} more are left out for such reasons: {format_names(others)}"


def _with_markers(table: Table, declared: TableSpec) -> TableSpec:
    """Declare the likely markers of missing values.

    A text that is an answer in one column, as `-` is beside `+`, is a marker only in the others.
    """
    check_markers(table.files, declared)
    classes = {*declared.positive, *declared.negative, declared.positive_class} - {""}
    answers: set[str] = set()
    markers: list[tuple[str, str]] = []
    for name, column in zip(table.names, table.columns, strict=True):
        words = _words(column)
        for text in words:
            is_class = text in classes and declared.label in (name, "")
            if is_likely_missing(text, words) and not is_class:
                markers.append((name, text))
            else:
                answers.add(text)

    everywhere, by_column = list(declared.missing), dict(declared.missing_where)
    for name, text in markers:
        if text not in answers:
            everywhere.append(text)
        elif text not in declared.gaps(name):
            by_column[name] = (*by_column.get(name, ()), text)
    return replace(declared, missing=tuple(dict.fromkeys(everywhere)), missing_where=by_column)


def _words(column: Column) -> list[str]:
    """Return the texts of a column that are not numbers; a missing value is empty."""
    if not is_text(column):
        return [""] if to_mask(column.is_null(nan_is_null=True)).any() else []
    if (text_bytes(column) - ord("0") < 10).all():  # only digits, which is quick to see
        return [""] if is_among(column, [""]).any() else []
    # Most cells begin with a digit, and comparing is ten times as fast as a pattern.
    low, high = text_array("0:")
    is_other = compute.or_(compute.less(column, low), compute.greater_equal(column, high))
    others = column.filter(is_other).unique()
    is_number = compute.match_substring_regex(others, r"^[+-]?[.,]?\d")
    words: list[str] = others.filter(compute.invert(is_number)).to_pylist()
    return words


def infer_classes(table: Table, spec: TableSpec) -> TableSpec:
    """Drop rows without an outcome, and declare the positive class if the file states it."""
    classes = read_names(table.cells(spec.label), spec.gaps(spec.label))
    are_answers = {*map(fold_text, classes.texts)} <= YES | NO  # they are grouped below
    is_misspelt = group_spellings(classes.texts) and not are_genotypes(classes.texts)
    if is_misspelt and not (are_answers or spec.positive or spec.label in spec.any_case):
        spec = replace(spec, any_case=(*spec.any_case, spec.label))
    counts = (merge_spellings(classes) if spec.label in spec.any_case else classes).counts()
    texts = sorted(counts)
    yes, no = (tuple(text for text in texts if fold_text(text) in words) for words in (YES, NO))
    if not spec.positive and spec.positive_class is None:
        if yes and no and len(yes) + len(no) == len(texts) > 2:
            spec = replace(spec, positive=yes, negative=no)
        elif len(yes) == len(no) == 1 and len(texts) == 2:
            spec = spec if no < yes else replace(spec, positive_class=yes[0])
        elif len(texts) == 2:
            codebook = table.files[0].codebooks.get(spec.label, Codebook())
            spec = replace(spec, positive_class=codebook.find_class_coded_one(texts))
    return drop_if_incomplete(table, spec, spec.label)
