"""Validates candidate models for one hospital, and updates its acceptance threshold."""

from dataclasses import dataclass, field, replace

from tclearn.config.semantics import SECOND_SEMANTICS
from tclearn.fl.candidate import ModelClaim
from tclearn.fl.data import Samples
from tclearn.fl.sampling_error import Estimate, count_patients
from tclearn.fl.validate import (
    AcceptanceThreshold,
    Reason,
    ScoredCandidate,
    Validation,
    advance_threshold,
    judge,
    score_on_local,
)
from tclearn.ledger.format.verdict_scores import THRESHOLDS

from .plan import TrainingPlan

FIRST_THRESHOLD = AcceptanceThreshold(0, 0)
"""The threshold before a model was accepted: any sound candidate may be the first."""


def stated_scores(validation: Validation) -> dict[str, int]:
    """The scores that a verdict signs: the measurements, and the thresholds applied to them."""
    minima = {THRESHOLDS[name]: least for name, least in validation.minima.items()}
    return {**validation.scores, **minima}


@dataclass(frozen=True, slots=True)
class Judge:
    """One hospital's validation of candidates; an audit at L4 uses the same."""

    plan: TrainingPlan
    """The checks and thresholds for candidates."""
    local_set: Samples
    """The hospital's own L."""
    _on_l: dict[bytes, Estimate] = field(
        default_factory=dict, init=False, repr=False, compare=False
    )
    """The scores on L of the current model and of the candidate validated since, by file."""

    def validate(self, file: bytes, claimed: ModelClaim, bar: AcceptanceThreshold) -> Validation:
        """Validate a candidate on G, then on L, against a threshold."""
        validation = self.judge(self.plan.measure(file, claimed), bar)
        if validation.local is not None and len(self._on_l) < 2:
            self._on_l[file] = validation.local
        return validation

    def judge(self, measured: ScoredCandidate | Validation, bar: AcceptanceThreshold) -> Validation:
        """Compare a measurement on G with a threshold, then validate on L."""
        plan = self.plan
        validation = judge(
            plan.model, measured, bar, plan.thresholds, self.local_set, checks=plan.checks
        )
        if validation.accept and isinstance(measured, ScoredCandidate):
            for check in plan.own_checks:
                if not check(plan.model, measured.weights, bar.model, self.local_set):
                    return replace(validation, reason=Reason.OWN_CHECK)
        return validation

    def threshold_after(
        self, bar: AcceptanceThreshold, file: bytes, best_score: int | None
    ) -> AcceptanceThreshold:
        """The threshold for a current model, given the best score on G so far, if any."""
        if best_score is None:
            return replace(FIRST_THRESHOLD, changes=bar.changes)
        return self._based_on(file, best_score, bar, self._on_l.get(file))

    def raised(
        self,
        bar: AcceptanceThreshold,
        file: bytes,
        global_score: int,
        local_score: int | None = None,
    ) -> AcceptanceThreshold:
        """The threshold after the coalition has accepted this model; scores are in millionths.

        Raises:
            WeightsError: The file does not hold the plan's model.
        """
        is_complete = self.plan.thresholds.epsilon_local_ppm is not None  # needs no replicates
        local = Estimate(local_score) if is_complete and local_score is not None else None
        best = max(bar.best_global_ppm, global_score)
        return self._based_on(file, best, bar, local or self._on_l.get(file))

    def local_estimate(self, file: bytes) -> Estimate | None:
        """The score of a model on L; None if this L has no score."""
        plan = self.plan
        return score_on_local(plan.model, plan.on_g(file).weights, plan.thresholds, self.local_set)

    def _based_on(
        self, file: bytes, best_score: int, bar: AcceptanceThreshold, local: Estimate | None
    ) -> AcceptanceThreshold:
        """The threshold of a current model, whose score on L may be known already."""
        measured, local = self.plan.on_g(file), local or self.local_estimate(file) or Estimate(0)
        self._on_l.clear()
        self._on_l[file] = local
        counts_patients = self.plan.semantics > SECOND_SEMANTICS
        return AcceptanceThreshold(
            best_global_ppm=best_score,
            last_local_ppm=local.ppm,
            last_global_ppm=measured.global_ppm,
            model=file,
            changes=bar.changes,
            global_replicates=measured.replicates,
            local_replicates=local.replicates,
            global_patients=count_patients(self.plan.global_set) if counts_patients else 0,
        )

    def tried(self, bar: AcceptanceThreshold, file: bytes) -> AcceptanceThreshold:
        """The threshold after a candidate was put to the vote, whatever the outcome."""
        plan = self.plan
        sets = plan.global_set, self.local_set
        return advance_threshold(plan.model, plan.thresholds, bar, file, *sets)
