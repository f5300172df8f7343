"""Reading a Parquet file: the types that it states, and which columns are the index of a frame."""

import json
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import numpy as np
import pyarrow as arrow
from pyarrow import compute, parquet

from tclearn.errors import raise_if_out_of_memory
from tclearn.fl.errors import DataError
from tclearn.text import normalise_text

from ..cells.buffers import text_array
from ..cells.table import COLUMN_COUNT_MAX, ROW_COUNT_MAX, Column, Table, normalise_column, try_cast
from ..files.contents import FILE_BYTES_MAX
from ..semantics import CURRENT_SEMANTICS, Semantics
from .non_data_rows import mark_index_columns

CELL_COUNT_MAX: Final = FILE_BYTES_MAX // 8
"""The most cells: as many float64 values as fit the largest allowed file. File size is no guard,
because Parquet compresses repeated values."""


def read_parquet(
    path: Path, rows_max: int = ROW_COUNT_MAX, *, semantics: Semantics = CURRENT_SEMANTICS
) -> Table:
    """Read a Parquet file; a row's number takes the place of its line.

    Raises:
        DataError: The file cannot be read, or is too large.
    """
    try:
        with parquet.ParquetFile(path) as file:
            footer = file.metadata
            groups = map(footer.row_group, range(footer.num_row_groups))
            size_bytes = sum(group.total_byte_size for group in groups)
            check_size(path, footer.num_rows, footer.num_columns, rows_max, size_bytes)
            arrow_table = file.read(use_threads=False)
    except (OSError, arrow.ArrowException) as error:
        raise_if_out_of_memory(error)
        reason = str(error).partition("\n")[0]
        raise DataError(f"{path}: not a readable Parquet file ({reason}); write it again") from None
    return typed_table(path, arrow_table, semantics)


def typed_table(path: Path, arrow_table: Any, semantics: Semantics = CURRENT_SEMANTICS) -> Table:
    """Convert a `pyarrow.Table`, using its pandas metadata on the index.

    Raises:
        DataError: A column has no name, or that of another.
    """
    names = tuple(map(normalise_text, arrow_table.column_names))
    columns, skipped = {}, {}
    for name, column in zip(names, arrow_table.columns, strict=True):
        if not name or names.count(name) > 1:
            what = f"column {name!r} appears twice" if name else "a column has no name"
            raise DataError(f"{path}: {what}; rename it")
        cells = _simplify_column(column.combine_chunks(), semantics)
        if cells is None:
            content = "lists or records" if arrow.types.is_nested(column.type) else "binary data"
            skipped[name] = f"column {name!r} contains {content}"
        else:
            columns[name] = cells
    if skipped and not columns:
        raise DataError(f"{path}: {skipped[names[0]]}; give each value a column of its own")

    index, categories = (
        set(map(normalise_text, group)) for group in _read_pandas_metadata(arrow_table.schema)
    )
    table = Table(
        path=path,
        names=tuple(columns),
        columns=tuple(columns.values()),
        line_of=lambda row: row + 1,
        rows=np.arange(arrow_table.num_rows),
        header_line=0,
        decimal=None,
        index=tuple(name for name in columns if name in index),
        skipped=skipped,
        half_floats=frozenset(
            name
            for name, kind in zip(names, arrow_table.schema.types, strict=True)
            if arrow.types.is_float16(kind)
        ),
        remarks=tuple(f"{reason}, and is skipped" for reason in skipped.values()),
        categories=frozenset(
            {
                normalise_text(column_field.name)
                for column_field in arrow_table.schema
                if arrow.types.is_dictionary(column_field.type)
            }
            | categories
        ),
    )
    return mark_index_columns(table)


def _read_pandas_metadata(schema: Any) -> tuple[list[str], list[str]]:
    """Return the columns that hold the index of a frame, and those that are categories there.

    An index that only counts is kept as no column.
    """
    with suppress(ValueError, KeyError, TypeError):
        metadata = json.loads((schema.metadata or {})[b"pandas"])
        index = [entry for entry in metadata["index_columns"] if isinstance(entry, str)]
        columns = [entry for entry in metadata["columns"] if entry["pandas_type"] == "categorical"]
        return index, [str(column["field_name"]) for column in columns]
    return [], []


def _simplify_column(column: Column, semantics: Semantics) -> Column | None:
    """Return a column as text, numbers, booleans or times; None for any other type."""
    kind = column.type
    if arrow.types.is_dictionary(kind):
        column = column.dictionary_decode()
        kind = column.type
    if arrow.types.is_decimal(kind) and semantics.keeps_long_decimals:
        whole = try_cast(column, arrow.decimal256(76, 0))  # narrow decimals have no `abs`
        if whole is not None and (compute.max(compute.abs(whole)).as_py() or 0) >= 2**53:
            return normalise_column(whole.cast(arrow.string()))
    if arrow.types.is_decimal(kind) and semantics.reads_exact_decimals:
        column = column.cast(arrow.string())  # a direct cast makes 999.0000000000001 of 999
    if arrow.types.is_decimal(kind) or arrow.types.is_float16(kind):
        return column.cast(arrow.float64())
    if arrow.types.is_timestamp(kind) and kind.tz is not None:
        try:
            column.drop_null()[:1].cast(arrow.string())
        except arrow.ArrowInvalid:  # this machine does not know the zone; the values are in UTC
            return column.cast(arrow.timestamp(kind.unit, "UTC"))
    if arrow.types.is_primitive(kind) and not arrow.types.is_null(kind):
        return column
    if str(kind) == "extension<arrow.uuid>":
        return text_array(str(cell or "") for cell in column.to_pylist())
    try:
        return normalise_column(column.cast(arrow.string()))  # some programs store text as bytes
    except arrow.ArrowInvalid, arrow.ArrowNotImplementedError, UnicodeDecodeError:
        return None


def check_size(
    path: Path, row_count: int, column_count: int, rows_max: int, size_bytes: int = 0
) -> None:
    """Raise `DataError` if a file states too large a size to be unpacked."""
    for actual, limit, what in (
        (row_count, rows_max, "rows"),
        (column_count, COLUMN_COUNT_MAX, "columns"),
        (row_count * column_count, CELL_COUNT_MAX, "cells (rows times columns)"),
        (size_bytes, FILE_BYTES_MAX, "bytes"),
    ):
        if actual > limit:
            raise DataError(f"{path}: {actual} {what}, over the limit of {limit}; use fewer")
