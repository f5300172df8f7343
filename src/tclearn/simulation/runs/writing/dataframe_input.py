"""Stores a data frame as the data of a run, and derives declarations from its column types.

Unlike a file, a frame identifies its categories and missing values. Text columns are inspected,
because they may hold numbers or dates.
"""

import json
import re
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import pandas as pd
from pandas.api.types import is_bool_dtype, is_numeric_dtype
from ruamel.yaml import YAML

from tclearn.config.checks import suggest_known
from tclearn.config.data_section import DataSection
from tclearn.config.errors import ScenarioError
from tclearn.fl.data.spec import TableSpec
from tclearn.fl.readers.dates import looks_like_date
from tclearn.fl.readers.header import clean_column_name
from tclearn.fl.readers.measurements import are_measurements
from tclearn.fl.readers.missing_values import is_missing_marker
from tclearn.fl.readers.text import normalise_text, spreadsheet_cell
from tclearn.ledger.errors import StoreError
from tclearn.loading.data import fractions_of
from tclearn.loading.data_check import DataCheck, inspect_table

_PADDED_CODE: Final = re.compile(r"0\d+")
"""A code such as a postcode; measurements have no leading zeros."""


def write_frame(
    frame: pd.DataFrame, file: Path, roles: Mapping[str, str | None]
) -> tuple[str, ...]:
    """Write a data frame, and return the settings by which a scenario learns from it.

    Args:
        frame: One row per visit or patient.
        file: Where to write it; a run does not keep its data, and a replay looks for them there.
        roles: The columns `label`, `site` and `patient` of `data`, as far as there are such.

    Raises:
        ScenarioError: There is no such column, or one holds dates.
        StoreError: The file cannot be written.
    """
    frame = normalise_column_names(frame, roles)
    flags = {name: "Int8" for name in frame.columns if is_bool_dtype(frame[name])}
    try:
        file.parent.mkdir(parents=True, exist_ok=True)
        _for_spreadsheets(frame.astype(flags)).to_csv(file, index=False, lineterminator="\n")
    except OSError as error:
        raise StoreError(f"cannot write {file}: {error.strerror}") from None
    features = [name for name in frame.columns if name not in map(_name, roles.values())]
    texts = {name: _distinct(frame[name]) for name in features if _is_text(frame[name])}
    numbers = {name: words for name, words in texts.items() if _are_numbers(name, words)}
    gaps = {name: sorted(filter(is_missing_marker, words)) for name, words in numbers.items()}
    where = {name: words for name, words in gaps.items() if words}
    words = [name for name in features if not is_numeric_dtype(frame[name]) and name not in numbers]
    section = {
        "source": str(file.resolve()),
        **{role: name for role, name in roles.items() if name is not None},
        "missing": {
            "values": [""] if frame.isna().any(axis=None) else [],
            **({"where": where} if where else {}),
        },
        "columns": {"categories": words},
        **({} if roles.get("site") is None else {"partition": "by-site"}),
    }
    hospitals = () if roles.get("site") is None else ("hospitals=by-site",)
    return (f"data={json.dumps(section, ensure_ascii=False)}", *hospitals)


def check_frame(frame: pd.DataFrame, roles: Mapping[str, str]) -> DataCheck:
    """Describe a data frame, and say how to learn from it.

    Raises:
        DataError: It cannot be read.
        ScenarioError: There is no such column.
    """
    import pyarrow as arrow

    from tclearn.fl.readers.parquet import typed_table

    original, frame = frame, normalise_column_names(frame, roles).reset_index(drop=True)
    typed = pd.DataFrame({name: _for_arrow(frame[name]) for name in frame.columns})
    table = typed_table(Path("frame"), arrow.Table.from_pandas(typed))
    role_columns = {role: _name(name) for role, name in roles.items()}
    declared = TableSpec(
        role_columns.get("label", ""),
        site=role_columns.get("site"),
        patient=role_columns.get("patient"),
    )
    check, spec = inspect_table(table, "frame", declared, fractions_of(DataSection()), "")
    call = _format_call(original, spec, check.first_scenario) if check.first_scenario else ""
    return replace(check, first_scenario=call, first_step="To learn from it:")


def _format_call(frame: pd.DataFrame, spec: TableSpec, scenario: str) -> str:
    """Return the Python call that learns from a frame as a proposed scenario would."""
    dropped = [name for name in frame.columns if _name(name) in spec.drop]
    data = f"frame.drop(columns={dropped})" if dropped else "frame"
    tree = YAML(typ="safe").load(scenario)
    overrides = {"hospitals": tree["hospitals"]} if tree["hospitals"] != "by-site" else {}
    if overrides and spec.site:
        overrides["data.partition"] = "iid"
    if "selection" in tree:
        overrides["selection"] = tree["selection"]
    if spec.positive:
        overrides["data.label"] = tree["data"]["label"]
    if spec.drop_rows or any(spec.missing):
        overrides["data.missing"] = tree["data"]["missing"]
    rules = {"data.columns.limits": spec.limits, "data.columns.units": spec.units}
    overrides |= {key: value for key, value in rules.items() if value}
    settings = [
        f"{key}={json.dumps(value, ensure_ascii=False)}" for key, value in overrides.items()
    ]
    named = {"label": spec.label, "site": spec.site, "patient": spec.patient, "settings": settings}
    arguments = "".join(f", {key}={value!r}" for key, value in named.items() if value)
    return f'tclearn.run("fedavg", "runs/mine", data={data}{arguments})'


def _for_arrow(column: "pd.Series[Any]") -> "pd.Series[Any]":
    """Turn Python objects and intervals into the text that `write_frame` stores."""
    if isinstance(column.dtype, pd.SparseDtype):
        column = column.astype(column.dtype.subtype)
    if isinstance(column.dtype, pd.CategoricalDtype):
        return column.astype("string").astype("category")
    return column if column.dtype.kind in "biufmM" else column.astype("string")


def _for_spreadsheets(frame: pd.DataFrame) -> pd.DataFrame:
    """Escape the names and cells that a spreadsheet would evaluate."""
    return pd.DataFrame(
        {
            spreadsheet_cell(name): cells
            if is_numeric_dtype(cells)
            else cells.map(spreadsheet_cell)
            for name, cells in frame.reset_index(drop=True).items()
        }
    )


def _name(column: object) -> str:
    return "" if column is None else clean_column_name(str(column))


def normalise_column_names(frame: pd.DataFrame, roles: Mapping[str, str | None]) -> pd.DataFrame:
    """Return a frame whose columns have one name each, as text; a role may be that of its index.

    Raises:
        ScenarioError: A name occurs twice, or there is no column for a role.
    """
    untyped: object = frame  # callers in notebooks are not type-checked
    if not isinstance(untyped, pd.DataFrame):
        raise ScenarioError(f"expected a pandas DataFrame, found {type(untyped).__name__}")
    wanted = [name for name in roles.values() if name is not None and name not in frame.columns]
    frame = frame.reset_index([name for name in frame.index.names if name in wanted])
    frame = frame.set_axis(list(map(_name, frame.columns)), axis="columns")
    for twice in frame.columns[frame.columns.duplicated()]:
        raise ScenarioError(f"the frame has two columns '{twice}'; rename one")
    for role, name in roles.items():
        if name is not None and _name(name) not in frame.columns:
            raise ScenarioError(
                f"the frame has no column '{name}' ({role}); "
                f"{suggest_known(name, list(frame.columns))}"
            )
    return frame


def _is_text(column: "pd.Series[Any]") -> bool:
    """Whether a column holds text that is not declared as categories.

    Raises:
        ScenarioError: It holds dates or spans of time.
    """
    if isinstance(column.dtype, pd.CategoricalDtype) or is_numeric_dtype(column):
        return False
    if column.dtype.kind in "mM" or isinstance(column.dtype, pd.PeriodDtype):
        raise _dates_error(str(column.name))
    return True


def _distinct(column: "pd.Series[Any]") -> list[str]:
    return [normalise_text(str(value)) for value in column.dropna().unique()]


def _are_numbers(name: str, words: list[str]) -> bool:
    """Whether a text column holds measurements; the reader converts them or names the odd cell.

    Raises:
        ScenarioError: It holds dates.
    """
    present = [word for word in words if not is_missing_marker(word)]
    if 2 * sum(map(looks_like_date, present)) > len(present):
        raise _dates_error(name)
    return are_measurements(present) and not any(map(_PADDED_CODE.fullmatch, present))


def _dates_error(name: str) -> ScenarioError:
    return ScenarioError(
        f"the column '{name}' holds dates; leave it out, or turn it into numbers, such as days"
    )
