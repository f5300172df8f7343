"""Reads a column of Stata or SPSS either by its value labels, or by its codes."""

from collections.abc import Collection

import pyarrow.compute as compute

from tclearn.fl.columns.missing_values import MissingValues

from .buffers import text_array
from .conversions import as_text, read_names
from .missing_labels import ValueLabels
from .table import Column, Table, fill_nulls, is_text, map_texts


def find_used_labels(table: Table, name: str) -> ValueLabels:
    """Return the labels of those codes that occur in a column."""
    labels, codes = table.labels[name], read_names(table.cells(name), frozenset()).texts
    return {code: labels[code] for code in codes if code in labels}


def read_labels(table: Table, name: str, gaps: MissingValues) -> Column:
    """Return each cell's label; unlabelled values and missing markers are unchanged."""
    codes, labels = fill_nulls(as_text(table.cells(name))), table.labels[name]
    return map_texts(codes, lambda code: code if code in gaps else labels.get(code, code))


def read_codes(table: Table, name: str, unknown: Collection[str]) -> Column:
    """Return the cells of a column, in which the `unknown` codes are empty."""
    column = table.cells(name)
    is_unknown = compute.is_in(as_text(column), text_array(unknown))
    return compute.if_else(is_unknown, "" if is_text(column) else None, column)
