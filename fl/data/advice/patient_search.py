"""Searches a table for an undeclared column of patient ids, by its name and by its values.

`data check` declares what it finds. A run never guesses, so it stops instead.
"""

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import islice
from typing import Final, NamedTuple

import numpy as np

from ...errors import DataError
from ...readers.cells import read_names
from ...readers.dates import looks_like_date
from ...readers.names import Names, concatenate_names
from ...readers.table import Table
from ...readers.text import fold_text
from ..columns import drop_incomplete_rows, strip_file_name
from ..dataset import Dataset, Measurements
from ..findings import STOP, Declaration, Finding
from ..roles import read_patients, read_sites
from ..spec import TableSpec
from ..targets import read_values
from ..traits import COLUMNS_MAX
from .id_inference import REPEATS_MIN, ROWS_MAX, find_patient_column
from .role_names import find_patient_columns, find_site_columns
from .target_inference import CLASSES_MAX, has_few_values

_LAST_COLUMNS_MAX: Final = 20


class NamedPatients(NamedTuple):
    """What the names of a table's columns show about its patients."""

    spec: TableSpec
    """The rules, with the column of ids if there is one."""
    patient_count: int
    stop: Finding | None = None
    """An unreadable column whose ids repeat, if no other column groups the rows."""


def find_undeclared_patients(
    dataset: Dataset,
    table: Table,
    spec: TableSpec,
    *,
    confirmed: Sequence[str],
    kept: Container[str],
) -> tuple[str, str] | None:
    """Return the column by which `data check` would group a table's rows, and the reason.

    A dropped column counts too: the model recognises a patient by the other columns.

    Args:
        dataset: The table as `spec` reads it, which names no patients.
        confirmed: The names in `data.confirmed`.
        kept: The columns that the user has described as features, so only a name makes them ids.
    """
    roles = {*spec.outcomes, *spec.test, *spec.public, spec.site, spec.image, spec.mask}
    names = [name for name in list_unconfirmed(table.names, confirmed) if name not in roles]
    # A dropped column need not declare its missing values, which would make it unreadable as ids.
    gaps = {name: _list_gaps(table, name, spec) for name in find_patient_columns(names)}
    lenient = replace(spec, missing_where={**spec.missing_where, **gaps})
    named, count, stop = find_patients_by_name(table, names, lenient, [])
    if named.patient and count <= (1 - REPEATS_MIN) * len(dataset):
        return named.patient, f"its {len(dataset)} rows have {count} ids"

    tables = [drop_incomplete_rows(file, spec) for file in table.files]
    # `data check` takes these for the sites, so they are neither ids nor a patient's traits.
    sites = find_site_columns(table.names)
    searched = [name for name in tables[0].names if name not in sites]
    columns = list_searched_columns(dataset, searched, read_other_columns(dataset, tables, spec))
    for finding in find_patients_by_values(dataset, columns, roles):
        is_open = finding.name in names and finding.name not in kept
        if is_open and isinstance(finding.effect, Declaration):
            return finding.name, finding.effect.reason
    return None if stop is None else (stop.name, "its ids repeat")


def _list_gaps(table: Table, name: str, spec: TableSpec) -> tuple[str, ...]:
    """The column's declared markers of missing values, and the usual ones that it holds."""
    undeclared = filter(spec.looks_missing, read_names(table.cells(name), spec.gaps(name)).texts)
    return (*spec.missing_where.get(name, ()), "", *undeclared)


def list_unconfirmed(names: Iterable[str], confirmed: Iterable[str]) -> list[str]:
    """Return the columns that `data.confirmed` does not name, in any letter case."""
    answered = set(map(fold_text, confirmed))
    return [name for name in names if fold_text(name) not in answered]


def find_patients_by_name(
    table: Table, names: Sequence[str], spec: TableSpec, remarks: list[str]
) -> NamedPatients:
    """Declare the column among `names` that is named like patient ids, and count the patients.

    A column that cannot be read as ids is dropped, with a remark.
    """
    unique_id_column, stop = None, None
    for name in _rank_patient_columns(table, names, spec):
        if unique_id_column and has_few_values(table, name, spec):
            break
        tried, complete = replace(spec, patient=name), drop_incomplete_rows(table, spec)
        try:
            patients, _ = read_patients(complete.files, tried, *read_sites(complete.by_site, tried))
        except DataError as error:
            problem = strip_file_name(table, error)
            remarks.append(f"{name!r} is left out: {problem}")
            spec = replace(spec, drop=(*spec.drop, name))
            if stop is None and _has_repeated_ids(complete, name, spec):
                stop = Finding(name, f"its ids repeat, but cannot be read: {problem}", STOP)
            continue
        count = 0 if patients is None else len(np.unique(patients))
        if CLASSES_MAX < count < len(complete):
            return NamedPatients(tried, count)
        if count > CLASSES_MAX:  # it may number the rows, beside a column that groups them
            unique_id_column = unique_id_column or name
    return NamedPatients(replace(spec, patient=unique_id_column), len(table), stop)


def _has_repeated_ids(table: Table, name: str, spec: TableSpec) -> bool:
    """Whether ids often repeat within the files; equal rounded ids may be one patient too."""
    counts = [
        count
        for file in table.files
        for text, count in read_names(file.cells(name), spec.gaps(name)).counts().items()
        if not spec.looks_missing(text)
    ]
    return len(counts) > CLASSES_MAX and sum(counts) - len(counts) >= REPEATS_MIN * len(table)


def _rank_patient_columns(table: Table, names: Sequence[str], spec: TableSpec) -> list[str]:
    """Return the columns that may identify patients, with those of few values last.

    A study's name or a flag occurs at every site, and would pass for ids that restart at each.
    """
    many, few = [], []
    for name in find_patient_columns(names):
        texts = read_names(table.cells(name), spec.gaps(name)).texts
        if len(texts) > CLASSES_MAX:
            many.append(name)
        elif len(texts) > 2 and all(text[-1].isdigit() for text in texts):
            few.append(name)
    return [*many, *few]


def read_other_columns(
    dataset: Dataset, tables: Sequence[Table], spec: TableSpec
) -> dict[str, Names]:
    """Read as texts the columns that all tables have, and that the data set holds no numbers of."""
    numbers = {*_list_features(dataset), *spec.targets, spec.censoring_time, spec.arrival}
    return {
        name: concatenate_names([read_values(table, name, spec) for table in tables])
        for name in tables[0].names
        if name not in numbers and all(name in table.names for table in tables)
    }


def list_searched_columns(
    dataset: Dataset, names: Sequence[str], others: Mapping[str, Names]
) -> dict[str, Measurements]:
    """Return the leading rows of the features and the `others` among `names`, as numbers."""
    features = {name: index for index, name in enumerate(_list_features(dataset))}
    columns = {}
    for name in names:
        if name in features:
            columns[name] = dataset.measurements[:ROWS_MAX, features[name]]
        # Dates are skipped: their rows share weekday and season, so they would look like ids.
        elif name in others and not any(map(looks_like_date, others[name].texts[:1])):
            codes = others[name].codes[:ROWS_MAX]
            columns[name] = np.where(codes < 0, np.nan, codes)
    return columns


def find_patients_by_values(
    dataset: Dataset, columns: dict[str, Measurements], assigned: Container[str | None]
) -> Iterator[Finding]:
    """Look for a column of patient ids, unless a declared one already groups the rows."""
    if dataset.patients is not None and len(np.unique(dataset.patients)) < len(dataset):
        return
    features = dict.fromkeys(_list_features(dataset))
    # In a wide table, the ids are at either end, or are no feature because they are text.
    first, last = islice(columns, COLUMNS_MAX), islice(reversed(columns), _LAST_COLUMNS_MAX)
    unused = islice((name for name in columns if name not in features), COLUMNS_MAX)
    searched = {name: columns[name] for name in (*first, *last, *unused)}
    sites = np.zeros(len(dataset), np.int64) if dataset.sites is None else dataset.sites
    yield from find_patient_column(
        searched,
        [name for name in searched if name not in assigned],
        [name for name in features if name in searched],
        sites[:ROWS_MAX],
    )


def _list_features(dataset: Dataset) -> Sequence[str]:
    return () if dataset.image_shape else dataset.feature_names
