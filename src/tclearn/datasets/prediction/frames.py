"""Reads the cells of new patients, in a frame or a file, as a model's training data were read."""

import warnings
from collections.abc import Container, Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, replace
from datetime import time, timedelta
from pathlib import Path
from typing import Any, Final, NamedTuple, cast

import numpy as np
import pyarrow as arrow
import pyarrow.compute as compute

from tclearn.fl.columns.missing_ranges import is_in_ranges
from tclearn.fl.columns.missing_values import MissingValues, as_number
from tclearn.fl.columns.rules import ColumnRule, Separators
from tclearn.fl.errors import DataError
from tclearn.text import fold_text, format_float, format_names, normalise_text

from ..cells.buffers import text_array, to_numpy
from ..cells.codes import match_categories
from ..cells.conversions import as_text, spell_cell
from ..cells.dates import count_seconds
from ..cells.measurements import read_measurements
from ..cells.numbers import (
    Floats,
    find_own_separator,
    has_ambiguous_numbers,
    infer_decimal_separator,
)
from ..cells.table import Column, Rows, Table, contains, is_text
from ..cells.value_labels import find_used_labels, read_codes, read_labels
from ..formats.header import clean_column_name
from ..formats.parquet import typed_table
from .new_codes import CodeReader, find_empty_codes

_NULLS: Final = ("None", "<NA>", "nan", "NaN", "NaT")
"""The missing values of a data frame, as text."""
_READ_AS_NULL: Final = frozenset({"None", "NA", "N/A", "n/a", "NULL", "null", "#N/A", "<NA>"})
"""Words that `pandas.read_csv` turns into NaN."""
_DURATIONS: Final = (time, timedelta)
_EXACT_TYPES: Final = tuple(map(np.dtype, "?bhilqBHILQd"))
"""Booleans, integers and float64. A float32 stands for the short decimal that it prints as."""
_PERCENT_MIN: Final = 5
"""If training percentages are typically this large, new values all below 1 are suspect."""
_THOUSANDS_MIN: Final = 100
"""The smallest typical value for which a thousands separator is plausible."""
_TRUTH_VALUES: Final = {"false": "0", "true": "1"}
"""The codes of booleans, which a text file stores as words but training has read as numbers."""


class _Cells(NamedTuple):
    """A column whose cells must be looked at one by one; equal ones may share a value."""

    values: list[object]
    positions: Rows
    """The index of each row's value."""


@dataclass(frozen=True, slots=True, eq=False)
class NewRows:
    """The cells of patients for whom a model is to predict."""

    columns: Mapping[str, Any]
    """The cells of each column, by its cleaned name."""
    table: Table | None = None
    """The source table, which provides line numbers; None for a data frame."""

    @classmethod
    def of_frame(cls, frame: Mapping[Any, Any]) -> "NewRows":
        """Take the columns of a data frame, or the values of one patient; or raise `DataError`."""
        if not hasattr(frame, "items"):
            found = type(frame).__name__
            raise DataError(f"expected a data frame, one patient or a path, found a {found}")
        items = frame.items()
        return cls({clean_column_name(str(name)): _as_cells(value) for name, value in items})

    @classmethod
    def of_table(cls, table: Table) -> "NewRows":
        """Take the columns of a file."""
        return cls(dict(zip(table.names, table.columns, strict=True)), table)

    @property
    def source(self) -> str:
        """The file or the frame, for a message."""
        return "frame" if self.table is None else str(self.table.path)

    def find(self, name: str, needed: Container[str]) -> str:
        """Find the heading of a column that the model needs, in any spelling; or raise `DataError`.

        Headings in `needed` belong to other columns, and are not taken as spellings of this one.
        """
        if name in self.columns:
            return name
        unused = (other for other in self.columns if other not in needed)
        spellings = [other for other in unused if fold_text(other) == fold_text(name)]
        if len(spellings) != 1:
            owner = "the frame" if self.table is None else self.source
            raise DataError(f"{owner} has no column {name!r}, which the model needs")
        return spellings[0]

    def whole_column(self, name: str) -> Column | None:
        """Return a column as an Arrow array if it can be parsed whole; None to go cell by cell.

        That is possible for numbers, and for the text of a file.
        """
        column = self.columns[name]
        if self.table is not None:
            is_number = arrow.types.is_integer(column.type) or arrow.types.is_floating(column.type)
            return column if is_number or is_text(column) else None
        is_array = getattr(column, "ndim", 0) == 1 and isinstance(column.dtype, np.dtype)
        return arrow.array(column) if is_array and column.dtype in _EXACT_TYPES else None

    def cells(self, name: str) -> _Cells:
        """Return the cells of a column, or raise `DataError` if they have no order."""
        column = self.columns[name]
        if self.table is not None:
            return _list_distinct(column)
        if isinstance(column, Mapping | Set):
            raise DataError(
                f"column {name!r}: expected a value or a list, found a "
                f'{type(column).__name__}; give the frame itself, or to_dict("list")'
            )
        # Among objects, pandas takes True for 1. It cannot hash numbers in another byte order.
        if hasattr(column, "factorize") and not str(column.dtype).startswith(("object", ">")):
            positions, distinct = column.factorize(use_na_sentinel=False)
            return _Cells(list(distinct), positions)
        values = list(column)
        return _Cells(values, np.arange(len(values)))


def _as_cells(value: Any) -> Iterable[object]:
    """Return a column unchanged, and wrap a single patient's value as a column."""
    if isinstance(value, str | bytes) or not isinstance(value, Iterable):
        return [value]
    is_scalar_array = getattr(value, "ndim", 1) == 0
    return [cast("Any", value).item()] if is_scalar_array else value


def _list_distinct(column: Column) -> _Cells:
    """Return the cells of a file's column; unlike a frame's NaN, an empty one is not a category."""
    coded = column.dictionary_encode(null_encoding="encode")
    values = ["" if cell is None else cell for cell in coded.dictionary.to_pylist()]
    return _Cells(values, to_numpy(coded.indices, np.int64))


def read_new_numbers(rows: NewRows, name: str, rule: ColumnRule, typical: float = 0) -> Floats:
    """Return the measurements in a column, NaN where one is missing.

    A `typical` value of the training data shows whether fractions stand in for percentages.

    Raises:
        DataError: A cell is not a number.
    """
    column = _choose_numbers(rows, name, rule, typical)
    if is_text(column) and contains(column, "eE"):
        truths = compute.index_in(compute.ascii_lower(column), text_array(_TRUTH_VALUES))
        column = compute.coalesce(text_array(_TRUTH_VALUES.values()).take(truths), column)
    if rows.table is None:
        table = typed_table(Path(rows.source), arrow.table({name: column}))
    else:
        table = rows.table.with_cells(name, column)
    gaps = MissingValues((*rule.gaps.texts, "", *_NULLS))
    # Arrays have no separators of their own.
    separators = rule.separators or Separators(rule.decimal or ".")
    if rows.table is not None and abs(typical) < _THOUSANDS_MIN:
        separators = _fit_separators(rows.table, name, separators, rule)
    rule = replace(rule, gaps=gaps, separators=separators)
    values = read_measurements(table, name, rule, lambda: None)

    for low, high in rule.disputed_ranges:
        if ((low < values) & (values < high)).any():  # the codebook handles the two limits
            warnings.warn(
                f"{rows.source}, column {name!r}: {low:g} to {high:g} marked a missing value at "
                "one site; if such a number does here, leave it empty",
                stacklevel=3,
            )
    for low, high in rule.missing_ranges:
        values[(low <= values) & (values <= high)] = np.nan
    return values


def _choose_numbers(rows: NewRows, name: str, rule: ColumnRule, typical: float) -> Column:
    """Prepare a numeric column for parsing: resolve value labels and percentages as in training."""
    table = rows.table
    if table is not None and name in table.labels and rule.codebook is None:
        return _as_column(_list_distinct(_read_raw_codes(table, name, rule)), rule)
    shown = None if table is None else table.percentages.get(name)
    if shown is not None and rule.unit == "%":
        return _as_column(_list_distinct(shown), rule)
    may_be_fractions = typical >= _PERCENT_MIN and (shown is not None or rule.unit == "%")
    if not (may_be_fractions or rule.dates or _has_codes(rows, name, rule)):
        column = rows.whole_column(name)
        if column is not None:
            return column
    cells = _apply_codebook(rows, name, rule, typical)
    if may_be_fractions:
        numbers = [cell for cell in cells.values if isinstance(cell, float) and cell > 0]
        if numbers and max(numbers) <= 1:
            warnings.warn(
                f"{rows.source}, column {name!r}: the numbers are at most 1, but about "
                f"{typical:.0f} in training; if 0.4 is Excel's 40%, give it as the number 40",
                stacklevel=4,
            )
    return _as_column(cells, rule)


def _as_column(cells: _Cells, rule: ColumnRule) -> Column:
    """Convert cells of any type to floats, or to the text that a file would have."""
    values = cells.values
    if rule.codebook is not None:  # models without a codebook were trained on wrapped durations
        values = [*map(_as_seconds, values)]
    if rule.dates is None and set(map(type, values)) == {float}:  # quick, since nothing is parsed
        return arrow.array(values, arrow.float64()).take(cells.positions)
    return text_array(map(_format_number, values)).take(cells.positions)


def _fit_separators(table: Table, name: str, trained: Separators, rule: ColumnRule) -> Separators:
    """Choose the number separators for a new file's column of small values.

    Warn if the file's decimal separator is one that training read as separating thousands.
    """
    is_settled = (trained.decimal is None) != (trained.thousands is None)
    if is_settled or not (table.separator and has_ambiguous_numbers(table.cells(name))):
        return trained
    if trained == Separators():  # each site's file had its own, and so has this one
        return Separators(infer_decimal_separator(table) or rule.decimal)
    if trained.decimal and find_own_separator(table, trained.decimal):
        warnings.warn(
            f'{table.path}, column {name!r}: "{trained.thousands}" separates thousands, as in '
            "training; if it separates decimals here, give the table as a data frame",
            stacklevel=4,
        )
    return trained


def _has_codes(rows: NewRows, name: str, rule: ColumnRule) -> bool:
    """Whether the codebook of training has to translate a column."""
    labels = rows.table is not None and rows.table.labels.get(name)
    return rule.codebook is not None and bool(labels or rule.codebook.entries)


def _apply_codebook(
    rows: NewRows, name: str, rule: ColumnRule, typical: float | None = None
) -> _Cells:
    """Return the cells of a column, with the values that training gave their codes or labels."""
    cells = rows.cells(name)
    if rule.codebook is None or not _has_codes(rows, name, rule):
        return cells
    labels = {} if rows.table is None else rows.table.labels.get(name, {})
    # pandas reads value labels as categories of text.
    is_categorical = str(getattr(rows.columns[name], "dtype", "")) == "category"
    are_labels = is_categorical and any(isinstance(cell, str) for cell in cells.values)
    reader = CodeReader(f"{rows.source}, column {name!r}", rule.codebook, rule)
    values = reader.read(cells.values, labels, prefers_labels=are_labels, typical=typical)
    return _Cells(values, cells.positions)


def _read_raw_codes(table: Table, name: str, rule: ColumnRule) -> Column:
    """Return the codes of a labelled file, for a model that knows no labels."""
    return read_codes(table, name, find_empty_codes(find_used_labels(table, name), rule))


def _spell_categories(
    rows: NewRows, name: str, categories: Sequence[str], rule: ColumnRule
) -> tuple[list[str | None], Rows, bool]:
    """Spell a column's cells like the training categories.

    Return the spellings, each row's index into them, and whether the cells were text. A frame's NaN
    becomes None.
    """
    table = rows.table
    if table is None or (rule.codebook and rule.codebook.entries):
        cells, positions = _apply_codebook(rows, name, rule)
        by_text = {(type(cell), str(cell)): cell for cell in cells}
        spellings = {
            key: None if key[1] in _NULLS and not isinstance(cell, str) else spell_cell(cell)
            for key, cell in by_text.items()
        }
        has_text = any(isinstance(cell, str) and cell for cell in cells)
        return [spellings[type(cell), str(cell)] for cell in cells], positions, has_text
    forms = [table.cells(name)]
    if name in table.labels:
        forms = [read_labels(table, name, rule.gaps), _read_raw_codes(table, name, rule)]
    if name in table.percentages:
        forms.append(table.percentages[name])
    # The model knows one of the forms, depending on the files that it was trained on.
    spelt = [_list_distinct(as_text(form)) for form in forms]
    best = int(np.argmax([len({*categories} & {*cells.values}) for cells in spelt]))
    if name in table.labels and best == 1:
        _apply_codebook(rows, name, rule)  # it warns of a code that contradicts its label
    return [*map(str, spelt[best].values)], spelt[best].positions, is_text(forms[best])


def read_new_categories(
    rows: NewRows,
    name: str,
    categories: Sequence[str],
    rule: ColumnRule,
    codes: Mapping[str, float],
    other: float | None,
) -> Floats:
    """Return the code of each cell; NaN for a missing value and, with a warning, a new category.

    If the model pools rare categories under the code `other`, a new one is one of them.

    Raises:
        DataError: No cell is one of the categories, or a cell may be several.
    """
    where = f"{rows.source}, column {name!r}"
    pools = other is not None
    texts, positions, has_text = _spell_categories(rows, name, categories, rule)
    distinct = dict.fromkeys(texts)
    if None in distinct and (lost := sorted(_READ_AS_NULL & {*categories} - distinct.keys())):
        raise DataError(
            f"{where}: NaN may be the category {lost[0]!r}; read the file with "
            'keep_default_na=False, and write a missing value as ""'
        )
    written = [
        text for text in distinct if text and not is_in_ranges(as_number(text), rule.missing_ranges)
    ]
    exact = has_text and not rule.codes_as_numbers
    matches = match_categories(where, written, categories, rule.gaps, exact=exact, pools=pools)
    if new := [text for text in written if text not in matches and text not in rule.gaps]:
        fate = (
            'unknown to the model, so "other"' if pools else "not in the training data, so missing"
        )
        warnings.warn(f"{where}: {format_names(new)}: {fate}", stacklevel=3)
    if pools:
        matches |= {text: text for text in new}
    by_text = {text: codes.get(category, other) for text, category in matches.items() if category}
    return np.array([by_text.get(text or "") for text in texts], np.float64)[positions]


def _as_seconds(cell: object) -> object:
    return count_seconds(arrow.array([cell]))[0] if isinstance(cell, _DURATIONS) else cell


def _format_number(cell: object) -> str:
    if isinstance(cell, float | np.floating):
        return format_float(cell)
    return normalise_text(str(cell))
