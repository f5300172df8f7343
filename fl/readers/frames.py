"""Reads the cells of a data frame by the rules of a model's training data."""

import warnings
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

import numpy as np
import pyarrow as arrow

from ..errors import DataError
from .codes import match_categories
from .measurements import read_measurements
from .missing_values import MissingValues
from .parquet import typed_table
from .rules import ColumnRule
from .text import format_names, normalise_text, unescape_cell

_NULLS: Final = ("None", "<NA>", "nan", "NaT")
"""The missing values of a data frame, as text."""
_READ_AS_NULL: Final = frozenset({"None", "NA", "N/A", "n/a", "NULL", "null", "#N/A", "<NA>"})
"""Words that `pandas.read_csv` turns into NaN."""


def read_frame_numbers(name: str, cells: Sequence[object], rule: ColumnRule) -> list[float]:
    """Return the measurements in a column, NaN where one is missing.

    Raises:
        DataError: A cell is not a number.
    """
    texts = [_format_number(cell) for cell in cells]
    table = typed_table(Path("frame"), arrow.table({name: arrow.array(texts, arrow.string())}))
    has_text = any(isinstance(cell, str) for cell in cells)
    table = replace(table, decimal=rule.decimal if has_text else ".")
    rule = replace(rule, gaps=MissingValues((*rule.gaps.texts, "", *_NULLS)))
    values: list[float] = read_measurements(table, name, rule, lambda: ".").tolist()
    return values


def read_frame_categories(
    name: str,
    cells: Sequence[object],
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
    where, texts = f"frame, column {name!r}", list(map(_format_category, cells))
    distinct = dict.fromkeys(texts)
    if None in distinct and (lost := sorted(_READ_AS_NULL & {*categories} - distinct.keys())):
        raise DataError(
            f"{where}: NaN may be the category {lost[0]!r}; read the file with "
            'keep_default_na=False, and write a missing value as ""'
        )
    written = [text for text in distinct if text]
    exact = not rule.codes_as_numbers and any(isinstance(cell, str) for cell in cells)
    matches = match_categories(where, written, categories, rule.gaps, exact=exact, pools=pools)
    if new := [text for text in written if text not in matches and text not in rule.gaps]:
        fate = (
            'unknown to the model, so "other"' if pools else "not in the training data, so missing"
        )
        warnings.warn(f"{where}: {format_names(new)}: {fate}", stacklevel=3)
    if pools:
        matches |= {text: text for text in new}
    return [matches.get(text or "") for text in texts]


def _format_number(cell: object) -> str:
    return str(int(cell)) if isinstance(cell, bool | np.bool_) else normalise_text(str(cell))


def _format_category(cell: object) -> str | None:
    if isinstance(cell, str):
        return normalise_text(unescape_cell(cell))
    return None if str(cell) in _NULLS else normalise_text(str(cell))
