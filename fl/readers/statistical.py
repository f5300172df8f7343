"""Reads the files of Stata, SAS and SPSS with pyreadstat, which pandas uses for SPSS.

The readers of pandas itself refuse Stata's repeated value labels. In SAS's transport files they
turn 0 into 5.4e-79, can lose the last rows, and know only version 5.
"""

import codecs
import re
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import pyarrow as arrow

from ..errors import DataError, EncodingError
from .cells import as_text, spell_cell
from .files import read_bytes, refusing_damage
from .parquet import CELL_COUNT_MAX, check_size, typed_table
from .suffixes import STATISTICAL_FORMATS, suffix_of
from .table import ROW_COUNT_MAX, Column, Table, fill_nulls, map_texts
from .text import normalise_text

_RECORD_BYTES: Final = 80
_MEMBER_HEADER: Final = b"HEADER RECORD*******MEMB"
"""A transport file consists of whole records, and each of its tables begins with this one."""
_DATE_FORMAT: Final = re.compile(r"%-?t?d|YYMMDD|MONYY|MOYR|NLDATE|WORDDAT")
_DATETIME_FORMAT: Final = re.compile(r"%-?t[cC](?!HH:MM(:SS)?$)|NLDATM")
"""How the display formats of dates begin. pyreadstat knows a few, and gives numbers for others."""


def read_statistical(
    path: Path, encoding: str | None = None, rows_max: int = ROW_COUNT_MAX
) -> Table:
    """Read a file with its value labels; the values that it declares as missing are empty.

    The `encoding` applies only if the file's text cannot be read without it.

    Raises:
        DataError: It cannot be read or is too large.
    """
    _check_whole(path, read_bytes(path))
    program, _ = STATISTICAL_FORMATS[suffix_of(path)]
    with refusing_damage(path, program):
        try:
            frame, stated = _read_frame(path, None, rows_max)
        except EncodingError:
            if encoding is None:
                raise
            standard_name = codecs.lookup(encoding).name  # iconv knows no `latin-1`
            frame, stated = _read_frame(path, standard_name, rows_max)
        columns = {name: arrow.array(cells, from_pandas=True) for name, cells in frame.items()}
        for name, kind in stated.readstat_variable_types.items():
            if kind == "float" and arrow.types.is_float64(columns[name].type):
                columns[name] = columns[name].cast(arrow.float32())  # 1.1, not 1.100000023
        table = typed_table(path, arrow.table(columns))
        labels = {
            normalise_text(name): _label_cells(table.cells(normalise_text(name)), by_value)
            for name, by_value in stated.variable_value_labels.items()
        }
    return replace(table, labels=labels)


def _check_whole(path: Path, content: bytes) -> None:
    """A transport file states no number of rows, so its reader notices neither of these faults."""
    if suffix_of(path) != ".xpt" or _MEMBER_HEADER not in content:
        return
    if len(content) % _RECORD_BYTES:
        raise DataError(f"{path}: not a readable SAS file (it is cut off); fetch it again")
    if content.count(_MEMBER_HEADER) > 1:
        raise DataError(f"{path}: expected one table, found several; export each by itself")


def _read_frame(path: Path, encoding: str | None, rows_max: int) -> tuple[Any, Any]:
    """Return the data frame in a file, and what the file states about its columns."""
    import pyreadstat

    _, function = STATISTICAL_FORMATS[suffix_of(path)]
    read = getattr(pyreadstat, function)
    try:
        _, stated = read(path, metadataonly=True, encoding=encoding)
        check_size(path, stated.number_rows or 0, stated.number_columns, rows_max)
        # Some files state no length. One row beyond the limit then shows that they are too long.
        limit = min(rows_max, CELL_COUNT_MAX // max(stated.number_columns, 1)) + 1
        formats = set(filter(None, stated.original_variable_types.values()))
        frame, stated = read(
            path,
            encoding=encoding,
            row_limit=0 if stated.number_rows else limit,
            extra_date_formats=[*filter(_DATE_FORMAT.match, formats)],
            extra_datetime_formats=[*filter(_DATETIME_FORMAT.match, formats)],
        )
    except (UnicodeDecodeError, pyreadstat.ReadstatError) as error:
        if not isinstance(error, UnicodeDecodeError) and "encoding" not in str(error):
            raise
        raise EncodingError(
            f"{path}: its text is damaged or in an unknown encoding; set data.encoding, such as "
            "cp1252, or save it as CSV"
        ) from None
    check_size(path, len(frame), len(frame.columns), rows_max)
    return frame, stated


def _label_cells(column: Column, labels: Mapping[object, str]) -> Column:
    """Return the label of each cell; it is empty if its value has none."""
    by_code = {spell_cell(value): normalise_text(label) for value, label in labels.items()}
    return map_texts(fill_nulls(as_text(column)), lambda code: by_code.get(code, ""))
