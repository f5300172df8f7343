"""The learning side of one hospital: trains, combines and judges, on its own data.

A poisoning hospital differs here and nowhere else: its consensus side is the unmodified protocol.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

import numpy as np
from numpy.typing import NDArray

from tclearn.config.errors import SimulationError
from tclearn.config.rng import stream
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.norm_proof import encode_payload
from tclearn.fl.adaptive_thresholds import Change
from tclearn.fl.admission import UpdateStatus
from tclearn.fl.aggregation.mean import fedavg
from tclearn.fl.candidate import Candidate, ModelClaim, claim_for
from tclearn.fl.data import Samples, Share, samples_digest
from tclearn.fl.data.quality import image_quality
from tclearn.fl.dp import patients_of
from tclearn.fl.model import ModelSpec, from_bytes, to_bytes
from tclearn.fl.update import Update, apply, norm_of, update_digest
from tclearn.fl.validate import (
    Measured,
    Validation,
)
from tclearn.ledger.format.candidate import UpdateEntry
from tclearn.ledger.format.data_blocks import rounded_count
from tclearn.ledger.format.notice import MILLION
from tclearn.ledger.poisoner_search import SearchStage
from tclearn.ledger.secure_aggregation.keys import EpochKeys
from tclearn.ledger.secure_aggregation.masking import MaskedContribution, UpdateContext, hide
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.budget import BudgetBook, Patients

from ..wire.joint_key import SumKeys, encrypted
from .batch_training import BatchTraining
from .committed_data import CommittedData, FileOf
from .judge import FIRST_BAR, Judge
from .norms import Norm, Proven, proof_randomness, proven
from .plan import TrainingPlan
from .poisoning import Poisoning
from .update_log import Origin

REVIEWED_MAX: Final = 40
"""The limit on the images of a block that a reviewer examines."""


class Learner:
    """One hospital's data, its acceptance threshold, and its randomness."""

    def __init__(
        self,
        instance: str,
        node: NodeId,
        share: Share,
        plan: TrainingPlan,
        poisonings: tuple[Poisoning, ...],
        batch: BatchTraining,
    ) -> None:
        self._instance = instance
        self.node = node
        """The hospital that owns the data."""
        self._share = share
        self._brought = share.train
        self._plan = plan
        self._poisonings = poisonings
        self._batch = batch
        self._judge = Judge(plan, share.local)
        self._bar = FIRST_BAR
        self._stage = SearchStage.IDLE
        self._bound_step = 0
        self.direction: bytes | None = None
        """The direction that this round's updates must not oppose, if the search requires one."""
        self._integers: dict[int, NDArray[np.int64]] = {}
        self._origins: dict[int, Origin] = {}
        self.rekeyed = False
        """Whether the hospital's first key is no longer valid."""
        self.respects_consent = True
        """False if the hospital keeps training on patients who have withdrawn."""
        self._committed: tuple[CommittedData, ChainState] | None = None

    @property
    def model(self) -> ModelSpec:
        """The architecture of the model."""
        return self._plan.model

    @property
    def plan(self) -> TrainingPlan:
        """The plan, with the G of this round."""
        return self._plan

    @property
    def local_set(self) -> Samples:
        """The L of this round."""
        return self._share.local

    def attacks(self, slot: int) -> bool:
        """Whether the hospital itself poisons its update of a slot."""
        return any(not each.stolen_key for each in self._active(slot))

    def is_impersonated(self, slot: int) -> bool:
        """Whether a thief replaces its update of a slot."""
        return not self.rekeyed and any(each.stolen_key for each in self._active(slot))

    def _active(self, slot: int) -> list[Poisoning]:
        number = self._batch.round_numbers.of(slot)
        return [each for each in self._poisonings if each.active(number)]

    @property
    def norm(self) -> Norm | None:
        """The quantisation and the norm rule; None without proofs."""
        return self._plan.norm and self._plan.norm.at(self._bound_step)

    def follow(self, stage: SearchStage, bound_step: int, model: bytes) -> None:
        """Adopt the ledger's rules for the next updates of a model."""
        self._stage, self._bound_step = stage, bound_step
        self.direction = self._plan.direction(model) if stage is SearchStage.DIRECTION else None

    def follow_data(self, data: CommittedData, state: ChainState, file_of: FileOf) -> None:
        """Load the training set, L and G of the round after a chain, and set the threshold."""
        share = data.share(self.node, state, consent=self.respects_consent)
        global_set = data.global_set(state)
        changed = (share.train, global_set) != (self._share.train, self._plan.global_set)
        if changed or self._committed is None:
            self._batch.renew(self._instance, share.train, global_set)
        self._committed, self._share = (data, state), share
        self._plan = replace(self._plan, global_set=global_set)
        self._judge = Judge(self._plan, share.local)
        self.set_threshold(file_of(state.model), data.best_score(self._plan, state, file_of))

    def _stated(self, entry: UpdateEntry) -> UpdateEntry:
        """An entry with the commitment to its records, if data are kept in blocks."""
        if self._committed is None:
            return entry
        data, state = self._committed
        return replace(entry, data=data.statement(self.node, state))

    def can_prove(self, slot: int) -> bool:
        """Whether the update of a slot passes the direction rule; a forger claims that it does."""
        if self.norm is None or self.direction is None or self._origins[slot].forged:
            return True
        return self.norm.follows(self._integers[slot], self.direction)

    def keep(self, count: int) -> None:
        """Learn from the first records alone: consent for the others was withdrawn."""
        self._share = Share(self._first(count), self._share.local)
        self._batch.restrict(self._instance, self._share.train)

    def without(self, fraction_ppm: int) -> tuple[int, Digest]:
        """The number and digest of the records left after a withdrawal; at least one stays."""
        count = len(self._share.train)
        left = max(0, min(count - 1, count - count * fraction_ppm // MILLION))
        return left, samples_digest(self._first(left))

    def _first(self, count: int) -> Samples:
        return self._brought.take(self._remaining_rows(count))

    def _remaining_rows(self, count: int) -> NDArray[np.int64]:
        """The rows that remain after withdrawals, whose order is random."""
        order = stream(self._plan.seed, self.node, "consent").permutation(len(self._brought))
        return np.sort(order[:count])

    def charge(self, book: BudgetBook | None, slot: int, update: Update) -> bool:
        """Book an update against the privacy budget, if there is one; whether it may be sent."""
        privacy = self._plan.privacy
        if privacy is None or book is None:
            return True
        return book.book(slot, update_digest(update), self._patients(), privacy.updates_max)

    def _patients(self) -> Patients:
        if self._committed is not None:
            data, state = self._committed
            return data.patients(self.node, state)
        patients = patients_of(self._brought)[self._remaining_rows(self.train_count)]
        return {0: frozenset(patients.tolist())}

    def discard(self, slot: int) -> None:
        """Forget an update that is not sent."""
        self._integers.pop(slot, None)
        self._origins.pop(slot, None)

    def under_review(self, slot: int) -> tuple[Samples, Digest]:
        """The samples that its reviewers judge in a slot, and the digest that names them."""
        if self._committed is None:
            samples = self._batch.samples(self._instance, slot)
            return samples, samples_digest(samples)
        data, state = self._committed
        samples, name = data.under_review(self.node, state)
        return self._batch.samples(self._instance, slot, samples), name

    def quality(self, images: bytes, owner: NodeId, slot: int) -> int:
        """The quality of a random sample of another hospital's images, in ppm; 0 without any."""
        width = self.model.input_count
        if not images or len(images) % (4 * width):
            return 0
        rows = np.frombuffer(images, "<f4").reshape(-1, width)
        chance = stream(self._plan.seed, self._instance, "review", owner, slot)
        chosen = chance.permutation(len(rows))[:REVIEWED_MAX]
        return int(image_quality(rows[chosen].astype(np.float32)) * MILLION)

    @property
    def train_count(self) -> int:
        """Samples it trains on, as others see it in the weight and the timing of its update."""
        if self._committed is None:
            return len(self._share.train)
        data, state = self._committed
        return rounded_count(len(data.share(self.node, state).train))

    @property
    def validate_count(self) -> int:
        """Samples it judges a candidate on: G and L."""
        count = len(self._plan.global_set) + len(self._share.local)
        return count if self._committed is None else rounded_count(count)

    def train(self, slot: int, base_file: bytes, *, drawn: bool = False) -> Update:
        """Train one round from the model in ``base_file``, with this hospital's attacks.

        With `drawn`, it trains on a random half of the records.
        """
        batch, active = self._batch, self._active(slot)
        if any(each.pauses(self._stage) or (each.stolen_key and self.rekeyed) for each in active):
            batch, active = batch.without_attacks(self._instance), []
        delta = batch.delta(self._instance, slot, base_file, self._bar, drawn=drawn)
        length, sent, over, integers = norm_of(delta), delta, False, None
        forges, norm = any(each.forges for each in active), self.norm
        if norm is not None:
            generator = stream(self._plan.seed, self._instance, "quantise", slot)
            integers = norm.integers(delta, generator, clip=not forges)
            if self.direction is not None and any(each.evades for each in active):
                integers = norm.projected(integers, self.direction)
            self._integers[slot] = integers
            sent, over = norm.update_of(integers), length > norm.quantizer.clip
        self._origins[slot] = Origin(length, norm_of(sent), over, bool(active), forges, integers)
        claims = max((each.claims for each in active), default=1)
        return Update(self.node, sent, self.train_count * claims)

    def origin(self, slot: int) -> Origin:
        """The origin of the last update trained for a slot, for an observer."""
        return self._origins.pop(slot)

    def entry(self, update: Update) -> UpdateEntry:
        """The ledger's entry for an update without a norm proof."""
        return self._stated(UpdateEntry(self.node, update_digest(update), update.sample_count))

    def prove(self, sample_count: int, place: UpdateContext, keys: SumKeys | None) -> Proven | None:
        """Prove the norm of the update trained for a slot; None without proofs.

        With `keys`, the opening is encrypted; otherwise the leader sees it. The proof's randomness
        derives from the seed, so that a replay gives the same file. The operator of a simulation
        can therefore recompute it.
        """
        norm, values = self._plan.norm, self._integers.pop(place.slot, None)
        if norm is None or values is None:
            return None
        secrets = proof_randomness(self._plan.seed, (self._instance, place.slot))
        written = encode_payload if keys is None else partial(encrypted, norm.rule, keys)
        made = proven(norm.rule, values, self.node, sample_count, place, secrets, written)
        return replace(made, entry=self._stated(made.entry))

    def hide(
        self, threshold: int, sample_count: int, place: UpdateContext, keys: EpochKeys
    ) -> MaskedContribution:
        """Mask the update trained for a slot, and prove its norm.

        `threshold` hospitals together can rebuild the seeds of an author that falls silent.
        """
        plan, values = self._plan, self._integers.pop(place.slot)
        if plan.norm is None:
            raise SimulationError("expected hidden updates to be proven")
        secrets = proof_randomness(plan.seed, (self._instance, place.slot))
        place = replace(place, direction=self.direction)
        hidden = hide(plan.norm.rule, threshold, values, sample_count, place, keys, secrets)
        return replace(hidden, entry=self._stated(hidden.entry))

    def opened(self, base_file: bytes, total: bytes, count: int) -> Candidate:
        """The candidate from the base model and the recovered sum of this many updates."""
        file = self._plan.proven_sum(base_file, total, count, self._bound_step)
        if file is None:
            raise SimulationError("expected hidden updates to be proven")
        return self._candidate(file)

    def combine(self, base_file: bytes, updates: Sequence[Update], total: bytes) -> Candidate:
        """The base plus the mean of the updates; with norm proofs, that of the `total` file."""
        plan = self._plan
        proven = plan.proven_sum(base_file, total, len(updates), self._bound_step)
        if proven is None:
            base = from_bytes(plan.model, base_file)
            proven = to_bytes(apply(plan.model, base, fedavg(updates)))
        return self._candidate(proven)

    def admitted(
        self, base_file: bytes, updates: Sequence[Update]
    ) -> tuple[Candidate | None, tuple[UpdateStatus, ...]]:
        """The aggregate of a round's admitted updates, if any, and the status of each."""
        file, fates = self._plan.step(base_file, updates)
        return (self._candidate(file) if file else None), fates

    @property
    def combines(self) -> bool:
        """Whether single updates are admitted and combined by rules."""
        return self._plan.combination is not None

    def spoiled(self, candidate: Candidate) -> Candidate:
        """The proposal of a malicious leader: the candidate with every weight negated."""
        weights = from_bytes(self.model, candidate.file)
        return self._candidate(to_bytes({name: -each for name, each in weights.items()}))

    def _candidate(self, file: bytes) -> Candidate:
        """A model with the score that it has on G."""
        return Candidate(file, claim_for(file, self._plan.on_g(file).global_ppm))

    def is_sum(self, base_file: bytes, file: bytes, total: bytes, count: int) -> bool:
        """Whether a candidate equals its base plus the mean of the proven updates, if any."""
        return self._plan.proven_sum(base_file, total, count, self._bound_step) in (None, file)

    def validate(self, file: bytes, claimed: ModelClaim) -> Validation:
        """Judge a candidate on G, then on L."""
        return self._judge.validate(file, claimed, self._bar)

    def judge(self, measured: Measured | Validation) -> Validation:
        """Judge a candidate that was measured on G already."""
        return self._judge.judge(measured, self._bar)

    def set_threshold(self, file: bytes, best_score: int | None) -> None:
        """Set the threshold from the current model and the best score on G so far, if any."""
        self._bar = self._judge.bar_after(self._bar, file, best_score)

    def tried(self, file: bytes) -> None:
        """Add a candidate to the history, whether it is accepted or not."""
        self._bar = self._judge.tried(self._bar, file)

    def remember(self, candidates: Iterable[tuple[bytes, bytes]]) -> None:
        """Rebuild the history after a crash, from pairs of model and candidate, newest first."""
        changes: tuple[Change, ...] = ()
        for before, file in candidates:
            if len(changes) >= self._plan.thresholds.history:
                break
            changes = (
                self._judge.tried(self._judge.bar_after(FIRST_BAR, before, 0), file).changes
                + changes
            )
        self._bar = replace(self._bar, changes=changes)

    def local_score(self, file: bytes) -> int:
        """The score of a model on this hospital's own L, in millionths."""
        return self._judge.bar_after(FIRST_BAR, file, 0).last_local_ppm

    def is_loss(self, before: bytes, after: bytes, best_score: int | None) -> bool:
        """Whether a model would fail on G or L after another, whichever checks the run uses."""
        strict = Judge(
            replace(self._plan, checks=frozenset({"global", "local"})), self._share.local
        )
        if self._committed is not None and best_score is not None:  # that was on another G
            best_score = self._candidate(before).claim.global_score_ppm
        bar = strict.bar_after(FIRST_BAR, before, best_score)
        return not strict.validate(after, self._candidate(after).claim, bar).accept

    def adopt(self, file: bytes, global_score: int, local_score: int | None = None) -> None:
        """Raise the threshold to an accepted model; scores are in millionths."""
        self._bar = self._judge.raised(self._bar, file, global_score, local_score)
