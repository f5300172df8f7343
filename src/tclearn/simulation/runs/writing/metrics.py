"""Writes the tables of a run, such as its rounds, verdicts and updates, as one CSV file each."""

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from functools import partial
from math import isnan
from pathlib import Path
from typing import Any

from tclearn.formatting.spreadsheet import csv_text
from tclearn.ledger.errors import StoreError
from tclearn.ledger.storage.durability import make_folder

from ...coalition.learning.training.update_log import UpdateRow
from ...coalition.outcome import Outcome, RoundRow
from ...engine.payload import Work
from ..stored.tables import COLUMNS, PER_UNIT, Kind, name_converted


def _of_origin(name: str, row: UpdateRow) -> object:
    return getattr(row.origin, name)


_VALUES: Mapping[str, Mapping[str, Callable[[Any], object]]] = {
    "rounds": {
        "type": lambda row: row.type.value,
        "authors": lambda row: " ".join(row.authors),
        "round_number": lambda row: row.round_count if row.ends_round else None,
        "cause": lambda row: "" if row.loss is None else row.loss.cause.value,
        "late": lambda row: " ".join(row.late),
        "reject_count": lambda row: sum(row.reject_reasons.values()),
        "reject_reasons": lambda row: " ".join(
            f"{reason}:{count}" for reason, count in row.reject_reasons.items()
        ),
    },
    "verdicts": {"hospital": lambda row: row.instance},
    "updates": {
        "hospital": lambda row: row.instance,
        **{
            name: partial(_of_origin, name)
            for name in ("norm", "sent_norm", "over_bound", "poisoned", "forged")
        },
        "refused_count": lambda row: len(row.refused_by),
        "refused_by": lambda row: " ".join(row.refused_by),
        "fate": lambda row: row.fate.value,
        "kept_share": lambda row: row.origin.kept_share,
        "whole_loss": lambda row: row.origin.whole_loss,
    },
    "messages": {
        "sender": lambda row: row[0][0],
        "receiver": lambda row: row[0][1],
        "message_count": lambda row: row[1].message_count,
        "size_bytes": lambda row: row[1].size_bytes,
        "held_count": lambda row: row[1].held_count,
        "dropped_count": lambda row: row[1].dropped_count,
        "lost_count": lambda row: row[1].lost_count,
        "resent_count": lambda row: row[1].resent_count,
    },
    "costs": {
        "hospital": lambda row: row.instance,
        "message_count": lambda row: row.sent.message_count,
        "size_bytes": lambda row: row.sent.size_bytes,
    },
    "stages": {
        "hospital": lambda row: row.instance,
        "kind": lambda row: "computing" if isinstance(row.stage, Work) else "sending",
        "stage": lambda row: row.stage.value,
        "message_count": lambda row: row.sent.message_count,
        "size_bytes": lambda row: row.sent.size_bytes,
    },
}
"""By table and column, the function that gets a value from a row. Other columns are read from the
row's field of the same name."""


def tables(outcome: Outcome) -> dict[str, list[list[object]]]:
    """The rows of the tables by name, in the columns that `COLUMNS` says.

    Scores are in millionths, times in simulated microseconds, sizes in bytes.
    """
    rows: Mapping[str, Iterable[object]] = {
        "rounds": outcome.rounds,
        "verdicts": outcome.verdicts,
        "updates": outcome.updates,
        "messages": outcome.traffic.items(),
        "costs": outcome.costs,
        "stages": outcome.stages,
    }
    return {name: [_cells(name, row) for row in rows[name]] for name in COLUMNS}


def tabulate_round(row: RoundRow) -> dict[str, Any]:
    """A block's row of the table of rounds, with scores also as fractions and times in seconds."""
    cells: dict[str, Any] = dict(zip(COLUMNS["rounds"], _cells("rounds", row), strict=True))
    return cells | {
        converted: None if value is None else value / PER_UNIT
        for name, value in cells.items()
        if (converted := name_converted(name))
    }


def write_tables(outcome: Outcome, folder: Path) -> None:
    """Write every table.

    Raises:
        StoreError: A file cannot be written.
    """
    try:
        make_folder(folder)
        for name, table in tables(outcome).items():
            (folder / f"{name}.csv").write_bytes(csv_text((COLUMNS[name], *table)).encode())
    except OSError as error:
        raise StoreError(f"cannot write the tables in {folder}: {error.strerror}") from None


def remove_tables(folder: Path) -> None:
    """Remove the tables, and their folder unless it has files of the user."""
    with suppress(OSError):
        for name in COLUMNS:
            (folder / f"{name}.csv").unlink(missing_ok=True)
        folder.rmdir()


def _cells(name: str, row: object) -> list[object]:
    values = _VALUES[name]
    return [
        _cell(kind, values[column](row) if column in values else getattr(row, column))
        for column, kind in COLUMNS[name].items()
    ]


def _cell(kind: Kind, value: Any) -> object:
    """Convert a value for the CSV file; None and NaN become empty cells."""
    if kind == "number" and value is not None:
        return None if isnan(value) else float(value)
    return value
