"""The tables of a run as data frames.

Each score in millionths gets a second column as a fraction, and each time in microseconds one in
seconds.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Final

import pandas as pd

from ..stored.tables import PER_UNIT, Kind, name_converted
from .columns import read_columns

_DTYPES: Final[Mapping[Kind | None, str]] = {
    "text": "object",
    "truth": "bool",
    "number": "float64",
    "whole": "int64",
    "whole or empty": "int64",
}


def with_units(table: pd.DataFrame) -> pd.DataFrame:
    """Add a column in the usual unit for each one in millionths: `x_score_fraction`, `x_s`."""
    converted = {
        converted_name: table[name].astype("float64") / PER_UNIT
        for name in table.columns
        if (converted_name := name_converted(name))
    }
    return table.assign(**converted)


def read_table(path: Path, columns: Mapping[str, Kind], others: Kind | None = None) -> pd.DataFrame:
    """Read a table as `read_columns` does, and give each column the dtype of its kind."""
    series = {}
    for name, values in read_columns(path, columns, others).items():
        dtype = "Int64" if None in values else _DTYPES[columns.get(name, others)]
        series[name] = pd.Series(values, dtype=dtype)
    return pd.DataFrame(series)
