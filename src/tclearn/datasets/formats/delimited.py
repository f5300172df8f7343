"""Reads text files delimited by commas, semicolons, tabs or bars.

Arrow reads regular files. The slower module `csv` reads the others, and finds the line numbers for
error messages.
"""

import re
from array import array
from collections.abc import Callable, Sequence
from functools import cache
from itertools import chain, islice
from pathlib import Path
from typing import Final

import numpy as np
import pyarrow as arrow
from pyarrow import csv as arrow_csv

from tclearn.fl.columns.rules import DecimalSeparator
from tclearn.fl.errors import DataError

from ..cells.buffers import text_array
from ..cells.table import ROW_COUNT_MAX, Column, Table, normalise_column
from ..files.contents import read_bytes
from ..files.encodings import as_utf8
from .header import ROWS_ABOVE_MAX, find_header_row, has_label, read_header
from .non_data_rows import drop_non_data
from .text_rows import Row, TextRows

_SEPARATORS: Final = ",;\t|"
_ROWS_AT_ONCE: Final = 20_000

LineOf = Callable[[int], int]


def read_delimited(
    path: Path,
    label: str,
    names: Sequence[str] = (),
    *,
    encoding: str | None = None,
    decimal: DecimalSeparator | None = None,
    keeps_empty: bool = False,
) -> Table:
    """Read a text file.

    The `label` column, if given, identifies header and separator. `names` are the columns of a file
    without a header. `encoding` and `decimal` are those that the scenario declares. `keeps_empty`
    is that of `drop_non_data`.

    Raises:
        DataError: Names the file and the line of the first problem.
    """
    data = as_utf8(path, read_bytes(path), encoding)
    body = _best_split(_Body.candidates(path, data, _SEPARATORS), label)
    remarks: tuple[str, ...] = ()
    header_line = 0
    if not names:
        head = body.head()
        names, last, remarks = read_header(path, head, label)
        header_line = head[last].line
        if len(names) == 1 and len(names[0].split()) > 2:
            raise DataError(
                f"{path}, line {header_line}: found one column; separate the cells by commas, "
                f"semicolons or tabs"
            )
        body = _Body(path, data, head[last].end, header_line, body.separator)
    column_names, columns, line_of = body.read(tuple(names))
    table = Table(
        path=path,
        names=column_names,
        columns=tuple(map(normalise_column, columns)),
        line_of=line_of,
        rows=np.arange(len(columns[0])),
        header_line=header_line,
        decimal=decimal,
        separator=body.separator,
        remarks=remarks,
    )
    return drop_non_data(table, keeps_empty=keeps_empty)


class _Body(TextRows):
    """The rows of a file from a given offset, to be read as columns."""

    def head(self) -> list[Row]:
        """Return the first rows, as far as they can be read."""
        return list(islice(self.readable_rows(), ROWS_ABOVE_MAX))

    def read(self, names: tuple[str, ...]) -> tuple[tuple[str, ...], Sequence[Column], LineOf]:
        """Return the columns as text, their names, and how the line of a row is found."""
        columns = self._read_with_arrow(len(names))
        if columns is None:
            return self._read_row_by_row(names)
        self._check_length(len(columns[0]))
        unfinished = not self.data.endswith(b"\n")
        if self.data.count(b"\n", self.start) + unfinished == len(columns[0]):
            return names, columns, lambda row: self.line + row + 1

        @cache
        def lines() -> list[int]:
            return [row.line for row in self.rows()]

        return names, columns, lambda row: lines()[row]

    def _check_length(self, row_count: int) -> None:
        if row_count > ROW_COUNT_MAX:
            raise DataError(f"{self.path}: more than {ROW_COUNT_MAX} rows; use fewer")

    def _read_with_arrow(self, width: int) -> Sequence[Column] | None:
        """Return the columns as Arrow reads them; None if a row is irregular."""
        quotes = self.data.find(b'"', self.start) >= 0
        if quotes and self.data.count(b'"', self.start) % 2:
            return None  # Arrow would read the rest of the file as one cell
        between = re.escape(self.separator.encode()) + rb'\r\n"'
        if quotes and re.compile(rb'[^%b]"[^%b]' % (between, between)).search(
            self.data, self.start
        ):
            return None  # a quote inside a cell, which Arrow would pass over
        names = [str(column) for column in range(width)]
        types = dict.fromkeys(names, arrow.string())  # `as_utf8` has checked the bytes
        body = arrow.BufferReader(arrow.py_buffer(self.data).slice(self.start))
        try:
            chunked = arrow_csv.read_csv(
                body,
                arrow_csv.ReadOptions(use_threads=False, column_names=names),
                arrow_csv.ParseOptions(delimiter=self.separator, newlines_in_values=quotes),
                arrow_csv.ConvertOptions(check_utf8=False, column_types=types),
            ).columns
        except arrow.ArrowInvalid:
            return None
        # Each column is released once it is copied, so that the next copy can use its memory.
        return [chunked.pop(0).combine_chunks() for _ in names]

    def _read_row_by_row(
        self, names: tuple[str, ...]
    ) -> tuple[tuple[str, ...], Sequence[Column], LineOf]:
        """Parse row by row, allowing missing cells at the end of rows that hold no data."""
        rows, lines, blocks = self.rows(), array("q"), []
        width = len(names)
        if self.data.startswith(b'"1"' + self.separator.encode(), self.start):
            first = next(rows)
            if len(first.cells) == width + 1:
                names, width = ("", *names), width + 1  # R leaves out the name of its row numbers
            rows = chain((first,), rows)
        while block := list(islice(rows, _ROWS_AT_ONCE)):
            lines.extend(row.line for row in block)
            self._check_length(len(lines))
            cells = [self._fit_row(row, width) for row in block]
            blocks.append([text_array(column) for column in zip(*cells, strict=True)])
        if not blocks:
            return names, [text_array([])] * width, lines.__getitem__
        columns = [arrow.concat_arrays(parts) for parts in zip(*blocks, strict=True)]
        return names, columns, lines.__getitem__

    def _fit_row(self, row: Row, width: int) -> Sequence[str]:
        """Pad or trim a row to the number of columns, if that affects only empty cells."""
        cells = row.cells
        filled = sum(map(bool, map(str.strip, cells)))
        if len(cells) < width and filled <= 1 < width - 1:
            return [*cells, *[""] * (width - len(cells))]  # a note, or a line of separators
        if len(cells) < width or any(map(str.strip, cells[width:])):
            where = f"{self.path}, line {row.line}"
            problem = f"{len(cells)} cells where the header has {width} columns"
            raise DataError(f"{where}: {problem}; add or remove cells")
        return cells[:width]


def _best_split(bodies: Sequence[_Body], label: str) -> _Body:
    """Choose the separator that yields the label column, or else splits the most rows."""

    def fit(body: _Body) -> tuple[bool, int, int]:
        head = body.head()
        cells = head[find_header_row(head, label)].cells
        is_header = has_label(cells, label)
        # The commas of a list in one cell may give a row more cells, but do not split the header.
        split_count = 0 if is_header else sum(len(row.cells) > 1 for row in head)
        return is_header, split_count, len(cells)

    readable = [body for body in bodies if body.head()]
    if not readable:
        next(bodies[0].rows(), None)  # raises if the quotes are at fault
        raise DataError(f"{bodies[0].path}: the file is empty; give it a header row and data rows")
    return max(readable, key=fit)
