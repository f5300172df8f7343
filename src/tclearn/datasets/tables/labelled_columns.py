"""Compares the value labels of the sites, and makes the codebook by which a column is read.

Value labels are the texts that SPSS, Stata and SAS files attach to numeric codes, such as 1 =
"Male". A labelled column is read by its labels, as categories, unless its numbers are needed, as
for a measurement or a score to predict. A code is "doubtful" if its label, such as "Not tested",
may mean either a missing value or a real answer.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

from tclearn.fl.columns.codebook import Codebook, Entry
from tclearn.fl.columns.missing_values import MissingValues, as_number
from tclearn.fl.errors import DataError
from tclearn.text import fold_text, format_names, quote_cell, split_words

from ..cells.codes import plain_code
from ..cells.conversions import read_names
from ..cells.missing_labels import (
    ValueLabels,
    find_doubtful_codes,
    find_outlying_codes,
    find_unknown_codes,
)
from ..cells.table import Table, is_text
from ..cells.value_labels import find_used_labels, read_codes, read_labels
from ..formats.header import looks_like_number
from .spec import TableSpec
from .targets import plain_flag

_SURVIVAL_WORDS: Final = frozenset(
    {"alive", "censored", "dead", "death", "died", "recurrence", "relapse"}
)
"""Words in a value label that mark a second target as a survival event, rather than a score."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Coding:
    """The codes and labels that one file uses for a column."""

    file: str
    declared: ValueLabels
    """All value labels that the file declares for the column."""
    used: ValueLabels
    """The labels of the codes that occur in the column."""
    meanings: ValueLabels
    """The labels of the codes that occur and are not missing values."""
    unknown: set[str]
    """The codes whose label says that there is no value."""
    unlabelled: list[str]
    """The values without a label."""
    numbers: list[str]
    """The values without a label that are numbers."""
    certain: set[str]
    """The values and codes that occur, except those that may mark a missing value."""


def apply_labels(tables: list[Table], name: str, spec: TableSpec) -> list[Table]:
    """Replace a column's codes by their value labels, or keep the numbers and add a remark.

    Raises:
        DataError: The numbers of an outcome are needed, and the files contradict each other.
    """
    if not any(name in table.labels for table in tables):
        return tables
    codings = [_read_coding(table, name, spec) for table in tables]
    if spec.semantics.empties_outlying_codes:
        codings = _empty_outlying(codings, name, spec)
    if name == spec.label and spec.semantics.keeps_second_class:
        codings = _keep_second_class(codings, spec)
    reason = _explain_why_numeric(codings, name, spec)
    uses_labels = not reason or _needs_labels(codings, name, spec)
    if spec.semantics.uses_codebooks and not any(coding.used for coding in codings):
        uses_labels = False
    codebook = _make_codebook(codings, name, spec, uses_labels=uses_labels)
    remarks_on_numbers = not uses_labels and name not in spec.drop

    converted = []
    for table, coding in zip(tables, codings, strict=True):
        if name in table.labels and uses_labels:
            table = table.with_cells(name, read_labels(table, name, spec.gaps(name)))
            table = replace(table, categories=table.categories | {name})
        elif name in table.labels:
            table = table.with_cells(name, read_codes(table, name, coding.unknown))
        if remarks_on_numbers and coding.meanings:
            lost = format_names([*dict.fromkeys(coding.meanings.values())])
            remark = f"{name!r} is read by its numbers, also for {lost}"
            table = table.with_remark(f"{remark}, because {reason}")
        if remarks_on_numbers:
            emptied = {code: coding.used[code] for code in coding.unknown & coding.used.keys()}
            table = replace(table, emptied={**table.emptied, name: emptied})
        converted.append(replace(table, codebooks={**table.codebooks, name: codebook}))

    if remarks_on_numbers and (
        conflict := _find_label_conflict(codings) or _find_code_conflict(codings)
    ):
        remedy = "unless they mean the same, recode one site, or list a gap in data.missing.where"
        converted[0] = converted[0].with_remark(f"in {name!r}, {conflict}: {remedy}")
    return converted


def _read_coding(table: Table, name: str, spec: TableSpec) -> _Coding:
    column, gaps, declared = table.cells(name), spec.gaps(name), table.labels.get(name, {})
    used = find_used_labels(table, name) if declared else {}
    unlabelled = [text for text in read_names(column, gaps).texts if text not in declared]
    certain = {*used, *unlabelled}
    if spec.semantics.uses_codebooks:
        markers = {code for code in declared if code in gaps}
        unknown, doubtful = find_unknown_codes(declared), find_doubtful_codes(declared)
        if not spec.semantics.keeps_doubtful_codes:
            unknown |= doubtful
        if name in spec.targets:
            unknown |= {code for code, label in declared.items() if label in gaps}
        unknown -= markers  # they stay in their cells, so that "" need not be declared too
        absent = unknown | markers
        certain -= absent | doubtful
        # Only for old runs, which kept an outlying code as a number, but ignored its label.
        # New runs judge the codes of all files together, in `_empty_outlying`.
        if not spec.semantics.empties_outlying_codes and _has_range(certain):
            absent |= find_outlying_codes(declared, certain, with_low=False)
    else:
        absent = unknown = find_unknown_codes(used, uses_codebooks=False)
    return _Coding(
        file=table.path.name,
        declared=declared,
        used=used,
        meanings={code: label for code, label in used.items() if code not in absent},
        unknown=unknown,
        unlabelled=unlabelled,
        numbers=[*filter(looks_like_number, unlabelled)] if is_text(column) else unlabelled,
        certain=certain,
    )


def _empty_outlying(codings: list[_Coding], name: str, spec: TableSpec) -> list[_Coding]:
    """Treat a code such as 999 = "Not tested" as missing if it lies outside all sites' values."""
    values = {value for coding in codings for value in coding.certain}
    if _lacks_second_class(values, name, spec):
        return codings  # the code may be that class
    gaps, with_low = spec.gaps(name), spec.semantics.empties_low_codes
    emptied = []
    for coding in codings:
        codes = find_outlying_codes(coding.declared, values, with_low=with_low)
        outlying = {code for code in codes if code not in gaps}
        meanings = {code: label for code, label in coding.meanings.items() if code not in outlying}
        missing = {code for code in outlying if not _is_declared_value(code, name, spec)}
        emptied.append(replace(coding, meanings=meanings, unknown=coding.unknown | missing))
    return emptied


def _lacks_second_class(values: set[str], name: str, spec: TableSpec) -> bool:
    """Whether a column is the label or survival event, and its values lack a second class."""
    positive = MissingValues((*spec.positive, *spec.event))  # matches every spelling of a number
    are_positive = all(value in positive for value in values)
    if name == spec.label:
        return (are_positive and not spec.negative) or not _has_range(values)
    return bool(spec.event) and name in spec.targets[1:] and are_positive and not spec.censored


def _is_declared_value(code: str, name: str, spec: TableSpec) -> bool:
    """Whether the scenario gives a code a meaning, by naming it or by declaring categories."""
    named = spec.named_values(name, with_negatives=True)
    return name in spec.categories or code in MissingValues(named)


def _has_range(values: set[str]) -> bool:
    return sum(as_number(value) is not None for value in values) > 1


def _keep_second_class(codings: list[_Coding], spec: TableSpec) -> list[_Coding]:
    """Keep 0 = "Not done" as a class, not a missing value, if only one class would remain."""
    classes = {code for coding in codings for code in (*coding.meanings, *coding.unlabelled)}
    for coding in codings:
        declared = coding.declared.keys() - coding.unknown - find_doubtful_codes(coding.declared)
        classes |= {code for code in declared if code not in spec.gaps(spec.label)}
    if len(classes) > 1 or spec.has_empty_class(spec.label):
        return codings
    kept = []
    for coding in codings:
        label = coding.used.get("0", "")
        if "0" in coding.unknown and fold_text(label) == "not done":
            meanings = {**coding.meanings, "0": label}
            coding = replace(coding, meanings=meanings, unknown=coding.unknown - {"0"})
        kept.append(coding)
    return kept


def _explain_why_numeric(codings: Sequence[_Coding], name: str, spec: TableSpec) -> str:
    """Explain why value labels cannot replace a column's values; empty if they can."""
    for coding in codings:
        if coding.numbers:
            return f"{coding.numbers[0]} has no value label in {coding.file}"
    labels = {label for coding in codings for label in coding.used.values()}
    if any(as_number(value) is not None for value in spec.named_values(name) - labels):
        return "the scenario names them"
    return "it is a score to predict" if _is_score(codings, name, spec) else ""


def _is_score(codings: Sequence[_Coding], name: str, spec: TableSpec) -> bool:
    """Whether a target column is an ordinal score, whose codes must be kept as numbers."""
    if name not in spec.targets or not spec.semantics.keeps_scores_numeric:
        return False
    if spec.event or spec.censored or spec.present or spec.absent:
        return False
    labels = {label for coding in codings for label in coding.meanings.values()}
    labels -= spec.gaps(name).texts
    if spec.targets[1:] == (name,) and any(
        split_words(label) & _SURVIVAL_WORDS for label in labels
    ):
        return False
    has_words = any(plain_flag(label) is None and not looks_like_number(label) for label in labels)
    return has_words and any(len(labels & {*coding.meanings.values()}) > 2 for coding in codings)


def _needs_labels(codings: Sequence[_Coding], name: str, spec: TableSpec) -> bool:
    """Whether the files' codes contradict each other, so that only labels can join them."""
    conflict = _find_code_conflict(codings)
    if not spec.semantics.uses_codebooks:
        return bool(conflict)

    # A label on one of many numbers, such as a detection limit, does not make codes of the others.
    numbers = {number for coding in codings if coding.declared for number in coding.numbers}
    label_count = max(len(coding.meanings) for coding in codings)
    is_measured = len(numbers) > label_count
    if is_measured and name not in (spec.label, *spec.categories):
        return False

    if not conflict and _are_opposite(codings):
        conflict = _find_label_conflict(codings)
    named = spec.named_values(name)
    names_codes = bool(named) and all(as_number(value) is not None for value in named)
    if conflict and (names_codes or _is_score(codings, name, spec)):
        advice = ", or name the labels in the scenario" if names_codes else ""
        raise DataError(f"column {name!r}: {conflict}; recode one site{advice}")
    return bool(conflict)


def _find_code_conflict(codings: Sequence[_Coding]) -> str:
    """Explain which label has different codes in two files; empty if none has."""
    known: dict[str, tuple[set[str], str]] = {}
    for coding in codings:
        codes_by_label: dict[str, set[str]] = {}
        for code, label in coding.meanings.items():
            codes_by_label.setdefault(fold_text(label), set()).add(code)
        for code, label in coding.meanings.items():
            codes = codes_by_label[fold_text(label)]
            first, file = known.setdefault(fold_text(label), (codes, coding.file))
            if first.isdisjoint(codes):
                return f"{quote_cell(label)} is {min(first)} in {file}, but {code} in {coding.file}"
    return ""


def _find_label_conflict(codings: Sequence[_Coding]) -> str:
    """Describe a code whose labels differ between two files, even by language; empty if none."""
    known: dict[str, tuple[str, str]] = {}
    for coding in codings:
        for code, label in coding.meanings.items():
            first, file = known.setdefault(code, (label, coding.file))
            if fold_text(first) != fold_text(label):
                other = f"{quote_cell(label)} in {coding.file}"
                return f"{code} is {quote_cell(first)} in {file}, but {other}"
    return ""


def _are_opposite(codings: Sequence[_Coding]) -> bool:
    """Whether two words for one answer, such as Dead and Died, have different codes."""
    codes: dict[float, str] = {}
    for meanings in (coding.meanings for coding in codings if len(coding.meanings) <= 2):
        for code, label in meanings.items():
            flag = plain_flag(label)
            if flag is not None and codes.setdefault(flag, code) != code:
                return True
    return False


def _make_codebook(
    codings: Sequence[_Coding], name: str, spec: TableSpec, *, uses_labels: bool
) -> Codebook:
    gaps = spec.gaps(name)
    categories = {label for coding in codings for label in coding.used.values() if uses_labels}
    entries = set()
    for coding in codings:
        for code, label in coding.declared.items():
            is_gap = code in gaps or (code in coding.unknown and label not in categories)
            value = label if uses_labels else code
            entries.add(Entry(code, label, "" if is_gap else value))

    # A value without a label matters only if it has another meaning in some other file.
    ambiguous = {
        text for entry in entries for text in (entry.code, entry.label) if text != entry.value
    }
    unlabelled = {plain_code(text) for coding in codings for text in coding.unlabelled}
    entries.update(Entry(text, "", text) for text in unlabelled & ambiguous)
    return Codebook(tuple(sorted(entries)), uses_labels)
