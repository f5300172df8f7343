"""Reads the cells of new patients, in a frame or a file, as a model's training data were read."""

import warnings
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, replace
from datetime import time, timedelta
from pathlib import Path
from typing import Any, Final, cast

import numpy as np
import pyarrow as arrow

from ..errors import DataError
from .cells import as_text, spell_cell
from .codes import match_categories
from .dates import count_seconds
from .header import clean_column_name
from .measurements import read_measurements
from .missing_ranges import is_in_ranges
from .missing_values import MissingValues, as_number
from .new_codes import CodeReader, find_empty_codes
from .numbers import find_own_separator, has_ambiguous_numbers, infer_decimal_separator
from .parquet import typed_table
from .rules import ColumnRule, Separators
from .table import Column, Table, is_text
from .text import fold_text, format_float, format_names, normalise_text
from .value_labels import find_used_labels, read_codes, read_labels

_NULLS: Final = ("None", "<NA>", "nan", "NaN", "NaT")
"""The missing values of a data frame, as text."""
_READ_AS_NULL: Final = frozenset({"None", "NA", "N/A", "n/a", "NULL", "null", "#N/A", "<NA>"})
"""Words that `pandas.read_csv` turns into NaN."""
_DURATIONS: Final = (time, timedelta)
_PERCENT_MIN: Final = 5
"""If training percentages are typically this large, new values all below 1 are suspect."""
_THOUSANDS_MIN: Final = 100
"""The smallest typical value for which a thousands separator is plausible."""
_TRUTH_VALUES: Final = {"false": "0", "true": "1"}
"""The codes of booleans, which a text file stores as words but training has read as numbers."""


@dataclass(frozen=True, slots=True, eq=False)
class NewRows:
    """The cells of patients for whom a model is to predict."""

    columns: Mapping[str, Iterable[object]]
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
        return cls({name: _iter_cells(table.cells(name)) for name in table.names}, table)

    @property
    def source(self) -> str:
        """The file or the frame, for a message."""
        return "frame" if self.table is None else str(self.table.path)

    def find(self, name: str, needed: Container[str]) -> str:
        """Return a column's heading, given all that a model needs; or raise `DataError`."""
        if name in self.columns:
            return name
        unused = (other for other in self.columns if other not in needed)
        spellings = [other for other in unused if fold_text(other) == fold_text(name)]
        if len(spellings) != 1:
            owner = "the frame" if self.table is None else self.source
            raise DataError(f"{owner} has no column {name!r}, which the model needs")
        return spellings[0]

    def cells(self, name: str) -> list[object]:
        """Return the cells of a column, or raise `DataError` if they have no order."""
        if isinstance(self.columns[name], Mapping | Set):
            raise DataError(
                f"column {name!r}: expected a value or a list, found a "
                f'{type(self.columns[name]).__name__}; give the frame itself, or to_dict("list")'
            )
        return list(self.columns[name])


def _as_cells(value: Any) -> Iterable[object]:
    """Return a column unchanged, and wrap a single patient's value as a column."""
    if isinstance(value, str | bytes) or not isinstance(value, Iterable):
        return [value]
    is_scalar_array = getattr(value, "ndim", 1) == 0
    return [cast("Any", value).item()] if is_scalar_array else value


def _iter_cells(column: Column) -> Iterator[object]:
    """Yield the cells of a file's column; unlike a frame's NaN, an empty one is not a category."""
    yield from ("" if cell is None else cell for cell in column.to_pylist())


def read_new_numbers(rows: NewRows, name: str, rule: ColumnRule, typical: float = 0) -> list[float]:
    """Return the measurements in a column, NaN where one is missing.

    A `typical` value of the training data shows whether fractions stand in for percentages.

    Raises:
        DataError: A cell is not a number.
    """
    cells = _choose_numbers(rows, name, rule, typical)
    if rule.codebook is not None:  # models without a codebook were trained on wrapped durations
        cells = [*map(_as_seconds, cells)]
    if rule.dates is None and set(map(type, cells)) == {float}:  # quick, since nothing is parsed
        column = arrow.array(cells, arrow.float64())
    else:
        column = arrow.array(map(_format_number, cells), arrow.string())
    table = typed_table(Path(rows.source), arrow.table({name: column}))
    if rows.table is not None:
        table = replace(rows.table, names=table.names, columns=table.columns)
    gaps = MissingValues((*rule.gaps.texts, "", *_NULLS))
    # Arrays, and the pickled models of earlier releases, have no separators of their own.
    separators = rule.separators or Separators(rule.decimal or ".")
    if rows.table is not None and abs(typical) < _THOUSANDS_MIN:
        separators = _fit_separators(rows.table, name, separators, rule)
    rule = replace(rule, gaps=gaps, separators=separators)
    values: list[float] = read_measurements(table, name, rule, lambda: None).tolist()

    for low, high in rule.disputed_ranges:
        if any(low < value < high for value in values):  # the codebook handles the two limits
            warnings.warn(
                f"{rows.source}, column {name!r}: {low:g} to {high:g} marked a missing value at "
                "one site; if such a number does here, leave it empty",
                stacklevel=3,
            )
    if rule.missing_ranges:
        values = [np.nan if is_in_ranges(value, rule.missing_ranges) else value for value in values]
    return values


def _choose_numbers(rows: NewRows, name: str, rule: ColumnRule, typical: float) -> list[object]:
    """Return the cells of a measurement: percentages as in training, and no value labels."""
    table = rows.table
    if table is not None and name in table.labels and rule.codebook is None:
        return list(_iter_cells(_read_raw_codes(table, name, rule)))
    shown = None if table is None else table.percentages.get(name)
    if shown is not None and rule.unit == "%":
        return list(_iter_cells(shown))
    cells = _apply_codebook(rows, name, rule, typical)
    if typical >= _PERCENT_MIN and (shown is not None or rule.unit == "%"):
        numbers = [cell for cell in cells if isinstance(cell, float) and cell > 0]
        if numbers and max(numbers) <= 1:
            warnings.warn(
                f"{rows.source}, column {name!r}: the numbers are at most 1, but about "
                f"{typical:.0f} in training; if 0.4 is Excel's 40%, give it as the number 40",
                stacklevel=4,
            )
    return cells


def _fit_separators(table: Table, name: str, trained: Separators, rule: ColumnRule) -> Separators:
    """Return the separators for a file's small numbers; warn if its decimals become thousands."""
    if not (table.separator and has_ambiguous_numbers(table.cells(name))):
        return trained
    if trained == Separators():  # each site's file had its own, and so has this one
        return Separators(infer_decimal_separator(table) or rule.decimal)
    if trained.decimal and trained.thousands and find_own_separator(table, trained.decimal):
        warnings.warn(
            f'{table.path}, column {name!r}: "{trained.thousands}" separates thousands, as in '
            "training; if it separates decimals here, give the table as a data frame",
            stacklevel=4,
        )
    return trained


def _apply_codebook(
    rows: NewRows, name: str, rule: ColumnRule, typical: float | None = None
) -> list[object]:
    """Return the cells of a column, with the values that training gave their codes or labels."""
    cells = rows.cells(name)
    labels = {} if rows.table is None else rows.table.labels.get(name, {})
    if rule.codebook is None or not (labels or rule.codebook.entries):
        return cells
    # pandas reads value labels as categories of text.
    is_categorical = str(getattr(rows.columns[name], "dtype", "")) == "category"
    are_labels = is_categorical and any(isinstance(cell, str) for cell in cells)
    reader = CodeReader(f"{rows.source}, column {name!r}", rule.codebook, rule)
    return reader.read(cells, labels, prefers_labels=are_labels, typical=typical)


def _read_raw_codes(table: Table, name: str, rule: ColumnRule) -> Column:
    """Return the codes of a labelled file, for a model that knows no labels."""
    return read_codes(table, name, find_empty_codes(find_used_labels(table, name), rule))


def _spell_categories(
    rows: NewRows, name: str, categories: Sequence[str], rule: ColumnRule
) -> tuple[list[str | None], bool]:
    """Return cells as training spells them, with None for a frame's NaN, and if they were text."""
    table = rows.table
    if table is None or (rule.codebook and rule.codebook.entries):
        cells = _apply_codebook(rows, name, rule)
        by_text = {(type(cell), str(cell)): cell for cell in cells}
        spellings = {
            key: None if key[1] in _NULLS and not isinstance(cell, str) else spell_cell(cell)
            for key, cell in by_text.items()
        }
        has_text = any(isinstance(cell, str) and cell for cell in cells)
        return [spellings[type(cell), str(cell)] for cell in cells], has_text
    forms = [table.cells(name)]
    if name in table.labels:
        forms = [read_labels(table, name, rule.gaps), _read_raw_codes(table, name, rule)]
    if name in table.percentages:
        forms.append(table.percentages[name])
    # The model knows one of the forms, depending on the files that it was trained on.
    column = max(forms, key=lambda form: len({*categories} & {*as_text(form).to_pylist()}))
    if name in table.labels and column is forms[1]:
        _apply_codebook(rows, name, rule)  # it warns of a code that contradicts its label
    return [text or "" for text in as_text(column).to_pylist()], is_text(column)


def read_new_categories(
    rows: NewRows,
    name: str,
    categories: Sequence[str],
    rule: ColumnRule,
    *,
    pools: bool = False,
) -> list[str | None]:
    """Return the category of each cell; None for a missing value and, with a warning, a new one.

    If the model `pools` rare categories, a new one is one of them, and is returned as it is.

    Raises:
        DataError: No cell is one of the categories, or a cell may be several.
    """
    where = f"{rows.source}, column {name!r}"
    texts, has_text = _spell_categories(rows, name, categories, rule)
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
    return [matches.get(text or "") for text in texts]


def _as_seconds(cell: object) -> object:
    return count_seconds(arrow.array([cell]))[0] if isinstance(cell, _DURATIONS) else cell


def _format_number(cell: object) -> str:
    if isinstance(cell, float | np.floating):
        return format_float(cell)
    text = normalise_text(str(cell))
    return _TRUTH_VALUES.get(text.lower(), text)
