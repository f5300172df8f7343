"""One hospital's training and validation sets in each round, and its commitments to them.

The sets are a function of the chain. A hospital after a crash, and an auditor who has the data,
therefore find the same ones.
"""

from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np

from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.data import Samples, Share
from tclearn.fl.data.review_sums import PATIENTS_MIN
from tclearn.fl.data.timeline import RecordSet
from tclearn.fl.privacy.dp import number_patients
from tclearn.ledger.format.data_blocks import (
    DataStatement,
)
from tclearn.ledger.models import AcceptedModel
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.record_list import RecordList
from tclearn.ledger.storage.salt_secrets import SaltSecrets

from .committed_sets import CommittedSet, GlobalRecords, holdings_of
from .salts import RandomSalts, Records, SeedSalts
from .withdrawn_rows import WithdrawalOrder


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class OwnRecords:
    """The records of one hospital over the rounds of a run."""

    node: NodeId
    train: CommittedSet
    """The hospital's training set."""
    local: CommittedSet
    """The hospital's local validation set L."""
    experts: RecordSet | None
    """The patients on whom only the hospital's experts rate models, if there are any."""
    global_set: GlobalRecords
    """The shared validation set G."""
    salts: SeedSalts | RandomSalts
    """The salts of the hospital's commitment in each round."""

    # Sets

    def share(self, state: ChainState, *, consent: bool = True) -> Share:
        """The hospital's training set and L; without `consent`, withdrawn rows are trained on."""
        block_count, round_number = self._position(state)
        # Nobody has withdrawn in round 0.
        train = self.train.records.at(block_count, round_number if consent else 0)
        return Share(train, self.local.records.at(block_count, round_number))

    def has_withdrawal(self, before: ChainState, after: ChainState) -> bool:
        """Whether any training patient withdraws between the chain states `before` and `after`."""
        block_count, round_number = self._position(before)
        rows_before = self.train.records.rows(block_count, round_number)
        rows_after = self.train.records.rows(block_count, after.round_count + 1)
        return len(rows_after) < len(rows_before)

    def expert_set(self, state: ChainState) -> Samples | None:
        """The experts' patients who have arrived and consent; None without experts."""
        if self.experts is None:
            return None
        return self.experts.at(self.train.count_available(state), state.round_count + 1)

    def under_review(self, state: ChainState) -> tuple[Samples, Digest]:
        """The hospital's newest blocks as they arrived, and the digest of their roots.

        Small blocks wait until they have `PATIENTS_MIN` patients together. Two reviews thus cover
        the same rows or disjoint ones, and the difference of their sums reveals no patient.
        """
        train = self.train.records
        count = self.train.count_available(state)
        patient_of_row = number_patients(train.samples)
        arrived = [self.train.arrived_rows(block) for block in range(count)]
        start, end = 0, 1
        for stop in range(2, count + 1):
            waiting_rows = np.concatenate(arrived[end:stop])
            if len(np.unique(patient_of_row[waiting_rows])) >= PATIENTS_MIN:
                start, end = end, stop
        roots = [self.train.block(block).root for block in range(start, end)]
        samples = train.samples.take(np.concatenate(arrived[start:end]))
        return samples, digest("tclearn/reviewed-blocks/v1", [*roots])

    def patients(self, state: ChainState) -> Mapping[int, frozenset[int]]:
        """Return the training patients' numbers by data block; they are the same in all blocks."""
        train = self.train.records
        rows = train.rows(*self._position(state))
        blocks = train.blocks[rows]
        patients = number_patients(train.samples)[rows]
        return {
            int(block): frozenset(patients[blocks == block].tolist()) for block in np.unique(blocks)
        }

    def before_withdrawn(self, state: ChainState, until: int) -> AcceptedModel | None:
        """Return the last model from before training on patients who withdrew by round `until`.

        Return None if the current model is without them already.
        """
        train = self.train.records
        for holding in holdings_of(state).hospitals[self.node]:
            rounds = train.withdrawn_from[train.blocks == holding.block.number]
            if ((holding.first_round < rounds) & (rounds <= until)).any():
                return None if holding.before.height == state.models[-1].height else holding.before
        return None

    # Commitments

    def statement(self, state: ChainState) -> DataStatement:
        """Return the data commitment that the hospital signs with its next update."""
        holdings = holdings_of(state)
        # It names the blocks that have arrived and are not on the ledger: its own, and those of G.
        return DataStatement(
            self.root(state),
            self.train.blocks_from(len(holdings.hospitals[self.node]), state),
            self.global_set.blocks_from(len(holdings.global_set), state),
        )

    def records(self, state: ChainState) -> Records:
        """The records that the hospital may train on in the next round."""
        return self.train.list_records(self.train.records.rows(*self._position(state)))

    def root(self, state: ChainState) -> Digest:
        """The commitment to the training records of the next round."""
        return self.salts.round_root(state.round_count + 1, self.records(state))

    def record_list(self, state: ChainState) -> RecordList | None:
        """The list that opens the commitment of the next round; None if its salts are destroyed."""
        number = state.round_count + 1
        records = self.records(state)
        salts = self.salts.round_salts(number, len(records))
        if salts is None:
            return None
        return RecordList(number, records, salts, self.list_withdrawals(number))

    def list_withdrawals(self, number: int) -> dict[str, int]:
        """The patients without consent in a round, each with the first such round."""
        withdrawn: dict[str, int] = {}
        for records in (self.train.records, self.local.records, self.experts):
            if records is not None:
                withdrawn |= records.withdrawals(number)
        return withdrawn

    def renew_salts(self, state: ChainState) -> SaltSecrets | None:
        """Ratchet the random salt secrets to the next round; return them if they have changed."""
        if (
            self.salts.stored_secrets is None
            or state.round_count + 1 in self.salts.stored_secrets.roots
        ):
            return None
        self.root(state)  # the first root of a round replaces the secret of the last
        return self.salts.stored_secrets

    def _position(self, state: ChainState) -> tuple[int, int]:
        """Return the count of this hospital's data blocks on the ledger, and the next round."""
        return len(holdings_of(state).hospitals[self.node]), state.round_count + 1


def select_training_set(
    order: WithdrawalOrder, records: OwnRecords | None, state: ChainState
) -> Samples:
    """Return the rows on which a hospital may train in the round after a chain."""
    if records is None:
        return order.restrict_to_consent(order.first, state)
    return records.share(state).train
