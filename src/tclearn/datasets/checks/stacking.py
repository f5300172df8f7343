"""Stacks the tables of several sites, so that one check of their columns sees all rows."""

import difflib
from collections.abc import Iterator, Mapping, Sequence
from itertools import combinations
from pathlib import Path

import numpy as np
import pyarrow as arrow

from tclearn.fl.errors import DataError
from tclearn.text import fold_text, format_names, split_words

from ..cells.conversions import as_text
from ..cells.table import Column, Table, fill_nulls
from ..tables.spec import TableSpec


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
    """Return the columns that only some files have, each with what the others have instead."""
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
    for one, other in combinations(stacked.files, 2):
        pairs = ([one.cells(name), other.cells(name)] for name in stacked.names)
        joined = map(_stack_columns, pairs)
        if len(one) == len(other) and all(
            cells[: len(one)] == cells[len(one) :] for cells in joined
        ):
            yield f"{one.path.name} and {other.path.name} have the same rows: leave one out"
    if {"train", "test"} <= {word for site in stacked.parts for word in split_words(site)}:
        yield (
            "each file is a site that trains, also the one named 'test': to hold it out, join "
            "the files, and add a column 'split' with the values train and test"
        )


def _describe_lack(table: Table, name: str, owner: Table) -> str:
    extra = {fold_text(other): other for other in table.names if other not in owner.names}
    similar = difflib.get_close_matches(fold_text(name), extra, n=1, cutoff=0.5)
    hint = f", and may call it {extra[similar[0]]!r}" if similar else ""
    file = table.path if table.path.name == owner.path.name else table.path.name
    return f"{file} lacks it{hint}"
