"""Reads the parts of an `.xlsx` file where openpyxl fails or does not tell what Excel shows.

Source: ECMA-376 (Office Open XML). The file is a ZIP archive of XML documents, its "parts".
"""

import io
import posixpath
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple
from xml.etree.ElementTree import Element, tostring
from zipfile import ZipFile

from openpyxl.utils.cell import coordinate_to_tuple
from openpyxl.utils.escape import unescape
from openpyxl.worksheet.cell_range import CellRange
from openpyxl.xml.constants import ARC_STYLE
from openpyxl.xml.functions import fromstring, iterparse

from tclearn.fl.errors import DataError

from ..files.contents import FILE_BYTES_MAX

_STRICT_NAMESPACE: Final = re.compile(rb"""http://purl\.oclc\.org/ooxml/(?<=["'].{27})(\w+)/""")
_USUAL_NAMESPACE: Final = rb"http://schemas.openxmlformats.org/\1/2006/"
_MERGED: Final = re.compile(rb"""[<:]mergeCell\s+ref=["']([A-Z]+\d+:[A-Z]+\d+)""")
_FORMULA: Final = re.compile(rb"[<:]f[\s>/]")


class Place(NamedTuple):
    """The numbers of a cell's row and column, from 1."""

    line: int
    column: int


def repack(path: Path, *, decodes_escapes: bool) -> io.BytesIO:
    """Return a copy of a workbook that openpyxl can read.

    The namespaces of the Strict format become the usual ones, and styles keep only their number
    formats. With `decodes_escapes`, openpyxl's text is fit for `decode_escapes`.

    Raises:
        DataError: The workbook is too large. A damaged one raises the errors of `zipfile`.
    """
    copy = io.BytesIO()
    with ZipFile(path) as archive, ZipFile(copy, "w") as repacked:
        size_bytes = sum(member.file_size for member in archive.infolist())
        if size_bytes > FILE_BYTES_MAX:
            raise DataError(
                f"{path}: {size_bytes} bytes unpacked, over the limit of {FILE_BYTES_MAX}; save it "
                f"as CSV"
            )
        for name in dict.fromkeys(archive.namelist()):
            content = _STRICT_NAMESPACE.sub(_USUAL_NAMESPACE, archive.read(name))
            if name == ARC_STYLE:
                content = _keep_number_formats(content)
            if decodes_escapes:
                # openpyxl would undo only this escape, and so turn the text after it into one.
                content = content.replace(b"_x005F_", b"_x005f_")
            repacked.writestr(name, content)
    return copy


def _keep_number_formats(styles: bytes) -> bytes:
    """Remove fonts, fills and the like, of which openpyxl refuses some that Excel accepts."""
    root = fromstring(styles)
    root[:] = [*root.iterfind("{*}numFmts"), *root.iterfind("{*}cellXfs")]
    for cell_format in root.iterfind("{*}cellXfs/*"):
        cell_format[:] = []
    return bytes(tostring(root))


def decode_escapes(text: str) -> str:
    """Replace the escapes of the type ST_Xstring, such as `_x000D_` for a carriage return."""
    code_units: bytes = unescape(text).encode("utf-16", "surrogatepass")
    return code_units.decode("utf-16", "replace")


def read_merged_ranges(archive: ZipFile, title: str) -> list[CellRange]:
    """Return the merged ranges of a sheet, which openpyxl does not list while it streams."""
    return [CellRange(found.decode()) for found in _MERGED.findall(_read_sheet(archive, title))]


def find_uncalculated(archive: ZipFile, title: str) -> list[Place]:
    """Return the cells of a sheet whose formulas have no stored result.

    Programs that cannot calculate store none, as openpyxl does. Or they store 0 for every formula,
    and ask Excel to calculate the workbook when it opens, as XlsxWriter does.
    """
    sheet = _read_sheet(archive, title)
    if not _FORMULA.search(sheet):
        return []
    results = dict(_iter_formula_results(sheet))
    settings = fromstring(archive.read(_find_book(archive))).iterfind("{*}calcPr")
    is_stale = any(setting.get("fullCalcOnLoad") in ("1", "true") for setting in settings)
    if is_stale and set(results.values()) <= {"0", None}:
        return list(results)
    return [place for place, result in results.items() if result is None]


def _iter_formula_results(sheet: bytes) -> Iterator[tuple[Place, str | None]]:
    """Yield each formula's cell with its stored result, or None."""
    line = 0
    for _, row in iterparse(io.BytesIO(sheet)):
        namespace, _, tag = row.tag.rpartition("}")
        if tag != "row":
            continue
        line, column = int(float(row.get("r", line + 1))), 0
        for cell in row:
            column = coordinate_to_tuple(cell.get("r"))[1] if cell.get("r") else column + 1
            if cell.find(namespace + "}f") is None or cell.get("t") == "inlineStr":
                continue
            result = cell.findtext(namespace + "}v")
            is_text = cell.get("t") == "str"  # only a text can be empty
            yield Place(line, column), result if result or is_text else None
        row.clear()


def _read_sheet(archive: ZipFile, title: str) -> bytes:
    book = _find_book(archive)
    sheets = fromstring(archive.read(book)).iterfind("{*}sheets/{*}sheet")
    attributes = {sheet.get("name"): sheet.attrib for sheet in sheets}[title]
    ids = [value for key, value in attributes.items() if key.endswith("}id")]
    parts = {link.get("Id"): part for link, part in _read_links(archive, book)}
    return archive.read(parts[ids[0]])


def _find_book(archive: ZipFile) -> str:
    """The name of the part that lists the sheets."""
    links = _read_links(archive, "")
    parts = {posixpath.basename(link.attrib["Type"]): part for link, part in links}
    return parts["officeDocument"]


def _read_links(archive: ZipFile, part: str) -> list[tuple[Element, str]]:
    """The relationships of a part of the archive, each with the name of the part that it means."""
    folder, name = posixpath.split(part)
    links = fromstring(archive.read(posixpath.join(folder, "_rels", f"{name}.rels")))
    targets = ((link, posixpath.join("/", folder, link.attrib["Target"])) for link in links)
    return [(link, posixpath.normpath(target).lstrip("/")) for link, target in targets]
