"""An uninterpreted table: column names, and cells as Arrow arrays.

Cells of text files and workbooks are normalised text (`tclearn.text`). Cells of a Parquet file
keep their types.
"""

import difflib
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final

import numpy as np
import numpy.typing as npt
import pyarrow as arrow
import pyarrow.compute as compute

from tclearn.fl.columns.codebook import Codebook
from tclearn.fl.columns.missing_ranges import MissingRange
from tclearn.fl.columns.rules import DecimalSeparator
from tclearn.fl.errors import DataError
from tclearn.formatting.spreadsheet import unescape_cell
from tclearn.text import fold_text, format_names, normalise_text

from .buffers import mask_array, scalar_for, text_array, text_bytes, to_numpy
from .missing_labels import ValueLabels

COLUMN_COUNT_MAX: Final = 10_000
ROW_COUNT_MAX: Final = 10_000_000
SAMPLE_SIZE: Final = 1000
"""The number of leading cells that are tested first, since they usually decide for a column."""

Column = Any
"""An Arrow array; pyarrow ships no type hints."""
BoolArray = npt.NDArray[np.bool_]
Rows = npt.NDArray[np.int64]


@dataclass(frozen=True, slots=True, eq=False)
class Table:
    """The cells of a file, column by column."""

    path: Path
    names: tuple[str, ...]
    """The column names, all distinct."""
    columns: tuple[Column, ...]
    """The columns, in the order of `names`, each with one cell per row."""
    line_of: Callable[[int], int]
    """Maps a row's index in the file to its line number; for Parquet, to its row number from 1."""
    rows: Rows
    """The index of each row in the file, from 0."""
    header_line: int = 1
    """The line number of the header; 0 if the file has none."""
    decimal: DecimalSeparator | None = None
    """The scenario's decimal separator, if declared; else each column shows it."""
    separator: str = ""
    """The separator of cells; empty if cells have types."""
    index: tuple[str, ...] = ()
    """Columns that only number the rows: no feature unless a scenario names them."""
    categories: frozenset[str] = frozenset()
    """Columns that hold categories, as the file itself says."""
    half_floats: frozenset[str] = frozenset()
    """Columns that the file stores in 16 bits; their cells are float64."""
    remarks: tuple[str, ...] = ()
    """Warnings about skipped content."""
    skipped: Mapping[str, str] = field(default_factory=dict)
    """The columns of the file that cannot be read, such as lists, each with the reason."""
    labels: Mapping[str, ValueLabels] = field(default_factory=dict)
    """The value labels that the file states, by column."""
    codebooks: Mapping[str, Codebook] = field(default_factory=dict)
    """The merged codebooks of all sites' files, by column, once they have been applied to the
    cells."""
    emptied: Mapping[str, ValueLabels] = field(default_factory=dict)
    """By column, the codes whose cells were emptied because their labels mark missing values."""
    missing_ranges: Mapping[str, tuple[MissingRange, ...]] = field(default_factory=dict)
    """The numbers that the file declares as missing, by column; their cells are empty."""
    percentages: Mapping[str, Column] = field(default_factory=dict)
    """For each column with Excel's percent format, its cells as they are shown: `40%` for 0.4."""
    parts: Mapping[str, "Table"] = field(default_factory=dict)
    """The per-site tables that were stacked into this one; empty for a single file."""

    @property
    def by_site(self) -> Mapping[str, "Table"]:
        """The table of each site's file; the key is meaningless if there is only one."""
        return self.parts or {"": self}

    @property
    def files(self) -> list["Table"]:
        """The table of each file, in the order of the rows."""
        return list(self.by_site.values())

    def __len__(self) -> int:
        return len(self.rows)

    def place(self, row: int) -> str:
        """Describe a row's location: its line in a text file, otherwise its number."""
        return f"{'line' if self.separator else 'row'} {self.line_of(int(self.rows[row]))}"

    def at(self, row: int, name: str) -> str:
        """Describe a cell's location, for a message."""
        for part in self.parts.values():
            if row < len(part):
                return part.at(row, name)
            row -= len(part)
        codes = " or ".join(sorted(self.emptied.get(name, ())))
        note = f" (in which {codes} counts as empty, because of its label)" if codes else ""
        return f"{self.path}, {self.place(row)}, column {name!r}{note}"

    def cells(self, name: str) -> Column:
        """Return the cells of a column."""
        return self.columns[self.names.index(name)]

    def with_cells(self, name: str, cells: Column) -> "Table":
        """Return the table with other cells in a column."""
        at = self.names.index(name)
        return replace(self, columns=(*self.columns[:at], cells, *self.columns[at + 1 :]))

    def with_remark(self, remark: str) -> "Table":
        """Return the table with one more warning."""
        return replace(self, remarks=(*self.remarks, remark))

    def check(self, name: str, what: str) -> None:
        """Check that a column exists.

        Args:
            name: Its name.
            what: What it is to be, for the message.

        Raises:
            DataError: No column has this name.
        """
        if name in self.names:
            return
        if name in self.skipped:
            raise DataError(f"{self.path}: {self.skipped[name]}; save it as numbers or UTF-8 text")
        for part in self.parts.values():
            part.check(name, what)
        by_folded = {fold_text(name): name for name in self.names}
        near = [
            by_folded[match] for match in difflib.get_close_matches(fold_text(name), by_folded, n=1)
        ]
        hint = (
            f"did you mean {near[0]!r}?" if near else f"the columns are {format_names(self.names)}"
        )
        parts = [part.strip() for part in re.split("[,;]", name)]
        if len(parts) > 1 and not set(parts).isdisjoint(self.names):
            hint = f"for several columns, write [{', '.join(parts)}]"
        where = f"{self.path}, line {self.header_line}" if self.header_line else str(self.path)
        raise DataError(f"{where}: there is no {what} {name!r}; {hint}")

    def keep(self, rows: BoolArray, remark: str = "") -> "Table":
        """Return the table with some of its rows only."""
        if rows.all():
            return self
        mask = mask_array(rows)
        of_parts = np.split(rows, np.cumsum([len(part) for part in self.files]))
        parts = zip(self.parts.items(), of_parts, strict=False)
        return replace(
            self.with_remark(remark) if remark else self,
            columns=tuple(cells.filter(mask) for cells in self.columns),
            rows=self.rows[rows],
            percentages={name: cells.filter(mask) for name, cells in self.percentages.items()},
            parts={site: part.keep(kept) for (site, part), kept in parts},
        )


def is_text(column: Column) -> bool:
    """Whether the cells of a column are text."""
    kind = column.type
    return bool(arrow.types.is_string(kind) or arrow.types.is_large_string(kind))


def normalise_column(column: Column) -> Column:
    """Return a column of text normalised by `tclearn.text`; a null becomes an empty cell."""
    column = fill_nulls(column)
    characters = text_bytes(column)
    is_ascii = characters.max(initial=0) < 128
    if is_ascii and characters.min(initial=127) > ord("'"):  # so there is no white space either
        return column
    if is_ascii and not to_mask(compute.starts_with(column, "'")).any():
        return compute.ascii_trim_whitespace(column)
    return map_texts(column, lambda text: normalise_text(unescape_cell(text)))


def try_cast(column: Column, kind: Any) -> Column | None:
    """Convert a column to another type; None unless every cell has an exact value in it."""
    try:
        column[:SAMPLE_SIZE].cast(kind)  # Arrow goes on after an error, and is slow with each
        return column.cast(kind)
    except arrow.ArrowInvalid, arrow.ArrowNotImplementedError:
        return None


def contains(column: Column, characters: str) -> bool:
    """Whether any cell of a text column contains one of the UTF-8 bytes of `characters`."""
    data = text_bytes(column.drop_null() if column.null_count else column)
    return any((data == code).any() for code in characters.encode())


def is_among(column: Column, texts: Iterable[str]) -> BoolArray:
    """Return which cells of a column of text are one of some texts."""
    has_empty = compute.min(compute.binary_length(column)).as_py() == 0
    possible = [text for text in texts if (contains(column, text[0]) if text else has_empty)]
    if not possible:  # as in most columns of numbers
        return np.zeros(len(column), np.bool_)
    return to_mask(compute.is_in(column, text_array(possible)))


def map_texts(column: Column, change: Callable[[str], str]) -> Column:
    """Apply a function to a column of text, once for each distinct value."""
    coded = column.dictionary_encode()
    words = text_array(map(change, coded.dictionary.to_pylist()))
    return words.take(coded.indices)


def to_mask(column: Column) -> BoolArray:
    """Return a boolean column as an array; a null is false."""
    return to_numpy(column, np.bool_)


def fill_nulls(column: Column) -> Column:
    """Return a column of text with an empty cell for each null."""
    return column.fill_null(scalar_for(column, "")) if column.null_count else column


def equals(column: Column, text: str) -> BoolArray:
    """Return which cells of a column of text are this text."""
    return to_mask(compute.equal(column, scalar_for(column, text)))
