"""Converts the cells of a column to names, indices and integers."""

from collections.abc import Mapping, Sequence, Set
from datetime import date, time

import numpy as np
import pyarrow as arrow
import pyarrow.compute as compute

from tclearn.fl.columns.missing_values import NUMBER_CHARACTERS_MAX, MissingValues
from tclearn.formatting.spreadsheet import unescape_cell
from tclearn.text import normalise_text

from .buffers import mask_array, to_numpy
from .codes import plain_code
from .names import Codes, Names
from .table import BoolArray, Column, fill_nulls, is_text, map_texts, try_cast


def read_names(column: Column, gaps: MissingValues | Set[str]) -> Names:
    """Read a column as categorical `Names`; empty cells and those in `gaps` count as missing."""
    coded = fill_nulls(as_text(column)).dictionary_encode()
    words = coded.dictionary.to_pylist()
    absent = [not word or word in gaps for word in words]
    places = np.cumsum(~np.array(absent, dtype=np.bool_)) - 1
    places[absent] = -1
    codes = places[to_numpy(coded.indices, np.int32)] if words else np.zeros(0)
    return Names(
        codes.astype(np.int64),
        tuple(word for word, is_absent in zip(words, absent, strict=True) if not is_absent),
        tuple(word for word, is_absent in zip(words, absent, strict=True) if is_absent),
    )


def count_texts(column: Column, rows: BoolArray) -> Mapping[str, int]:
    """Return the frequency of each text in some rows."""
    counted = fill_nulls(as_text(column.filter(mask_array(rows)))).value_counts()
    return {entry["values"].as_py(): entry["counts"].as_py() for entry in counted}


def whole_numbers(column: Column) -> Codes | None:
    """Return a column as integers; None unless every cell is a short whole number."""
    integers = try_cast(column, arrow.int64())
    if integers is None or integers.null_count or not len(integers):
        return None
    numbers: Codes = to_numpy(integers, np.int64)
    return numbers if np.abs(numbers).max() < 10**NUMBER_CHARACTERS_MAX else None


def has_other_spellings(column: Column, number_count: int) -> bool:
    """Whether a column spells one whole number in two ways, such as `7` and `007`."""
    if not is_text(column):
        return False
    lengths = compute.min_max(compute.binary_length(column)).as_py()
    if lengths["min"] == lengths["max"] or compute.min(column).as_py() >= "1":
        return False  # all are padded alike, or none is
    return bool(compute.count_distinct(column).as_py() > number_count)


def find_shared_codes(columns: Sequence[Column], gaps: MissingValues) -> list[str]:
    """Return the codes that occur in more than one of some columns."""
    distinct = []
    for column in columns:
        texts = fill_nulls(as_text(column))
        if compute.any(compute.ends_with(texts, ".0")).as_py():
            texts = map_texts(texts, plain_code)
        distinct.append(texts.unique())
    counted = arrow.concat_arrays(distinct).value_counts()
    shared = counted.field("values").filter(
        mask_array(to_numpy(counted.field("counts"), np.int64) > 1)
    )
    return [text for text in shared.to_pylist() if text and text not in gaps]


def text_at(column: Column, row: int) -> str:
    """Return a cell as a person writes it."""
    return str(as_text(column[row : row + 1])[0].as_py() or "")


def as_text(column: Column) -> Column:
    """Return cells as a person writes them: a boolean is 1 or 0, and 3.0 is 3."""
    if is_text(column):
        return column
    if arrow.types.is_boolean(column.type):
        column = column.cast(arrow.int8())
    if arrow.types.is_floating(column.type):
        column = compute.if_else(compute.is_nan(column), None, column)
        if (integers := try_cast(column, arrow.int64())) is not None:  # Arrow would write 1.2e+10
            column = integers
    return column.cast(arrow.string())


def spell_cell(cell: object) -> str:
    """Return a Python value as `as_text` spells it in a table."""
    if isinstance(cell, bool | float | np.bool_ | np.float32 | date | time):
        return text_at(arrow.array([cell]), 0)
    return normalise_text(unescape_cell(str(cell)))


def as_text_with_unit(column: Column) -> Column:
    """Return cells like `as_text`, but a duration with the unit of its type, such as `20 ms`."""
    if not arrow.types.is_duration(column.type):
        return as_text(column)
    counts = column.cast(arrow.int64()).cast(arrow.string())
    return compute.binary_join_element_wise(counts, column.type.unit, " ")
