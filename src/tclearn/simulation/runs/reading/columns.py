"""The tables of a run as plain columns, read strictly. Printing a run thus needs no pandas."""

import csv
from collections.abc import Callable, Mapping
from io import TextIOWrapper
from pathlib import Path
from typing import Any, Final

from tclearn.formatting.spreadsheet import unescape_cell
from tclearn.ledger.storage.durability import open_regular

from ..errors import ReportError
from ..stored.tables import LATER_COLUMNS, Kind

TABLE_SIZE_MAX: Final = 2**30
"""The largest table, in bytes."""

_INT64: Final = range(-(2**63), 2**63)
_TRUTH: Final = {"True": True, "False": False}


def read_columns(
    path: Path, columns: Mapping[str, Kind], others: Kind | None = None
) -> dict[str, list[Any]]:
    """Read a table; every expected column must be present, with values of its kind.

    With `others`, the file decides which columns there are, and those not named have that kind.
    """
    try:
        if path.stat().st_size > TABLE_SIZE_MAX:
            raise ReportError(f"{path} is larger than {TABLE_SIZE_MAX} bytes")
        with TextIOWrapper(open_regular(path), encoding="utf-8", newline="") as lines:
            header, *rows = csv.reader(lines, strict=True)
    except OSError as error:
        raise ReportError(f"cannot read {path}: {error.strerror}") from None
    except ValueError, csv.Error:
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
    table = {}
    for name, kind in columns.items():
        place = header.index(name)
        try:
            table[name] = [_PARSERS[kind](row[place]) for row in rows]
        except ValueError, KeyError:
            raise _damage_error(
                path, f"column {name} holds a value that is not of type {kind}"
            ) from None
        if kind == "whole" and None in table[name]:
            raise _damage_error(path, f"column {name} has an empty cell")
    return table


def _parse_integer(cell: str) -> int | None:
    if not cell:
        return None
    number = int(cell)
    if number not in _INT64:
        raise ValueError(cell)
    return number


_PARSERS: Final[Mapping[Kind, Callable[[str], object]]] = {
    "text": unescape_cell,
    "truth": lambda cell: _TRUTH[cell],
    "number": lambda cell: float(cell or "nan"),
    "whole": _parse_integer,
    "whole or empty": _parse_integer,
}


def _damage_error(path: Path, what: str) -> ReportError:
    return ReportError(f"{path} is damaged: {what}")
