"""Skips rows and columns that are not data: row labels, units, totals and footnotes.

Empty rows and empty unnamed columns are dropped silently. Everything else that is skipped is listed
in the remarks of the table.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from tclearn.fl.errors import DataError
from tclearn.text import fold_text, quote_cell

from ..cells.conversions import as_text, text_at, whole_numbers
from ..cells.redcap import remark_on_repeats
from ..cells.table import BoolArray, Column, Rows, Table, equals, is_text, to_mask
from ..cells.usual_markers import is_missing_marker
from .header import looks_like_number

_TOTALS: Final = re.compile(
    r"(grand |sub|column )?(totals?|sums?|means?|average|avg|median|std|sd|count|min|max|all"
    r"|overall|summe|gesamt\w*|insgesamt|mittelwert|somme|moyenne|médiane|suma|media|totale|totaal"
    r"|gemiddelde|итого|всего|σύνολο|合計|合计|总计)"
    r"( général| patients| sites| rows)?\s*(:.*|\(.*)?"
)
"""The first cell of a summary row, as `tclearn.text.fold_text` gives it."""
_FOOTER_ROWS_MAX: Final = 10
_PLACES_MAX: Final = 5
"""The most rows that a message lists."""
_SAMPLE: Final = 100
"""Rows that decide whether a column is numeric."""

_GENERATED_NAME: Final = re.compile(r"Unnamed: \d+(\.\d+)?|\.\.\.\d+|__index_level_\d+__")
"""The names that pandas, readr and Arrow give to a column without one."""
_RESET_INDEX: Final = ("index", "level_0")
"""The names that `DataFrame.reset_index` gives to the old index."""
_VALUE: Final = re.compile(r"[<>≤≥]=?\s*\d|\d[\d.,]*\s*[^\W\d]")
"""The start of a measurement such as `<0.1` or `73 kg`; the unit `10^9/l` does not match."""


def drop_non_data(table: Table, numbers: Sequence[int] = (), *, keeps_empty: bool = False) -> Table:
    """Return a table without the rows and columns that are not data.

    `numbers` are those of its columns in the file, if some are left out already. With
    `keeps_empty`, an empty row above the last one stays, so that the others keep their places.

    Raises:
        DataError: A column with data has no name.
    """
    whole = table
    table = _drop_empty_rows(whole)
    is_data, remarks = np.ones(len(table), dtype=np.bool_), list(table.remarks)
    skipped: dict[str, list[int]] = {}
    for row, what in _rows_without_data(table):
        skipped.setdefault(what, []).append(row)
    for what, rows in skipped.items():
        is_data[rows] = False
        predicate = f"contains {what} and is" if len(rows) == 1 else f"contain {what} and are"
        remarks.append(f"{_list_places(table, np.sort(rows))} {predicate} skipped")
    if keeps_empty and len(table) < len(whole):
        data_rows = table.rows[is_data]
        is_empty = ~np.isin(whole.rows, table.rows)
        stays = is_empty & (whole.rows < data_rows.max(initial=-1))
        for empty_rows, predicate in (
            (stays, "count as patients"),
            (is_empty & ~stays, "are skipped"),
        ):
            if empty_rows.any():
                remarks.append(
                    f"empty rows {predicate}: {_list_places(whole, np.flatnonzero(empty_rows))}"
                )
        table = whole.keep(stays | np.isin(whole.rows, data_rows))
    else:
        table = table.keep(is_data)
    table = replace(table, remarks=(*remarks, *remark_on_repeats(table)))
    return mark_index_columns(_drop_unnamed(table, numbers or range(1, len(table.names) + 1)))


def mark_index_columns(table: Table) -> Table:
    """Mark as an index the leading columns that hold the row labels of an exported data frame."""
    index = list(table.index)
    for name, column in zip(table.names, table.columns, strict=True):
        generated = _GENERATED_NAME.fullmatch(name) and _labels_rows(column)
        if not (generated or (name in _RESET_INDEX and _counts_rows(column))):
            break
        index.append(name)
    return replace(table, index=tuple(dict.fromkeys(index)))


def _drop_empty_rows(table: Table) -> Table:
    empty: BoolArray = np.ones(len(table), dtype=np.bool_)
    for column in table.columns:
        empty &= _is_empty(column)
        if not empty.any():
            return table
    return table.keep(~empty)


def _drop_unnamed(table: Table, numbers: Sequence[int]) -> Table:
    """Drop unnamed columns that are empty, and leading ones that label the rows."""
    remaining: dict[str, Column] = {}
    remarks = list(table.remarks)
    for number, name, column in zip(numbers, table.names, table.columns, strict=True):
        if (not name or _GENERATED_NAME.fullmatch(name)) and _is_empty(column).all():
            continue
        if name:
            remaining[name] = column
            continue
        filled = np.flatnonzero(~_is_empty(column))
        are_strays = len(filled) == 1 or 2 * len(filled) < len(table)
        cells = f"{'cell' if len(filled) == 1 else 'cells'} in {_list_places(table, filled)}"
        if not remaining and _labels_rows(column):
            content = f"has only the {cells}," if are_strays else "labels the rows"
            remarks.append(f"column {number} has no name, {content} and is skipped")
        else:
            where = f"{table.path}, line {table.header_line}"
            stray = f", or clear its {cells}" if are_strays else ""
            raise DataError(f"{where}: column {number} has no name; name it in the header{stray}")
    return replace(
        table, names=tuple(remaining), columns=tuple(remaining.values()), remarks=tuple(remarks)
    )


def _list_places(table: Table, rows: Rows) -> str:
    more = f" and {len(rows) - _PLACES_MAX} more" if len(rows) > _PLACES_MAX else ""
    return ", ".join(map(table.place, rows[:_PLACES_MAX])) + more


def _labels_rows(column: Column) -> bool:
    """Whether a column may be an index: whole numbers or text, but no decimals."""
    return whole_numbers(column) is not None or not _is_numeric(as_text(column))


def _counts_rows(column: Column) -> bool:
    """Whether a column holds row numbers: all different, or rising as in concatenated frames."""
    numbers = whole_numbers(column)
    if numbers is None or numbers.min() < 0:
        return False
    return len(np.unique(numbers)) == len(numbers) or bool((np.diff(numbers) > 0).mean() > 0.9)


def _rows_without_data(table: Table) -> Iterator[tuple[int, str]]:
    """Yield the rows that hold no data, and what they hold."""
    if len(table) < 3 or not table.header_line:
        return
    named = next(filter(None, table.names), "")
    if is_text(first := table.cells(named)):
        for again in np.flatnonzero(equals(first, named)).tolist():
            if _cells(table, again) == list(table.names):
                yield again, "the header again"
    if _begins_with_units(table):
        yield 0, "no numbers (units?)"
    for row in range(len(table) - 1, max(2, len(table) - _FOOTER_ROWS_MAX), -1):
        filled = [(index, cell) for index, cell in enumerate(_cells(table, row)) if cell]
        words = [(index, cell) for index, cell in filled if not looks_like_number(cell)]
        if not words or _repeats(table.columns[words[0][0]], word := words[0][1]):
            return  # "Average" is a category where other rows have it too
        others = (
            _repeats(table.columns[at], cell) for at, cell in words[1:] if not _is_blank(cell)
        )
        if words[0] == filled[0] and _TOTALS.fullmatch(fold_text(word)) and not any(others):
            yield row, f"totals ({quote_cell(word)})"
        elif len(filled) == 1 and len(table.columns) > 2:
            yield row, f"a note ({quote_cell(word)})"
        else:
            return


def _begins_with_units(table: Table) -> bool:
    """Whether the first row holds units: words above numeric columns, and no value that recurs."""
    cells = zip(table.columns, _cells(table, 0), strict=True)
    filled = [(column, cell) for column, cell in cells if not _is_blank(cell)]
    if any(looks_like_number(cell) or _VALUE.match(cell) for _, cell in filled):
        return False
    if any(_repeats(column, cell) for column, cell in filled):
        return False
    return not filled or any(_is_numeric(column) for column, _ in filled)


def _is_numeric(column: Column) -> bool:
    """Whether a column of text holds mostly numbers below its first row."""
    if not is_text(column):
        return False
    sample = [cell for cell in column[1:_SAMPLE].to_pylist() if cell and not _is_blank(cell)]
    return bool(sample) and sum(map(looks_like_number, sample)) > 0.8 * len(sample)


def _repeats(column: Column, cell: str) -> bool:
    return bool(equals(as_text(column), cell).sum() > 1)


def _cells(table: Table, row: int) -> list[str]:
    return [text_at(column, row) for column in table.columns]


def _is_empty(column: Column) -> BoolArray:
    missing = to_mask(column.is_null())
    return missing | equals(column, "") if is_text(column) else missing


def _is_blank(cell: str) -> bool:
    """Whether a cell is blank. Missing codes of Stata and SAS, such as `.a`, count as data."""
    return is_missing_marker(cell, lettered=False)
