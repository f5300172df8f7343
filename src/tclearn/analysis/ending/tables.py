"""Reads a run's tables of rounds and updates, which alone record which updates were poisoned."""

from bisect import bisect_left
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeAlias

from tclearn.config.faults.base import hospital_of
from tclearn.ledger.format.block import Core, RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.simulation.engine.directory import METRICS_FOLDER
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.columns import read_columns
from tclearn.simulation.runs.stored.tables import COLUMNS

Row: TypeAlias = Mapping[str, Any]
PoisonedBlocks: TypeAlias = Mapping[int, Sequence[str]]
"""By height, the hospitals whose poisoned updates are part of the block's model."""

_DECISIONS = (RecordType.ACCEPTED, RecordType.REJECTED, RecordType.END)


@dataclass(frozen=True, slots=True)
class RunTables:
    """The rows of a run's `rounds` and `updates` tables, read without pandas."""

    rounds: Sequence[Row] = ()
    """The first block that was recorded at each height, in order."""
    updates: Sequence[Row] = ()
    """The submitted updates."""

    def find_decision(self, slot: int) -> Row | None:
        """Return the block that accepted or rejected a slot's updates, or else the end block.

        For masked updates, that block comes after the slot in which they were sent.
        """
        first = bisect_left(self.rounds, slot, key=lambda row: row["height"])
        return next((row for row in self.rounds[first:] if row["type"] in _DECISIONS), None)

    def find_poisoned_blocks(self, outcome: RecordType) -> PoisonedBlocks:
        """Return the models with this outcome in which a poisoned update had any weight."""
        blocks: dict[int, list[str]] = {}
        for update in self.updates:
            if not update["poisoned"] or update["fate"] != outcome or update.get("weight") == 0:
                continue
            if decision := self.find_decision(update["slot"]):
                blocks.setdefault(decision["height"], []).append(hospital_of(update["hospital"]))
        return blocks


def read_tables(run: Path) -> RunTables:
    """Read the tables of a run; they are empty if it was killed or is a copy made for sharing."""
    try:
        return RunTables(_read_rows(run, "rounds"), _read_rows(run, "updates"))
    except ReportError:
        return RunTables()


def list_poisoners(core: Core, poisoned: PoisonedBlocks) -> list[str]:
    """Return the hospitals whose poisoned updates a block accepts.

    The block's contributors are checked too, because after a fork several blocks share a height.
    """
    if core.type is not RecordType.ACCEPTED or not isinstance(core.body, ModelCandidate):
        return []
    poisoners = poisoned.get(core.height, ())
    return [entry.author for entry in core.body.updates if entry.author in poisoners]


def _read_rows(run: Path, table: str) -> list[Row]:
    columns = read_columns(run / METRICS_FOLDER / f"{table}.csv", COLUMNS[table])
    return [dict(zip(columns, row, strict=True)) for row in zip(*columns.values(), strict=True)]
