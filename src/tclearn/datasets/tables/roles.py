"""Reads the columns of class, site and patient.

An unknown outcome does not count as negative, and rows without an id do not count as one patient.
"""

import re
from collections.abc import Container, Iterator, Mapping, Sequence
from typing import Final

import numpy as np
import pyarrow as arrow

from tclearn.fl.columns.missing_values import MissingValues, as_number
from tclearn.fl.data.dataset import Labels
from tclearn.fl.data.findings import Finding
from tclearn.fl.errors import DataError
from tclearn.text import fold_text, group_spellings, quote_cell

from ..cells.buffers import to_numpy
from ..cells.codes import (
    code_as_number,
    have_equal_numbers,
    match_name,
    plain_code,
    remark_on_merges,
    sort_groups,
)
from ..cells.conversions import (
    find_shared_codes,
    has_other_spellings,
    read_names,
    text_at,
    whole_numbers,
)
from ..cells.names import Names, concatenate_names, merge_spellings, rename_names
from ..cells.redcap import explain_row
from ..cells.table import Table, is_text
from ..cells.usual_markers import may_be_name
from ..merged_sites import name_sites
from ..shared_ids import find_rounded_ids, find_shared_rows, report_shared_ids
from .spec import TableSpec
from .targets import read_values

CLASS_COUNT_MAX: Final = 256

_PLACEHOLDER_FACTOR: Final = 5

_ROUNDED: Final = re.compile(r"\d([.,]\d+)?E\+\d+", re.IGNORECASE)
"""A long number as a spreadsheet shows it, and saves it in a text file."""


def read_classes(
    tables: Sequence[Table], spec: TableSpec, places: Labels | None, site_names: Sequence[str]
) -> tuple[Labels, tuple[str, ...]]:
    """Return class indices and class names.

    Args:
        tables: The tables that contain them.
        spec: The declarations of the columns.
        places: The site of each row; None where nothing says it.
        site_names: The names of the sites.

    Raises:
        DataError: An outcome is missing, or nothing shows what a value means.
    """
    name, where = spec.label, f"{tables[0].path}, column {spec.label!r}"
    outcomes = _read_required(tables, name, spec, MissingValues((*spec.positive, *spec.negative)))
    if name in spec.any_case:
        outcomes = merge_spellings(outcomes)
    if spec.positive:
        return _binarise(where, outcomes, spec)
    for group in group_spellings([text for text in outcomes.texts if as_number(text) is None]):
        spellings = " and ".join(map(quote_cell, group))
        raise DataError(
            f"{where}: the classes {spellings} differ in spelling only; use one spelling, or "
            "list the column under data.columns.any_case"
        )
    if places is not None:
        _check_one_form(where, outcomes, places, site_names)
    outcomes = sort_groups(where, outcomes, as_numbers=spec.codes_as_numbers)
    if len(outcomes.texts) < 2:
        raise DataError(
            f"{where}: every row has the class {quote_cell(outcomes.texts[0])}; "
            f"give at least two classes{_advise_on_empty(spec, outcomes.texts)}"
        )
    if len(outcomes.texts) > CLASS_COUNT_MAX:
        raise DataError(
            f"{where}: {len(outcomes.texts)} classes, over the limit of {CLASS_COUNT_MAX}; "
            "name a column of classes, or predict numbers with task: regression and data.targets"
        )
    return outcomes.codes, outcomes.texts


def _advise_on_empty(spec: TableSpec, positive: Sequence[str]) -> str:
    """Suggest how to declare empty labels as negative, if rows without a label were dropped."""
    label = f'{{column: {spec.label!r}, positive: {list(positive)}, negative: [""]}}'
    advice = f"; if an empty cell means no, set data.label: {label}"
    return advice if spec.label in spec.drop_rows else ""


def read_sites(
    tables: Mapping[str, Table], spec: TableSpec
) -> tuple[Labels | None, tuple[str, ...]]:
    """Return where each row was measured: by the column of the site, or by its file.

    Raises:
        DataError: A site is missing, or one that is merged does not occur.
    """
    if spec.site is not None:
        row_sites = _read_site_column(list(tables.values()), spec.site, spec)
    elif len(tables) > 1:
        lengths = [len(table) for table in tables.values()]
        row_sites = Names(np.repeat(np.arange(len(tables)), lengths), tuple(tables), ())
    else:
        return None, ()
    row_sites = name_sites(row_sites, spec.merge, spec.semantics, of_table=True)
    return row_sites.codes, row_sites.texts


def _read_site_column(tables: Sequence[Table], name: str, spec: TableSpec) -> Names:
    merged = [site for members in spec.merge.values() for site in members]
    return _read_required(tables, name, spec, MissingValues(merged))


def _find_id_scopes(tables: Sequence[Table], spec: TableSpec, merged_sites: Labels) -> Labels:
    """Return each row's site before `data.merge`, for sites that number their own patients.

    This does not apply if only merged sites share ids: the merge declares them the same people.
    """
    if not (spec.merge and spec.site and spec.semantics.numbers_patients_by_site):
        return merged_sites
    sites = _read_site_column(tables, spec.site, spec)
    spellings = {text: fold_text(plain_code(text)) for text in sites.texts}
    return rename_names(sites, spellings).codes


def read_patients(
    tables: Sequence[Table], spec: TableSpec, places: Labels | None
) -> tuple[Labels | None, tuple[str, ...], tuple[Finding, ...]]:
    """Return the patient number of each row, with warnings and findings about the ids.

    Equal ids in different files, or at different sites, are different patients. Where an id is
    declared to be missing, each row is of another patient.

    Raises:
        DataError: A number is missing or rounded.
    """
    name = spec.patient
    if name is None:
        return None, (), ()
    per_table, count, without_id, remarks = [], 0, 0, []
    for table in tables:
        codes, unknown, merges = _number_patients(table, name, spec)
        remarks += merges
        per_table.append(codes + count)
        count, without_id = count + len(codes), without_id + unknown
    patients = np.concatenate(per_table)
    shared, remedy = [], "join the sites that share patients under data.merge, or remove data.site"
    if places is not None and len(rows := find_shared_rows(patients, places)):
        places_of_ids = (locate_row(tables, row) for row in rows[:3].tolist())
        shared = [text_at(table.cells(name), row) for table, row in places_of_ids]
        scopes = _find_id_scopes(tables, spec, places)
        patients = np.unique(patients * (scopes.max() + 1) + scopes, return_inverse=True)[1]
    if len(tables) > 1 and (
        ids := find_shared_codes([t.cells(name) for t in tables], spec.gaps(name))
    ):
        shared, remedy = ids, "move all rows of a patient into one file, or join the files into one"
    remarks += _warn_of_placeholder(tables, name, patients)
    if without_id:
        remarks.append(f"{without_id} rows have no {name!r}; each counts as a separate patient")
    remedy += ". If an id means unknown, add it to data.missing.where"
    rounded = [stop for table in tables for stop in _find_rounded(table, name, spec)]
    return patients, tuple(remarks), (*rounded[:1], *report_shared_ids(shared, remedy))


def _find_rounded(table: Table, name: str, spec: TableSpec) -> Iterator[Finding]:
    """Find floating-point ids that may have lost digits. Stored runs must still read them."""
    column = table.cells(name)
    if arrow.types.is_floating(column.type):
        ids = to_numpy(column, np.float64)[read_names(column, spec.gaps(name)).codes >= 0]
        bit_count = 16 if name in table.half_floats else column.type.bit_width
        yield from find_rounded_ids(name, ids.astype(f"float{bit_count}"))


def _warn_of_placeholder(tables: Sequence[Table], name: str, patients: Labels) -> Iterator[str]:
    """Warn about an id with far more rows than any other, such as 0 or 99999."""
    counts = np.bincount(patients, minlength=2)
    second, most = np.partition(counts, -2)[-2:]
    if most >= _PLACEHOLDER_FACTOR * second:
        table, row = locate_row(tables, int((patients == counts.argmax()).argmax()))
        yield (
            f"{name}: {quote_cell(text_at(table.cells(name), row))} has {most} rows and no other "
            f"patient more than {second}: if it means unknown, add it to data.missing.where"
        )


def _number_patients(table: Table, name: str, spec: TableSpec) -> tuple[Labels, int, list[str]]:
    """Return each row's patient number, the count of rows without an id, and warnings."""
    column, gaps = table.cells(name), spec.gaps(name)
    numbers = whole_numbers(column)
    if numbers is not None and not gaps.numbers:  # the usual case, which is quick
        distinct, codes = np.unique(numbers, return_inverse=True)
        if spec.codes_as_numbers or not has_other_spellings(column, len(distinct)):
            return codes, 0, []
    names = read_names(column, gaps)
    for text in names.texts:
        if spec.looks_missing(text):
            _refuse_unknown(table, name, text)
        if "+" in text and _ROUNDED.fullmatch(text) and is_text(column):
            row = int(np.flatnonzero(names.codes == names.texts.index(text))[0])
            raise DataError(
                f"{table.at(row, name)}: {quote_cell(text)} was rounded by a "
                "spreadsheet, and may be "
                f"several patients; save the column as text"
            )
    if "" in names.missing and "" not in gaps:
        _refuse_unknown(table, name, "")
    spell = code_as_number if spec.codes_as_numbers else plain_code
    keys = {text: code for text in names.texts if (code := spell(text)) != text}
    codes = rename_names(names, keys).codes if keys else names.codes
    unknown = codes < 0
    codes[unknown] = np.arange(unknown.sum()) + codes.max(initial=-1) + 1
    return codes, int(unknown.sum()), list(remark_on_merges(name, names.texts) if keys else ())


def _read_required(
    tables: Sequence[Table], name: str, spec: TableSpec, known_names: MissingValues
) -> Names:
    """Return the names in a column of which none may be missing.

    Args:
        tables: The tables that contain it.
        name: The column.
        spec: The declarations of the columns.
        known_names: Names that count as values, even if they look like missing-value markers.
    """
    gaps = spec.gaps(name)
    parts = [read_values(table, name, spec) for table in tables]
    names = concatenate_names(parts)
    words = any(as_number(text) is None and not spec.looks_missing(text) for text in names.texts)
    suspect = [
        text
        for text in names.texts
        if spec.looks_missing(text)
        and text not in known_names
        and not (words and may_be_name(text, names.texts))
    ]
    if not suspect and not names.missing:
        return names
    for table, part in zip(tables, parts, strict=True):
        missing_codes = [-1, *(part.texts.index(text) for text in suspect if text in part.texts)]
        rows = np.flatnonzero(np.isin(part.codes, missing_codes))
        if len(rows):
            row = int(rows[0])
            text = text_at(table.cells(name), row)
            what = f"the value is missing ({quote_cell(text)})" if text else "the cell is empty"
            many = f", as in {len(rows)} rows" if len(rows) > 1 else ""
            declared = f'values: ["{text}"], ' if text and text not in gaps else ""
            raise DataError(
                f"{table.at(row, name)}: {what}{explain_row(table, row)}{many}; fill it in, or "
                f"leave such rows out: data.missing: {{{declared}drop_rows: [{name}]}}"
            )
    raise AssertionError(name)


def select_classes(
    texts: Sequence[str], declared: Sequence[str], spec: TableSpec
) -> Container[str]:
    """Return the texts that are one of the declared classes."""
    if spec.semantics.prefers_exact_names:
        return {text for name in declared for text in match_name(name, texts)}
    if spec.codes_as_numbers or not have_equal_numbers(texts):
        values = MissingValues(declared, keeps_zeros=False)
        return {text for text in texts if text in values}
    codes = set(map(plain_code, declared))
    return {text for text in texts if plain_code(text) in codes}


def _binarise(where: str, outcomes: Names, spec: TableSpec) -> tuple[Labels, tuple[str, ...]]:
    """Return 1 for the classes that are declared to be positive, and 0 for those that are not."""
    positive, negative = (
        select_classes(outcomes.texts, declared, spec)
        for declared in (spec.positive, spec.negative)
    )
    of_texts = np.array([text in positive for text in outcomes.texts])
    labels = of_texts[outcomes.codes].astype(np.int64)
    if labels.all() or not labels.any():
        which = "every row" if labels.all() else "no row"
        advice = _advise_on_empty(spec, spec.positive) if labels.all() else ""
        raise DataError(f"{where}: {which} is positive; correct data.label.positive{advice}")
    others = {text: count for text, count in outcomes.counts().items() if text not in positive}
    unclear = {text: count for text, count in others.items() if text not in negative}
    sure = not spec.negative and (len(others) == 1 or _are_grades(outcomes.texts, positive))
    if unclear and not sure:
        first = list(unclear.items())[:12]
        listing = ", ".join(f"{quote_cell(text)} ({count} rows)" for text, count in first)
        raise DataError(
            f"{where}: {listing}: neither positive nor negative; list negative classes under "
            f"data.label.negative, and unknown outcomes under data.missing.values"
        )
    return labels, ("negative", "positive")


def _are_grades(texts: Sequence[str], positive: Container[str]) -> bool:
    """Whether classes are consecutive grades from 0 or 1, of which the highest are positive."""
    numbers = sorted({value for text in texts if isinstance(value := as_number(text), int)})
    if len(numbers) < len(texts) or numbers[0] not in (0, 1):
        return False
    if numbers[-1] - numbers[0] >= len(numbers):
        return False
    is_positive = [text in positive for text in sorted(texts, key=float)]
    return is_positive == sorted(is_positive)


def _check_one_form(where: str, outcomes: Names, sites: Labels, site_names: Sequence[str]) -> None:
    """Refuse classes that are numbers at one site and words at another."""
    words = np.array([as_number(text) is None for text in outcomes.texts])[outcomes.codes]
    kinds: dict[bool, str] = {}
    for number, site in enumerate(site_names):
        at_site = words[sites == number]
        if len(at_site) and at_site.all() == at_site.any():
            kinds.setdefault(bool(at_site[0]), site)
        elif len(at_site):
            return
    if len(kinds) == 2:
        raise DataError(
            f"{where}: {kinds[True]!r} writes words, and {kinds[False]!r} numbers; use one form, "
            "or list both forms under data.label.positive and data.label.negative"
        )


def locate_row(tables: Sequence[Table], row: int) -> tuple[Table, int]:
    """Return the table of a row, and its number there."""
    for table in tables:
        if row < len(table):
            return table, row
        row -= len(table)
    raise AssertionError(row)


def _refuse_unknown(table: Table, name: str, text: str) -> None:
    names = read_names(table.cells(name), MissingValues((text,)))
    rows = np.flatnonzero(names.codes < 0)
    what = f"the patient is unknown ({quote_cell(text)})" if text else "the cell is empty"
    many = f", as in {len(rows)} rows" if len(rows) > 1 else ""
    raise DataError(
        f'{table.at(int(rows[0]), name)}: {what}{many}; fill it in, or add "{text}" to '
        "data.missing.values: each such row then counts as a separate patient"
    )
