"""Checks the properties that custom protocols declare, and reports them as expectations.

A custom protocol can declare `always` properties (invariants), which must hold in every run within
the fault bound, and `sometimes` properties, which at least one run should reach.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tclearn.formatting.humanize import plural
from tclearn.simulation.engine.own_properties import NOTES

from ..definition.family import Cell
from ..results_schema import ExpectationResult
from .estimates import Rows
from .guarantees import is_within_bound


@dataclass(slots=True)
class _Tally:
    runs: int = 0
    first: str | None = None
    """The `--show` option for the first run that broke an invariant or reached a wanted state."""
    searched: bool = False
    """Whether a guided search was among the runs."""


def _describe_livelock_search(cell: Cell, row: Mapping[str, Any]) -> str:
    runs = plural(row["livelock"]["runs"], "run")
    coalition = f"{cell.task.faulty} of {len(cell.task.scenario.hospitals)} hospitals"
    return f"no livelock was found in {runs} in which {coalition} attacked a timely network"


class PropertyTallies:
    """Collects the results of custom protocols' `always` and `sometimes` properties in a study."""

    def __init__(self) -> None:
        self._tallies: dict[tuple[str, str, str], _Tally] = {}
        self._notes: dict[str, None] = {}

    def add(self, cell: Cell, rows: Rows) -> None:
        """Count the runs of a cell. An invariant may fail beyond the fault bound."""
        protocol = Path(cell.task.scenario.protocol.name).name
        for row in rows:
            self._notes |= {f"{protocol}: {NOTES[mark]}": None for mark in NOTES if mark in row}
            if "livelock" in row and row["termination"] != "violated":
                self._notes[f"{protocol}: {_describe_livelock_search(cell, row)}"] = None
            for kind, results in row.get("properties", {}).items():
                if kind == "always" and not is_within_bound("consistency", cell.task, row["seed"]):
                    continue
                for name, met in results.items():
                    tally = self._tallies.setdefault((protocol, kind, name), _Tally())
                    tally.runs += row["coverage"]["runs"] if "coverage" in row else 1
                    tally.searched |= "coverage" in row
                    if met == (kind == "sometimes"):
                        tally.first = tally.first or f"--show {cell.id} {row['replication']}"

    def notes(self) -> list[str]:
        """Return the warnings about protocols that do not amount to a violated property."""
        return list(self._notes)

    def expectations(self) -> Iterator[ExpectationResult]:
        """Yield the result of an expectation for each property that a protocol declares.

        A `sometimes` property that a search has missed may still be reachable, so it is undecided.
        """
        for (protocol, kind, name), tally in self._tallies.items():
            is_wanted = kind == "sometimes"
            is_seen = tally.first is not None
            if is_wanted and not (is_seen or tally.searched):
                continue
            event = "reached" if is_wanted else "violated"
            yield ExpectationResult(
                expects=f"{protocol}: {kind} {name}",
                met=is_seen == is_wanted,
                found=f"{event}: {tally.first}" if is_seen else f"not {event} in {tally.runs} runs",
                undecided=is_wanted and not is_seen,
            )
