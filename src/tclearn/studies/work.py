"""Plans the remaining work of a study: batches of cells, and probes of thresholds.

It is pure: it issues batches and receives their results, without processes, files or clocks. It
evaluates results in the order of replications, not of arrival.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Protocol

from .family import Cell, Family
from .statistics import Decision, Probe, next_probe
from .stopping import Rule, choose_stopping_rule, count_hits, decision


@dataclass(frozen=True, slots=True)
class Batch:
    """Some replications of a cell, to be computed at once."""

    number: int
    """Its place in the cell, from 0."""
    first: int
    """The first replication."""
    count: int


class Job:
    """One cell: batches that are computed, and whether they are enough."""

    def __init__(self, cell: Cell, rule: Rule, size: int) -> None:
        """Start a cell that is computed in batches of `size` replications."""
        self.cell = cell
        self.rule = rule
        """When it has enough replications."""
        self.hits = 0
        """In how many replications, of those looked at, the measure is what is counted."""
        self.count = 0
        """The number of replications examined."""
        self.done = False
        """Whether they are enough."""
        self._size = size
        self._given = 0
        self._looked = 0
        self._results: dict[int, tuple[bytes, ...]] = {}

    def take(self, *, ahead: bool) -> Batch | None:
        """Return the next batch; with `ahead`, even one that may turn out to be unnecessary."""
        while True:
            batch = self._batch(self._given)
            if self.done or batch is None:
                return None
            if batch.number not in self._results:
                break
            self._given += 1  # it was kept from an earlier run
        sure = batch.number == self._looked or batch.first < self.rule.least
        if not (sure or ahead):
            return None
        self._given += 1
        return batch

    def give(self, number: int, lines: tuple[bytes, ...]) -> None:
        """Take the result of a batch; look at all whose predecessors are there."""
        self._results[number] = lines
        while not self.done and self._looked in self._results:
            rows = [json.loads(line) for line in self._results[self._looked]]
            self._looked += 1
            self.count += len(rows)
            self.hits += count_hits(rows, self.cell.question)
            self.done = self.rule.enough(self.hits, self.count)

    def recover(self, stored: Mapping[int, bytes]) -> int:
        """Take whole batches from what is kept of an earlier run; how many replications."""
        number = recovered = 0
        while (batch := self._batch(number)) is not None:
            lines = [stored.get(index) for index in range(batch.first, batch.first + batch.count)]
            if all(lines):
                self.give(number, tuple(line for line in lines if line is not None))
                recovered += batch.count
            number += 1
        return recovered

    def lines(self) -> tuple[bytes, ...]:
        """The replications that were looked at, in order; later ones do not count."""
        return tuple(line for number in range(self._looked) for line in self._results[number])

    def _batch(self, number: int) -> Batch | None:
        first = number * self._size
        count = min(self._size, self.rule.most - first)
        return Batch(number, first, count) if count > 0 else None


class Source(Protocol):
    """A cell or a threshold search, which yields one job after the other."""

    family: Family
    """Of which cells."""

    def next(self) -> Cell | None:
        """The next cell to be done; None when all is found out."""

    def learn(self, job: Job) -> None:
        """Take a cell that is done."""


@dataclass(slots=True)
class FixedCell:
    """One cell with a fixed number of replications."""

    family: Family
    cell: Cell
    _done: bool = False

    def next(self) -> Cell | None:
        """The cell, until it is done."""
        return None if self._done else self.cell

    def learn(self, job: Job) -> None:
        """Take the cell."""
        self._done = True


@dataclass(slots=True)
class Search:
    """A threshold, by bisection."""

    family: Family
    """Of which cells."""
    known: dict[int, Decision] = field(default_factory=dict)
    """The decisions so far, by the index of the number of faulty hospitals."""
    undecided: bool = False
    """Whether some number could not be decided with all replications."""

    def next(self) -> Cell | None:
        """The next cell to be done; None when the threshold is located, or cannot be."""
        counts = self.family.counts or ()
        if self.undecided:
            return None
        step = next_probe(self.known, 0, len(counts) - 1)
        return self.family.cell(counts[step.faulty]) if isinstance(step, Probe) else None

    def learn(self, job: Job) -> None:
        """Take a cell that is done."""
        outcome = decision(self.family, job.hits, job.count)
        if outcome is None:
            self.undecided = True
        else:
            self.known[(self.family.counts or ()).index(job.cell.task.faulty)] = outcome


@dataclass(slots=True)
class SafetyThresholdSearch:
    """With how many faulty hospitals safety is violated first: one number after the other."""

    family: Family
    """Of which cells."""
    known: dict[int, Decision] = field(default_factory=dict)
    """The decisions so far, by the index of the number of faulty hospitals."""

    def next(self) -> Cell | None:
        """The next cell to be done; None once there was a violation, or with the last number."""
        counts = self.family.counts or ()
        if "broken" in self.known.values() or len(self.known) == len(counts):
            return None
        return self.family.cell(counts[len(self.known)])

    def learn(self, job: Job) -> None:
        """Take a cell that is done."""
        self.known[len(self.known)] = "broken" if job.hits else "held"


def list_sources(families: tuple[Family, ...]) -> Iterator[Source]:
    """Yield the cells and threshold searches, in the order of the study."""
    for family in families:
        if family.bisects:
            yield Search(family)
        elif family.climbs:
            yield SafetyThresholdSearch(family)
        else:
            for cell in family.cells():
                yield FixedCell(family, cell)


def start_job(source: Source, cell: Cell, size: int) -> Job:
    """Begin a cell."""
    return Job(cell, choose_stopping_rule(source.family), size)
