"""Splits delimited text into rows of cells, for tables of every kind. It does not load Arrow."""

import csv
import io
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final, NamedTuple, Self

from tclearn.fl.errors import DataError

_SEPARATOR_LINE: Final = re.compile(rb'"?sep=([^"\r\n])"?[;,\t|]*\r?\n')
"""The line by which Excel knows the separator."""


class Row(NamedTuple):
    """A non-blank row of a file."""

    line: int
    """The number of the row's last line."""
    end: int
    """The byte offset of the next row; 0 if the file is not text."""
    cells: Sequence[str]


@dataclass(frozen=True, slots=True)
class TextRows:
    """The rows of a text file from a given offset."""

    path: Path
    data: bytes
    """The whole file, in UTF-8."""
    start: int
    """Where the first of these rows begins, in bytes."""
    line: int
    """The number of lines above."""
    separator: str
    is_lenient: bool = False
    """Whether spaces and text may surround a quoted cell, as in hand-typed files."""

    @classmethod
    def candidates(
        cls, path: Path, data: bytes, separators: str, *, is_lenient: bool = False
    ) -> list[Self]:
        """Return a reader for each possible separator, or for the one that a `sep=` line states."""
        if declaration := _SEPARATOR_LINE.match(data):
            return [cls(path, data, declaration.end(), 1, declaration[1].decode(), is_lenient)]
        return [cls(path, data, 0, 0, separator, is_lenient) for separator in separators]

    def rows(self) -> Iterator[Row]:
        """Yield the rows that are not blank.

        Raises:
            DataError: A row is not valid CSV, for example because a quote is not closed.
        """
        end = self.start
        text = io.BytesIO(self.data)
        text.seek(self.start)
        row_lines: list[str] = []

        def lines() -> Iterator[str]:
            nonlocal end
            for line in io.TextIOWrapper(text, "utf-8", newline=""):
                end += len(line.encode())
                row_lines.append(line)
                yield line

        reader = csv.reader(
            lines(),
            strict=not self.is_lenient,
            skipinitialspace=self.is_lenient,
            delimiter=self.separator,
        )
        try:
            for cells in reader:
                if self.is_lenient and len(row_lines) > 1:
                    # A stray quotation mark would swallow the rows below it.
                    next(csv.reader(row_lines, reader.dialect, strict=True))
                row_lines.clear()
                if any(map(str.strip, cells)) or len(cells) > 1:
                    yield Row(self.line + reader.line_num, end, cells)
        except csv.Error as error:
            raise DataError(
                f"{self.path}, line {self.line + reader.line_num}: not CSV ({error}); correct the "
                "quotes or line ends"
            ) from error

    def readable_rows(self) -> Iterator[Row]:
        """Yield the rows above the first one that cannot be read."""
        with suppress(DataError):
            yield from self.rows()
