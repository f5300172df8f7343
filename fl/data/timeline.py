"""Tracks which records exist in each round, as new ones arrive and patients withdraw consent.

Records arrive in numbered batches, called "blocks" (not those of the ledger). Block 0 is there from
the start. G is the shared validation set, L a hospital's local validation set, and T the test set.
"""

from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Final

import numpy as np
import numpy.typing as npt

from tclearn.crypto.digest import Digest, sha256

from ..row_counts import RowCounts
from .cohort import Cohort, Share
from .dataset import Labels, Rows, Samples, little_endian

NEVER: Final = 2**62
"""The round of a withdrawal that does not happen."""

_SELECTIONS_MAX: Final = 3
"""The most subsets of one set that are cached; hospitals may be in different rounds."""

PatientIds = npt.NDArray[np.str_]


@dataclass(frozen=True, slots=True)
class Calendar:
    """The schedule by which blocks of records arrive. Block 0 is available in round 1."""

    rounds_per_year: int
    blocks_per_year: int

    def arrived(self, round_number: int) -> int:
        """The number of blocks that have arrived when a round starts."""
        return 1 + (round_number - 1) * self.blocks_per_year // self.rounds_per_year

    def first_round(self, block: int) -> int:
        """The round at whose start a block arrives."""
        return 1 + -(-block * self.rounds_per_year // self.blocks_per_year)


@dataclass(frozen=True, eq=False, repr=False, kw_only=True)
class RecordSet:
    """All rows that ever belong to one set: a training, validation, test or experts' set."""

    samples: Samples
    ids: PatientIds
    """str[n], the patient of each row."""
    blocks: Labels
    """int64[n], the block in which each row arrives."""
    withdrawn_from: Labels
    """int64[n], the first round without consent, or `NEVER`."""
    filled: npt.NDArray[np.float64]
    """float64[n], the fraction of each row's cells that had a value."""
    _selections: dict[bytes, Samples] = field(default_factory=dict, init=False)

    def rows(self, block_count: int, round_number: int) -> Rows:
        """Return the rows in the first `block_count` batches whose patients consent in a round.

        In round 0, all patients do.
        """
        return np.flatnonzero((self.blocks < block_count) & (round_number < self.withdrawn_from))

    def at(self, block_count: int, round_number: int) -> Samples:
        """Return the samples that `rows` selects; they are cached while the selection holds."""
        rows = self.rows(block_count, round_number)
        key = rows.tobytes()
        if key not in self._selections:
            if len(self._selections) >= _SELECTIONS_MAX:
                del self._selections[next(iter(self._selections))]
            self._selections[key] = self.samples.take(rows)
        return self._selections[key]

    @cached_property
    def records(self) -> tuple[tuple[Digest, str], ...]:
        """The digest and the patient of each row."""
        features = (self.samples.features[row].astype("<f4") for row in range(len(self.samples)))
        labels = little_endian(self.samples.truth)
        rows = zip(features, labels[:, None], self.ids.tolist(), strict=True)
        return tuple((sha256(x.tobytes() + y.tobytes()), patient) for x, y, patient in rows)

    def withdrawals(self, round_number: int) -> dict[str, int]:
        """The patients without consent in a round, each with the first such round."""
        gone = self.withdrawn_from <= round_number
        return dict(zip(self.ids[gone].tolist(), self.withdrawn_from[gone].tolist(), strict=True))


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Timeline:
    """A divided data set over the rounds of a run."""

    first: Cohort
    """The cohort at the start: block 0, before any withdrawal."""
    train: tuple[RecordSet, ...]
    """The training set of each hospital."""
    local: tuple[RecordSet, ...]
    """The local validation set L of each hospital."""
    global_set: RecordSet
    test_set: RecordSet
    calendar: Calendar | None
    """When blocks arrive; None if all records are there from the start."""
    experts: tuple[RecordSet, ...] = ()
    """The experts' set of each hospital; empty if experts have no patients of their own."""
    used: bool = True
    """Whether the hospitals use the blocks that arrive after the first. The test set T grows in any
    case."""
    remarks: tuple[str, ...] = ()
    """Remarks on how lists of withdrawals were matched; they quote no id."""

    def arrived(self, round_number: int) -> int:
        """The number of blocks that have arrived when a round starts."""
        return 1 if self.calendar is None else self.calendar.arrived(round_number)

    def available(self, round_number: int) -> int:
        """The number of blocks that the hospitals have when a round starts."""
        return self.arrived(round_number) if self.used else 1

    def test_set_at(self, round_number: int) -> Samples:
        """Return the test set T as it is in a round."""
        return self.test_set.at(self.arrived(round_number), round_number)

    def cohort_at(self, round_number: int) -> Cohort:
        """The records that have arrived by a round and have consent in it."""
        when = self.available(round_number), round_number
        pairs = zip(self.train, self.local, strict=True)
        return replace(
            self.first,
            global_set=self.global_set.at(*when),
            shares=tuple(Share(train.at(*when), local.at(*when)) for train, local in pairs),
            test_set=self.test_set_at(round_number),
            expert_sets=tuple(expert_set.at(*when) for expert_set in self.experts),
            row_counts=self.count_rows(round_number),
        )

    def count_rows(self, round_number: int) -> RowCounts:
        """Count the rows read, dropped, never arrived, withdrawn and used by a run's last round."""
        hospital_sets = (*self.train, *self.local, *self.experts, self.global_set)
        sets = [(record_set, self.available(round_number)) for record_set in hospital_sets]
        sets.append((self.test_set, self.arrived(round_number)))
        total = sum(len(records.blocks) for records, _ in sets)
        arrived = sum(len(records.rows(block_count, 0)) for records, block_count in sets)
        used = sum(len(records.rows(block_count, round_number)) for records, block_count in sets)
        dropped = self.first.row_counts.dropped if self.first.row_counts else 0
        return RowCounts(
            read=total + dropped,
            dropped=dropped,
            never_arrived=total - arrived,
            withdrawn=arrived - used,
            used=used,
        )
