"""Finds the values in which a stored summary or table differs from a recomputed one."""

import csv
import json
import math
from collections.abc import Iterator
from dataclasses import dataclass
from io import StringIO
from itertools import zip_longest
from typing import Final, TypeAlias

from .divergence import SHOWN_MAX

_RELATIVE_ROUNDING: Final = 1e-6
"""The relative error allowed in any float: some measurements always depend on the processor."""

ValuePath: TypeAlias = tuple[str | int, ...]
"""The keys and indices that lead to a value of JSON; in a table, a row's number and a column."""


@dataclass(frozen=True, slots=True)
class Mismatch:
    """A value that differs between the recomputation (`ours`) and the stored file (`theirs`)."""

    path: ValuePath
    ours: object
    theirs: object

    @property
    def column(self) -> str | None:
        """The column, if the value is a cell of a table."""
        match self.path:
            case int(), str(column):
                return column
            case _:
                return None

    @property
    def place(self) -> str:
        """The path in words, for messages only."""
        if self.path and isinstance(self.path[0], int):
            return f"row {', '.join(map(str, self.path))}"
        return ".".join(map(str, self.path))

    @property
    def is_rounding(self) -> bool:
        """Whether both are floats that differ only in their last digits."""
        if not isinstance(self.ours, float) or not isinstance(self.theirs, float):
            return False
        return math.isclose(self.ours, self.theirs, rel_tol=_RELATIVE_ROUNDING)

    def is_within(self, error: float) -> bool:
        """Whether both are floats that differ by at most an absolute or a relative error."""
        if not isinstance(self.ours, float) or not isinstance(self.theirs, float):
            return False
        return math.isclose(self.ours, self.theirs, rel_tol=error, abs_tol=error)


def format_value(value: object) -> str:
    """A value for a finding: short, and without the control characters of an edited file."""
    if isinstance(value, dict | list):
        return f"with {len(value)} entries"
    return "nothing" if value is None else json.dumps(value)[:SHOWN_MAX]


def compare_json(path: ValuePath, ours: object, theirs: object) -> Iterator[Mismatch]:
    """Yield the differences of two JSON values; the recomputed one's depth limits the recursion."""
    if isinstance(ours, list | tuple) and isinstance(theirs, list) and len(ours) == len(theirs):
        for number, pair in enumerate(zip(ours, theirs, strict=True)):
            yield from compare_json((*path, number), *pair)
    elif isinstance(ours, dict) and isinstance(theirs, dict):
        for key in ours | theirs:
            name = key if key in ours else format_value(key)
            yield from compare_json((*path, name), ours.get(key), theirs.get(key))
    elif ours != theirs and not (_is_nan(ours) and _is_nan(theirs)):
        yield Mismatch(path, ours, theirs)


def _is_nan(value: object) -> bool:
    return isinstance(value, float) and math.isnan(value)


def compare_csv(ours: bytes, theirs: bytes) -> Iterator[Mismatch]:
    """Yield the cells in which two tables differ; line ends and quotes do not count."""
    if ours == theirs:
        return
    header = next(_read_rows(ours))
    try:
        pairs = zip_longest(_read_rows(ours), _read_rows(theirs))
        for number, (our_row, their_row) in enumerate(pairs, 1):
            if our_row is None or their_row is None or len(our_row) != len(their_row):
                yield Mismatch((number,), our_row, their_row)
                continue
            for column, our_cell, their_cell in zip(header, our_row, their_row, strict=True):
                path = (number, column)
                yield from compare_json(path, _parse_cell(our_cell), _parse_cell(their_cell))
    except csv.Error as error:
        yield Mismatch(("the format",), "CSV", str(error))


def _read_rows(content: bytes) -> Iterator[list[str]]:
    text = content.decode("utf-8-sig", errors="replace")
    return filter(None, csv.reader(StringIO(text, newline="")))


def _parse_cell(cell: str) -> int | float | str:
    try:
        return int(cell) if cell.lstrip("-").isdigit() else float(cell)
    except ValueError:
        return cell
