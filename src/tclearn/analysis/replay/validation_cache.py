"""A cache of validations, shared by all replicas of a coalition."""

from collections.abc import Mapping
from dataclasses import replace

from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import ProofError
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.errors import WeightsError
from tclearn.fl.model import from_bytes
from tclearn.fl.validate import AcceptanceThreshold, Validation, evaluate
from tclearn.ledger.errors import BlobError
from tclearn.ledger.format.body import candidate_digest
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.norm import direction_digest
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.simulation.coalition.learning.candidates import claim_of
from tclearn.simulation.coalition.learning.committed_data import CommittedData
from tclearn.simulation.coalition.learning.judge import FIRST_THRESHOLD, Judge
from tclearn.simulation.coalition.learning.plan import TrainingPlan
from tclearn.simulation.coalition.learning.triggers import refuse_backdoor

from .rebuilding import Rebuilt, rebuild

ThresholdsByHospital = Mapping[NodeId, AcceptanceThreshold]
"""The acceptance thresholds, by hospital."""


class ValidationCache:
    """Computes the hospitals' verdicts on candidates, and caches those of one height."""

    def __init__(
        self, judges: Mapping[NodeId, Judge], plan: TrainingPlan, blobs: BlobStore
    ) -> None:
        self._judges = judges
        self._plan = plan
        self._blobs = blobs
        self._files: dict[Digest, bytes] = {}
        self._scores: dict[Digest, int | None] = {}
        self._validations: dict[tuple[NodeId, Digest, AcceptanceThreshold], Validation] = {}
        self._raised: dict[tuple[NodeId, Digest, AcceptanceThreshold], AcceptanceThreshold] = {}
        self._rebuilt: dict[tuple[Digest, Digest], Rebuilt | None] = {}
        self._followed: tuple[Digest, ThresholdsByHospital] | None = None
        self.validation_count = 0
        """Validations that were computed."""

    @property
    def plan(self) -> TrainingPlan:
        """The plan, with the G of the current round."""
        return self._plan

    def judge(self, node: NodeId) -> Judge:
        """A hospital's validation, with the L of the current round."""
        return self._judges[node]

    def first_bars(self) -> ThresholdsByHospital:
        """The bars before any model was accepted."""
        return dict.fromkeys(self._judges, FIRST_THRESHOLD)

    def forget(self) -> None:
        """Drop all answers, because the replicas advance to the next height."""
        for answers in (self._files, self._scores, self._validations, self._raised, self._rebuilt):
            answers.clear()

    def follow(self, data: CommittedData, state: ChainState) -> ThresholdsByHospital:
        """Validate on the G and L of the round after a chain from now on; return its thresholds.

        Raises:
            BlobError: When a file cannot be read.
            WeightsError: When it holds no model of ours.
        """
        if self._followed is None or self._followed[0] != state.head:
            plan = replace(self._plan, global_set=data.global_set(state))
            judges = {  # each keeps its instances of the user's checks
                node: Judge(
                    replace(plan, own_checks=each.plan.own_checks), data.share(node, state).local
                )
                for node, each in self._judges.items()
            }
            file = self._blobs.get(state.model.file)
            best = data.best_score(plan, state, lambda model: self._blobs.get(model.file))
            bars = {
                node: each.threshold_after(FIRST_THRESHOLD, file, best)
                for node, each in judges.items()
            }
            self._plan, self._judges, self._followed = plan, judges, (state.head, bars)
            self.forget()
        return self._followed[1]

    def global_score(self, candidate: ModelCandidate) -> int | None:
        """The candidate's score on G in millionths; None where the file holds no model of ours.

        Raises:
            BlobError: When the file cannot be read.
        """
        name = candidate.model.file
        if name not in self._scores:
            self._scores[name] = _score(self._plan, self._file(candidate))
        return self._scores[name]

    def rebuilt(self, before: ChainState, candidate: ModelCandidate) -> Rebuilt | None:
        """What building a candidate again shows; None if its files cannot be read."""
        name = before.head, candidate_digest(candidate)
        if name not in self._rebuilt:
            try:
                self._rebuilt[name] = rebuild(self._plan, self._blobs, before, candidate)
            except (BlobError, WeightsError, ProofError):
                self._rebuilt[name] = None  # a finding of level L3
        return self._rebuilt[name]

    def has_false_direction(self, before: ChainState, candidate: CollectionCandidate) -> bool:
        """Whether a collection names another direction than that of the gradient on G."""
        if candidate.direction is None:
            return False
        try:
            expected = self._plan.direction(self._blobs.get(before.model.file))
        except (BlobError, WeightsError):
            return False  # a finding of level L3
        return direction_digest(expected) != candidate.direction

    def validation(
        self, node: NodeId, candidate: ModelCandidate, bar: AcceptanceThreshold
    ) -> Validation:
        """The verdict on a candidate of a hospital with this threshold.

        Raises:
            BlobError: When the file cannot be read.
        """
        key = (node, candidate_digest(candidate), bar)
        if key not in self._validations:
            file = self._file(candidate)
            self._validations[key] = self._judges[node].validate(file, claim_of(candidate), bar)
            self.validation_count += 1
        return self._validations[key]

    def guarded(
        self, validation: Validation, candidate: ModelCandidate, before: ChainState
    ) -> Validation:
        """The validation after the check for recalled backdoors."""
        return refuse_backdoor(validation, self._plan, self._file(candidate), before.triggers)

    def raised(self, bars: ThresholdsByHospital, candidate: ModelCandidate) -> ThresholdsByHospital:
        """The bars after this candidate was accepted.

        Raises:
            BlobError: When the file cannot be read.
            WeightsError: When it holds no model of ours.
        """
        return {node: self._raise(node, bar, candidate) for node, bar in bars.items()}

    def tried(self, bars: ThresholdsByHospital, candidate: ModelCandidate) -> ThresholdsByHospital:
        """The bars after this candidate was put to the vote, whatever became of it.

        Raises:
            BlobError: When the file cannot be read.
        """
        if not self._plan.thresholds.history:
            return bars
        file = self._file(candidate)
        return {node: self._judges[node].tried(bar, file) for node, bar in bars.items()}

    def after(self, bars: ThresholdsByHospital, state: ChainState) -> ThresholdsByHospital:
        """The bars after the coalition went back to an earlier model.

        Raises:
            BlobError: When the file cannot be read.
            WeightsError: When it holds no model of ours.
        """
        last = state.models[-1]
        file, best = self._blobs.get(last.model.file), last.best_score if last.height else None
        return {
            node: self._judges[node].threshold_after(bar, file, best) for node, bar in bars.items()
        }

    def _raise(
        self, node: NodeId, bar: AcceptanceThreshold, candidate: ModelCandidate
    ) -> AcceptanceThreshold:
        key = (node, candidate_digest(candidate), bar)
        if key not in self._raised:
            file = self._file(candidate)
            self._raised[key] = self._judges[node].raised(bar, file, candidate.global_score)
        return self._raised[key]

    def _file(self, candidate: ModelCandidate) -> bytes:
        name = candidate.model.file
        if name not in self._files:
            self._files[name] = self._blobs.get(name)
        return self._files[name]


def _score(plan: TrainingPlan, file: bytes) -> int | None:
    try:
        weights = from_bytes(plan.model, file)
    except WeightsError:
        return None
    return evaluate(plan.model, weights, plan.global_set, plan.thresholds.score)
