"""A cache of validations, shared by all replicas of a coalition.

G is the shared validation set, and L a hospital's local validation set.
"""

from collections.abc import Mapping
from dataclasses import replace

from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import ProofError, TensorFileError
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.data import Samples
from tclearn.fl.errors import WeightsError
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.validation.validate import AcceptanceThreshold, Check, Validation
from tclearn.ledger.errors import BlobError
from tclearn.ledger.format.body import candidate_digest
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.norm import direction_digest
from tclearn.ledger.state import ChainState
from tclearn.ledger.step_length import LongStep, find_long_step
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.simulation.coalition.learning.combination.candidates import claim_of
from tclearn.simulation.coalition.learning.combination.step_limit import refuse_long_step
from tclearn.simulation.coalition.learning.plan import TrainingPlan
from tclearn.simulation.coalition.learning.records.committed_data import CommittedData
from tclearn.simulation.coalition.learning.validation.triggers import refuse_backdoor
from tclearn.simulation.coalition.learning.validation.validator import Validator

from .rebuilding import Rebuilt, rebuild
from .rounding import SetRounding, measure_rounding

Validators = Mapping[NodeId, Validator]
"""Each hospital's validator at one height of one chain."""
_VerdictKey = tuple[NodeId, Digest, AcceptanceThreshold]
"""A hospital, a candidate's digest, and the hospital's threshold, which differs between forks."""


class ValidationCache:
    """Computes the hospitals' verdicts on candidates, and caches those of one height."""

    def __init__(self, first_validators: Validators, plan: TrainingPlan, blobs: BlobStore) -> None:
        self.first_validators = first_validators
        """The validators before any model was accepted."""
        self._plan = plan
        self._blobs = blobs
        self._files: dict[Digest, bytes] = {}
        """The decrypted and verified model files that were read at this height."""
        self._validations: dict[_VerdictKey, Validation] = {}
        """The verdicts before the checks of `guarded`, which depend on the chain."""
        self._accepted: dict[_VerdictKey, Validator] = {}
        """Each hospital's validator after the acceptance of a candidate."""
        self._rebuilt: dict[tuple[Digest, Digest], Rebuilt | None] = {}
        """By chain head and candidate's digest; None if its files cannot be read."""
        self._long_steps: dict[tuple[Digest, Digest], LongStep | None] = {}
        """By chain head and model file; None unless the step is known to exceed the limit."""
        self._roundings: dict[tuple[Digest, Samples], int] = {}
        """By model file and set, how far rounding can move the score."""
        self._followed: tuple[Digest, Validators] | None = None
        """The chain head whose G is in `_plan`, with its validators; `forget` keeps it."""
        self.validation_count = 0
        """Validations that were computed."""

    @property
    def plan(self) -> TrainingPlan:
        """The plan, with the G of the current round."""
        return self._plan

    def forget(self) -> None:
        """Drop all answers, because the replicas advance to the next height."""
        for answers in (
            self._files,
            self._validations,
            self._accepted,
            self._rebuilt,
            self._long_steps,
            self._roundings,
        ):
            answers.clear()

    def follow(self, data: CommittedData, state: ChainState) -> Validators:
        """Switch to the G and L of the round after a chain state; return its validators.

        Raises:
            BlobError: A file cannot be read.
            WeightsError: The file does not contain a model of this run.
        """
        if self._followed is None or self._followed[0] != state.head:
            plan = replace(self._plan, global_set=data.global_set.at(state))
            file = self._blobs.get(state.model.file)
            best_score = data.global_set.best_score(
                plan, state, lambda model: self._blobs.get(model.file)
            )
            validators = {}
            for node, first in self.first_validators.items():
                # Each hospital keeps its instances of the user's checks, which may have a state.
                own_plan = replace(plan, own_checks=first.plan.own_checks)
                validator = Validator(own_plan, data.hospitals[node].share(state).local)
                validators[node] = validator.with_model(file, best_score)
            self._plan = plan
            self._followed = state.head, validators
            self.forget()
        return self._followed[1]

    def global_score(self, candidate: ModelCandidate) -> int | None:
        """The candidate's score on G in millionths; None where the file holds no model of this run.

        Raises:
            BlobError: The file cannot be read.
        """
        try:
            return self._plan.score_file(self._file(candidate)).global_ppm
        except WeightsError:
            return None

    def rebuilt(self, before: ChainState, candidate: ModelCandidate) -> Rebuilt | None:
        """What building a candidate again shows; None if its files cannot be read."""
        name = before.head, candidate_digest(candidate)
        if name not in self._rebuilt:
            try:
                self._rebuilt[name] = rebuild(self._plan, self._blobs, before, candidate)
            except BlobError, WeightsError, ProofError:
                self._rebuilt[name] = None  # a finding of level L3
        return self._rebuilt[name]

    def is_too_far(self, before: ChainState, candidate: ModelCandidate) -> bool:
        """Whether the public files show that a readable model exceeds the step limit."""
        if before.genesis.step_limit is None:
            return False
        key = before.head, candidate.model.file
        if key not in self._long_steps:
            files = self._read(before.model.file), self._file(candidate)
            try:
                step = find_long_step(before.genesis, before.round_count + 1, *files)
            except TensorFileError:
                step = None  # a finding of level L3
            self._long_steps[key] = step
        return self._long_steps[key] is not None

    def has_false_direction(self, before: ChainState, candidate: CollectionCandidate) -> bool:
        """Whether a collection names another direction than that of the gradient on G."""
        if candidate.direction is None:
            return False
        try:
            expected = self._plan.direction(self._blobs.get(before.model.file))
        except BlobError, WeightsError:
            return False  # a finding of level L3
        return direction_digest(expected) != candidate.direction

    def validation(
        self, node: NodeId, validator: Validator, candidate: ModelCandidate
    ) -> Validation:
        """A hospital's verdict on a candidate.

        Raises:
            BlobError: The file cannot be read.
        """
        key = (node, candidate_digest(candidate), validator.threshold)
        if key not in self._validations:
            file = self._file(candidate)
            self._validations[key] = validator.validate(file, claim_of(candidate))
            self.validation_count += 1
        return self._validations[key]

    def validation_without(
        self,
        checks: frozenset[Check],
        node: NodeId,
        validator: Validator,
        candidate: ModelCandidate,
    ) -> Validation:
        """A hospital's verdict on a candidate without some checks; raises as `validation`."""
        if not checks:
            return self.validation(node, validator, candidate)
        plan = replace(validator.plan, checks=validator.plan.checks - checks)
        return replace(validator, plan=plan).validate(self._file(candidate), claim_of(candidate))

    def rounding(self, samples: Samples, *files: Digest) -> SetRounding:
        """The largest rounding of the scores of some models on a set."""
        return SetRounding(
            self._plan.thresholds.score,
            len(samples),
            lambda: max(self._measure_rounding(file, samples) for file in files),
        )

    def _measure_rounding(self, file: Digest, samples: Samples) -> int:
        if (file, samples) not in self._roundings:
            spec, score = self._plan.model, self._plan.thresholds.score
            try:
                weights = from_bytes(spec, self._blobs.get(file))
            except BlobError, WeightsError:
                return 0
            self._roundings[file, samples] = measure_rounding(spec, weights, samples, score)
        return self._roundings[file, samples]

    def guarded(
        self, validation: Validation, candidate: ModelCandidate, before: ChainState
    ) -> Validation:
        """Add two checks to a validation: the step limit, and known backdoor triggers."""
        plan = self._plan
        file = self._file(candidate)
        if plan.step_limit is not None:
            base = self._read(before.model.file)
            validation = refuse_long_step(validation, plan, base, file, before.round_count + 1)
        return refuse_backdoor(validation, plan, file, before.triggers)

    def with_accepted(self, validators: Validators, candidate: ModelCandidate) -> Validators:
        """The validators after this candidate was accepted.

        Raises:
            BlobError: The file cannot be read.
            WeightsError: The file does not contain a model of this run.
        """
        following = {}
        for node, validator in validators.items():
            key = (node, candidate_digest(candidate), validator.threshold)
            if key not in self._accepted:
                file = self._file(candidate)
                self._accepted[key] = validator.with_accepted(file, candidate.global_score)
            following[node] = self._accepted[key]
        return following

    def with_candidate(self, validators: Validators, candidate: ModelCandidate) -> Validators:
        """The validators after this candidate was put to the vote, whatever became of it.

        Raises:
            BlobError: The file cannot be read.
        """
        if not self._plan.thresholds.history:
            return validators
        file = self._file(candidate)
        return {node: validator.with_candidate(file) for node, validator in validators.items()}

    def with_rollback(self, validators: Validators, state: ChainState) -> Validators:
        """The validators after the coalition went back to an earlier model.

        Raises:
            BlobError: The file cannot be read.
            WeightsError: The file does not contain a model of this run.
        """
        restored = state.models[-1]
        file = self._blobs.get(restored.model.file)
        best_score = restored.best_score if restored.height else None
        return {
            node: validator.with_model(file, best_score) for node, validator in validators.items()
        }

    def _file(self, candidate: ModelCandidate) -> bytes:
        return self._read(candidate.model.file)

    def _read(self, name: Digest) -> bytes:
        if name not in self._files:
            self._files[name] = self._blobs.get(name)
        return self._files[name]
