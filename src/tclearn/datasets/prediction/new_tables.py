"""Reads a file of new patients, for whom a trained model predicts."""

import warnings
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from tclearn.fl.errors import DataError, EncodingError, SheetError

from ..files.suffixes import TABLE_SUFFIXES, suffix_of
from ..sources import read_stored_table
from ..tables.spec import TableSpec

if TYPE_CHECKING:
    from ..cells.table import Table


def read_new_table(path: Path, spec: TableSpec) -> "Table":
    """Read the table of new patients that has the column `spec.label`, and warn of what it skips.

    The `sheet` of the training data applies only if the file needs it.

    Raises:
        DataError: See `read_described`.
    """
    if suffix_of(path) not in TABLE_SUFFIXES:
        raise DataError(f"{path}: expected a table that ends in {', '.join(TABLE_SUFFIXES)}")
    try:
        table = _read_any_sheet(path, spec)
    except EncodingError:  # these two advise keys of a scenario, which the caller does not have
        raise DataError(
            f"{path}: the encoding is unknown; save the file as UTF-8 (Excel: CSV UTF-8)"
        ) from None
    except SheetError:
        raise DataError(
            f"{path}: several sheets may contain the table; keep one, or give it as a data frame"
        ) from None
    for remark in table.remarks:  # a skipped line has no prediction
        warnings.warn(f"{path}: {remark}", stacklevel=2)
    return table


def _read_any_sheet(path: Path, spec: TableSpec) -> "Table":
    try:
        return read_stored_table(path, replace(spec, sheet=None), keeps_empty=True)
    except SheetError:
        return read_stored_table(path, spec, keeps_empty=True)
