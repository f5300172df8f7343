"""Data files for watermarks and signatures: images in an `.npz` file, or the cells of a table."""

import io
import math
import re
from codecs import BOM_UTF8, BOM_UTF16_BE, BOM_UTF16_LE
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import cache, partial
from itertools import compress
from pathlib import Path
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from tclearn.datasets.arrays import read_arrays
from tclearn.datasets.cells.measurements import describe_ambiguity, typed_numbers
from tclearn.datasets.cells.numbers import Numbers, infer_decimal_separator, parse_numbers
from tclearn.datasets.cells.table import Table, is_text
from tclearn.datasets.checks.missing_codes import missing_codes
from tclearn.datasets.files.suffixes import ARRAYS_SUFFIX, TEXT_SUFFIXES, suffix_of
from tclearn.datasets.sources import read_table
from tclearn.datasets.tables.spec import TableSpec
from tclearn.fl.columns.rules import DecimalSeparator
from tclearn.fl.errors import DataError
from tclearn.formatting.spreadsheet import csv_text
from tclearn.text import normalise_text

from .errors import MarkError
from .id_names import names_id
from .methods.images import Images, mark_images
from .methods.learnable import mark_learnably
from .methods.tables import mark_table

DIGITS_MAX = 12
"""The maximum number of decimals of a cell; further digits of a float are noise."""

_CHANGES_MIN: Final = 300
"""The number of changed cells that suffices to trace a table, even from a part of it."""

Arrays = dict[str, NDArray[Any]]

_DECIMALS: Final = re.compile(r"([.,])(\d*)$", re.ASCII)
"""The last separator of a number, and the digits after it."""


@dataclass(frozen=True, slots=True)
class NumericTable:
    """The numbers of a table."""

    table: Table
    values: NDArray[np.float64]
    """float64[n, d]; NaN where a cell holds no number."""
    digits: NDArray[np.int64]
    """The most decimals in each column, int64[d]."""
    signs: tuple[DecimalSeparator, ...]
    """The decimal separator of each column."""


@dataclass(frozen=True, slots=True)
class MarkedFile:
    """A file with the watermark of its recipient."""

    content: bytes
    changed: Mapping[str, int]
    """The number of changed cells in each column, or of changed images in each array."""


def is_arrays(path: Path) -> bool:
    """Whether the file's suffix says that it contains arrays rather than a table."""
    return suffix_of(path) == ARRAYS_SUFFIX


def find_images(path: Path, arrays: Arrays) -> dict[str, Images]:
    """Return the greyscale image arrays of an `.npz` file.

    Raises:
        MarkError: There are none.
    """
    images = {
        name: values
        for name, values in arrays.items()
        if values.dtype == np.uint8 and values.ndim == 3
    }
    if not images:
        raise MarkError(f"{path} contains no greyscale images: expected uint8[n, height, width]")
    return images


def encode_arrays(arrays: Arrays) -> bytes:
    """Return an `.npz` file."""
    stream = io.BytesIO()
    np.savez_compressed(stream, allow_pickle=False, **arrays)
    return stream.getvalue()


def read_cells(
    path: Path, decimal: DecimalSeparator | None = None, like: NumericTable | None = None
) -> NumericTable:
    """Read the numbers of a table with a header.

    Args:
        decimal: The decimal separator, if the table is ambiguous.
        like: A table of the same measurements, used to resolve an ambiguous separator.

    Raises:
        DataError: The file is not a table, or a number is ambiguous.
        MarkError: The table has no rows.
    """
    table = read_table(path, TableSpec("", decimal=decimal))
    if not len(table):
        raise MarkError(f"{path} has no rows below its header")
    detect_sign = cache(partial(infer_decimal_separator, table))
    columns = []
    for name in table.names:
        reference = (
            like and name in like.table.names and like.values[:, like.table.names.index(name)]
        )
        columns.append(
            _read_column(
                table, name, detect_sign, reference if isinstance(reference, np.ndarray) else None
            )
        )
    values, digits, signs = zip(*columns, strict=True)
    return NumericTable(table, np.column_stack(values), np.array(digits), signs)


def _read_column(
    table: Table,
    name: str,
    detect_sign: Callable[[], DecimalSeparator | None],
    like: NDArray[np.float64] | None,
) -> tuple[NDArray[np.float64], int, DecimalSeparator]:
    """Return the numbers of a column, their number of decimals, and the decimal separator."""
    column = table.cells(name)
    if not is_text(column):
        return typed_numbers(column), DIGITS_MAX, "."
    numbers = parse_numbers(column, table.decimal, detect_sign)
    if numbers.unclear.any() and like is not None:
        both: tuple[DecimalSeparator, DecimalSeparator] = (".", ",")
        numbers = min(
            (parse_numbers(column, sign, detect_sign, is_strict=False) for sign in both),
            key=partial(_median_distance, like),
        )
    for row in np.flatnonzero(numbers.unclear)[:1].tolist():
        raise DataError(
            f"{table.at(row, name)}: {describe_ambiguity(column[row].as_py())}; set the "
            "decimal separator "
            "with --decimal"
        )
    digits, signs = 0, set[str]()
    for text, value in zip(column.to_pylist(), numbers.values.tolist(), strict=True):
        decimals = _DECIMALS.search(text)
        # If the separator groups thousands, the value equals that of all digits.
        if decimals and math.isfinite(value) and abs(value) != int(re.sub(r"\D", "", text)):
            digits, signs = max(digits, len(decimals[2])), signs | {decimals[1]}
    return numbers.values, min(digits, DIGITS_MAX), "," if signs == {","} else "."


def _median_distance(like: NDArray[np.float64], numbers: Numbers) -> float:
    """The distance between the medians of two columns."""
    return abs(float(np.nanmedian(numbers.values)) - float(np.nanmedian(like)))


def mark_file(
    path: Path,
    key: bytes,
    destination: str,
    unmarked: Collection[str] = (),
    decimal: DecimalSeparator | None = None,
) -> MarkedFile:
    """Return a data file watermarked for the recipient `destination`.

    Args:
        key: The distributor's secret key.
        unmarked: Further columns of a table to leave unchanged.
        decimal: The decimal separator, if the table is ambiguous.

    Raises:
        DataError: The file cannot be read.
        MarkError: The file contains no images, or no cell was changed.
    """
    if is_arrays(path):
        arrays = read_arrays(path)
        by_name = find_images(path, arrays)
        for name, images in by_name.items():
            arrays[name] = mark_images(images, key, destination)
        return MarkedFile(
            encode_arrays(arrays), {name: len(images) for name, images in by_name.items()}
        )
    if suffix_of(path) not in TEXT_SUFFIXES:
        raise MarkError(f"{path}: expected {', '.join(TEXT_SUFFIXES)} or {ARRAYS_SUFFIX}")
    cells = read_cells(path, decimal)
    unmarked = [normalise_text(name) for name in unmarked]
    for name in unmarked:
        cells.table.check(name, "column")
    values = cells.values.copy()
    for column in values.T:  # a shifted 999 would look like a measurement
        column[np.isin(column, missing_codes(column))] = np.nan
    marked = mark_table(values, cells.digits, key, destination)
    return _write_table(cells, marked, _choose_changes(cells, marked, unmarked))


def _choose_changes(
    cells: NumericTable, marked: NDArray[np.float64], unmarked: Collection[str]
) -> NDArray[np.bool_]:
    """Return which cells take their marked value, bool[n, d].

    Row numbers and columns named like ids stay as they are, and so do zeros and signs. A column of
    whole numbers may hold codes or dates, so it changes only if the other columns are too few to
    carry the watermark.
    """
    names = cells.table.names
    kept = {*unmarked, *filter(names_id, names)}
    kept.update(compress(names, map(_numbers_rows, cells.values.T)))
    changed: NDArray[np.bool_] = (marked != cells.values) & (marked * cells.values > 0)
    changed[:, [name in kept for name in names]] = False
    has_decimals = (cells.values > np.floor(cells.values)).any(axis=0)
    if changed[:, has_decimals].sum() >= _CHANGES_MIN:
        changed[:, ~has_decimals] = False
    return changed


def _numbers_rows(column: NDArray[np.float64]) -> bool:
    """Whether a column holds distinct whole numbers, most of them consecutive, in any order."""
    steps = np.diff(np.sort(column))
    return bool((column == np.floor(column)).all() and steps.all() and np.median(steps) == 1)


def mark_file_learnably(path: Path, key: bytes, destination: str) -> MarkedFile:
    """Return an `.npz` file whose watermark is detectable in models trained on it.

    Raises:
        DataError: The file cannot be read.
        MarkError: The file contains no labelled images.
    """
    if not is_arrays(path):
        raise MarkError(f"{path}: a learnable watermark needs images; give an .npz file")
    arrays = read_arrays(path)
    by_name = find_images(path, arrays)
    for name, images in by_name.items():
        labels = arrays.get(name.replace("images", "labels"))
        if labels is None or labels.size != len(images):
            raise MarkError(f"{path}: {name} has no labels; a learnable watermark needs them")
        classes = labels.reshape(-1).astype(np.int64)
        arrays[name] = mark_learnably(images, classes, key, destination)
    return MarkedFile(
        encode_arrays(arrays), {name: len(images) for name, images in by_name.items()}
    )


def _write_table(
    cells: NumericTable, marked: NDArray[np.float64], changed: NDArray[np.bool_]
) -> MarkedFile:
    """Write a table with its watermarked numbers; all other cells are unchanged."""
    table = cells.table
    if not changed.any():
        raise MarkError(f"{table.path}: no cell was changed, so the copy would carry no watermark")
    columns = []
    for index, column in enumerate(table.columns):
        texts = column.to_pylist()
        for row in np.flatnonzero(changed[:, index]).tolist():
            text = f"{marked[row, index]:.{cells.digits[index]}f}"
            texts[row] = text.replace(".", cells.signs[index])
        columns.append(texts)
    rows = (table.names, *zip(*columns, strict=True))
    with table.path.open("rb") as file:  # Excel needs the byte-order mark to recognise Unicode
        has_bom = file.read(3).startswith((BOM_UTF8, BOM_UTF16_LE, BOM_UTF16_BE))
    content = csv_text(rows, table.separator).encode("utf-8-sig" if has_bom else "utf-8")
    counts = zip(table.names, changed.sum(axis=0).tolist(), strict=True)
    return MarkedFile(content, {name: count for name, count in counts if count})
