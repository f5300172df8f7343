"""The work on one cell: its batches, evaluated in the order of replications, not of arrival."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import takewhile

from ..definition.family import Cell
from ..estimation.estimates import Rows
from .stopping import Rule, count_successes


@dataclass(frozen=True, slots=True)
class Batch:
    """Some replications of a cell, to be computed at once."""

    number: int
    """The position of the batch in its cell, from 0."""
    first: int
    """The index of the batch's first replication."""
    count: int
    stored_count: int = 0
    """The number of replications at the start of the batch that are already computed."""


class Job:
    """The work on one cell: it hands out batches until their results satisfy a stopping rule."""

    def __init__(self, cell: Cell, rule: Rule, size: int, skipped: int | None = None) -> None:
        """Start a cell that is computed in batches of `size`, without the batch `skipped`."""
        self.cell = cell
        self.rule = rule
        """The rule that decides when the cell has enough replications."""
        self.successes = 0
        """The examined replications that `count_successes` counts."""
        self.count = 0
        """The number of replications examined."""
        self.done = False
        """Whether the cell has enough replications."""
        self._size = size
        self._skipped = skipped
        self._stored: dict[int, tuple[bytes, ...]] = {}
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
        sure = batch.number == self._looked or batch.number * self._size < self.rule.least
        if not (sure or ahead):
            return None
        self._given += 1
        return batch

    def give(self, number: int, lines: tuple[bytes, ...]) -> None:
        """Store the result of a batch, and examine every batch whose predecessors are in."""
        self._results[number] = (*self._stored.pop(number, ()), *lines)
        while not self.done and self._looked in self._results:
            rows = [json.loads(line) for line in self._results[self._looked]]
            self._looked += 1
            self.count += len(rows)
            self.successes += count_successes(rows, self.cell.question)
            self.done = self.rule.enough(self.successes, self.count)

    def recover(self, stored: Mapping[int, bytes]) -> int:
        """Reuse the replications of an earlier run; return how many are in complete batches."""
        number = recovered = 0
        while (batch := self._batch(number)) is not None:
            lines = [stored.get(index) for index in range(batch.first, batch.first + batch.count)]
            present = tuple(filter(None, takewhile(bool, lines)))
            if len(present) == batch.count:
                self.give(number, present)
                recovered += batch.count
            elif present:
                self._stored[number] = present
            number += 1
        return recovered

    def lines(self) -> tuple[bytes, ...]:
        """Return the examined replications as lines of JSON, in order."""
        return tuple(line for number in range(self._looked) for line in self._results[number])

    def rows(self) -> Rows:
        """Return the examined replications as parsed rows, in order."""
        return [json.loads(line) for line in self.lines()]

    def _batch(self, number: int) -> Batch | None:
        count = min(self._size, self.rule.most - number * self._size)
        first = (number + (self._skipped is not None and number >= self._skipped)) * self._size
        return Batch(number, first, count, len(self._stored.get(number, ()))) if count > 0 else None
