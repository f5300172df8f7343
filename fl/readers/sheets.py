"""Opens the sheets of a workbook in one form: `.xlsx` with openpyxl, and `.xls` with xlrd."""

import io
import warnings
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final, NamedTuple
from xml.etree.ElementTree import ParseError

import openpyxl
from openpyxl.utils.datetime import MAC_EPOCH, WINDOWS_EPOCH, from_excel
from openpyxl.utils.exceptions import InvalidFileException
from openpyxl.worksheet.cell_range import CellRange

from tclearn.installing import pip_install

from ..errors import DataError
from .files import FILE_BYTES_MAX, read_bytes, refusing_damage
from .merged_cells import read_merged_ranges
from .suffixes import suffix_of

_DAMAGED: Final = (
    *(zipfile.BadZipFile, zlib.error, EOFError, RuntimeError),
    *(InvalidFileException, ParseError, LookupError, TypeError, ValueError),
)
"""The errors of zipfile and openpyxl for a damaged file."""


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


def open_sheets(path: Path) -> AbstractContextManager[list[Sheet]]:
    """Open a workbook. While it is open, any damage in it raises `DataError`."""
    return _open_xls(path) if suffix_of(path) == ".xls" else _open_xlsx(path)


@contextmanager
def _open_xlsx(path: Path) -> Iterator[list[Sheet]]:
    try:
        with zipfile.ZipFile(path) as archive:
            size_bytes = sum(member.file_size for member in archive.infolist())
        if size_bytes > FILE_BYTES_MAX:
            raise DataError(
                f"{path}: {size_bytes} bytes unpacked, over the limit of {FILE_BYTES_MAX}; save it "
                f"as CSV"
            )
        # openpyxl warns about styles that it does not support.
        with warnings.catch_warnings(action="ignore"), path.open("rb") as file:
            book = openpyxl.load_workbook(file, read_only=True, data_only=True)
            yield [_describe_xlsx_sheet(path, sheet) for sheet in book.worksheets]
    except _DAMAGED as error:
        raise DataError(f"{path}: not a readable workbook ({error}); save it as CSV") from None
    except OSError as error:
        reason = (error.strerror or str(error)).lower()
        raise DataError(f"{path}: cannot be read ({reason}); name a readable data file") from None


def _describe_xlsx_sheet(path: Path, sheet: Any) -> Sheet:
    sheet.reset_dimensions()  # some programs state a wrong size, which would cut off rows
    list_merged = partial(read_merged_ranges, path, sheet.title)
    return Sheet(sheet.title, sheet.sheet_state == "visible", sheet.iter_rows, list_merged)


@contextmanager
def _open_xls(path: Path) -> Iterator[list[Sheet]]:
    content = read_bytes(path)
    if find_spec("xlrd") is None:
        command = pip_install("xlrd")
        raise DataError(f"{path}: an .xls file needs the extra tclearn[formats]: {command}")
    with refusing_damage(path, "Excel"):
        import xlrd

        book = xlrd.open_workbook(
            path, io.StringIO(), file_contents=content, formatting_info=True, ragged_rows=True
        )
        yield [_describe_xls_sheet(sheet) for sheet in book.sheets()]


def _describe_xls_sheet(sheet: Any) -> Sheet:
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
        try:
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
