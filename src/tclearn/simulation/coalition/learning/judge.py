"""Validates candidate models for one hospital, and updates its acceptance threshold."""

from dataclasses import dataclass, field, replace

from tclearn.fl.candidate import ModelClaim
from tclearn.fl.data import Samples
from tclearn.fl.model import from_bytes
from tclearn.fl.validate import (
    AcceptanceThreshold,
    Reason,
    ScoredCandidate,
    Validation,
    advance_threshold,
    evaluate,
    judge,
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
    _on_l: dict[bytes, int] = field(default_factory=dict, init=False, repr=False, compare=False)
    """The scores on L of the current model and of the candidate validated since, by file."""

    def validate(self, file: bytes, claimed: ModelClaim, bar: AcceptanceThreshold) -> Validation:
        """Validate a candidate on G, then on L, against a threshold."""
        validation = self.judge(self.plan.measure(file, claimed), bar)
        if "local" in validation.scores and len(self._on_l) < 2:
            self._on_l[file] = validation.scores["local"]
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
        plan, measured, local = self.plan, self.plan.on_g(file), self._on_l.get(file)
        if local is None:
            local = evaluate(plan.model, measured.weights, self.local_set, plan.thresholds.score)
        self._on_l.clear()
        self._on_l[file] = local
        return AcceptanceThreshold(best_score, local, measured.global_ppm, file, bar.changes)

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
        plan = self.plan
        if local_score is None:
            weights = from_bytes(plan.model, file)
            local_score = evaluate(plan.model, weights, self.local_set, plan.thresholds.score)
        best = max(bar.best_global_ppm, global_score)
        return AcceptanceThreshold(best, local_score, global_score, file, bar.changes)

    def tried(self, bar: AcceptanceThreshold, file: bytes) -> AcceptanceThreshold:
        """The threshold after a candidate was put to the vote, whatever the outcome."""
        plan = self.plan
        sets = plan.global_set, self.local_set
        return advance_threshold(plan.model, plan.thresholds, bar, file, *sets)
