"""Reads the files of Stata, SAS and SPSS with pyreadstat, which pandas uses for SPSS.

The readers of pandas itself refuse Stata's repeated value labels. In SAS's transport files they
turn 0 into 5.4e-79, can lose the last rows, and know only version 5.
"""

import codecs
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple

import pyarrow as arrow

from tclearn.fl.columns.missing_ranges import MissingRange
from tclearn.fl.errors import DataError, EncodingError
from tclearn.text import normalise_text

from ..cells.conversions import read_names, spell_cell
from ..cells.missing_labels import ValueLabels
from ..cells.table import ROW_COUNT_MAX, Column, Table, is_text, map_texts
from ..files.contents import FILE_BYTES_MAX, read_bytes, refusing_damage
from ..files.suffixes import STATISTICAL_FORMATS, suffix_of
from ..semantics import CURRENT_SEMANTICS, Semantics
from .parquet import CELL_COUNT_MAX, check_size, typed_table
from .statistical_times import convert_times

_RECORD_BYTES: Final = 80
_MEMBER_HEADER: Final = b"HEADER RECORD*******MEMB"
"""The record that begins each table of a SAS transport file."""
_ROWS_HEADER: Final = b"HEADER RECORD*******OBS"
_UNICODE_STATA: Final = re.compile(rb"<stata_dta><header><release>(?!117)")
"""The start of a file of Stata 14 or later. Earlier ones state no encoding."""
_BYTES: Final = "iso8859-1"
"""The encoding that maps each byte to the character of that number, to read raw bytes."""
_COMBINING: Final = ("WINDOWS-1255", "WINDOWS-1258")
"""Encodings in which iconv buffers a final letter in case an accent follows. ReadStat then puts
that letter in the next cell."""


class _Contents(NamedTuple):
    """What a file holds, by the name of the column."""

    columns: Mapping[str, Column]
    labels: Mapping[str, Mapping[object, str]]
    formats: Sequence[str | None]
    """The display formats, in the order of the columns."""
    missing: Sequence[Sequence[Mapping[str, Any]]]
    """For each column, the ranges from `lo` to `hi` that SPSS declares as missing."""


def read_statistical(
    path: Path,
    encoding: str | None = None,
    rows_max: int = ROW_COUNT_MAX,
    *,
    semantics: Semantics = CURRENT_SEMANTICS,
) -> Table:
    """Read a file with its value labels; the values that it declares as missing are empty.

    The `encoding` applies to a file from before Stata 14 that is not UTF-8, and to any that is
    unreadable without it.

    Raises:
        DataError: The file cannot be read or is too large.
    """
    program, _ = STATISTICAL_FORMATS[suffix_of(path)]
    with refusing_damage(path, program):
        contents = _read_decoded(path, encoding, rows_max, semantics)
        columns, remarks = dict(contents.columns), []
        for (name, cells), display_format in zip(
            contents.columns.items(), contents.formats, strict=True
        ):
            if display_format and not is_text(cells):
                columns[name] = convert_times(
                    cells, display_format, program, wraps=not semantics.keeps_long_durations
                )
            if lost := columns[name].null_count - cells.null_count:
                remarks.append(f"{name!r} is empty for dates outside the years 1 to 9999 ({lost})")

        raw_labels = _label_missing_codes(contents) if semantics.uses_codebooks else contents.labels
        labels = {
            normalise_text(name): _spell_labels(entries) for name, entries in raw_labels.items()
        }
        table = typed_table(path, arrow.table(columns))
        ranges = {
            normalise_text(name): tuple(
                MissingRange.between(ends["lo"], ends["hi"]) for ends in entries
            )
            for (name, cells), entries in zip(columns.items(), contents.missing, strict=True)
            if entries and arrow.types.is_floating(cells.type)
        }
        table = replace(table, labels=labels, missing_ranges=ranges, remarks=tuple(remarks))
        if semantics.uses_codebooks:
            _check_label_size(table)
    return table


def _read_decoded(
    path: Path, declared: str | None, rows_max: int, semantics: Semantics
) -> _Contents:
    """Read a file in the encoding that it states, or else in the declared one."""
    decodes = semantics.decodes_statistical_text
    content = read_bytes(path)
    _check_transport_file(path, content)
    is_old_stata = suffix_of(path) == ".dta" and not _UNICODE_STATA.match(content)
    read = partial(_read_contents, path, rows_max, _measure_transport_rows(path, content))
    del content

    # Left to itself, ReadStat would take an old Stata file for Windows-1252.
    if decodes and is_old_stata and (declared or semantics.reads_cells_as_shown):
        return _decode(path, read(_BYTES), declared)
    try:
        _, metadata = _call_reader(path, metadataonly=True)
        if decodes and str(metadata.file_encoding).upper() in _COMBINING:
            return _decode(path, read(_BYTES), metadata.file_encoding)
        return read(None)
    except EncodingError:
        if declared is None:
            raise
    if decodes:
        return _decode(path, read(_BYTES), declared)
    return read(codecs.lookup(declared).name)  # iconv knows no `latin-1`


def _check_transport_file(path: Path, content: bytes) -> None:
    """Check that a SAS transport file is complete and holds only one table.

    The format states no row count, so its reader notices neither problem.
    """
    if suffix_of(path) != ".xpt" or _MEMBER_HEADER not in content:
        return
    if len(content) % _RECORD_BYTES:
        raise DataError(f"{path}: not a readable SAS file (it is cut off); fetch it again")
    if content.count(_MEMBER_HEADER) > 1:
        raise DataError(f"{path}: expected one table, found several; export each by itself")


def _measure_transport_rows(path: Path, content: bytes) -> int:
    """Return the bytes that a transport file's rows take at least; 0 for any other file."""
    if suffix_of(path) != ".xpt":
        return 0
    start = content.find(_ROWS_HEADER) + _RECORD_BYTES
    return len(content) - start - _RECORD_BYTES  # the last record is padded


def _read_contents(path: Path, rows_max: int, rows_bytes: int, encoding: str | None) -> _Contents:
    options = {"user_missing": True} if STATISTICAL_FORMATS[suffix_of(path)][0] == "SPSS" else {}
    _, metadata = _call_reader(path, metadataonly=True, encoding=encoding, **options)
    missing = [metadata.missing_ranges.get(name, ()) for name in metadata.column_names]
    width_bytes = max(sum(metadata.variable_storage_width.values()), 1)
    row_count = metadata.number_rows or rows_bytes // width_bytes
    check_size(path, row_count, metadata.number_columns, rows_max)

    # Some files state no length. One row beyond the limit then shows that they are too long.
    limit = min(rows_max, CELL_COUNT_MAX // max(metadata.number_columns, 1)) + 1
    row_limit = 0 if metadata.number_rows else limit
    frame, metadata = _call_reader(path, encoding=encoding, row_limit=row_limit)
    check_size(path, len(frame), len(frame.columns), rows_max)

    columns = {name: arrow.array(cells, from_pandas=True) for name, cells in frame.items()}
    for name, kind in metadata.readstat_variable_types.items():
        if kind == "float" and arrow.types.is_float64(columns[name].type):
            columns[name] = columns[name].cast(arrow.float32())  # 1.1, not 1.100000023
    formats = [metadata.original_variable_types.get(name) for name in columns]
    return _Contents(columns, metadata.variable_value_labels, formats, missing)


def _call_reader(path: Path, **options: object) -> tuple[Any, Any]:
    """Return the data frame in a file, and what the file states about its columns."""
    import pyreadstat

    _, function = STATISTICAL_FORMATS[suffix_of(path)]
    read = getattr(pyreadstat, function)
    try:
        frame, metadata = read(path, disable_datetime_conversion=True, **options)
    except (UnicodeDecodeError, pyreadstat.ReadstatError) as error:
        if not isinstance(error, UnicodeDecodeError) and "encoding" not in str(error):
            raise
        raise EncodingError(
            f"{path}: its text is damaged or in an unknown encoding; set data.encoding, such as "
            "cp1252, or save it as CSV"
        ) from None
    return frame, metadata


def _decode(path: Path, contents: _Contents, encoding: str | None) -> _Contents:
    """Decode all text of a file that was read byte by byte."""
    # One site may have saved UTF-8. Text in another encoding is hardly ever valid as UTF-8.
    with suppress(UnicodeError):
        return _respell(contents, lambda text: text.encode(_BYTES).decode())
    if encoding is None:
        raise EncodingError(
            f"{path}: its text is not UTF-8, and files from before Stata 14 state no encoding; set "
            "data.encoding, such as cp1252 (Western) or cp1250 (Central European), or save it as "
            "CSV in UTF-8"
        )
    decoder = codecs.getincrementaldecoder(encoding)  # a cell's width may cut its last letter
    try:
        return _respell(contents, lambda text: decoder().decode(text.encode(_BYTES)))
    except UnicodeError:
        raise EncodingError(
            f"{path}: its text is not {encoding}; correct data.encoding, or save it as CSV"
        ) from None


def _respell(contents: _Contents, spell: Callable[[str], str]) -> _Contents:
    columns = {
        spell(name): map_texts(cells, spell) if is_text(cells) else cells
        for name, cells in contents.columns.items()
    }
    labels = {
        spell(name): {
            spell(code) if isinstance(code, str) else code: spell(label)
            for code, label in column_labels.items()
        }
        for name, column_labels in contents.labels.items()
    }
    return contents._replace(columns=columns, labels=labels)


def _label_missing_codes(contents: _Contents) -> Mapping[str, Mapping[object, str]]:
    """Add labels for the numbers that are declared as missing, which a new patient may have."""
    labels = dict(contents.labels)
    for (name, cells), ranges in zip(contents.columns.items(), contents.missing, strict=True):
        for low, high in ((ends["lo"], ends["hi"]) for ends in ranges if not is_text(cells)):
            column_labels = labels.get(name, {})
            codes = [code for code in (low, high, *column_labels) if low <= code <= high]
            labels[name] = {**column_labels, **dict.fromkeys(codes, "missing")}
    return labels


def _spell_labels(labels: Mapping[object, str]) -> ValueLabels:
    pairs = ((spell_cell(code), normalise_text(label)) for code, label in labels.items())
    return {code: label for code, label in pairs if code and label}


def _check_label_size(table: Table) -> None:
    """Refuse a table that would be too large with each label written into its cells."""
    size_bytes = 8 * len(table) * len(table.names)
    for name, labels in table.labels.items():
        counts = read_names(table.cells(name), frozenset()).counts()
        size_bytes += sum(counts.get(code, 0) * len(text.encode()) for code, text in labels.items())
        if size_bytes > FILE_BYTES_MAX:
            raise DataError(
                f"{table.path}: {size_bytes} bytes with the value labels of {name!r}, over the "
                f"limit of {FILE_BYTES_MAX}; shorten the labels, or use fewer rows"
            )
