"""Infers how a feature is read: as numbers, with their limits and unit, or as categories."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from statistics import mode
from typing import Final, NamedTuple

import numpy as np

from tclearn.fl.data.dataset import Measurements
from tclearn.fl.errors import DataError

from ..cells.conversions import read_names
from ..cells.dates import looks_like_date
from ..cells.measurements import are_measurements, parse_unit
from ..cells.table import Table, is_text
from ..cells.usual_markers import is_missing_marker
from ..tables.columns import ParsedFeatures, read_feature, strip_file_name
from ..tables.spec import TableSpec
from ..tables.targets import Separator
from .non_features import VALUES_MIN

CATEGORIES_MAX: Final = 50
"""The most categories of a proposed column, unless they repeat often; more suggest free text."""
_SAMPLE_ROWS: Final = 2000
"""The leading rows that show whether a column holds words."""
_FREQUENT_ROWS_MIN: Final = 10
"""The fewest rows of a frequent category."""
_FLAGS_MAX: Final = 50_000_000
"""The most rows times frequent categories of a column with many, since each becomes a feature."""

_UNREADABLE_SHARE_MAX: Final = 0.1
"""The share of a numeric column's cells that may be something else."""
_UNREADABLE_TEXTS_MAX: Final = 3
"""The most distinct non-numeric texts, such as `haemolysed`, that may exceed that share."""
_PADDED_CODE: Final = re.compile(r"0\d+(\.\d+)?")
_NUMBER: Final = re.compile(r"[<>≤≥]?=?\s*[+-]?[\d.,' ]*\d([eE][+-]?\d+)?")


class InferredFeature(NamedTuple):
    """How a column is read, or why it is not."""

    spec: TableSpec
    """The rules, with those of the column."""
    reason: str = ""
    """Why the column is dropped; empty if it is a feature."""
    is_nearly_readable: bool = False
    """Whether the column is numeric, but was dropped because a few cells are unreadable."""


def infer_feature(
    table: Table,
    name: str,
    spec: TableSpec,
    separators: Sequence[Separator],
    parsed: ParsedFeatures,
) -> InferredFeature:
    """Find the type of a feature, and drop the column if none fits."""
    dropped = replace(spec, drop=(*spec.drop, name))
    sample = read_names(table.cells(name)[:_SAMPLE_ROWS], spec.gaps(name))
    is_labelled = any(name in file.labels for file in table.files)
    if name in table.categories and not is_labelled:
        return InferredFeature(spec)
    if name in table.categories or _are_codes(sample.texts):
        candidates: Iterable[TableSpec] = [replace(spec, categories=(*spec.categories, name))]
    else:
        candidates = _candidate_rules(
            table, name, spec, has_words=any(map(str.isalpha, sample.texts))
        )
    tried = spec
    for tried in candidates:
        try:
            feature = read_feature(table.files, name, tried, separators, parsed)
        except DataError as error:
            reason = strip_file_name(table, error)
            continue
        reason = _explain_why_unusable(feature.values, feature.categories or ())
        return InferredFeature(dropped if reason else tried, reason)
    is_nearly_readable = name not in tried.categories and _is_nearly_readable(table, name, tried)
    return InferredFeature(dropped, reason, is_nearly_readable)


def _explain_why_unusable(values: Measurements, categories: Sequence[str]) -> str:
    """Explain why a column that can be read is no useful feature; empty if it is one."""
    if len(categories) > min(CATEGORIES_MAX, len(values) / 2) and not _are_frequent(values):
        kind = "codes, judging by their leading zeros" if _are_codes(categories) else "texts"
        return f"{len(categories)} different {kind}; to keep it, list it in data.columns.categories"
    return ""


def _is_nearly_readable(table: Table, name: str, spec: TableSpec) -> bool:
    """Whether a column that the reader refuses is a measurement in all but a few cells."""
    if not is_text(table.cells(name)):
        return False
    counts = read_names(table.cells(name), spec.gaps(name)).counts()
    unit, total = spec.units.get(name, ""), sum(counts.values())
    numbers = {
        text: count
        for text, count in counts.items()
        if _NUMBER.fullmatch(text.removesuffix(unit).rstrip()) and not looks_like_date(text)
    }
    number_count = sum(numbers.values())
    if number_count < min(VALUES_MIN, len(table) / 2) or _are_ids(numbers):
        return False
    has_few_texts = len(counts) - len(numbers) <= _UNREADABLE_TEXTS_MAX
    return has_few_texts or total - number_count <= _UNREADABLE_SHARE_MAX * total


def _are_ids(counts: Mapping[str, int]) -> bool:
    """Whether numbers are distinct and whole, and either equally long or nearly consecutive."""
    if max(counts.values()) > 1 or not all(map(str.isdecimal, counts)):
        return False
    steps = np.diff(sorted(map(float, counts)))
    return len(set(map(len, counts))) == 1 or bool(np.median(steps) == 1)


def _are_frequent(codes: Measurements) -> bool:
    """Whether most values belong to frequent categories, whose features fit in memory."""
    counts = np.bincount(codes[~np.isnan(codes)].astype(np.int64))
    frequent = counts[counts >= _FREQUENT_ROWS_MIN]
    return bool(2 * frequent.sum() > counts.sum()) and len(frequent) * len(codes) <= _FLAGS_MAX


def _are_codes(texts: Sequence[str]) -> bool:
    """Whether leading zeros mark values as codes; `07` may be an hour or a padded age."""
    return any(len(text) > 2 and _PADDED_CODE.fullmatch(text) for text in texts)


def _candidate_rules(
    table: Table, name: str, spec: TableSpec, *, has_words: bool
) -> Iterator[TableSpec]:
    """Yield the rules by which a feature might be read, the simplest first."""
    column, gaps = table.cells(name), spec.gaps(name)
    is_hopeless = has_words and is_text(column)
    if not is_hopeless:
        yield spec
    if not is_text(column):
        return
    texts = [text for text in column.unique().to_pylist() if text not in gaps]
    if are_measurements(texts) or name in spec.units:
        if words := tuple(
            filter(is_missing_marker, texts)
        ):  # among numbers, "pending" is no category
            declared = (*spec.missing_where.get(name, ()), *words)
            spec = replace(spec, missing_where={**spec.missing_where, name: declared})
        if any(text[:1] in "<>≤≥" for text in texts if text not in words):
            spec = replace(spec, limits=(*spec.limits, name))
        # One site may write the unit that the others leave out.
        by_file = (read_names(file.cells(name), gaps).texts for file in table.files)
        units = (mode(map(parse_unit, file_texts)) for file_texts in by_file if file_texts)
        if unit := next(filter(None, units), ""):
            spec = replace(spec, units={name: unit, **spec.units})
        yield spec
    elif 2 * sum(map(looks_like_date, texts)) <= len(texts):
        yield replace(spec, categories=(*spec.categories, name))
    elif is_hopeless:
        yield spec  # for its error
