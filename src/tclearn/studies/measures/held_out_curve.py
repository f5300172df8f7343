"""Scores intermediate models on the test set T, as papers do that report a best test accuracy."""

from typing import Final

from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model import from_bytes
from tclearn.simulation.coalition.bootstrap import Coalition

SCORED_ROUNDS_MAX: Final = 20
"""The maximum number of rounds that are scored; scoring every round could cost more than the
training."""


class HeldOutCurve:
    """Records one run's test scores at evenly spaced rounds; no hospital sees them."""

    def __init__(self, coalition: Coalition, round_count: int) -> None:
        self._plan = coalition.plan
        self._test_set = coalition.cohort.test_set
        parts = range(SCORED_ROUNDS_MAX + 1)
        self._rounds = {-(-round_count * part // SCORED_ROUNDS_MAX) for part in parts}
        self.scores: dict[int, int] = {}
        """By round, the score of the model from which the next round began, in millionths.

        Round 0 has the initial model.
        """

    def observe(self, round_count: int, file: bytes) -> None:
        """Score the model that is in force after so many rounds, if that round is due."""
        if round_count not in self._rounds or not len(self._test_set):
            return
        plan = self._plan
        weights = from_bytes(plan.model, file)
        score = evaluate(plan.model, weights, self._test_set, plan.reported_score)
        self.scores[round_count] = score
