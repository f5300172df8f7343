"""The tables of a run as data frames, read strictly.

Each score in millionths gets a second column as a fraction, and each time in microseconds one in
seconds.
"""

import csv
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import pandas as pd

from tclearn.fl.readers.text import unescape_cell

from ..errors import ReportError
from ..stored.tables import LATER_COLUMNS, Kind

TABLE_SIZE_MAX: Final = 2**30
"""The largest table, in bytes."""

_TRUTH: Final = {"True": True, "False": False}
_PER_UNIT: Final = 1_000_000


def with_units(table: pd.DataFrame) -> pd.DataFrame:
    """Add a column in the usual unit for each one in millionths: `x_score_fraction`, `x_s`."""
    more = {}
    for name in table.columns:
        if name.endswith("_score"):
            more[f"{name}_fraction"] = table[name].astype("float64") / _PER_UNIT
        elif name.endswith("_us"):
            more[f"{name.removesuffix('_us')}_s"] = table[name] / _PER_UNIT
    return table.assign(**more)


def read_table(path: Path, columns: Mapping[str, Kind], others: Kind | None = None) -> pd.DataFrame:
    """Read a table; every column of ours must be there and hold what it should.

    With `others`, the file decides which columns there are, and those not named have that kind.
    """
    try:
        if path.stat().st_size > TABLE_SIZE_MAX:
            raise ReportError(f"{path} is larger than {TABLE_SIZE_MAX} bytes")
        with path.open(encoding="utf-8", newline="") as lines:
            header, *rows = csv.reader(lines, strict=True)
    except OSError as error:
        raise ReportError(f"cannot read {path}: {error.strerror}") from None
    except (ValueError, csv.Error):
        raise _damage_error(path, "it is not a CSV table") from None
    if others is not None:
        names = list(map(unescape_cell, header))
        header, columns = names, {name: columns.get(name, others) for name in names}
    absent = LATER_COLUMNS.difference(header)
    columns = {name: kind for name, kind in columns.items() if name not in absent}
    missing = [name for name in columns if name not in header]
    if missing:
        what = f"it has no column {missing[0]}; another version of tclearn may have written it"
        raise _damage_error(path, what)
    short = [number for number, row in enumerate(rows, 2) if len(row) != len(header)]
    if short:
        raise _damage_error(path, f"row {short[0]} does not have {len(header)} values")
    read = {}
    for name, kind in columns.items():
        place = header.index(name)
        try:
            read[name] = _parse_column([row[place] for row in rows], kind)
        except (ValueError, KeyError, OverflowError):
            raise _damage_error(
                path, f"column {name} holds a value that is not of type {kind}"
            ) from None
    return pd.DataFrame(read)


def _parse_column(values: Sequence[str], kind: Kind) -> "pd.Series[Any]":
    match kind:
        case "text":
            return pd.Series([unescape_cell(each) for each in values], dtype=object)
        case "truth":
            return pd.Series([_TRUTH[each] for each in values], dtype=bool)
        case "number":
            return pd.Series([float(each or "nan") for each in values], dtype="float64")
        case "whole":
            gaps = "" in values
            numbers = [int(each) if each else None for each in values]
            return pd.Series(numbers, dtype="Int64" if gaps else "int64")


def _damage_error(path: Path, what: str) -> ReportError:
    return ReportError(f"{path} is damaged: {what}")
