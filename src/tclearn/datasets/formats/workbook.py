"""Reading the one sheet of an Excel workbook that holds the table."""

import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import date, datetime, time, timedelta
from itertools import islice
from pathlib import Path
from typing import Any, Final, NamedTuple

import numpy as np
import pyarrow as arrow
from openpyxl.utils import get_column_letter
from openpyxl.worksheet.cell_range import CellRange

from tclearn.fl.columns.rules import DecimalSeparator
from tclearn.fl.errors import DataError, SheetError
from tclearn.text import fold_text, format_float, format_names, match_spelling, normalise_text

from ..cells.table import Column, Table, normalise_column
from ..semantics import CURRENT_SEMANTICS, Semantics
from .header import ROWS_ABOVE_MAX, clean_column_name, read_header
from .merged_cells import fill_merged_cells
from .non_data_rows import drop_non_data
from .sheets import Cell, Sheet, open_sheets
from .text_rows import Row
from .xlsx_package import Place

_ROWS_MIN: Final = 10
"""The fewest rows for a sheet to count as a table, if nothing else distinguishes it from notes."""

_BARE_DAYS_MAX: Final = 0.01
"""The longest duration, in days, that is recognised without a format of time: 14 minutes."""

_LITERAL: Final = re.compile(r'"[^"]*"|[\\_*].|\[[^]]*]')
"""The parts of a number format in which a percent sign does not multiply by 100."""

Cells = Sequence[Any]


class _Percentage(NamedTuple):
    """A number in a percent format: Excel stores a typed `40%` as 0.4."""

    stored: float


def read_workbook(
    path: Path,
    label: str,
    decimal: DecimalSeparator | None = None,
    sheet: str | None = None,
    *,
    unused: Collection[str] = (),
    semantics: Semantics = CURRENT_SEMANTICS,
    keeps_empty: bool = False,
) -> Table:
    """Read a workbook; numbers, booleans and dates keep their types.

    Unless a `sheet` is named, the `label` column identifies it. `decimal` is the declared separator
    for numbers saved as text. The formulas of `unused` columns need no results. `keeps_empty` is
    that of `drop_non_data`.

    Raises:
        DataError: The file is not a workbook, several of its sheets may be meant, or the table has
            a formula without a result.
    """
    with open_sheets(path, as_shown=semantics.reads_cells_as_shown) as book:
        sheets = {tab.title: tab for tab in _find_candidate_sheets(path, book, sheet)}
        rows = {title: list(_rows(tab, _read_with_percent)) for title, tab in sheets.items()}
        if not any(rows.values()):
            _check_calculated(path, sheets.values())
            if sheet is not None:
                raise SheetError(f"{path}: the sheet {sheet!r} is empty; correct data.sheet")
        title = _choose_sheet(path, rows, label)
        merged = sheets[title].list_merged() if semantics.fills_merged_cells else []
        uncalculated = sheets[title].list_uncalculated()
    try:
        table, numbers = _build_table(
            path, rows[title], label, decimal, merged, keeps_empty=keeps_empty
        )
    except DataError:
        _refuse_uncalculated(path, title, uncalculated)  # they may be what the header lacks
        raise

    if uncalculated:  # those of titles, totals and unused columns do no harm
        data_lines = set(map(table.line_of, table.rows.tolist()))
        skipped_lines = {line for line, _ in rows[title]} - data_lines - {table.header_line}
        skipped_lines.update(range(table.header_line))
        skipped_columns = {numbers.get(match_spelling(name, numbers)) for name in unused}
        needed = [
            place
            for place in uncalculated
            if place.line not in skipped_lines and place.column not in skipped_columns
        ]
        _refuse_uncalculated(path, title, needed)
    return table


def _check_calculated(path: Path, sheets: Iterable[Sheet]) -> None:
    for sheet in sheets:
        _refuse_uncalculated(path, sheet.title, sheet.list_uncalculated())


def _refuse_uncalculated(path: Path, title: str, places: Sequence[Place]) -> None:
    if places:
        first = f"{get_column_letter(places[0].column)}{places[0].line}"
        others = f", like {len(places) - 1} more" if len(places) > 1 else ""
        raise DataError(
            f"{path}, sheet {title!r}: the formula in cell {first} has no stored result{others}; "
            "open the workbook in Excel and save it"
        ) from None


def read_sheets_as_text(path: Path, row_count: int) -> dict[str, list[Row]]:
    """Return the first rows of each visible sheet from its first filled column on, by its title.

    A duration is written with its unit, and a merged cell holds for all that it covers.

    Raises:
        DataError: The file is not a workbook, or has a formula without a result.
    """
    with open_sheets(path) as book:
        visible = _find_candidate_sheets(path, book, None)
        _check_calculated(path, visible)
        contents = [
            (sheet.title, [*islice(_rows(sheet, _read_with_unit), row_count)], sheet.list_merged())
            for sheet in visible
        ]
    sheets = {}
    for title, rows, merged in contents:
        filled = _fill_rows(rows, merged) if merged else rows
        margin = min(_find_used_columns(rows), default=0)
        sheets[title] = [
            Row(line, 0, [*map(_format_cell, cells[margin:])]) for line, cells in filled
        ]
    return sheets


def _fill_rows(
    rows: Sequence[tuple[int, Cells]], merged: Sequence[CellRange]
) -> list[tuple[int, Cells]]:
    """Return the rows with their merged cells filled, in the columns that hold something."""
    columns = {at + 1: _take_column(rows, at) for at in sorted(_find_used_columns(rows))}
    lines = [line for line, _ in rows]
    fill_merged_cells(columns, lines, merged)
    filled: list[tuple[int, Cells]] = []
    for line, cells in zip(lines, zip(*columns.values(), strict=True), strict=True):
        held = {at: cell for at, cell in zip(columns, cells, strict=True) if cell is not None}
        filled.append((line, [*map(held.get, range(1, max(held, default=1) + 1))]))
    return filled


def _take_column(rows: Sequence[tuple[int, Cells]], at: int) -> list[Any]:
    return [cells[at] if at < len(cells) else None for _, cells in rows]


def _find_used_columns(rows: Sequence[tuple[int, Cells]]) -> set[int]:
    return {at for _, cells in rows for at, cell in enumerate(cells) if cell is not None}


def _find_candidate_sheets(path: Path, book: Sequence[Sheet], name: str | None) -> list[Sheet]:
    """Return the sheet of this name, in any case as in Excel; without a name, the visible ones."""
    if name is None:
        return [worksheet for worksheet in book if worksheet.is_visible]
    wanted = normalise_text(name).casefold()
    named = [
        worksheet for worksheet in book if normalise_text(worksheet.title).casefold() == wanted
    ]
    if not named:
        titles = format_names([worksheet.title for worksheet in book])
        raise SheetError(f"{path}: there is no sheet {name!r}; set data.sheet to one of {titles}")
    return named


def _rows(sheet: Sheet, read_cell: Callable[[Cell], Any]) -> Iterable[tuple[int, Cells]]:
    """Yield the non-empty rows of a sheet, each with its number."""
    for line, row in enumerate(sheet.iter_rows(), 1):
        cells = [*map(read_cell, row)]
        end = len(cells)
        while end and _is_blank(cells[end - 1]):
            end -= 1
        if end:
            yield line, cells[:end]


def _read_with_percent(cell: Cell) -> Any:
    """Return the value of a cell, marked if it is shown as a percentage."""
    try:
        number_format = cell.number_format if type(cell.value) in (int, float) else ""
    except IndexError:  # some programs refer to styles that they do not write
        return cell.value
    is_percent = "%" in number_format and "%" in _LITERAL.sub("", number_format)
    return _Percentage(cell.value) if is_percent else cell.value


def _read_with_unit(cell: Cell) -> Any:
    """Return the value of a cell; a duration becomes text such as `20000 us`.

    openpyxl reads Excel's formats of time only to the millisecond.
    """
    value = cell.value
    if isinstance(value, time):  # a format such as mm:ss.000
        value = datetime.combine(date.min, value) - datetime.combine(date.min, time.min)
    elif isinstance(value, float) and 0 < value < _BARE_DAYS_MAX and cell.number_format == "0":
        value = timedelta(days=value)  # pandas stores days, in a format that shows them as 0
    return f"{value // timedelta(microseconds=1)} us" if isinstance(value, timedelta) else value


def _is_blank(cell: Any) -> bool:
    return cell is None or (isinstance(cell, str) and not cell.strip())


def _choose_sheet(path: Path, sheets: Mapping[str, Sequence[tuple[int, Cells]]], label: str) -> str:
    """Return the sheet with the label, or else the only one that is long enough for a table."""
    filled = [title for title, rows in sheets.items() if rows]
    if not filled:
        raise DataError(f"{path}: every sheet is empty; give one a header row and data rows")
    cells = {title: _list_top_cells(sheets[title]) for title in filled if label}
    with_label = [title for title in cells if label in cells[title]]
    in_other_case = [title for title in cells if fold_text(label) in map(fold_text, cells[title])]
    long = [title for title in filled if len(sheets[title]) > _ROWS_MIN]
    for candidates in (with_label, in_other_case, long, filled):
        if len(candidates) == 1:
            return candidates[0]
        if candidates:
            raise SheetError(
                f"{path}: the sheets {format_names(candidates)} may contain the table; choose one "
                "with data.sheet"
            )
    raise AssertionError(path)


def _list_top_cells(rows: Sequence[tuple[int, Cells]]) -> set[str]:
    """Return the cells of the rows that may be the header."""
    top = (cell for _, cells in rows[:ROWS_ABOVE_MAX] for cell in cells if cell is not None)
    return {clean_column_name(str(cell)) for cell in top}


def _build_table(
    path: Path,
    rows: Sequence[tuple[int, Cells]],
    label: str,
    decimal: DecimalSeparator | None,
    merged: Sequence[CellRange],
    *,
    keeps_empty: bool,
) -> tuple[Table, dict[str, int]]:
    """Return the table in some rows, and the number of each named column in the sheet."""
    places = _column_places(rows)
    head = rows[:ROWS_ABOVE_MAX]
    columns = [_take_column(head, at) for at in places]
    beginning = [
        Row(line, 0, [_format_cell(_as_stored(column[index])) for column in columns])
        for index, (line, _) in enumerate(head)
    ]
    names, last, remarks = read_header(path, beginning, label)
    below = rows[last + 1 :]
    if keeps_empty:
        by_line = dict(below)
        below = [
            (line, by_line.get(line, ())) for line in range(rows[last][0] + 1, rows[-1][0] + 1)
        ]
    lines = [line for line, _ in below]
    body = [_take_column(below, at) for at in places]
    named = {at + 1: cells for at, name, cells in zip(places, names, body, strict=False) if name}
    fill_merged_cells(named, lines, merged)
    table = drop_non_data(
        Table(
            path=path,
            names=names,
            columns=tuple(_build_column([*map(_as_stored, cells)]) for cells in body),
            line_of=lines.__getitem__,
            rows=np.arange(len(lines)),
            header_line=beginning[last].line,
            decimal=decimal,
            remarks=remarks,
            percentages={
                name: _build_column(cells)
                for name, cells in zip(names, body, strict=False)
                if _Percentage in map(type, cells)
            },
        ),
        [at + 1 for at in places],
        keeps_empty=keeps_empty,
    )
    return table, {name: at + 1 for at, name in zip(places, names, strict=False) if name}


def _column_places(rows: Sequence[tuple[int, Cells]]) -> list[int]:
    """Return the indices of the used columns, and of one empty column before each run of them.

    Other empty columns are left out, because a stray cell may be 16,000 columns away.
    """
    used = _find_used_columns(rows)
    return sorted(used | {at - 1 for at in used if at})


def _as_stored(cell: Any) -> Any:
    return cell.stored if isinstance(cell, _Percentage) else cell


def _build_column(cells: Cells) -> Column:
    """Return cells by their type if they have one, else as text."""
    kinds = {type(cell) for cell in cells if cell is not None}
    if kinds in ({int}, {float}, {int, float}, {bool}, {datetime}):
        with suppress(arrow.ArrowInvalid, OverflowError):
            return arrow.array(cells)
    return normalise_column(arrow.array(map(_format_cell, cells), arrow.string()))


def _format_cell(cell: Any) -> str:
    """Return a cell as text in which a number is unambiguous."""
    if cell is None:
        return ""
    if isinstance(cell, _Percentage):
        return format_float(f"{100 * cell.stored:.15g}") + "%"  # Excel keeps 15 digits
    if isinstance(cell, bool):
        return str(int(cell))
    return format_float(cell) if isinstance(cell, float) else str(cell)
