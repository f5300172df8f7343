"""Reads a column of Stata or SPSS either by its value labels, or by its numbers."""

from collections.abc import Sequence

import numpy as np
import pyarrow.compute as compute

from .buffers import mask_array
from .cells import as_text, read_names
from .header import looks_like_number
from .missing_values import MissingValues, is_likely_missing
from .table import Column, Table, equals, fill_nulls, is_text
from .text import fold_text


def read_labels(table: Table, name: str, gaps: MissingValues) -> Column:
    """Return the label of each cell. A value without one stays, and so does a marker of a gap."""
    codes, labels = fill_nulls(as_text(table.cells(name))), table.labels[name]
    keeps_code = equals(labels, "") | (read_names(codes, gaps).codes < 0)
    return compute.if_else(mask_array(keeps_code), codes, labels)


def read_codes(table: Table, name: str) -> Column:
    """Return the values of a column, without those whose label says that they are unknown."""
    column, labels = table.cells(name), read_names(table.labels[name], frozenset())
    is_unknown = [
        is_likely_missing(label, labels.texts) or fold_text(label) == "refused"
        for label in labels.texts
    ]
    rows = np.isin(labels.codes, np.flatnonzero(is_unknown))
    return compute.if_else(mask_array(rows), "" if is_text(column) else None, column)


def have_other_codes(tables: Sequence[Table], name: str) -> bool:
    """Whether two tables give one label to different values, so that only labels compare."""
    known: dict[str, set[str]] = {}
    for table in tables:
        own: dict[str, set[str]] = {}
        labels, codes = table.labels[name].to_pylist(), as_text(read_codes(table, name)).to_pylist()
        for label, code in set(zip(labels, codes, strict=True)):
            if label and code:
                own.setdefault(fold_text(label), set()).add(code)
        if any(known.setdefault(label, own[label]).isdisjoint(own[label]) for label in own):
            return True
    return False


def find_bare_number(table: Table, name: str, gaps: MissingValues) -> str | None:
    """Return a number of a column that has no label, if there is one."""
    column = table.cells(name)
    if name in table.labels:
        column = column.filter(mask_array(equals(table.labels[name], "")))
    texts = read_names(column, gaps).texts
    return next((text for text in texts if not is_text(column) or looks_like_number(text)), None)
