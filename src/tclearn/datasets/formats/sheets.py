"""Opens the sheets of a workbook in one form: `.xlsx` with openpyxl, and `.xls` with xlrd."""

import io
import warnings
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from datetime import date, datetime, time
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final, NamedTuple
from xml.etree.ElementTree import ParseError

import openpyxl
from openpyxl.styles.numbers import is_timedelta_format
from openpyxl.utils.datetime import MAC_EPOCH, WINDOWS_EPOCH, from_excel
from openpyxl.utils.exceptions import InvalidFileException
from openpyxl.worksheet.cell_range import CellRange

from tclearn.fl.errors import DataError
from tclearn.installing import pip_install

from ..files.contents import read_bytes, refusing_damage
from ..files.suffixes import suffix_of
from .xlsx_package import Place, decode_escapes, find_uncalculated, read_merged_ranges, repack

_DAMAGED: Final = (
    *(zipfile.BadZipFile, zlib.error, EOFError, RuntimeError),
    *(InvalidFileException, ParseError, LookupError, TypeError, ValueError),
)
"""The errors of zipfile and openpyxl for a damaged file."""
_COMPOUND_FILE: Final = b"\xd0\xcf\x11\xe0"
"""The start of an `.xls` file, and of an `.xlsx` file with a password."""


class Cell(NamedTuple):
    """A cell, with the attributes that those of openpyxl have too."""

    value: Any
    number_format: str


class Sheet(NamedTuple):
    """A sheet of an open workbook."""

    title: str
    is_visible: bool
    iter_rows: Callable[[], Iterable[Iterable[Cell]]]
    list_merged: Callable[[], list[CellRange]]
    list_uncalculated: Callable[[], list[Place]] = list
    """Lists the formulas without a stored result, whose cells seem to be empty or 0."""


def open_sheets(path: Path, *, as_shown: bool = True) -> AbstractContextManager[list[Sheet]]:
    """Open a workbook. While it is open, any damage in it raises `DataError`.

    `as_shown` is the switch `reads_cells_as_shown` of `datasets.semantics`.
    """
    return (_open_xls if suffix_of(path) == ".xls" else _open_xlsx)(path, as_shown=as_shown)


@contextmanager
def _open_xlsx(path: Path, *, as_shown: bool) -> Iterator[list[Sheet]]:
    try:
        with path.open("rb") as file:
            if file.read(len(_COMPOUND_FILE)) == _COMPOUND_FILE:
                raise DataError(
                    f"{path}: the workbook is encrypted or in the old format; remove its password "
                    "in Excel, and save it as .xlsx"
                )
        copy = repack(path, decodes_escapes=as_shown)
        # openpyxl warns about styles that it does not support.
        with warnings.catch_warnings(action="ignore"), zipfile.ZipFile(copy) as archive:
            book = openpyxl.load_workbook(copy, read_only=True, data_only=True, keep_links=False)
            yield [
                _describe_xlsx_sheet(archive, sheet, as_shown=as_shown) for sheet in book.worksheets
            ]
    except _DAMAGED as error:
        raise DataError(f"{path}: not a readable workbook ({error}); save it as CSV") from None
    except OSError as error:
        reason = (error.strerror or str(error)).lower()
        raise DataError(f"{path}: cannot be read ({reason}); name a readable data file") from None


def _describe_xlsx_sheet(archive: zipfile.ZipFile, sheet: Any, *, as_shown: bool) -> Sheet:
    sheet.reset_dimensions()  # some programs state a wrong size, which would cut off rows
    is_visible = sheet.sheet_state == "visible"
    list_merged = partial(read_merged_ranges, archive, sheet.title)
    if not as_shown:
        return Sheet(sheet.title, is_visible, sheet.iter_rows, list_merged)

    def iter_rows() -> Iterator[Iterable[Cell]]:
        return (map(_show_xlsx_cell, row) for row in sheet.iter_rows())

    list_uncalculated = partial(find_uncalculated, archive, sheet.title)
    return Sheet(decode_escapes(sheet.title), is_visible, iter_rows, list_merged, list_uncalculated)


def _show_xlsx_cell(cell: Cell) -> Cell:
    value = cell.value
    if type(value) is str and "_x" in value:
        return Cell(decode_escapes(value), "")
    if type(value) is date:  # only the Strict format stores a day without its time
        return Cell(datetime.combine(value, time.min), "")
    return cell


@contextmanager
def _open_xls(path: Path, *, as_shown: bool) -> Iterator[list[Sheet]]:
    content = read_bytes(path)
    if find_spec("xlrd") is None:
        command = pip_install("xlrd")
        raise DataError(f"{path}: an .xls file needs the extra tclearn[formats]: {command}")
    with refusing_damage(path, "Excel"):
        import xlrd

        book = xlrd.open_workbook(
            path, io.StringIO(), file_contents=content, formatting_info=True, ragged_rows=True
        )
        yield [_describe_xls_sheet(sheet, as_shown=as_shown) for sheet in book.sheets()]


def _describe_xls_sheet(sheet: Any, *, as_shown: bool) -> Sheet:
    import xlrd

    book = sheet.book
    formats = {key: entry.format_str for key, entry in book.format_map.items()}
    converters: dict[int, Callable[[Any], Any]] = {
        xlrd.XL_CELL_TEXT: str,
        xlrd.XL_CELL_NUMBER: lambda number: int(number) if number.is_integer() else number,
        xlrd.XL_CELL_DATE: partial(from_excel, epoch=MAC_EPOCH if book.datemode else WINDOWS_EPOCH),
        xlrd.XL_CELL_BOOLEAN: bool,
        xlrd.XL_CELL_ERROR: xlrd.error_text_from_code.get,
    }

    def convert(cell: Any) -> Cell:
        if cell.ctype not in converters:
            return Cell(None, "")
        number_format = formats.get(book.xf_list[cell.xf_index].format_key)
        is_duration = cell.ctype == xlrd.XL_CELL_DATE and is_timedelta_format(number_format)
        try:
            if is_duration and as_shown:
                return Cell(from_excel(cell.value, timedelta=True), "")
            return Cell(converters[cell.ctype](cell.value), number_format or "")
        except OverflowError:  # a date beyond the calendar, which openpyxl reads in this way
            return Cell("#VALUE!", "")

    def iter_rows() -> Iterator[Iterable[Cell]]:
        return (map(convert, row) for row in sheet.get_rows())

    merged = [
        CellRange(min_row=top + 1, max_row=bottom, min_col=left + 1, max_col=right)
        for top, bottom, left, right in sheet.merged_cells
    ]
    return Sheet(sheet.name, not sheet.visibility, iter_rows, lambda: merged)
