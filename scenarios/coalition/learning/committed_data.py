"""The records that a chain allows in its next round, and the commitments to them.

Everything here is a function of the chain. A hospital after a crash, and an auditor who has the
data, therefore find the same sets and the same roots.
"""

import hashlib
import math
from collections.abc import Callable, Mapping, Sequence
from typing import Final

import numpy as np

from tclearn.crypto.digest import Digest, digest, sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.cohort import Samples, Share, samples_digest
from tclearn.fl.cohort.dataset import Rows
from tclearn.fl.cohort.quality import image_quality
from tclearn.fl.cohort.timeline import RecordSet, Timeline
from tclearn.fl.model import from_bytes
from tclearn.fl.private import patients_of
from tclearn.fl.validate import evaluate
from tclearn.ledger.format.data_blocks import (
    SALT_SIZE,
    DataBlock,
    DataStatement,
    FirstBlocks,
    rounded_count,
    salted_root,
)
from tclearn.ledger.format.genesis import DataCommitment, DataCommitments
from tclearn.ledger.format.model import ModelFile
from tclearn.ledger.holdings import Holdings
from tclearn.ledger.models import AcceptedModel
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.record_list import RecordList

from ...errors import SimulationError
from .plan import TrainingPlan

FileOf = Callable[[ModelFile], bytes]
"""Reads a model that the chain names."""

_SCORES_MAX: Final = 500
_IMAGE_SIDE_MIN: Final = 3


class CommittedData:
    """The data of a coalition that keeps them in blocks. A hospital asks only for its own."""

    def __init__(self, timeline: Timeline, hospitals: Sequence[NodeId], seed: int) -> None:
        self.timeline = timeline
        self._train = dict(zip(hospitals, timeline.train, strict=True))
        self._local = dict(zip(hospitals, timeline.local, strict=True))
        sets = (*timeline.train, *timeline.local, timeline.global_set)
        self._secrets = {each: _secret(each, seed) for each in sets}
        self._scores: dict[tuple[Samples, Digest], int] = {}

    # Sets

    def share(self, node: NodeId, state: ChainState, *, consent: bool = True) -> Share:
        """A hospital's training set and L; without `consent`, it trains on withdrawn rows too."""
        count, number = _position(node, state)
        train = self._train[node].at(count, number if consent else 0)
        return Share(train, self._local[node].at(count, number))

    def global_set(self, state: ChainState) -> Samples:
        """The blocks of G that the members have voted for, without withdrawn patients."""
        count = len(_holdings(state).global_set)
        return self.timeline.global_set.at(count, state.round_count + 1)

    def patients(self, node: NodeId, state: ChainState) -> Mapping[int, frozenset[int]]:
        """By block, the patients that a hospital trains on. Each keeps one number in all blocks."""
        train = self._train[node]
        rows = train.rows(*_position(node, state))
        blocks, patients = train.blocks[rows], patients_of(train.samples)[rows]
        return {
            int(each): frozenset(patients[blocks == each].tolist()) for each in np.unique(blocks)
        }

    def best_score(self, plan: TrainingPlan, state: ChainState, file_of: FileOf) -> int | None:
        """The best score on today's G among the models in use since G last grew; None before any.

        The scores on the ledger cannot serve, because they were measured on another G.
        """
        renewed, samples = _holdings(state).global_set[-1].before.height, self.global_set(state)
        if len(self._scores) > _SCORES_MAX:
            self._scores.clear()
        models = [each.model for each in state.models if each.height >= max(1, renewed)]
        for model in models:
            if (samples, model.file) not in self._scores:
                weights = from_bytes(plan.model, file_of(model))
                score = evaluate(plan.model, weights, samples, plan.thresholds.score)
                self._scores[samples, model.file] = score
        return max((self._scores[samples, model.file] for model in models), default=None)

    def before_withdrawn(self, node: NodeId, state: ChainState, until: int) -> AcceptedModel | None:
        """The last model without the patients who left a hospital's training set up to a round.

        None if the current model is without them already.
        """
        train = self._train[node]
        for each in _holdings(state).hospitals[node]:
            rounds = train.withdrawn_from[train.blocks == each.block.number]
            if ((each.first_round < rounds) & (rounds <= until)).any():
                return None if each.before.height == state.models[-1].height else each.before
        return None

    # Commitments

    def founding(self) -> DataCommitments:
        """What the genesis says of the data."""
        blocks = {node: self._block(each, 0) for node, each in self._train.items()}
        global_block, calendar = self._block(self.timeline.global_set, 0), self.timeline.calendar
        hospitals = tuple(
            DataCommitment(node, block.root, self._block(self._local[node], 0).root, block.rows)
            for node, block in sorted(blocks.items())
        )
        first = FirstBlocks(blocks, global_block, calendar.rounds_per_year if calendar else None)
        return DataCommitments(global_block.root, hospitals, first)

    def statement(self, node: NodeId, state: ChainState) -> DataStatement:
        """What a hospital signs with its update in the next round."""
        (count, number), listed = _position(node, state), self.record_list(node, state)
        available, shared = self.timeline.available(number), self.timeline.global_set
        votes = range(len(_holdings(state).global_set), available)
        return DataStatement(
            salted_root(listed.records, listed.salts),
            tuple(self._block(self._train[node], each) for each in range(count, available)),
            tuple(self._block(shared, each) for each in votes),
        )

    def record_list(self, node: NodeId, state: ChainState) -> RecordList:
        """What opens the root of that statement."""
        (count, number), train = _position(node, state), self._train[node]
        withdrawn = train.withdrawals(number) | self._local[node].withdrawals(number)
        records, salts = self._salted(train, train.rows(count, number), f"round {number}")
        return RecordList(number, records, salts, withdrawn)

    def _block(self, records: RecordSet, number: int) -> DataBlock:
        """A block without the patients who withdrew before it arrived."""
        calendar = self.timeline.calendar
        rows = records.rows(number + 1, 1 if calendar is None else calendar.first_round(number))
        rows = rows[records.blocks[rows] == number]
        return DataBlock(
            number=number,
            root=salted_root(*self._salted(records, rows, f"block {number}")),
            rows=rounded_count(len(rows)),
            patients=rounded_count(len(np.unique(patients_of(records.samples)[rows]))),
            quality=int(100 * self._quality(records, rows)) if len(rows) else 0,
        )

    def _quality(self, records: RecordSet, rows: Rows) -> float:
        """Of square images the variance that is not noise; else the cells that have a value."""
        _, *sides = self.timeline.first.image_shape or (0,)
        if len(sides) == 2 and sides[0] == sides[1] >= _IMAGE_SIDE_MIN:
            return image_quality(records.samples.features[rows].reshape(-1, math.prod(sides)))
        return float(records.filled[rows].mean())

    def _salted(
        self, records: RecordSet, rows: Rows, purpose: str
    ) -> tuple[tuple[tuple[Digest, str], ...], bytes]:
        salts = hashlib.shake_256(self._secrets[records] + purpose.encode())
        return tuple(records.records[row] for row in rows.tolist()), salts.digest(
            SALT_SIZE * len(rows)
        )


def _secret(records: RecordSet, seed: int) -> Digest:
    """The source of a set's salts. A replay must repeat them, so it is not drawn from the system.

    It depends on every record of the set: the seed alone, which a run publishes, reveals nothing.
    """
    withdrawals = sha256(records.withdrawn_from.astype("<i8").tobytes())
    return digest("tclearn/record-salts/v1", [seed, samples_digest(records.samples), withdrawals])


def _holdings(state: ChainState) -> Holdings:
    if state.holdings is None:
        raise SimulationError("expected a chain that keeps data in blocks")
    return state.holdings


def _position(node: NodeId, state: ChainState) -> tuple[int, int]:
    """The number of a hospital's blocks on the ledger, and that of the next round."""
    return len(_holdings(state).hospitals[node]), state.round_count + 1
