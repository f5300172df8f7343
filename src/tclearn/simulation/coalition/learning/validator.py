"""Keeps one hospital's acceptance threshold along the chain, and judges candidates against it."""

from collections.abc import Iterable
from dataclasses import replace

from tclearn.fl.adaptive_thresholds import MeasuredChange
from tclearn.fl.candidate import ModelClaim
from tclearn.fl.validate import ScoredCandidate, Validation
from tclearn.ledger.state import ChainState

from .candidates import make_candidate
from .committed_data import CommittedData, FileOf
from .judge import FIRST_THRESHOLD, Judge
from .local_data import LocalData


class Validator:
    """The state of one instance's validation; `Judge` holds the rules."""

    def __init__(self, data: LocalData) -> None:
        self._data = data
        self._judge = Judge(data.plan, data.local_set)
        self.threshold = FIRST_THRESHOLD
        """What the next candidate must reach."""

    def validate(self, file: bytes, claimed: ModelClaim) -> Validation:
        """Judge a candidate on G, then on L."""
        return self._judge.validate(file, claimed, self.threshold)

    def judge(self, measured: ScoredCandidate | Validation) -> Validation:
        """Judge a candidate that was measured on G already."""
        return self._judge.judge(measured, self.threshold)

    def local_score(self, file: bytes) -> int:
        """The score of a model on this hospital's own L, or on G if L has none; in millionths."""
        local = self._judge.local_estimate(file)
        return self._data.plan.on_g(file).global_ppm if local is None else local.ppm

    def is_loss(self, before: bytes, after: bytes, best_score: int | None) -> bool:
        """Whether a model would fail on G or L after another, whichever checks the run uses."""
        plan = self._data.plan
        strict = Judge(replace(plan, checks=frozenset({"global", "local"})), self._data.local_set)
        if self._data.is_committed and best_score is not None:  # that was on another G
            best_score = make_candidate(plan, before).claim.global_score_ppm
        threshold = strict.threshold_after(FIRST_THRESHOLD, before, best_score)
        return not strict.validate(after, make_candidate(plan, after).claim, threshold).accept

    def set_threshold(self, file: bytes, best_score: int | None) -> None:
        """Set the threshold from the current model and the best score on G so far, if any."""
        self.threshold = self._judge.threshold_after(self.threshold, file, best_score)

    def recalibrate(self, data: CommittedData, state: ChainState, file_of: FileOf) -> None:
        """Set the threshold on the L and G that `LocalData.load_round` has just loaded."""
        plan = self._data.plan
        self._judge = Judge(plan, self._data.local_set)
        self.set_threshold(file_of(state.model), data.best_score(plan, state, file_of))

    def adopt(self, file: bytes, global_score: int, local_score: int | None = None) -> None:
        """Raise the threshold to an accepted model; scores are in millionths."""
        self.threshold = self._judge.raised(self.threshold, file, global_score, local_score)

    def record_candidate(self, file: bytes) -> None:
        """Add a candidate to the history, whether it is accepted or not."""
        self.threshold = self._judge.tried(self.threshold, file)

    def restore_history(self, candidates: Iterable[tuple[bytes, bytes]]) -> None:
        """Rebuild the history after a crash, from pairs of model and candidate, newest first."""
        changes: tuple[MeasuredChange, ...] = ()
        for before, file in candidates:
            if len(changes) >= self._data.plan.thresholds.history:
                break
            threshold = self._judge.threshold_after(FIRST_THRESHOLD, before, 0)
            changes = self._judge.tried(threshold, file).changes + changes
        self.threshold = replace(self.threshold, changes=changes)
