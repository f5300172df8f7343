"""One set of records that arrive in blocks, and the commitments to these blocks."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from typing import Final

import numpy as np

from tclearn.config.errors import SimulationError
from tclearn.crypto.digest import Digest
from tclearn.fl.data import Samples
from tclearn.fl.data.dataset import Rows
from tclearn.fl.data.quality import image_quality
from tclearn.fl.data.timeline import Calendar, RecordSet
from tclearn.fl.errors import DataError
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.privacy.dp import number_patients
from tclearn.ledger.data_commitments import DataCommitmentState
from tclearn.ledger.format.data_blocks import (
    DataBlock,
    rounded_count,
)
from tclearn.ledger.format.model import ModelFile
from tclearn.ledger.state import ChainState

from ..plan import TrainingPlan
from ..scorable import explain_withdrawal, score_global_set
from .salts import (
    Records,
    SetSalts,
    keyed_records,
)

FileOf = Callable[[ModelFile], bytes]
"""Reads a model that the chain names."""

_SCORES_MAX: Final = 500
_IMAGE_SIDE_MIN: Final = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class BlockRules:
    """When the blocks of a run arrive, and what a commitment to one states."""

    calendar: Calendar | None
    """The schedule of arrivals; None if the hospitals never get a second block."""
    image_shape: tuple[int, ...]
    """The channels and sides of a record that is an image; otherwise empty."""
    keyed: bool
    """Whether the digests of records are HMACs under a secret key, instead of plain hashes; this
    depends on the ledger format."""
    states_quality: bool
    """Whether a commitment states the block's quality; not under differential privacy."""


class CommittedSet:
    """A training set or a validation set, with the salts of its blocks."""

    def __init__(self, records: RecordSet, salts: SetSalts, rules: BlockRules) -> None:
        self.records = records
        self.salts = salts
        self._rules = rules

    def count_available(self, state: ChainState) -> int:
        """Return the number of data blocks that have arrived by the round after `state`."""
        calendar = self._rules.calendar
        return 1 if calendar is None else calendar.arrived(state.round_count + 1)

    def arrived_rows(self, number: int) -> Rows:
        """The rows of a block, without the patients who withdrew before it arrived."""
        calendar = self._rules.calendar
        arrival_round = 1 if calendar is None else calendar.first_round(number)
        rows = self.records.rows(number + 1, arrival_round)
        return rows[np.flatnonzero(self.records.blocks[rows] == number)]

    def list_records(self, rows: Rows) -> Records:
        """The digest and the patient of some rows."""
        listed = self._record_digests
        return tuple(listed[row] for row in rows.tolist())

    def block(self, number: int) -> DataBlock:
        """The commitment to a block as it arrived."""
        rows = self.arrived_rows(number)
        return DataBlock(
            number=number,
            root=self.salts.block_root(number, self.list_records(rows)),
            rows=rounded_count(len(rows)),
            patients=rounded_count(len(np.unique(number_patients(self.records.samples)[rows]))),
            quality=int(100 * self._quality(rows)) if self._rules.states_quality else None,
        )

    def blocks_from(self, first: int, state: ChainState) -> tuple[DataBlock, ...]:
        """Return the commitments to the arrived data blocks, from number `first` on."""
        return tuple(self.block(number) for number in range(first, self.count_available(state)))

    @cached_property
    def _record_digests(self) -> Records:
        if self._rules.keyed:
            return keyed_records(self.records, self.salts.key)
        return self.records.records

    def _quality(self, rows: Rows) -> float:
        """Rate rows from 0 to 1: square images by non-noise variance, others by filled cells."""
        if not len(rows):
            return 0
        _, *sides = self._rules.image_shape or (0,)
        if len(sides) == 2 and sides[0] == sides[1] >= _IMAGE_SIDE_MIN:
            return image_quality(self.records.samples.features[rows].reshape(-1, math.prod(sides)))
        return float(self.records.filled[rows].mean())


class GlobalRecords(CommittedSet):
    """The shared validation set G over the rounds of a run."""

    def __init__(self, records: RecordSet, salts: SetSalts, rules: BlockRules) -> None:
        super().__init__(records, salts, rules)
        self._scores: dict[tuple[Samples, Digest], int] = {}
        """Cached scores in millionths, by the version of G and the digest of the model file."""
        self._last_checked: Samples | None = None
        """The latest G that has passed `_check_withdrawals`."""

    def at(self, state: ChainState) -> Samples:
        """The blocks of G that the members have voted for, without withdrawn patients."""
        return self.records.at(len(holdings_of(state).global_set), state.round_count + 1)

    def best_score(self, plan: TrainingPlan, state: ChainState, file_of: FileOf) -> int | None:
        """Return the best score on the current G among the models in use since G last grew.

        Return None if there is no such trained model.

        The scores on the ledger cannot serve, because they were measured on another G.
        """
        samples = self.at(state)
        if samples is not self._last_checked:
            self._check_withdrawals(plan, state)
            self._last_checked = samples
        if len(self._scores) > _SCORES_MAX:
            self._scores.clear()
        # The model at height 0 is the untrained one, which sets no threshold.
        first_height = max(1, holdings_of(state).global_set[-1].before.height)
        models = [accepted.model for accepted in state.models if accepted.height >= first_height]
        for model in models:
            if (samples, model.file) not in self._scores:
                weights = from_bytes(plan.model, file_of(model))
                self._scores[samples, model.file] = score_global_set(
                    plan.model, weights, samples, plan.thresholds.score, state.round_count + 1
                )
        return max((self._scores[samples, model.file] for model in models), default=None)

    def _check_withdrawals(self, plan: TrainingPlan, state: ChainState) -> None:
        """Raise `DataError` if withdrawals leave the current G without a score.

        Slow votes can leave G with fewer blocks than the check before the run has assumed.
        """
        block_count = len(holdings_of(state).global_set)
        number = state.round_count + 1
        problem = explain_withdrawal(plan.model, plan.thresholds, self.records, block_count, number)
        if problem is not None:
            raise DataError(problem)


def holdings_of(state: ChainState) -> DataCommitmentState:
    """The blocks of data that a chain has recorded."""
    if state.holdings is None:
        raise SimulationError("expected a chain that keeps data in blocks")
    return state.holdings
