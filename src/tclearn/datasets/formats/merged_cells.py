"""Copies the value of each merged range of a workbook into all the cells that it covers."""

from bisect import bisect_left, bisect_right
from collections.abc import Mapping, Sequence
from typing import Any

from openpyxl.worksheet.cell_range import CellRange


def fill_merged_cells(
    columns: Mapping[int, list[Any]], lines: Sequence[int], ranges: Sequence[CellRange]
) -> None:
    """Copy the value of each merged range into its other cells.

    Args:
        columns: The cells to fill, by the number of their column from 1.
        lines: The number of each of their rows in the sheet, in order.
        ranges: The merged ranges. One that begins outside these cells is left alone.
    """
    for merged in ranges:
        first, end = bisect_left(lines, merged.min_row), bisect_right(lines, merged.max_row)
        if merged.min_col not in columns or first == end or lines[first] != merged.min_row:
            continue
        # A note that is merged across the table must not become a row of data.
        others = (cells[first] for number, cells in columns.items() if number != merged.min_col)
        is_note = all(cell is None for cell in others)
        last_column = merged.min_col if is_note else merged.max_col
        value = columns[merged.min_col][first]
        for number in columns.keys() & range(merged.min_col, last_column + 1):
            columns[number][first:end] = [value] * (end - first)
