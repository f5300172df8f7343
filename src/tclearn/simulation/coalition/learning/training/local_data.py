"""The records that one hospital may use in a round, as arrivals and withdrawals change them."""

from dataclasses import dataclass, field, replace

from tclearn.config.faults import hospital_of
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.data import Samples, Share, samples_digest
from tclearn.fl.privacy.dp import number_patients
from tclearn.ledger.format.data_blocks import DataStatement, disclosed_row_count
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.budget import Patients
from tclearn.loading.data_digest import salt_digest

from ..plan import TrainingPlan
from ..records.own_records import OwnRecords
from ..records.withdrawn_rows import WithdrawalOrder, count_remaining
from .own_training import OwnTraining


@dataclass(frozen=True, slots=True, kw_only=True)
class OwnData:
    """The patients of one instance's hospital."""

    instance: str
    share: Share
    """The hospital's training set and its local validation set L."""
    expert_set: Samples | None
    """The patients on whom only the hospital's experts rate models, if there are any."""
    records: OwnRecords | None
    """The sets of each round, which replace `share` and `expert_set` if records arrive or are
    withdrawn; otherwise None."""
    respects_consent: bool
    """False if the hospital keeps training on patients who withdrew."""
    salt: str | None = field(repr=False)
    """The scenario's `salt`, for the digests that the hospital publishes."""


class LocalData:
    """One instance's training and validation sets, for its trainer, prover and validator."""

    def __init__(self, own: OwnData, plan: TrainingPlan, training: OwnTraining) -> None:
        self.instance = own.instance
        self.node = NodeId(hospital_of(own.instance))
        self.plan = plan
        """The plan, with this round's shared validation set G."""
        self._own = own
        self._share = own.share
        """The training set and the L of this round."""
        self._order = WithdrawalOrder(plan.seed, self.node, own.share.train)
        self._training = training
        self._committed: tuple[OwnRecords, ChainState] | None = None
        """The arguments of the last `load_round`; None unless records are kept in blocks."""

    @property
    def local_set(self) -> Samples:
        """This round's local validation set L."""
        return self._share.local

    @property
    def first_training_set(self) -> Samples:
        """The training set before any withdrawal."""
        return self._order.first

    @property
    def expert_set(self) -> Samples | None:
        """The patients of this round on whom only its experts rate models, if there are any."""
        if self._committed is None:
            return self._own.expert_set
        records, state = self._committed
        return records.expert_set(state)

    @property
    def is_committed(self) -> bool:
        """Whether the records are kept in blocks, so that the sets can differ between rounds."""
        return self._committed is not None

    @property
    def lacks_consent(self) -> bool:
        """Whether the training set has records whose consent was withdrawn."""
        if self._committed is None or self._own.respects_consent:
            return False
        records, state = self._committed
        return len(self._share.train) > len(records.share(state).train)

    @property
    def train_count(self) -> int:
        """The number of training samples, as others see it in an update's weight and timing."""
        share = self._share
        if self._committed is not None:  # a hospital that ignores withdrawals does not admit it
            records, state = self._committed
            share = records.share(state)
        return disclosed_row_count(len(share.train), self.plan)

    @property
    def validate_count(self) -> int:
        """The number of samples on which a candidate is validated: G and L together."""
        count = len(self.plan.global_set) + len(self._share.local)
        return disclosed_row_count(count, self.plan)

    def load_round(self, records: OwnRecords, state: ChainState) -> None:
        """Load the training set, L and G of the round after a chain."""
        share = records.share(state, consent=self._own.respects_consent)
        global_set = records.global_set.at(state)
        sets_changed = (share.train, global_set) != (self._share.train, self.plan.global_set)
        if sets_changed or self._committed is None:
            self._training.renew(share.train, global_set)
        self._committed = (records, state)
        self._share = share
        self.plan = replace(self.plan, global_set=global_set)

    def follow_consent(self, state: ChainState) -> None:
        """Stop training on the records whose withdrawal a chain has recorded."""
        self._train_on(self._order.restrict_to_consent(self._share.train, state))

    def restrict(self, count: int) -> None:
        """Train on the `count` rows that withdrawals leave; an audit may raise it again."""
        self._train_on(self._order.take_remaining(count))

    def preview_withdrawal(self, fraction_ppm: int) -> tuple[int, Digest]:
        """Return the number and digest of the rows that withdrawing a fraction would leave.

        At least one row is withdrawn.
        """
        left = count_remaining(len(self._share.train), fraction_ppm)
        return left, self._commit(self._order.take_remaining(left))

    def patients(self) -> Patients:
        """The patients whose privacy budget an update spends."""
        if self._committed is not None:
            records, state = self._committed
            return records.patients(state)
        rows = self._order.list_remaining(len(self._share.train))
        patients = number_patients(self._order.first)[rows]
        return {0: frozenset(patients.tolist())}  # all records are in one block

    def commit_to_records(self) -> DataStatement | None:
        """The commitment for the next update; None unless data are kept in blocks."""
        if self._committed is None:
            return None
        records, state = self._committed
        return records.statement(state)

    def under_review(self, slot: int) -> tuple[Samples, Digest]:
        """The samples that reviewers score in a slot, and the digest that names them."""
        if self._committed is None:
            samples = self._training.samples(slot)
            return samples, self._commit(samples)
        records, state = self._committed
        samples, name = records.under_review(state)
        return self._training.samples(slot, samples), name

    def _commit(self, samples: Samples) -> Digest:
        return salt_digest(samples_digest(samples), self._own.salt)

    def _train_on(self, samples: Samples) -> None:
        if samples is not self._share.train:
            self._share = Share(samples, self._share.local)
            self._training.restrict(samples)
