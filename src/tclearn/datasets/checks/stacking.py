"""Stacks the tables of several sites, so that one check of their columns sees all rows."""

import difflib
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import accumulate
from pathlib import Path
from typing import Final

import numpy as np
import pyarrow as arrow

from tclearn.fl.errors import DataError
from tclearn.text import fold_text, format_names, split_words

from ..cells.conversions import as_text
from ..cells.table import Column, Table, fill_nulls
from ..tables.spec import TableSpec

_BEGINNING_ROWS: Final = 20


def stack_tables(tables: Mapping[str, Table]) -> Table:
    """Return one table of the columns that all have.

    Raises:
        DataError: The tables have too few columns in common.
    """
    first, *others = files = list(tables.values())
    if not others:
        return first
    names = first.names
    for table in others:
        names = tuple(name for name in names if name in table.names)
        if len(names) < 2:
            raise DataError(
                f"{table.path} has the columns {format_names(table.names)}, and {first.path} has "
                f"{format_names(first.names)}; name one table of each site, with the same columns"
            )
    return Table(
        path=Path(f"{first.path.name} and {len(others)} more"),
        names=names,
        columns=tuple(_stack_columns([table.cells(name) for table in files]) for name in names),
        line_of=lambda row: row + 1,
        rows=np.arange(sum(map(len, files))),
        header_line=0,
        index=first.index,
        categories=frozenset(name for table in files for name in table.categories),
        parts=tables,
    )


def _stack_columns(columns: Sequence[Column]) -> Column:
    if len({column.type for column in columns}) > 1:
        columns = [fill_nulls(as_text(column)) for column in columns]
    return arrow.concat_arrays(columns)


def find_unshared_columns(stacked: Table, declared: TableSpec) -> dict[str, str]:
    """Map each column that only some sites' files have to a text that says which files lack it.

    The text also suggests what those files may call the column.
    """
    files = stacked.parts.values()
    reasons: dict[str, str] = {}
    for owner in files:
        for name in owner.names:
            if name not in (*stacked.names, *owner.index, *declared.drop, *reasons):
                lacking = [table for table in files if name not in table.names]
                reasons[name] = "; ".join(_describe_lack(table, name, owner) for table in lacking)
    return reasons


def warn_of_files(stacked: Table) -> Iterator[str]:
    """Warn about files that are probably not sites: copies, and sets for training and testing."""
    for original, copy in _find_copies(stacked):
        yield f"{original.path.name} and {copy.path.name} have the same rows: leave one out"
    if {"train", "test"} <= {word for site in stacked.parts for word in split_words(site)}:
        yield (
            "each file is a site that trains, also the one named 'test': to hold it out, join "
            "the files, and add a column 'split' with the values train and test"
        )


def _find_copies(stacked: Table) -> Iterator[tuple[Table, Table]]:
    """Yield (original, copy) for each file that has the same rows as an earlier one."""
    originals = defaultdict[tuple[int, str], list[tuple[Table, list[Column]]]](list)
    ends = accumulate(map(len, stacked.files))
    for file, end in zip(stacked.files, ends, strict=True):
        columns = [cells[end - len(file) : end] for cells in stacked.columns]
        # Only files that begin alike are compared, since all pairs of a thousand are too many.
        beginning = repr([as_text(cells[:_BEGINNING_ROWS]).to_pylist() for cells in columns])
        alike = originals[len(file), beginning]
        original = next((other for other, its_columns in alike if its_columns == columns), None)
        if original is None:
            alike.append((file, columns))
        else:
            yield original, file


def _describe_lack(table: Table, name: str, owner: Table) -> str:
    extra = {fold_text(other): other for other in table.names if other not in owner.names}
    similar = difflib.get_close_matches(fold_text(name), extra, n=1, cutoff=0.5)
    hint = f", and may call it {extra[similar[0]]!r}" if similar else ""
    file = table.path if table.path.name == owner.path.name else table.path.name
    return f"{file} lacks it{hint}"
