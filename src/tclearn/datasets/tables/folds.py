"""Finds the rows that a scenario reserves for testing or for shared validation.

`data.test` selects the test set T. `data.global` selects the shared validation set G, which is
public.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Final

import numpy as np
from numpy.typing import NDArray

from tclearn.fl.columns.missing_values import MissingValues
from tclearn.fl.data.dataset import FOR_G, FOR_T, FREE, Dataset, Labels
from tclearn.fl.errors import DataError
from tclearn.text import format_names

from ..cells.codes import have_equal_numbers, match_loosely, match_name
from ..cells.conversions import read_names
from ..cells.names import Names
from ..cells.table import Table
from ..semantics import Semantics
from .spec import TableSpec

_FILE_COLUMN: Final = "site"
"""The pseudo-column by which `data.global` selects whole files, if each site has its own file."""


def names_files(tables: Collection[Table], spec: TableSpec) -> bool:
    """Whether `data.global` names whole files instead of the values of a column."""
    has_column = any(_FILE_COLUMN in table.names for table in tables)
    return _FILE_COLUMN in spec.public and len(tables) > 1 and not has_column


def read_reserved(
    tables: Mapping[str, Table], spec: TableSpec, patients: Labels | None
) -> tuple[NDArray[np.int8] | None, tuple[str, ...]]:
    """Return the set for which each row is reserved, if any is, and remarks.

    Raises:
        DataError: A value does not occur, a set would be empty, or a patient is in two sets.
    """
    files = list(tables.values())
    folds = (read_test_fold(files, *fold, patients, spec.semantics) for fold in spec.test.items())
    reserved = next(folds, None)
    if not spec.public:
        return reserved, ()

    ((column, values),) = spec.public.items()
    if names_files(tables.values(), spec):
        where = "data.source"
        cells = [Names(np.zeros(len(tables[site]), np.int64), (site,), ()) for site in tables]
    else:
        where, cells = _read_column(files, column)
    is_public = _select_rows(where, cells, values, "data.global", spec.semantics)
    if row := _find_divided_patient(is_public, patients):
        raise DataError(
            f"{where}: the patient of data row {row} has rows inside and outside data.global; "
            "make all of a patient's rows public, or none"
        )
    if reserved is None:
        return (is_public * FOR_G).astype(np.int8), ()

    if is_public[reserved == FOR_T].all():
        raise DataError(f"{where}: data.global selects every row of data.test, so T is empty")
    return _reserve_public_rows(where, reserved, is_public)


def with_public_sites(
    dataset: Dataset, public: Mapping[str, Sequence[str]], semantics: Semantics
) -> Dataset:
    """Reserve whole sites of folders or arrays for G. The sets `val` of other sites stay private.

    Raises:
        DataError: There is no such site, or no row would be left to train on.
    """
    if _FILE_COLUMN not in public:
        raise DataError(
            f"{dataset.name} has no columns, so data.global must name sites, as in "
            f"{{{_FILE_COLUMN}: registry}}; found {format_names([*public])}"
        )
    if dataset.sites is None:
        raise DataError(
            f"{dataset.name} has no sites for data.global; give each site a folder or a file"
        )
    sites = Names(dataset.sites, dataset.site_names, ())
    is_public = _select_rows(dataset.name, [sites], public[_FILE_COLUMN], "data.global", semantics)
    reserved = np.full(len(dataset), FREE, np.int8)
    if dataset.reserved is not None:
        reserved[dataset.reserved == FOR_T] = FOR_T
    reserved, overlaps = _reserve_public_rows(dataset.name, reserved, is_public)
    remarks = dataset.remarks + overlaps
    return replace(dataset, reserved=reserved, has_public_source=True, remarks=remarks)


def _reserve_public_rows(
    where: str, reserved: NDArray[np.int8], is_public: NDArray[np.bool_]
) -> tuple[NDArray[np.int8], tuple[str, ...]]:
    """Reserve the public rows for G, with a remark if some of them were reserved for T."""
    # A published fold usually covers all sites, also the one that is public here.
    overlap_count = np.count_nonzero(reserved[is_public])
    reserved = np.where(is_public, FOR_G, reserved).astype(np.int8)
    if FREE not in reserved:
        raise DataError(f"{where}: data.global and the test set leave no row to train on")
    if not overlap_count:
        return reserved, ()
    return reserved, (f"data.global selects {overlap_count} test rows; they are not in T",)


def read_test_fold(
    tables: Sequence[Table],
    column: str,
    values: Sequence[str],
    patients: Labels | None,
    semantics: Semantics,
) -> NDArray[np.int8]:
    """Reserve for T the rows in which a column has one of some values, in any letter case.

    Raises:
        DataError: A value does not occur, no other rows are left, or a patient is in both folds.
    """
    where, cells = _read_column(tables, column)
    is_test = _select_rows(where, cells, values, "data.test", semantics)
    if row := _find_divided_patient(is_test, patients):
        raise DataError(
            f"{where}: the patient of data row {row} has rows inside and outside the test "
            "fold, so its score would be too good; keep each patient in one fold"
        )
    return (is_test * FOR_T).astype(np.int8)


def _read_column(tables: Sequence[Table], column: str) -> tuple[str, list[Names]]:
    """The place of a column for a message, and its cells in each table."""
    cells = [read_names(table.cells(column), MissingValues(())) for table in tables]
    return f"{tables[0].path}, column {column!r}", cells


def _select_rows(
    where: str, cells: Sequence[Names], values: Sequence[str], key: str, semantics: Semantics
) -> NDArray[np.bool_]:
    texts = sorted({text for part in cells for text in part.texts})
    wanted: set[str] = set()
    for value in values:
        matches = match_loosely(value, texts)
        if matches and semantics.prefers_exact_names:
            # Too many rows in T cost little, but no site may become public by a similar name.
            matches = match_name(value, texts, any_case=key == "data.test") or matches
            if have_equal_numbers(matches):
                raise DataError(
                    f"{where}: {value!r} of {key} may be any of {format_names(matches)}"
                )
        if not matches:
            raise DataError(
                f"{where}: no row has the value {value!r} of {key}; found {format_names(texts)}"
            )
        wanted.update(matches)
    is_selected = np.concatenate(
        [
            np.isin(part.codes, np.flatnonzero([text in wanted for text in part.texts]))
            for part in cells
        ]
    )
    if is_selected.all():
        raise DataError(f"{where}: {key} selects every row, and leaves none to train on")
    return is_selected


def _find_divided_patient(is_selected: NDArray[np.bool_], patients: Labels | None) -> int | None:
    """The number, from 1, of the first selected row whose patient also has other rows."""
    if patients is None:
        return None
    rows = np.flatnonzero(is_selected & np.isin(patients, patients[~is_selected]))
    return int(rows[0]) + 1 if len(rows) else None
