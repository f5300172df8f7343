"""Reads the columns that are named like patient ids, to see which of them group the rows."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from ...errors import DataError
from ...readers.cells import read_names
from ...readers.names import Names, concatenate_names
from ...readers.table import Table
from ..columns import drop_incomplete_rows, strip_file_name
from ..dataset import Labels
from ..roles import read_patients, read_sites
from ..spec import TableSpec
from .id_inference import REPEATS_MIN
from .role_names import find_patient_columns
from .target_inference import CLASSES_MAX


def infer_patient_column(
    table: Table, names: Sequence[str], spec: TableSpec, remarks: list[str]
) -> TableSpec:
    """Declare the column among `names` that is named like patient ids.

    A column that cannot be read as ids is dropped, with a remark.
    """
    if not find_patient_columns(names):
        return spec
    complete = drop_incomplete_rows(table, spec)
    sites = read_sites(complete.by_site, spec)
    for name, count in count_patients(complete.files, names, spec, *sites):
        if isinstance(count, DataError):
            remarks.append(f"{name!r} is left out: {strip_file_name(table, count)}")
            spec = replace(spec, drop=(*spec.drop, name))
        elif CLASSES_MAX < count < len(complete):
            return replace(spec, patient=name)
        elif count > CLASSES_MAX:  # it may number the rows, beside a column that groups them
            spec = replace(spec, patient=spec.patient or name)
    return spec


def count_patients(
    tables: Sequence[Table],
    names: Sequence[str],
    spec: TableSpec,
    sites: Labels | None,
    site_names: Sequence[str],
) -> Iterator[tuple[str, int | DataError]]:
    """Yield the columns that are named like ids, with their count of patients or their fault.

    Those of few values come last, and only if there are no other ids: a study's name or a flag
    occurs at every site, and would pass for ids that restart at each.
    """
    many, few = [], []
    for name in find_patient_columns(names):
        texts = _list_texts(tables, name, spec)
        if len(texts) > CLASSES_MAX:
            many.append(name)
        elif len(texts) > 2 and all(text[-1].isdigit() for text in texts):
            few.append(name)
    has_ids = spec.patient is not None
    for name in (*many, *few):
        if has_ids and name in few:
            return
        try:
            for table in tables:
                table.check(name, "patient column")
            patients, _ = read_patients(tables, replace(spec, patient=name), sites, site_names)
        except DataError as error:
            yield name, error
            continue
        count = 0 if patients is None else len(np.unique(patients))
        has_ids |= count > CLASSES_MAX
        yield name, count


def with_undeclared_gaps(
    tables: Sequence[Table], names: Sequence[str], spec: TableSpec
) -> TableSpec:
    """Declare the usual markers in columns named like ids, as a dropped column need not do so."""
    where = dict(spec.missing_where)
    for name in find_patient_columns(names):
        markers = filter(spec.looks_missing, _list_texts(tables, name, spec))
        where[name] = (*where.get(name, ()), "", *markers)
    return replace(spec, missing_where=where)


def has_repeated_ids(tables: Sequence[Table], name: str, spec: TableSpec) -> bool:
    """Whether ids often repeat within the files; equal rounded ids may be one patient too."""
    counts = [count for ids in _read_ids(tables, name, spec) for count in ids.counts().values()]
    row_count = sum(map(len, tables))
    return len(counts) > CLASSES_MAX and sum(counts) - len(counts) >= REPEATS_MIN * row_count


def _list_texts(tables: Sequence[Table], name: str, spec: TableSpec) -> Sequence[str]:
    return concatenate_names(_read_ids(tables, name, spec)).texts


def _read_ids(tables: Sequence[Table], name: str, spec: TableSpec) -> list[Names]:
    """Read a column in each of the files that have it."""
    files = (table for table in tables if name in table.names)
    return [read_names(file.cells(name), spec.gaps(name)) for file in files]
