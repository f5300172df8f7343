"""The work on one cell: its batches, evaluated in the order of replications, not of arrival.

Workers finish batches in any order. A `Job` buffers their results and shows them to the stopping
rule in order, so the number of replications does not depend on the workers' timing.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import takewhile

from ..definition.family import Cell
from ..estimation.estimates import Rows
from ..estimation.stopping import Rule, count_successes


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
        """The number of successes among the examined replications, as `count_successes` defines
        them."""
        self.count = 0
        """The number of replications examined."""
        self.done = False
        """Whether the cell has enough replications."""
        self._batch_size = size
        self._skipped_batch = skipped
        self._partial_results: dict[int, tuple[bytes, ...]] = {}
        """The stored first replications of incomplete batches, by batch number."""
        self._issued_count = 0
        """The number of batches that were handed out, or passed over as already computed."""
        self._examined_count = 0
        """The number of batches that the stopping rule has seen."""
        self._results: dict[int, tuple[bytes, ...]] = {}

    def next_batch(self, *, ahead: bool) -> Batch | None:
        """Return the next batch; with `ahead`, even one that may turn out to be unnecessary."""
        while True:
            batch = self._make_batch(self._issued_count)
            if self.done or batch is None:
                return None
            if batch.number not in self._results:
                break
            self._issued_count += 1  # it was kept from an earlier run

        # The rule cannot stop before the batch that it waits for, nor below its minimum.
        is_below_minimum = batch.number * self._batch_size < self.rule.least
        is_needed = batch.number == self._examined_count or is_below_minimum
        if not (is_needed or ahead):
            return None
        self._issued_count += 1
        return batch

    def add_result(self, number: int, lines: tuple[bytes, ...]) -> None:
        """Store the result of a batch, and examine every batch whose predecessors are in."""
        self._results[number] = (*self._partial_results.pop(number, ()), *lines)
        while not self.done and self._examined_count in self._results:
            rows = [json.loads(line) for line in self._results[self._examined_count]]
            self._examined_count += 1
            self.count += len(rows)
            self.successes += count_successes(rows, self.cell.question)
            self.done = self.rule.enough(self.successes, self.count)

    def recover(self, stored_lines: Mapping[int, bytes]) -> int:
        """Reuse the replications of an earlier run; return how many are in complete batches."""
        number = 0
        recovered_count = 0
        while (batch := self._make_batch(number)) is not None:
            lines = map(stored_lines.get, range(batch.first, batch.first + batch.count))
            first_lines = tuple(filter(None, takewhile(bool, lines)))
            if len(first_lines) == batch.count:
                self.add_result(number, first_lines)
                recovered_count += batch.count
            elif first_lines:
                self._partial_results[number] = first_lines
            number += 1
        return recovered_count

    def lines(self) -> tuple[bytes, ...]:
        """Return the examined replications as lines of JSON, in order."""
        return tuple(
            line for number in range(self._examined_count) for line in self._results[number]
        )

    def rows(self, first: int = 0) -> Rows:
        """Return the examined replications from position `first` on as parsed rows, in order."""
        return [json.loads(line) for line in self.lines()[first:]]

    def _make_batch(self, number: int) -> Batch | None:
        count = min(self._batch_size, self.rule.most - number * self._batch_size)
        if count <= 0:
            return None
        is_shifted = self._skipped_batch is not None and number >= self._skipped_batch
        first = (number + is_shifted) * self._batch_size
        return Batch(number, first, count, len(self._partial_results.get(number, ())))
